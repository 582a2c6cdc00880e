/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * quantile_array.c - quantiles of arrays. Small slabs are processed whole, and large ones a few columns at a time. A row that does not fit
 * in memory takes several passes. A pipe is copied to a file if the method needs one.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "quantile/quantile_job.h"
#include "support/options.h"
#include "text/element_numbers.h"

/* Rows of one call's results. */
typedef struct results {
    st_quantile_job *job;
    char *values;
    int64_t rows, cols;
} results;

/* ---- rows in memory ------------------------------------------------------------------------------------------------------- */

static st_quantile_row row_of(void *argument, int64_t i) {
    const results *found = argument;
    const int64_t size = st_dtype_size(found->job->out.options.dtype) * found->job->quantiles.count;
    return (st_quantile_row){.numbers = found->cols, .values = found->values + i * size};
}

static int take_part(results *found, const st_job_rows *rows) {
    st_quantile_job *job = found->job;
    st_rank_job *rank = &job->rank;
    st_quantile_request request;
    st_quantile_request_init(&request, rows->rows, rows->cols, job->quantiles.count);
    request.dtype = rank->dtype;
    request.method = job->quantiles.method;
    request.nan = job->quantiles.nan;
    request.row_stride = rows->row_stride;
    request.col_stride = rows->col_stride;
    request.device = rank->device;
    const st_status status = st_quantiles(rank->context, &request, rows->elements, job->q, found->values);
    for (int64_t row = 0; status == ST_E_NAN && row < rows->rows; row++) {
        const char *start = (const char *)rows->elements + row * rows->row_stride * rank->size;
        const int64_t at = st_input_first_nan(rank->dtype, start, rows->cols, rows->col_stride);
        if (at >= 0) return st_quantile_refuse_nan(job, rows->first_row + row, at);
    }
    if (status != ST_OK) return st_job_fail(rank, status);
    found->cols = rows->cols;
    return st_quantile_out_rows(&job->out, rank->context, rows->rows, row_of, found);
}

static int take(st_rank_job *rank, const st_job_rows *rows, void *argument) {
    results *found = argument;
    int status = ST_CLI_OK;
    for (int64_t row = 0; row < rows->rows && status == ST_CLI_OK; row += found->rows) {
        const st_job_rows part = st_job_part(rank, rows, row, found->rows);
        status = take_part(found, &part);
    }
    return status;
}

/* ---- one row at a time, by blocks ----------------------------------------------------------------------------------------- */

typedef struct row {
    st_quantile_job *job;
    int64_t number, at; /* the index of the current row, and how many of its elements have been read in this pass */
    int64_t room;
    char *elements, *scratch;
    double *values;
    uint32_t *rests;
} row;

static int begin(void *argument) {
    row *run = argument;
    run->at = 0;
    return ST_CLI_OK;
}

static int next(void *argument, st_number_block *block) {
    row *run = argument;
    st_rank_job *rank = &run->job->rank;
    const int64_t left = rank->cols - run->at, count = left < run->room ? left : run->room;
    memset(block, 0, sizeof *block);
    if (count == 0) return ST_CLI_OK;
    const int status = st_job_read_row(rank, run->number, run->at, count, run->elements, run->scratch, run->room);
    if (status != ST_CLI_OK) return status;
    const int64_t nan = run->job->quantiles.nan == ST_QUANTILE_NAN_REFUSED ? st_input_first_nan(rank->dtype, run->elements, count, 1) : -1;
    if (nan >= 0) return st_quantile_refuse_nan(run->job, run->number, run->at + nan);
    block->rests = st_elements_to_numbers(rank->dtype, run->elements, count, run->values, run->rests) ? run->rests : NULL;
    block->values = run->values;
    block->count = count;
    run->at += count;
    return ST_CLI_OK;
}

