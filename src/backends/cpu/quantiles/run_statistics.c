/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* run_statistics.c - order statistics of each row of a batch. */
#include <math.h>
#include <stdatomic.h>

#include "base/cancellation.h"
#include "base/checked.h"
#include "base/fail.h"
#include "base/memory.h"
#include "base/pool.h"
#include "cpu/quantiles/row_statistics.h"
#include "cpu/run.h"
#include "rank/element_number.h"

enum {
    LEAST_SHARED = 1 << 15, /* a job needs about this many elements to make waking another thread worthwhile */
    ITEM_ELEMENTS = 1 << 13 /* a thread takes rows with about this many elements at a time */
};

struct job {
    const st_order_statistics_request *request;
    const char *input;
    const int64_t *ranks;
    char *values;
    st_wanted_rows rows;
    st_row_ranker ranker;
    char *scratch;
    /*
     * Each worker has worker_bytes of scratch memory, with three arrays: the requested ranks at byte 0, the keys found for those ranks at
     * byte found_at, and the keys of the whole row at byte keys_at.
     */
    size_t found_at, keys_at, worker_bytes;
    int64_t rows_per_item;
    _Atomic int64_t nan_row; /* the lowest row number in which a NaN has been found so far; INT64_MAX if there is none */
};

static void note_nan(struct job *job, int64_t number) {
    int64_t lowest = atomic_load_explicit(&job->nan_row, memory_order_relaxed);
    while (number < lowest && !atomic_compare_exchange_weak(&job->nan_row, &lowest, number)) continue;
}

static const char *row_at(const struct job *job, int64_t number) {
    return job->input + number * job->request->row_stride * (int64_t)job->ranker.size;
}

static size_t find_nan(const struct job *job, int64_t number) {
    const st_row_ranker *ranker = &job->ranker;
    return ranker->kernels->find_nan(&ranker->order, row_at(job, number), (ptrdiff_t)job->request->col_stride, (size_t)job->request->cols);
}

/*
 * Copies the requested ranks of row `number`. They were validated, but another thread may have changed them since. Each is therefore read
 * only once, and clamped so that the copy is ascending and within [0, cols).
 */
static void copy_ranks(const struct job *job, int64_t number, int64_t *to) {
    const int64_t *from = job->ranks + number * job->request->ranks_stride, cols = job->request->cols;
    int64_t before = 0;
    for (int64_t i = 0; i < job->request->count; i++) {
        const int64_t rank = *(const volatile int64_t *)&from[i];
        before = to[i] = rank < before ? before : rank < cols ? rank : cols - 1;
    }
}

static int is_wanted(const struct job *job, int64_t number) {
    const char *last = job->values + (size_t)((number + 1) * job->request->count - 1) * job->ranker.size;
    return job->rows == ST_ALL_ROWS || isnan(st_element_load(job->request->dtype, last));
}

static void rank_rows(void *argument, int64_t item, int32_t worker) {
    struct job *job = argument;
    const st_order_statistics_request *request = job->request;
    char *scratch = job->scratch + (size_t)worker * job->worker_bytes;
    int64_t *ranks = (void *)scratch;
    const int64_t first = item * job->rows_per_item,
                  end = first + job->rows_per_item < request->rows ? first + job->rows_per_item : request->rows;
    for (int64_t number = first; number < end; number++) {
        if (number == first || request->ranks_stride != 0) copy_ranks(job, number, ranks);
        if (!is_wanted(job, number)) continue;
        if (request->nan_rule == ST_NAN_ERROR && find_nan(job, number) < (size_t)request->cols) {
            note_nan(job, number);
            continue;
        }
        const st_ranked_row row = {.elements = row_at(job, number),
                                   .stride = (ptrdiff_t)request->col_stride,
                                   .cols = (size_t)request->cols,
                                   .ranks = ranks,
                                   .wanted = (size_t)request->count,
                                   .found = (void *)(scratch + job->found_at),
                                   .keys = scratch + job->keys_at,
                                   .values = job->values + (size_t)number * (size_t)request->count * job->ranker.size};
        if (!st_row_ranker_run(&job->ranker, &row)) break;
    }
}

/* Sets the layout of a worker's scratch memory. Returns its size in bytes, a multiple of 64, or 0 if the size overflows. */
static size_t lay_out(struct job *job) {
    size_t ranks, keys;
    if (!st_multiply_size((size_t)job->request->count, 8, &ranks) || !st_add_size(ranks, 63, &ranks)) return 0;
    if (!st_multiply_size((size_t)job->request->cols, job->ranker.size == 8 ? 8 : 4, &keys) || !st_add_size(keys, 63, &keys)) return 0;
    job->found_at = ranks / 64 * 64;
    if (!st_multiply_size(job->found_at, 2, &job->keys_at) || !st_add_size(job->keys_at, keys / 64 * 64, &job->worker_bytes)) return 0;
    return job->worker_bytes;
}

st_status st_cpu_run_statistics(const st_cpu_kernels *table, const st_pickers *pickers, const st_order_statistics_request *request,
                                st_wanted_rows rows, const void *input, const int64_t *ranks, void *values,
                                const st_backend_services *services) {
    struct job job = {.request = request,
                      .input = input,
                      .ranks = ranks,
                      .values = values,
                      .rows = rows,
                      .ranker = st_row_ranker_of(table, pickers, request->dtype, request->nan_rule)};
    int64_t first_wanted = 0;
    while (first_wanted < request->rows && !is_wanted(&job, first_wanted)) first_wanted++;
    if (first_wanted == request->rows) return ST_OK; /* which spares the memory for a row */
    job.rows_per_item = ITEM_ELEMENTS / request->cols + 1;
    atomic_store(&job.nan_row, INT64_MAX);
    const int64_t items = (request->rows - 1) / job.rows_per_item + 1;
    const int is_little = request->rows <= LEAST_SHARED / request->cols + 1;
    const int32_t workers = is_little ? 1 : items < request->threads ? (int32_t)items : request->threads;
    size_t bytes = lay_out(&job);
    if (bytes == 0 || !st_multiply_size(bytes, (size_t)workers, &bytes))
        return st_fail(ST_E_MEMORY, "cols is %lld; the keys of a row do not fit in the address space", (long long)request->cols);
    job.scratch = st_allocate(services->host, bytes);
    if (job.scratch == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu bytes of scratch; use fewer threads", bytes);
    const int is_done = st_pool_run_stoppable(services->pool, workers, items, rank_rows, &job);
    st_release(services->host, job.scratch, bytes);
    if (!is_done) return st_stopped();
    const int64_t number = atomic_load(&job.nan_row);
    if (number == INT64_MAX) return ST_OK;
    return st_fail(ST_E_NAN, "row %lld, column %zu is NaN, and the NaN policy is error", (long long)number, find_nan(&job, number));
}
