/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * short_groups.c - batches groups by length. Each thread takes a span of groups that fits its cache, and orders them with a counting sort.
 * Groups of one length are copied into a small matrix, processed as its rows, and their results copied to the groups' outputs:
 *
 *     groups   5 2 9 | 4 7 | 1 8 3 | 6 0        length 2:  4 7        length 3:  5 2 9
 *                                                          6 0                   1 8 3
 *
 * For a window that is counted from one end, groups of similar lengths share a matrix. They are padded with the value that ranks last.
 * The padding has the highest indices, so it also loses all ties.
 */
#include "engine/short_groups.h"

#include <string.h>

#include "base/cancellation.h"
#include "base/fast_paths.h"
#include "base/memory.h"
#include "base/method_switches.h"
#include "cpu/cpu_backend.h"
#include "cpu/strided_copy.h"
#include "rank/element_bits.h"
#include "rank/element_number.h"
#include "rank/request.h"
#include "rank/window.h"

/* The longest groups that are batched, with and without padding. Beyond these lengths, the kernels for single rows are as fast. */
enum { MAX_PADDED = 1024, MAX_EXACT = 128 };

/* Groups in one bucket share a matrix. Batching pays off if there are at least MIN_BATCH groups for each bucket that occurs. */
enum { MAX_BUCKET = MAX_EXACT, MIN_BATCH = 8 };

enum { SPAN = ST_GROUP_ITEM / ST_GROUP_COST, MATRIX_ELEMENTS = 16 * MAX_PADDED };

/* A thread's scratch memory. */
typedef struct batcher {
    uint64_t matrix[MATRIX_ELEMENTS], values[MATRIX_ELEMENTS], indices[MATRIX_ELEMENTS];
    int64_t firsts[SPAN];   /* each group's first element */
    uint16_t lengths[SPAN]; /* 0 for a group that is not batched */
    uint16_t sorted[SPAN];  /* the groups by bucket */
} batcher;

/* Some groups of one bucket. Their numbers are relative to `first`. */
typedef struct batch {
    int64_t first;
    const uint16_t *groups;
    size_t rows, cols;
    size_t width; /* results per row of the matrix */
} batch;

/* Where each group's results go. Strides count elements. */
typedef struct output {
    char *data; /* NULL: not requested */
    size_t size;
    int64_t row_stride, stride;
    int filler; /* the byte that fills a result beyond a short group's window */
} output;

typedef struct batch_job {
    st_context *context;
    const st_group_rows *groups;
    const char *input;
    size_t size;
    int64_t col_stride;
    const st_rank_request *rank; /* NULL for quantiles */
    const st_quantile_request *quantile;
    const double *q;
    output values, indices;
    size_t width; /* results per group */
    int pads;
    uint64_t padding; /* the bits of the element that ranks last */
    int64_t items;
    batcher *batchers;
    _Atomic st_status status;
} batch_job;

static int64_t min_i64(int64_t a, int64_t b) { return a < b ? a : b; }

/* With padding, there are 8 buckets for each doubling of the length. */
static size_t bucket_of(const batch_job *job, size_t length) {
    if (!job->pads || length <= 16) return length;
    const size_t shift = (size_t)(28 - __builtin_clz((unsigned)length - 1));
    return ((length - 1) >> shift) + 1 + 8 * shift;
}

static size_t bucket_cols(const batch_job *job, size_t bucket) {
    if (!job->pads || bucket <= 16) return bucket;
    const size_t shift = (bucket - 9) / 8;
    return (bucket - 8 * shift) << shift;
}

/* The rows of a full matrix, in whole vectors. */
static size_t max_rows(const batch_job *job, size_t cols) {
    const size_t widest = job->rank == NULL && job->width > cols ? job->width : cols;
    /* NOLINTNEXTLINE(clang-analyzer-core.DivideZero): a matrix has columns */
    return MATRIX_ELEMENTS / widest / 16 * 16;
}

/* Plans are cached by shape, so all batches of one bucket are planned as a full matrix. */
static st_status rank_matrix(const batch_job *job, batcher *scratch, batch *some) {
    st_rank_request request = *job->rank;
    st_plan plan;
    request.threads = 1;
    request.rows = (int64_t)max_rows(job, some->cols);
    request.cols = request.row_stride = (int64_t)some->cols;
    request.col_stride = 1;
    request.k = min_i64(request.k, request.cols);
    request.lo = min_i64(request.lo, request.cols);
    request.hi = min_i64(request.hi, request.cols);
    some->width = (size_t)st_request_width(&request);
    if (some->width == 0) return ST_OK;
    const st_status status = st_plan_request(job->context, &request, "cpu", NULL, &plan);
    if (status != ST_OK) return status;
    const st_backend_services services = st_services_of(job->context, 1);
    const st_rank_buffers buffers = {.struct_size = sizeof buffers,
                                     .input = scratch->matrix,
                                     .row_list_count = (int64_t)some->rows,
                                     .values = job->values.data != NULL ? scratch->values : NULL,
                                     .values_stride = (int64_t)some->width,
                                     .indices = job->indices.data != NULL ? scratch->indices : NULL,
                                     .indices_stride = (int64_t)some->width};
    request.rows = (int64_t)some->rows;
    return st_cpu_group_rank(&job->context->registry.items[ST_BACKEND_CPU - 1].backend, &request, &plan.choice, NULL, &buffers, &services);
}

