/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * short_windows.c - rolling quantiles by a sorting network, with one window per SIMD lane. The lanes are either consecutive windows of one
 * row, or the same window of consecutive rows. The truncated windows at the ends of rows always use the second layout.
 */
#include "base/fail.h"
#include "base/fast_paths.h"
#include "cpu/quantiles/network_quantiles.h"
#include "engine/scratch.h"
#include "rolling/rolling_job.h"

enum {
    TILE = 1 << 16,                 /* the windows of a work item */
    MIN_LANES = 64,                 /* the fewest windows that are worth a run of the network */
    MAX_ROWS_ACROSS = 8 * MIN_LANES /* the most rows of a tile whose lanes are rows */
};

enum { CACHE_LINE = 64 }; /* bytes */

/* The full windows, which are those of the columns [job->before, job->before + full), are cut into tiles. */
struct tiles {
    const st_rolling_job *job;
    int is_across;      /* whether the lanes are rows */
    int64_t full;       /* may be 0 */
    int64_t rows, cols; /* of a tile */
    int64_t per_row, total;
    char *scratch;
    size_t network_bytes, worker_bytes; /* a worker has a network, and then room for a strided row of a tile */
};

static st_network_spec spec_of(const st_rolling_job *job, int64_t length, int64_t lanes) {
    return (st_network_spec){.isa = job->resources->isa,
                             .dtype = job->request.dtype,
                             .method = job->request.method,
                             .cols = (size_t)length,
                             .min_count = (size_t)job->request.min_count,
                             .q = job->q,
                             .count = (size_t)job->request.count,
                             .max_rows = (size_t)lanes};
}

static int64_t lanes_of(const struct tiles *all) { return all->is_across ? all->rows : all->cols; }

/* The windows of one column in rows [row, row + rows). */
static void run_across(const st_rolling_job *job, st_network *network, int64_t row, int64_t rows, int64_t col) {
    const st_rolling_request *request = &job->request;
    const st_network_output output = {st_rolling_output(job, 0, row, col), (ptrdiff_t)request->value_row_stride,
                                      (ptrdiff_t)request->value_stride};
    st_network_run_matrix(network, st_rolling_input(job, row, st_rolling_max(col - job->before, 0)), (ptrdiff_t)request->row_stride,
                          (ptrdiff_t)request->col_stride, (size_t)rows, &output);
}

/* The full windows of columns [col, col + cols) in one row. */
static void run_along(const st_rolling_job *job, st_network *network, int64_t row, int64_t col, int64_t cols, char *packed) {
    const st_rolling_request *request = &job->request;
    const st_network_output output = {st_rolling_output(job, 0, row, col), (ptrdiff_t)request->value_col_stride,
                                      (ptrdiff_t)request->value_stride};

    const char *input = st_rolling_input(job, row, col - job->before);
    if (request->col_stride != 1) st_rolling_copy(job->size, cols + job->window - 1, input, request->col_stride, packed, 1);
    st_network_run_matrix(network, request->col_stride != 1 ? packed : input, 1, 1, (size_t)cols, &output);
}

/* Like run_along, but skips the columns of [col, end) that a sampled method has finished. */
static void run_unfinished(const st_rolling_job *job, st_network *network, int64_t row, int64_t col, int64_t end, char *packed) {
    while ((col = st_rolling_skip(job, row, col, end, 1)) < end) {
        const int64_t stop = st_rolling_skip(job, row, col, end, 0);
        run_along(job, network, row, col, stop - col, packed);
        col = stop;
    }
}

static void run_truncated(const st_rolling_job *job, int64_t row, int64_t rows, int64_t col, void *scratch) {
    const st_rolling_request *request = &job->request;
    const int64_t length = st_rolling_min(col + job->after + 1, request->cols) - st_rolling_max(col - job->before, 0);
    if (length >= request->min_count) {
        const st_network_spec spec = spec_of(job, length, rows);
        run_across(job, st_network_init(&spec, scratch), row, rows, col);
        return;
    }

    /* The window is too short for min_count, so its results are NaN. */
    for (int64_t i = 0; i < request->count; i++)
        st_rolling_clear(job, st_rolling_output(job, i, row, col), request->value_row_stride, rows);
}

