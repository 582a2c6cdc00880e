/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* bucket_rows.c - shares the rows among threads, and turns keys into results. */
#include "buckets/bucket_rows.h"

#include <stdatomic.h>
#include <string.h>

#include "base/cancellation.h"
#include "base/checked.h"
#include "base/fail.h"
#include "base/memory.h"
#include "buckets/bucket_select.h"
#include "cpu/strided_copy.h"
#include "rank/element_bits.h"
#include "rank/element_number.h"
#include "rank/formula_steps.h"
#include "rank/quantile_points.h"
#include "spiraltorch/rank.h"

typedef struct rows_job rows_job;

/* One worker's state. */
typedef struct row_state {
    st_wanted_ranks wanted; /* first, for its callback */
    const rows_job *job;
    size_t number; /* of the row */
    st_bucket_row row;
    int64_t *ranks; /* room for job->max_ranks of these and of the values */
    char *values;
    st_quantile_points points;
} row_state;

struct rows_job {
    st_bucket_call call;
    int one_pass_only;
    const char *input;
    st_dtype dtype;
    size_t rows, cols, size, max_ranks;
    ptrdiff_t row_stride, col_stride;
    st_status (*run_row)(row_state *state);
    const st_quantile_request *quantiles;
    st_quantile_points points; /* without the array of points, which each worker has */
    const st_order_statistics_request *statistics;
    const int64_t *ranks;
    char *results;
    char *scratch;
    size_t copy_bytes, worker_bytes;
    _Atomic st_status status;
};

static void store_keys(const row_state *state, char *values) {
    const st_order order = st_order_of(state->row.dtype, 0, ST_NAN_GREATEST);
    const size_t size = state->row.size;
    for (size_t i = 0; i < state->wanted.count; i++) st_store_bits(size, st_bits_of(&order, state->wanted.keys[i]), values + i * size);
}

/* ---- Quantiles ---- */

static void place_quantiles(st_wanted_ranks *wanted) {
    row_state *state = (row_state *)wanted;
    const int omits_nan = state->job->quantiles->nan == ST_QUANTILE_NAN_OMITTED;
    wanted->count = 0;
    if (wanted->numbers == 0 || (wanted->numbers < state->row.count && !omits_nan)) return;
    st_quantile_points_set(&state->points, (int64_t)wanted->numbers);
    wanted->count = (size_t)st_quantile_points_ranks(&state->points, wanted->ranks);
}

/* Rows with missing values usually have one near the start. Looking there costs little beside the passes that it may spare. */
static int has_early_nan(const st_bucket_call *call, const st_bucket_row *row) {
    enum { EARLY = 4096 };
    const st_order order = st_order_of(row->dtype, 0, ST_NAN_GREATEST);
    const size_t count = st_min(row->count, EARLY);
    return st_is_float(row->dtype) && call->cpu.find_nan(&order, row->elements, 1, count) < count;
}

static st_status find_quantiles(row_state *state) {
    const rows_job *job = state->job;
    const st_quantile_request *request = job->quantiles;
    char *results = job->results + state->number * (size_t)request->value_row_stride * (size_t)st_dtype_size(state->points.result);
    state->wanted.place = place_quantiles;
    const int is_nan = request->nan != ST_QUANTILE_NAN_OMITTED && has_early_nan(&job->call, &state->row);
    st_status status = is_nan ? ST_OK : st_bucket_select(&job->call, &state->row, job->one_pass_only, &state->wanted);
    if (status != ST_OK) return status;
    if (is_nan || state->wanted.count == 0) {
        st_quantile_points_clear(&state->points, results, request->value_stride);
        return request->nan == ST_QUANTILE_NAN_REFUSED ? ST_E_UNSUPPORTED : ST_OK;
    }
    store_keys(state, state->values);
    status = st_resolve_ties(&job->call, &state->row, ST_NAN_GREATEST, state->ranks, state->wanted.count, state->values);
    if (status == ST_OK) st_quantile_points_write(&state->points, state->ranks, state->values, results, request->value_stride);
    return status;
}

/* ---- Order statistics ---- */

