/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* text_output.c - dispatches results of text input to the requested output format. */
#include "text/text_output.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "io/sink.h"
#include "support/interrupt.h"
#include "support/options.h"
#include "support/paths.h"
#include "text/output_formats.h"

static st_spill *spill_of(st_text_out *out, int which) {
    st_spill *const spills[] = {&out->counts.spill, &out->groups.spill,       &out->indices.spill, &out->values.spill,
                                &out->labels.spill, &out->group_counts.spill, &out->numbers,       &out->records};
    return which < (int)(sizeof spills / sizeof spills[0]) ? spills[which] : NULL;
}

int st_text_out_open(st_text_out *out, st_input *input, const st_text_out_options *options) {
    memset(out, 0, sizeof *out);
    out->options = *options;
    out->input = input;
    out->is_terminal = isatty(STDOUT_FILENO);
    out->form = options->prefix    ? ST_TEXT_AS_FILES
                : options->json    ? ST_TEXT_AS_JSON
                : options->lines   ? ST_TEXT_AS_RECORDS
                : out->is_terminal ? ST_TEXT_AS_TABLE
                                   : ST_TEXT_AS_LINES;
    if (options->prefix) {
        out->folder = st_cli_folder_of(options->prefix);
        if (!out->folder) return st_cli_fail(input->options.command, "out of memory");
    }
    for (int i = 0; spill_of(out, i); i++) st_spill_start(spill_of(out, i), out->folder);
    if (out->form == ST_TEXT_AS_JSON) st_text_json_start(out);
    return out->form == ST_TEXT_AS_FILES ? st_result_file_check(input->options.command, options->prefix) : ST_CLI_OK;
}

void st_text_out_close(st_text_out *out) {
    for (int i = 0; out->input && spill_of(out, i); i++) st_spill_end(spill_of(out, i));
    free(out->folder);
    free(out->line.bytes);
    out->folder = out->line.bytes = NULL;
}

void st_text_out_wanted(const st_text_out *out, st_texts_wanted *wanted) {
    wanted->count = 0;
    if (out->form == ST_TEXT_AS_FILES) return;
    for (int32_t i = 0; i < out->input->about.show_count; i++) wanted->which[wanted->count++] = i;
    if (out->options.lines) wanted->which[wanted->count++] = ST_TEXT_RECORD;
    if (out->input->about.cells != ST_CELLS_NUMBERS && out->form != ST_TEXT_AS_RECORDS) wanted->which[wanted->count++] = ST_TEXT_NUMBER;
}

int st_text_spill_failed(const st_text_out *out) { return st_result_spill_failed(out->input->options.command, out->folder); }

int st_text_out_piece(st_text_out *out, const char *group, const st_entries *list, const int64_t *order, int64_t count) {
    int status = ST_CLI_OK;
    if (count == 0) return status;
    if (out->form == ST_TEXT_AS_JSON) {
        status = st_text_json_piece(out, list, order, count);
    } else if (out->form == ST_TEXT_AS_FILES) {
        status = st_text_files_piece(out, list, order, count);
    } else {
        status = st_text_print_piece(out, group, list, order, count);
    }
    out->position += count;
    out->count += count;
    return status;
}

int st_text_out_end_row(st_text_out *out, const char *group) {
    if (out->form == ST_TEXT_AS_JSON) st_text_json_row(out, group);
    out->position = 0;
    out->row++;
    return st_cli_interrupted() ? ST_CLI_INTERRUPTED : ST_CLI_OK;
}

int st_text_out_finish(st_text_out *out) {
    st_progress_hide(&out->input->progress);
    if (st_cli_interrupted()) return ST_CLI_INTERRUPTED;
    return out->form == ST_TEXT_AS_FILES     ? st_text_files_finish(out)
           : out->form == ST_TEXT_AS_JSON    ? st_text_json_finish(out)
           : out->form == ST_TEXT_AS_RECORDS ? st_text_print_header(out)
                                             : st_text_print_names(out);
}