static int long_rows(st_quantile_job *job) {
    st_rank_job *rank = &job->rank;
    const st_dtype dtype = job->out.options.dtype;
    const int64_t room = 1 << 17;
    row run = {.job = job, .room = room};
    run.elements = st_job_allocate(rank, room, 8);
    run.scratch = st_job_allocate(rank, room, 8);
    run.values = st_job_allocate(rank, room, 8);
    run.rests = st_job_allocate(rank, room, 4);
    double *values = st_job_allocate(rank, job->quantiles.count, 8);
    uint32_t *rests = st_job_allocate(rank, job->quantiles.count, 4);
    int status = run.elements && run.scratch && run.values && run.rests && values && rests ? ST_CLI_OK : ST_CLI_FAILED;
    const st_number_source source = {begin, next, &run};
    for (; run.number < rank->outer * rank->inner && status == ST_CLI_OK; run.number++) {
        int64_t numbers = 0;
        st_progress_restart(&rank->input.progress, rank->quiet, "reading", "B", rank->cols * rank->size);
        status = st_quantile_of_source(&job->quantiles, &source, values, rests, &numbers);
        if (status != ST_CLI_OK) break;
        /* Convert the results to the output dtype in place. No dtype is wider than a double, so no unconverted value is overwritten. */
        for (int32_t i = 0; i < job->quantiles.count; i++)
            st_number_to_element(values[i], rests[i], dtype, (char *)values + i * st_dtype_size(dtype));
        status = st_quantile_out_row(&job->out, NULL, numbers, values, NULL);
    }
    free(run.elements);
    free(run.scratch);
    free(run.values);
    free(run.rests);
    free(values);
    free(rests);
    return status;
}

/* ---- the way that suits --------------------------------------------------------------------------------------------------- */

/* Copies piped input to an unnamed temporary file, and reopens the input on that file, so that it can be read more than once. */
static int spool_pipe(st_rank_job *rank) {
    st_input *input = &rank->input;
    st_input_options options = input->options;
    st_spill spill;
    int status = ST_CLI_OK, failed = 0;
    st_spill_start(&spill, NULL);
    while (status == ST_CLI_OK && !failed) {
        st_input_block block;
        status = st_input_next(input, &block);
        if (status != ST_CLI_OK || block.count == 0) break;
        failed = st_spill_add(&spill, block.elements, (size_t)(block.count * rank->size));
    }
    if (status == ST_CLI_OK && (failed || st_spill_to_standard_input(&spill) != 0))
        status = st_cli_fail(rank->command, "the folder for temporary files (TMPDIR): cannot store the piped input: %s", strerror(errno));
    st_spill_end(&spill);
    if (status != ST_CLI_OK) return status;
    st_input_close(input);
    options.path = "-";
    options.format = ST_INPUT_FORMAT_RAW;
    options.dtype = rank->dtype;
    options.cols = rank->cols * rank->inner;
    status = st_input_open(input, &options);
    if (status == ST_CLI_OK) rank->outer = input->info.shape[0];
    return status;
}

int st_quantile_array(st_quantile_job *job) {
    st_rank_job *rank = &job->rank;
    if (rank->outer == 0 || rank->inner == 0) return ST_CLI_OK;
    const int64_t max_elements = ST_JOB_BUDGET / rank->size, row_results = job->quantiles.count * st_dtype_size(job->out.options.dtype);
    const int is_small = rank->cols <= max_elements / rank->inner;
    int status = is_small || rank->input.again ? ST_CLI_OK : spool_pipe(rank);
    if (status != ST_CLI_OK) return status;
    if (rank->cols > max_elements) return long_rows(job);
    results found = {.job = job, .rows = ST_JOB_BUDGET / 4 / row_results};
    found.values = st_job_allocate(rank, found.rows, row_results);
    if (!found.values) return ST_CLI_FAILED;
    status = is_small ? st_job_slabs(rank, take, &found) : st_job_tiles(rank, max_elements / rank->cols, take, &found);
    free(found.values);
    return status;
}