static st_status quantiles_of_matrix(const batch_job *job, batcher *scratch, const batch *some) {
    st_quantile_request request;
    st_quantile_request_init(&request, (int64_t)some->rows, (int64_t)some->cols, job->quantile->count);
    request.dtype = job->quantile->dtype;
    request.method = job->quantile->method;
    request.nan = job->quantile->nan;
    request.threads = 1;
    request.device = "cpu";
    return st_quantiles(job->context, &request, scratch->matrix, job->q, scratch->values);
}

INLINE void gather_of_size(size_t size, const batch_job *job, batcher *scratch, batch some) {
    const ptrdiff_t stride = (ptrdiff_t)job->col_stride;
    const uint64_t padding = job->padding;
    for (size_t row = 0; row < some.rows; row++) {
        const size_t group = some.groups[row], length = scratch->lengths[group];
        char *const to = (char *)scratch->matrix + row * some.cols * size;
        st_copy_strided(size, job->input + scratch->firsts[group] * stride * (ptrdiff_t)size, stride, length, to, 1);
        for (size_t col = length; col < some.cols; col++) st_store_bits(size, padding, to + col * size);
    }
}

static void gather(const batch_job *job, batcher *scratch, const batch *some) {
    switch (job->size) {
        case 1: gather_of_size(1, job, scratch, *some); break;
        case 2: gather_of_size(2, job, scratch, *some); break;
        case 4: gather_of_size(4, job, scratch, *some); break;
        default: gather_of_size(8, job, scratch, *some); break;
    }
}

INLINE void scatter_of_size(size_t size, output to, batch some, const char *results) {
    for (size_t row = 0; row < some.rows; row++)
        st_copy_each(size, results + row * some.width * size, 1, some.width,
                     to.data + (some.first + some.groups[row]) * to.row_stride * (int64_t)size, (ptrdiff_t)to.stride);
}

/* Copies each row's results to its group, and fills the positions that the group is too short for. */
static void scatter(const batch_job *job, const batcher *scratch, output to, const batch *some, const void *results) {
    if (to.data == NULL) return;
    switch (to.size) {
        case 1: scatter_of_size(1, to, *some, results); break;
        case 2: scatter_of_size(2, to, *some, results); break;
        case 4: scatter_of_size(4, to, *some, results); break;
        default: scatter_of_size(8, to, *some, results); break;
    }
    for (size_t row = 0; job->rank != NULL && row < some->rows; row++) {
        const st_window window = st_window_of(job->rank, scratch->lengths[some->groups[row]]);
        const size_t found = window.hi - window.lo, start = (size_t)((some->first + some->groups[row]) * to.row_stride);
        if (found < job->width) memset(to.data + (start + found) * to.size, to.filler, (job->width - found) * to.size);
    }
}

static st_status run_batch(const batch_job *job, batcher *scratch, batch *some) {
    gather(job, scratch, some);
    const st_status status = job->rank != NULL ? rank_matrix(job, scratch, some) : quantiles_of_matrix(job, scratch, some);
    if (status != ST_OK) return status;
    scatter(job, scratch, job->values, some, scratch->values);
    scatter(job, scratch, job->indices, some, scratch->indices);
    return ST_OK;
}

static st_status run_span(const batch_job *job, batcher *scratch, int64_t first, size_t count) {
    size_t ends[MAX_BUCKET + 2] = {0};
    for (size_t i = 0; i < count; i++) {
        const int64_t length = st_group_at(job->groups, first + (int64_t)i, &scratch->firsts[i]);
        scratch->lengths[i] = length <= job->groups->batched ? (uint16_t)length : 0;
        ends[bucket_of(job, scratch->lengths[i]) + 1]++;
    }
    for (size_t bucket = 1; bucket <= MAX_BUCKET; bucket++) ends[bucket] += ends[bucket - 1];
    for (size_t i = 0; i < count; i++) scratch->sorted[ends[bucket_of(job, scratch->lengths[i])]++] = (uint16_t)i;
    for (size_t bucket = 1; bucket <= MAX_BUCKET; bucket++) {
        for (size_t at = ends[bucket - 1]; at < ends[bucket];) {
            batch some = {.first = first, .groups = scratch->sorted + at, .cols = bucket_cols(job, bucket), .width = job->width};
            some.rows = (size_t)min_i64((int64_t)max_rows(job, some.cols), (int64_t)(ends[bucket] - at));
            const st_status status = run_batch(job, scratch, &some);
            if (status != ST_OK) return status;
            at += some.rows;
        }
    }
    return ST_OK;
}