/* The ranks were checked, but another thread may have changed them since. So each is read once, and forced into its range. */
static void copy_ranks(const row_state *state) {
    const volatile int64_t *from = state->job->ranks + (int64_t)state->number * state->job->statistics->ranks_stride;
    for (size_t i = 0, previous = 0; i < state->job->max_ranks; i++) {
        previous = st_min(st_max((size_t)from[i], previous), state->row.count - 1);
        state->ranks[i] = (int64_t)previous;
    }
}

/* The ranks of NaN come first or last. Returns how many come first. */
static size_t leading_nan_ranks(const row_state *state) {
    const size_t nans = state->job->statistics->nan_rule == ST_NAN_LEAST ? state->row.count - state->wanted.numbers : 0;
    size_t count = 0;
    while (count < state->job->max_ranks && (size_t)state->ranks[count] < nans) count++;
    return count;
}

static void place_statistics(st_wanted_ranks *wanted) {
    const row_state *state = (row_state *)wanted;
    const size_t nans_before = state->job->statistics->nan_rule == ST_NAN_LEAST ? state->row.count - wanted->numbers : 0;
    wanted->count = 0;
    for (size_t i = leading_nan_ranks(state); i < state->job->max_ranks && (size_t)state->ranks[i] - nans_before < wanted->numbers; i++)
        wanted->ranks[wanted->count++] = state->ranks[i] - (int64_t)nans_before;
}

static st_status find_statistics(row_state *state) {
    const rows_job *job = state->job;
    const int32_t nan_rule = job->statistics->nan_rule;
    char *results = job->results + state->number * job->max_ranks * job->size;
    copy_ranks(state);
    state->wanted.place = place_statistics;
    state->wanted.ranks = (int64_t *)(void *)state->values;
    const st_status status = st_bucket_select(&job->call, &state->row, job->one_pass_only, &state->wanted);
    if (status != ST_OK) return status;
    if (nan_rule == ST_NAN_ERROR && state->wanted.numbers < job->cols) return ST_E_UNSUPPORTED;
    memset(results, 0xff, job->max_ranks * job->size); /* NaN in every float dtype */
    store_keys(state, results + leading_nan_ranks(state) * job->size);
    return st_resolve_ties(&job->call, &state->row, nan_rule, state->ranks, job->max_ranks, results);
}

/* ---- Rows ---- */

typedef struct row_copy {
    const rows_job *job;
    const char *from;
    char *to;
} row_copy;

static void copy_part(void *argument, int64_t item, int32_t worker) {
    const row_copy *copy = argument;
    const rows_job *job = copy->job;
    const size_t first = (size_t)item * ST_BUCKET_SHARE;
    (void)worker;
    st_copy_strided(job->size, copy->from + (ptrdiff_t)(first * job->size) * job->col_stride, job->col_stride,
                    st_min(ST_BUCKET_SHARE, job->cols - first), copy->to + first * job->size, 1);
}

/* A worker's scratch memory has a copy of a strided row, then the ranks, their keys and their values, and then the points. */
static void run_item(void *argument, int64_t item, int32_t worker) {
    rows_job *job = argument;
    if (atomic_load(&job->status) != ST_OK) return;
    char *const scratch = job->scratch + (size_t)worker * job->worker_bytes;
    int64_t *const words = (int64_t *)(void *)(scratch + job->copy_bytes);
    row_copy copy = {job, job->input + (ptrdiff_t)item * job->row_stride * (ptrdiff_t)job->size, scratch};
    row_state state = {.wanted = {.ranks = words, .keys = (uint64_t *)words + job->max_ranks},
                       .job = job,
                       .number = (size_t)item,
                       .row = {job->col_stride == 1 ? copy.from : copy.to, job->cols, job->size, job->dtype, NULL},
                       .ranks = words,
                       .values = (char *)(words + 2 * job->max_ranks),
                       .points = job->points};
    state.points.points = (st_quantile_point *)(words + 3 * job->max_ranks);
    const size_t parts = (job->cols - 1) / ST_BUCKET_SHARE + 1;
    const int is_loaded = job->col_stride == 1 || st_bucket_run(&job->call, job->cols, parts, copy_part, &copy);
    const st_status status = is_loaded ? job->run_row(&state) : ST_E_STATE;
    if (status != ST_OK) atomic_store(&job->status, status);
}

