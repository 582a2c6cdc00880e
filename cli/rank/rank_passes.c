/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rank_passes.c - a window from a row that is too long to hold: the library's counting passes, fed from the input. */
#include <stdio.h>
#include <stdlib.h>

#include "rank/rank_job.h"
#include "support/options.h"

enum { BLOCK_BYTES = ST_JOB_BUDGET / 4 };

static int refuse(st_rank_job *job, st_status status) {
    if (status == ST_E_STATE) {
        return st_cli_fail(job->command, "%s: changed while it was read; copy it first", job->input.name);
    }
    return st_job_fail(job, status);
}

/* Feeds the row once. Along another axis than the last, the second half of `block` holds whole slices. */
static int one_pass(st_rank_job *job, int64_t row, char *block, st_passes *passes, int number) {
    const int64_t room = BLOCK_BYTES / (job->inner == 1 ? 1 : 2) / job->size;
    char what[32];
    snprintf(what, sizeof what, "pass %d", number);
    st_progress_restart(&job->input.progress, job->quiet, what, "B", st_job_tile_bytes(job, 1));
    for (int64_t at = 0; at < job->cols; at += room) {
        const int64_t count = job->cols - at < room ? job->cols - at : room;
        const int status = st_job_read_row(job, row, at, count, block, block + room * job->size, room);
        if (status != ST_CLI_OK) {
            return status;
        }
        const st_status pushed = st_passes_push(passes, block, count);
        if (pushed == ST_E_NAN) {
            return st_job_nan(job, row, at + st_input_first_nan(job->dtype, block, count, 1));
        }
        if (pushed != ST_OK) {
            return refuse(job, pushed);
        }
    }
    return ST_CLI_OK;
}

static int rank_row(st_rank_job *job, int64_t row, char *block) {
    st_stream_options options = {.struct_size = sizeof options,
                                 .dtype = job->dtype,
                                 .nan_rule = job->nan_rule,
                                 .order = job->order,
                                 .length = job->cols};
    st_passes *passes = NULL;
    int32_t more = 0;
    st_job_window(job, job->cols, &options.lo, &options.hi, &options.descending);
    st_status status = st_passes_open(job->context, &options, 0, &passes);
    if (status == ST_OK) {
        status = st_passes_next(passes, &more);
    }
    int went = ST_CLI_OK;
    for (int number = 1; status == ST_OK && more && went == ST_CLI_OK; number++) {
        went = one_pass(job, row, block, passes, number);
        if (went == ST_CLI_OK) {
            status = st_passes_next(passes, &more);
        }
    }
    if (status == ST_OK && went == ST_CLI_OK) {
        status = st_passes_finish(passes, job->values, job->indices);
    }
    st_passes_close(passes);
    return status != ST_OK ? refuse(job, status) : went;
}

int st_job_passes(st_rank_job *job) {
    char *block = st_job_allocate(job, BLOCK_BYTES / job->size, job->size);
    int status = block ? st_job_reserve_results(job, 1) : ST_CLI_FAILED;
    for (int64_t row = 0; status == ST_CLI_OK && row < job->outer * job->inner; row++) {
        status = rank_row(job, row, block);
        if (status == ST_CLI_OK) {
            status = st_sink_rows(&job->sink, 1, job->values, job->indices);
        }
    }
    free(block);
    return status;
}