static void run_item(void *argument, int64_t item, int32_t worker) {
    batch_job *job = argument;
    const int64_t end = st_group_item(job->groups, item + 1, job->items);
    for (int64_t first = st_group_item(job->groups, item, job->items); first < end && atomic_load(&job->status) == ST_OK; first += SPAN) {
        const st_status status = run_span(job, &job->batchers[worker], first, (size_t)min_i64(end - first, SPAN));
        if (status != ST_OK) atomic_store(&job->status, status);
    }
}

/* Whether each work item has, on average, enough groups for each bucket that occurs. */
static int is_worth_batching(const batch_job *job, int64_t max_length) {
    uint8_t occurs[MAX_BUCKET + 1] = {0};
    int64_t count = 0, buckets = 0, first;
    for (int64_t i = 0; i < job->groups->count; i++) {
        const int64_t length = st_group_at(job->groups, i, &first);
        const size_t bucket = length <= max_length ? bucket_of(job, (size_t)length) : 0;
        occurs[bucket] = 1;
        count += bucket != 0;
    }
    for (size_t bucket = 1; bucket <= MAX_BUCKET; bucket++) buckets += occurs[bucket];
    return count > 0 && count / st_group_items(job->groups) >= MIN_BATCH * buckets;
}

static st_status run_job(batch_job *job, st_group_rows *groups, int64_t max_length, int32_t threads) {
    const st_resources *resources = &job->context->resources;
    job->groups = groups;
    const char *method = job->rank != NULL ? "groups/batched_ranks" : "groups/batched_quantiles";
    if (!st_uses(method, is_worth_batching(job, max_length))) return ST_OK;
    ST_NOTE_PATH(job->rank != NULL ? "groups/batched_ranks" : "groups/batched_quantiles");
    groups->batched = max_length;
    job->items = st_group_items(groups);
    const int32_t workers = (int32_t)min_i64(job->items, threads);
    job->batchers = st_allocate(&resources->host, (size_t)workers * sizeof(batcher));
    if (job->batchers == NULL) return st_fail(ST_E_MEMORY, "no memory for batches of short groups; use fewer threads");
    const int is_done = st_pool_run_stoppable(resources->pool, workers, job->items, run_item, job);
    st_release(&resources->host, job->batchers, (size_t)workers * sizeof(batcher));
    if (!is_done || st_is_stopped()) return st_stopped();
    const st_status status = atomic_load(&job->status); /* its message is on the worker's thread */
    return status == ST_OK ? ST_OK : st_fail(status, "no memory for a batch of short groups");
}

static uint64_t last_element(const st_rank_request *request) {
    const st_order order = st_order_of(request->dtype, st_window_of(request, 0).descending, request->nan_rule);
    if (!st_is_float(request->dtype)) return st_bits_of(&order, order.mask);
    if (order.nan_key == order.mask) return order.infinity | order.infinity >> 1; /* the default NaN */
    return st_window_of(request, 0).descending ? order.infinity | order.negative_zero : order.infinity;
}

st_status st_rank_short_groups(st_context *context, const st_rank_request *request, st_group_rows *groups, const st_rank_buffers *buffers) {
    const size_t size = (size_t)st_dtype_size(request->dtype);
    batch_job job = {.context = context,
                     .input = buffers->input,
                     .size = size,
                     .col_stride = request->col_stride,
                     .rank = request,
                     .values = {buffers->values, size, buffers->values_stride, 1, 0},
                     .indices = {buffers->indices, (size_t)st_dtype_size(request->index_dtype), buffers->indices_stride, 1, 0xff},
                     .width = (size_t)st_request_width(request),
                     .pads = request->kind != ST_MIDK,
                     .padding = last_element(request)};
    return run_job(&job, groups, job.pads ? MAX_PADDED : MAX_EXACT, request->threads);
}

st_status st_short_group_quantiles(st_context *context, const st_quantile_request *request, st_group_rows *groups, const void *input,
                                   const double *q, void *values) {
    const size_t result_size = (size_t)st_dtype_size(st_quantile_dtype(request->dtype, request->method));
    batch_job job = {.context = context,
                     .input = input,
                     .size = (size_t)st_dtype_size(request->dtype),
                     .col_stride = request->col_stride,
                     .quantile = request,
                     .q = q,
                     .values = {values, result_size, request->value_row_stride, request->value_stride, 0},
                     .width = (size_t)request->count};
    return request->count > MAX_EXACT ? ST_OK : run_job(&job, groups, MAX_EXACT, request->threads);
}