/* Threads take whole rows if that keeps nearly as many of them busy as the passes over one row would. */
static size_t count_row_workers(const rows_job *job, size_t threads) {
    if (job->rows < ST_BUCKET_SHARE / job->cols) return 1; /* short rows of bytes are done before another thread wakes */
    const size_t rounds = (job->rows - 1) / threads + 1, within_row = st_min(threads, job->cols / ST_BUCKET_SHARE);
    return 4 * (job->rows / rounds) >= 3 * within_row ? st_min(threads, job->rows) : 1;
}

static st_status run_rows(rows_job *job, const st_bucket_options *options, int *is_done) {
    const st_resources *resources = options->resources;
    const int32_t threads = options->threads;
    job->one_pass_only = options->one_pass_only;
    const size_t workers = count_row_workers(job, (size_t)threads);
    st_bucket_call_init(resources, workers > 1 ? 1 : threads, &job->call);
    const size_t rank_bytes = st_round_up(3 * job->max_ranks * 8 + (size_t)job->points.count * sizeof(st_quantile_point), 64);
    size_t bytes = 0;
    const int fits = (job->col_stride == 1 || st_multiply_size(job->cols / 64 + 1, 64 * job->size, &job->copy_bytes)) &&
                     st_add_size(job->copy_bytes, rank_bytes, &job->worker_bytes) && st_multiply_size(job->worker_bytes, workers, &bytes);
    job->scratch = fits ? st_allocate(&resources->host, bytes) : NULL;
    int is_complete = 1;
    if (job->scratch == NULL)
        job->status = ST_E_MEMORY;
    else
        is_complete = st_pool_run_stoppable(workers > 1 ? resources->pool : NULL, (int32_t)workers, (int64_t)job->rows, run_item, job);
    st_release(&resources->host, job->scratch, bytes);
    if (!is_complete || job->status == ST_E_STATE) return st_stopped();
    if (job->status == ST_E_MEMORY) return st_fail(ST_E_MEMORY, "no memory to rank rows of %zu elements; use fewer threads", job->cols);
    *is_done = job->status == ST_OK;
    return ST_OK;
}

st_status st_bucket_quantiles(const st_bucket_options *options, const st_quantile_request *request, const void *input, const double *q,
                              void *values, int *is_done) {
    const size_t count = (size_t)request->count;
    *is_done = 0;
    rows_job job = {.input = input,
                    .dtype = request->dtype,
                    .rows = (size_t)request->rows,
                    .cols = (size_t)request->cols,
                    .size = (size_t)st_dtype_size(request->dtype),
                    .max_ranks = 2 * count,
                    .row_stride = (ptrdiff_t)request->row_stride,
                    .col_stride = (ptrdiff_t)request->col_stride,
                    .run_row = find_quantiles,
                    .quantiles = request,
                    .results = values};
    double *sorted = st_allocate(&options->resources->host, 3 * count * 8);
    if (sorted == NULL) return st_fail(ST_E_MEMORY, "no memory for the ranks of the quantiles");
    int64_t *order = (int64_t *)(sorted + count);
    st_quantile_points_sort(q, request->count, sorted, order, order + count);
    const st_dtype result = st_formula_dtype(options->formula, request->dtype, request->method);
    job.points = (st_quantile_points){request->dtype, result, request->method, request->count, sorted, order, .formula = options->formula};
    const st_status status = run_rows(&job, options, is_done);
    st_release(&options->resources->host, sorted, 3 * count * 8);
    return status;
}

st_status st_bucket_order_statistics(const st_bucket_options *options, const st_order_statistics_request *request, const void *input,
                                     const int64_t *ranks, void *values, int *is_done) {
    rows_job job = {.input = input,
                    .dtype = request->dtype,
                    .rows = (size_t)request->rows,
                    .cols = (size_t)request->cols,
                    .size = (size_t)st_dtype_size(request->dtype),
                    .max_ranks = (size_t)request->count,
                    .row_stride = (ptrdiff_t)request->row_stride,
                    .col_stride = (ptrdiff_t)request->col_stride,
                    .run_row = find_statistics,
                    .statistics = request,
                    .ranks = ranks,
                    .results = values};
    *is_done = 0;
    return run_rows(&job, options, is_done);
}
