/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rankdata.c - validates a call of st_rankdata, cuts its rows into slices by group, and shares the slices among threads. */
#include <math.h>

#include "base/bisect.h"
#include "base/dispatch.h"
#include "base/fail.h"
#include "base/fast_paths.h"
#include "base/fp_env.h"
#include "base/min_max.h"
#include "base/output_strides.h"
#include "base/overlap.h"
#include "base/resources.h"
#include "base/struct_size.h"
#include "engine/default_context.h"
#include "engine/scratch.h"
#include "groups/keyed_sort.h"
#include "rank/request.h"
#include "rankdata/slice_ranks.h"

/* A thread takes the slices that start within this many elements at a time. */
enum { ITEM_ELEMENTS = 1 << 13 };

void st_rankdata_request_init(st_rankdata_request *request, int64_t rows, int64_t cols) {
    if (request == NULL) return;
    *request = (st_rankdata_request){.struct_size = sizeof *request, .dtype = ST_F32, .rows = rows, .cols = cols};
    request->row_stride = request->rank_row_stride = cols;
    request->col_stride = request->rank_col_stride = 1;
}

/* ---- Validation ---- */

static st_status check_options(const st_rankdata_request *request) {
    if (request->ties < ST_TIES_AVERAGE || request->ties > ST_TIES_ORDINAL)
        return st_fail(ST_E_ARGUMENT, "ties is %d; use one of ST_TIES_*", request->ties);
    if (request->nan < ST_RANKDATA_NAN_PROPAGATES || request->nan > ST_RANKDATA_NAN_LEAST)
        return st_fail(ST_E_ARGUMENT, "nan is %d; use one of ST_RANKDATA_NAN_*", request->nan);
    if ((uint32_t)request->descending > 1) return st_fail(ST_E_ARGUMENT, "descending is %d; use 0 or 1", request->descending);
    if ((uint32_t)request->as_fraction > 1) return st_fail(ST_E_ARGUMENT, "as_fraction is %d; use 0 or 1", request->as_fraction);
    if (request->rank_row_stride < 0 || request->rank_col_stride < 0)
        return st_fail(ST_E_ARGUMENT, "rank_row_stride or rank_col_stride is negative");
    if (request->group_count < 0 || request->group_count > INT32_MAX)
        return st_fail(ST_E_ARGUMENT, "group_count is %lld; it must be from 0 to %d", (long long)request->group_count, INT32_MAX);
    return ST_OK;
}

