/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rank_last_axis.c - rows whose elements follow one another: batches of short rows, streams and passes over long ones.
 */

#include "rank/rank_job.h"
#include "support/options.h"

/* ---- short rows -------------------------------------------------------------------------------------------------- */

static int rank_short_rows(st_rank_job *job) {
    int64_t row_bytes = (job->width > 0 ? job->width : 1) * (job->size + (int64_t)sizeof(int64_t));
    int64_t rows = ST_JOB_BUDGET / 2 / row_bytes;
    const int status = st_job_reserve_results(job, rows > 1 ? rows : 1);
    return status == ST_CLI_OK ? st_job_slabs(job, st_job_rank_rows, NULL) : status;
}

/* ---- long rows as streams ---------------------------------------------------------------------------------------- */

static int push(st_rank_job *job, st_stream *stream, int64_t row, const void *elements, int64_t count) {
    int64_t before = st_stream_pushed(stream);
    st_status status = st_stream_push(stream, elements, count);
    if (status == ST_E_NAN) {
        return st_job_nan(job, row, before + st_input_first_nan(job->dtype, elements, count, 1));
    }
    return status == ST_OK ? ST_CLI_OK : st_job_fail(job, status);
}

/* One row from where the block stands; what is left of the block stays for the next row. */
static int stream_row(st_rank_job *job, st_input_block *block, int64_t row, int *ended) {
    st_stream_options options = {
        .struct_size = sizeof options, .dtype = job->dtype, .nan_rule = job->nan_rule, .order = job->order};
    options.length = job->cols;
    st_job_window(job, job->cols, &options.lo, &options.hi, &options.descending);
    st_stream *stream = NULL;
    st_status opened = st_stream_open(job->context, &options, &stream);
    if (opened != ST_OK) {
        return st_job_fail(job, opened);
    }
    int64_t left = job->cols;
    int status = ST_CLI_OK;
    while (left > 0 && status == ST_CLI_OK) {
        if (block->count == 0) {
            status = st_input_next(&job->input, block);
            if (status == ST_CLI_OK && block->count == 0) {
                *ended = 1;
                break;
            }
            continue;
        }
        int64_t part = block->count < left ? block->count : left;
        status = push(job, stream, row, block->elements, part);
        block->elements = (const char *)block->elements + part * job->size;
        block->count -= part;
        left -= part;
    }
    if (*ended && left < job->cols) {
        status = st_cli_fail(job->command,
                             "%s: ends within a row, %lld elements into row %lld; --cols or --dtype may be wrong",
                             job->input.name, (long long)(job->cols - left), (long long)row);
    }
    if (status == ST_CLI_OK && !*ended) {
        opened = st_stream_finish(stream, job->values, job->indices, job->width);
        status = opened == ST_OK ? st_sink_rows(&job->sink, 1, job->values, job->indices)
                                 : st_job_fail(job, opened);
    }
    st_stream_close(stream);
    return status;
}

static int rank_streams(st_rank_job *job) {
    st_input_block block = {0};
    int status = st_job_reserve_results(job, 1), ended = 0;
    for (int64_t row = 0; status == ST_CLI_OK && !ended && (job->outer < 0 || row < job->outer); row++) {
        status = stream_row(job, &block, row, &ended);
    }
    return status;
}

static int rank_long_rows(st_rank_job *job) {
    int64_t lo = 0, hi = 0;
    int32_t descending = 0;
    st_job_window(job, job->cols, &lo, &hi, &descending);
    int64_t held = hi < job->cols - lo ? hi : job->cols - lo;
    /* A stream holds up to twice the window's entries, of 24 bytes; passes hold the result's entries once. */
    enum { HELD = 2 * ST_JOB_BUDGET / (2 * 24) };
    int is_large = held > HELD;
    if (is_large && job->input.again) {
        return st_job_passes(job);
    }
    if (is_large && job->width < held) {
        st_job_note(job,
                    "must hold %lld of the %lld numbers of a row from a pipe: save it to a file to "
                    "bound memory",
                    (long long)held, (long long)job->cols);
    }
    return rank_streams(job);
}

int st_job_last_axis(st_rank_job *job) {
    return job->cols > ST_JOB_BUDGET / job->size ? rank_long_rows(job) : rank_short_rows(job);
}
