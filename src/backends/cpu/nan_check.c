/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* nan_check.c - the search for NaN that precedes a selection whose NaN policy is error. */
#include <stdatomic.h>

#include "base/cancellation.h"
#include "base/fail.h"
#include "cpu/rank_job.h"

/* If a row is split among threads, each task searches this many of its elements for NaN. */
enum { NAN_ELEMENTS = 1 << 15 };

/* Searches columns [from, from + count) of row `number`. Returns the offset of the first NaN from `from`, or `count` if there is none. */
static size_t find_nan(const struct job *job, int64_t number, size_t from, size_t count) {
    const st_rank_request *request = job->request;
    const char *elements = elements_of(job, number) + (int64_t)from * request->col_stride * (int64_t)job->size;
    return job->kernels->find_nan(&job->near_order, elements, (ptrdiff_t)request->col_stride, count);
}

/*
 * Atomically lowers job->nan_row to `number` if that row has a NaN in columns [from, from + count). Skips the search if this row or an
 * earlier one is already known to have a NaN.
 */
static void note_nan(struct job *job, int64_t number, size_t from, size_t count) {
    int64_t lowest = atomic_load_explicit(&job->nan_row, memory_order_relaxed);
    if (number >= lowest || find_nan(job, number, from, count) == count) return;
    while (number < lowest && !atomic_compare_exchange_weak(&job->nan_row, &lowest, number)) continue;
}

static void find_nan_rows(void *argument, int64_t item, int32_t worker) {
    struct job *job = argument;
    (void)worker;
    const int64_t end = (item + 1) * job->rows_per_item, rows = job->buffers->row_list_count;
    for (int64_t position = item * job->rows_per_item; position < (end < rows ? end : rows); position++) {
        const int64_t number = row_at(job, position);
        note_nan(job, number, 0, length_of(job, number));
    }
}

static void find_nan_in_part(void *argument, int64_t item, int32_t worker) {
    struct job *job = argument;
    (void)worker;
    const int64_t number = row_at(job, job->position);
    const size_t length = length_of(job, number), from = (size_t)item * NAN_ELEMENTS;
    if (from < length) note_nan(job, number, from, length - from < NAN_ELEMENTS ? length - from : NAN_ELEMENTS);
}

st_status st_cpu_refuse_nan(struct job *job, st_pool *pool, int32_t workers) {
    const int64_t parts = (job->request->cols - 1) / NAN_ELEMENTS + 1;
    int goes_on = 1;
    atomic_store(&job->nan_row, INT64_MAX);
    if (!job->room.splits)
        goes_on = st_pool_run_stoppable(pool, workers, job->items, find_nan_rows, job);
    else
        for (job->position = 0; job->position < job->buffers->row_list_count && goes_on; job->position++)
            goes_on = st_pool_run_stoppable(pool, workers, parts, find_nan_in_part, job);
    if (!goes_on) return st_stopped();
    const int64_t number = atomic_load(&job->nan_row);
    if (number == INT64_MAX) return ST_OK;
    const size_t column = find_nan(job, number, 0, length_of(job, number));
    return st_fail(ST_E_NAN, "row %lld, column %zu is NaN, and the NaN policy is error", (long long)number, column);
}