static st_status check_array(const st_rank_request *matrix, const void *data, st_piece *piece) {
    const int size = (int)st_dtype_size(matrix->dtype);
    int64_t low, high;
    if (data == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", piece->name);
    if ((uintptr_t)data % (uintptr_t)size != 0)
        return st_fail(ST_E_ARGUMENT, "%s is not aligned to its %d-byte element", piece->name, size);
    if (!st_request_extent(matrix, &low, &high) || !st_range_of(data, low, high, &piece->range))
        return st_fail(ST_E_ARGUMENT, "%s: the strides reach outside the address space", piece->name);
    return ST_OK;
}

/* Ranks have different addresses if the longer stride steps over the other axis. */
static int has_distinct_ranks(const st_rankdata_request *request) {
    const int64_t down = (request->rows - 1) * request->rank_row_stride, across = (request->cols - 1) * request->rank_col_stride;
    return down == 0 || across == 0 || request->rank_row_stride > across || request->rank_col_stride > down;
}

static st_status check_arrays(const st_rankdata_request *request, const st_rank_request *matrix, const void *input, const double *ranks) {
    st_piece pieces[] = {{.name = "ranks"}, {.name = "input"}, {.name = "groups"}};
    const st_rank_request groups = {.dtype = ST_I32, .rows = 1, .cols = request->cols, .col_stride = 1};
    const st_rank_request output = {.dtype = ST_F64,
                                    .rows = request->rows,
                                    .cols = request->cols,
                                    .row_stride = request->rank_row_stride,
                                    .col_stride = request->rank_col_stride};
    st_status status = check_array(&output, ranks, &pieces[0]);
    if (status == ST_OK) status = check_array(matrix, input, &pieces[1]);
    if (status == ST_OK && request->groups != NULL) status = check_array(&groups, request->groups, &pieces[2]);
    if (status == ST_OK) /* ranks never share an element, even if the input repeats */
        status = ST_CHECK_OUTPUT_STRIDES("st_rankdata_request_init", {"rank_row_stride", request->rank_row_stride, request->rows, 0},
                                         {"rank_col_stride", request->rank_col_stride, request->cols, 0});
    if (status != ST_OK) return status;
    if (!has_distinct_ranks(request)) return st_fail(ST_E_ARGUMENT, "rank_row_stride and rank_col_stride make the rows of ranks overlap");
    return st_check_apart(pieces, 1, 3);
}

/* ---- Slices ---- */

typedef struct slices {
    const st_rankdata_job *job;
    const char *input;
    double *ranks;
    size_t groups;
    const int64_t *offsets; /* of the groups in `columns` */
    const int64_t *columns; /* in group order; NULL if there are no groups, and each row is one slice */
    size_t max_alone;       /* all threads share a longer slice */
    char *scratch;
    size_t worker_bytes;
    atomic_int has_refused_nan;
} slices;

static size_t length_of(const slices *all, size_t group) { return (size_t)(all->offsets[group + 1] - all->offsets[group]); }

static const char *input_row(const slices *all, int64_t row) {
    return all->input + (ptrdiff_t)(row * all->job->request.row_stride) * (ptrdiff_t)(all->job->order.bits / 8);
}

static double *output_row(const slices *all, int64_t row) { return all->ranks + (ptrdiff_t)(row * all->job->request.rank_row_stride); }

static void rank_slice(slices *all, int64_t row, size_t group, int32_t threads, char *scratch) {
    st_slice slice;
    slice.job = all->job;
    slice.count = length_of(all, group);
    slice.threads = threads;
    slice.columns = all->columns == NULL ? NULL : all->columns + all->offsets[group];
    slice.input = input_row(all, row);
    slice.output = output_row(all, row);
    if (!st_slice_rank(&slice, scratch)) atomic_store(&all->has_refused_nan, 1);
}

/* The first group that starts at or after a position of `columns`. */
static size_t group_from(const slices *all, int64_t position) { return (size_t)st_bisect(all->offsets, 0, (int64_t)all->groups, position); }

static void rank_item(void *argument, int64_t item, int32_t worker) {
    slices *all = argument;
    const int64_t width = all->offsets[all->groups], first = item * ITEM_ELEMENTS, end = first + ITEM_ELEMENTS;
    size_t group = group_from(all, first % width);
    for (int64_t row = first / width; row < all->job->request.rows && row * width < end; row++, group = 0) {
        for (; group < all->groups && row * width + all->offsets[group] < end; group++) {
            const size_t length = length_of(all, group);
            if (length > 0 && length <= all->max_alone) rank_slice(all, row, group, 1, all->scratch + (size_t)worker * all->worker_bytes);
        }
    }
}

static void rank_tiny_item(void *argument, int64_t item, int32_t worker) {
    slices *all = argument;
    const st_rankdata_request *request = &all->job->request;
    ST_NOTE_PATH("ranks/tiny_rows");
    const size_t cols = (size_t)request->cols, end = st_min(((size_t)item + 1) * ITEM_ELEMENTS / cols, (size_t)request->rows);
    for (size_t first = (size_t)item * ITEM_ELEMENTS / cols; first < end; first += ST_TINY_BATCH) {
        const size_t rows = st_min(ST_TINY_BATCH, end - first);
        const char *input = input_row(all, (int64_t)first);
        if (st_rankdata_is_quick_row(all->job, input)) { /* the first row is a sample of the batch */
            for (size_t row = first; row < first + rows; row++)
                rank_slice(all, (int64_t)row, 0, 1, all->scratch + (size_t)worker * all->worker_bytes);
        } else if (!st_rankdata_batch(all->job, input, rows, output_row(all, (int64_t)first))) {
            atomic_store(&all->has_refused_nan, 1);
        }
    }
}

/* Threads take whole slices. A slice that has more than one thread's share of the elements is left for all of them together. */
static st_status rank_slices(slices *all, st_context *context, int32_t threads) {
    const st_rankdata_request *request = &all->job->request;
    const int64_t total = request->rows * all->offsets[all->groups], items = (total + ITEM_ELEMENTS - 1) / ITEM_ELEMENTS;
    if (total == 0) return ST_OK;
    const int32_t workers = (int32_t)st_min((size_t)threads, st_max((size_t)items / 2, 1));
    size_t longest_alone = 0, longest = 0;
    all->max_alone = st_max((size_t)(total / threads), ST_MIN_SHARED_SLICE - 1);
    for (size_t group = 0; group < all->groups; group++) {
        const size_t length = length_of(all, group);
        longest = st_max(longest, length);
        if (length <= all->max_alone) longest_alone = st_max(longest_alone, length);
    }
    const uint64_t worker_bytes = st_slice_bytes(request, longest_alone);
    const double bytes = fmax((double)worker_bytes * workers, (double)st_slice_bytes(request, longest)) + 64;
    char *memory = bytes < (double)PTRDIFF_MAX ? st_scratch_acquire(context, (size_t)bytes) : NULL;
    if (memory == NULL) return st_fail(ST_E_MEMORY, "no memory for %.0f bytes of scratch", bytes);
    all->scratch = memory + -(uintptr_t)memory % 64;
    all->worker_bytes = (size_t)worker_bytes;
    void (*const work)(void *, int64_t, int32_t) = st_rankdata_suits_batches(request) ? rank_tiny_item : rank_item;
    const int is_done = longest_alone == 0 || st_pool_run_stoppable(all->job->pool, workers, items, work, all);
    for (size_t group = 0; is_done && longest > longest_alone && group < all->groups; group++)
        for (int64_t row = 0; length_of(all, group) > all->max_alone && row < request->rows; row++)
            rank_slice(all, row, group, (int32_t)st_min((size_t)threads, ST_MAX_SLICE_THREADS), all->scratch);
    st_scratch_release(context, memory);
    return is_done ? ST_OK : st_stopped();
}

static st_status rank_by_groups(slices *all, st_context *context, int32_t threads) {
    static const uint8_t zero = 0;
    const st_rankdata_request *request = &all->job->request;
    const st_chunk zeros = {.data = &zero, .length = request->cols}; /* only the columns are wanted, since all rows share them */
    st_keyed_rows keyed = st_keyed_rows_of(st_resources_of(context), threads, ST_U8, &zeros, 1, request->groups);
    st_partition partition;
    st_status status = st_keyed_rows_check(&keyed, request->group_count);
    if (status != ST_OK) return status;
    status = st_partition_rows(&keyed, ST_NULL_KEPT, 1, &partition);
    if (status == ST_OK) {
        all->groups = keyed.groups;
        all->offsets = partition.offsets;
        all->columns = partition.row_numbers;
        for (int64_t row = 0; all->offsets[all->groups] < request->cols && row < request->rows; row++)
            for (int64_t col = 0; col < request->cols; col++) output_row(all, row)[col * request->rank_col_stride] = (double)NAN;
        status = rank_slices(all, context, threads);
    }
    st_partition_free(&keyed, &partition);
    return status;
}

static st_status report_nan(const slices *all) {
    const st_rankdata_request *request = &all->job->request;
    const st_order *order = &all->job->order;
    for (int64_t row = 0; row < request->rows; row++) {
        for (int64_t col = 0; col < request->cols; col++) {
            const uint64_t bits = st_element_bits(input_row(all, row) + col * request->col_stride * (order->bits / 8), order->bits);
            if (st_key_of(order, bits) == order->nan_key && (request->groups == NULL || request->groups[col] >= 0))
                return st_fail(ST_E_NAN, "row %lld has NaN in column %lld, and the NaN policy is error", (long long)row, (long long)col);
        }
    }
    return st_fail(ST_E_NAN, "the input had NaN, and changed during the call");
}

static st_status run(st_context *context, const st_rankdata_request *request, int32_t threads, const void *input, double *ranks) {
    static const int32_t nan_order[] = {ST_NAN_LAST, ST_NAN_LAST, ST_NAN_LAST, ST_NAN_GREATEST, ST_NAN_LEAST}; /* as ST_RANKDATA_NAN_* */
    const st_resources *resources = st_resources_of(context);
    st_rankdata_job job = {.request = *request, .pool = resources->pool};
    job.order = st_order_of(request->dtype, request->descending, nan_order[request->nan]);
    job.kernels = ST_FOR_ISA(resources->isa, &st_rankdata_kernels_portable, &st_rankdata_kernels_simd128, &st_rankdata_kernels_avx2,
                             &st_rankdata_kernels_avx512);
    st_cpu_kernels_fill(1u << resources->isa, &job.sorts);
    const int64_t whole_row[] = {0, request->cols};
    slices all = {.job = &job, .input = input, .ranks = ranks, .groups = 1, .offsets = whole_row};
    const st_status status = request->groups == NULL ? rank_slices(&all, context, threads) : rank_by_groups(&all, context, threads);
    return status == ST_OK && atomic_load(&all.has_refused_nan) ? report_nan(&all) : status;
}

st_status st_rankdata(st_context *context, const st_rankdata_request *request, const void *input, double *ranks) {
    ST_PLAIN_FLOATS;
    context = st_context_or_default(context);
    if (ST_CHECK_INITIALIZED(st_rankdata_request, request, "request") != ST_OK) return ST_E_ARGUMENT;
    const st_resources *resources = st_resources_of(context);
    st_rank_request given, matrix; /* the input and the threads follow the rules of selections */
    st_rank_request_init(&given, ST_BOTTOMK, request->rows, request->cols, 0);
    given.row_stride = request->row_stride;
    given.col_stride = request->col_stride;
    given.dtype = request->dtype;
    given.threads = request->threads;
    st_status status = st_request_check(&given, resources->threads, &matrix);
    if (status == ST_OK) status = check_options(request);
    if (status != ST_OK || request->rows == 0 || request->cols == 0) return status;
    if ((status = check_arrays(request, &matrix, input, ranks)) != ST_OK) return status;
    st_stoppable call;
    st_stoppable_begin(&call, &resources->stops);
    return st_stoppable_end(&call, run(context, request, matrix.threads, input, ranks));
}
