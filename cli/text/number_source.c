/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* number_source.c - a source over memory, and the passes of a quantile stream over any source. */
#include "text/number_source.h"

#include <string.h>

#include "io/input.h"
#include "support/options.h"

static int begin_held(void *argument) {
    ((st_held_numbers *)argument)->is_given = 0;
    return ST_CLI_OK;
}

static int next_of_held(void *argument, st_number_block *block) {
    st_held_numbers *numbers = argument;
    *block = numbers->all;
    if (numbers->is_given) block->count = 0;
    numbers->is_given = 1;
    return ST_CLI_OK;
}

st_number_source st_held_numbers_source(st_held_numbers *numbers) { return (st_number_source){begin_held, next_of_held, numbers}; }

double st_ranked_value(const st_ranked_element *element) {
    double value;
    memcpy(&value, &element->value, sizeof value);
    return value;
}

static int read_pass(const st_number_source *source, const char *command, st_quantile_stream *stream, int32_t *more) {
    int status = source->begin(source->argument);
    for (st_number_block block; status == ST_CLI_OK && (status = source->next(source->argument, &block)) == ST_CLI_OK && block.count > 0;)
        status = st_exit_status(command, st_quantile_stream_push(stream, block.values, block.rests, block.count));
    return status == ST_CLI_OK ? st_exit_status(command, st_quantile_stream_next(stream, more)) : status;
}

int st_number_source_select(const st_number_source *source, const char *command, st_context *context, st_quantile_stream_options options,
                            st_ranked_element *neighbors, int64_t *numbers, int64_t *nans) {
    st_quantile_stream *stream = NULL;
    options.struct_size = sizeof options;
    options.dtype = ST_F64;
    options.merges_zeros = 1;
    int status = st_exit_status(command, st_quantile_stream_open(context, &options, &stream));
    for (int32_t more = 1; more && status == ST_CLI_OK;) status = read_pass(source, command, stream, &more);
    if (status == ST_CLI_OK) status = st_exit_status(command, st_quantile_stream_finish(stream, NULL, neighbors, numbers, nans));
    st_quantile_stream_close(stream);
    return status;
}