/* The first and the last tile of a row also do the truncated windows next to them. */
static void run_tile(void *argument, int64_t item, int32_t worker) {
    const struct tiles *all = argument;
    const st_rolling_job *job = all->job;
    char *scratch = all->scratch + (size_t)worker * all->worker_bytes;
    const int64_t row = item / all->per_row * all->rows;
    const int64_t rows = st_rolling_min(all->rows, job->request.rows - row);
    const int64_t tile = item % all->per_row;
    const int64_t first = job->before + tile * all->cols;
    const int64_t end = st_rolling_min(first + all->cols, job->before + all->full);

    for (int64_t col = 0; tile == 0 && col < first; col++) run_truncated(job, row, rows, col, scratch);

    if (first < end) {
        const st_network_spec spec = spec_of(job, job->window, lanes_of(all));
        st_network *network = st_network_init(&spec, scratch);
        for (int64_t col = first; all->is_across && col < end; col++) run_across(job, network, row, rows, col);
        for (int64_t i = 0; !all->is_across && i < rows; i++)
            run_unfinished(job, network, row + i, first, end, scratch + all->network_bytes);
    }

    for (int64_t col = end; tile == all->per_row - 1 && col < job->request.cols; col++) run_truncated(job, row, rows, col, scratch);
}

static void cut_tiles(struct tiles *all) {
    const st_rolling_job *job = all->job;
    const int64_t rows = job->request.rows;
    all->full = st_rolling_max(job->request.cols - job->window + 1, 0);

    /* The lanes run in the direction in which elements are closer in memory, unless that leaves too few lanes and the other has more. */
    all->is_across =
        st_rolling_is_transposed(job) ? rows >= st_rolling_min(MIN_LANES, all->full) : all->full < st_rolling_min(MIN_LANES, rows);

    if (all->is_across) {
        all->rows = st_rolling_min(rows, MAX_ROWS_ACROSS);
        all->cols = TILE / all->rows;
    } else {
        all->cols = st_rolling_min(st_rolling_max(all->full, 1), st_rolling_is_transposed(job) ? TILE / MIN_LANES : TILE);
        all->rows = st_rolling_min(rows, TILE / all->cols);
    }

    all->per_row = st_rolling_parts(st_rolling_max(all->full, 1), all->cols);
    all->total = all->per_row * st_rolling_parts(rows, all->rows);
}

int64_t st_rolling_network_bands(const st_rolling_job *job, int *is_across) {
    struct tiles all = {.job = job};
    cut_tiles(&all);
    *is_across = all.is_across;
    return all.total / all.per_row;
}

st_status st_rolling_short_windows(const st_rolling_job *job) {
    ST_NOTE_PATH("rolling/networks");
    st_context *context = st_context_of(job->resources);
    struct tiles all = {.job = job};
    cut_tiles(&all);

    /* Truncated windows have networks of their own, so a worker needs memory for the largest network of any length. */
    for (int64_t length = job->request.min_count; length <= job->window; length++) {
        const st_network_spec spec = spec_of(job, length, st_rolling_max(all.rows, lanes_of(&all)));
        const size_t bytes = st_network_bytes(&spec);
        if (bytes > all.network_bytes) all.network_bytes = bytes;
    }
    const int is_packed = !all.is_across && job->request.col_stride != 1;
    all.worker_bytes =
        all.network_bytes + (is_packed ? (size_t)((all.cols + job->window) * job->size + (CACHE_LINE - 1)) / CACHE_LINE * CACHE_LINE : 0);

    const int32_t workers = (int32_t)st_rolling_min(job->request.threads, all.total);
    char *memory = all.worker_bytes < SIZE_MAX / 2 / (size_t)workers
                       ? st_scratch_acquire(context, all.worker_bytes * (size_t)workers + (CACHE_LINE - 1))
                       : NULL;
    if (memory == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu bytes of scratch per thread; use fewer quantiles", all.worker_bytes);
    all.scratch = memory + (0 - (uintptr_t)memory) % CACHE_LINE;

    const int is_done = st_pool_run_stoppable(job->resources->pool, workers, all.total, run_tile, &all);
    st_scratch_release(context, memory);
    return is_done ? ST_OK : st_stopped();
}
