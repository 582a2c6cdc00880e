/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * groups.c - operations on consecutive groups of elements. Short groups are distributed among threads. All threads cooperate on each long
 * group, as they would on a single row.
 */
#include "spiraltorch/groups.h"

#include <string.h>

#include "base/bisect.h"
#include "base/checked.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/overlap.h"
#include "base/struct_size.h"
#include "cpu/cpu_backend.h"
#include "engine/default_context.h"
#include "engine/quantiles.h"
#include "engine/short_groups.h"
#include "engine/statistic_methods.h"
#include "rank/element_number.h"
#include "rank/request.h"

/* A group of at least this many elements is long: it is worth a call of its own, which all threads share. */
enum { LONG = 1 << 18 };

enum { CPU = ST_BACKEND_CPU - 1 }; /* index in the device registry */

/* ---- offsets --------------------------------------------------------------------------------------------------------------- */

/* Validated offsets, and a summary of the groups' lengths. */
typedef struct extent {
    st_group_rows rows; /* the groups, for the kernels; its `longest` is below LONG, so that they skip the long groups */
    int64_t longest;    /* the length of the longest group, even if that is a long one */
    int64_t usual;      /* the mean length of the group that an element is in */
} extent;

/* Returns the error for the first offset that is negative or decreasing. There must be one. */
static st_status report_bad_offset(const int64_t *offsets, int64_t count) {
    if (offsets[0] < 0) return st_fail(ST_E_ARGUMENT, "offsets[0] is %lld; it must be at least 0", (long long)offsets[0]);

    int64_t i = 1;
    while (i < count && offsets[i] >= offsets[i - 1]) i++;
    return st_fail(ST_E_ARGUMENT, "offsets[%lld] is %lld but offsets[%lld] is %lld; offsets must not decrease", (long long)i,
                   (long long)offsets[i], (long long)i - 1, (long long)offsets[i - 1]);
}

/* Validates the count + 1 offsets and summarizes them, in one pass. */
static st_status measure(int64_t count, const int64_t *offsets, extent *found) {
    *found = (extent){.usual = 1};
    if (count <= 0) return ST_OK; /* a negative count is reported later, by the request's own check */
    if (offsets == NULL) return st_fail(ST_E_ARGUMENT, "offsets is NULL");
    if ((uintptr_t)offsets % sizeof *offsets != 0) return st_fail(ST_E_ARGUMENT, "offsets is not aligned to its 8-byte element");

    /* The sign bit of `signs` ends up set if any offset or length is negative, so the loop needs no branch for errors. */
    enum { SIGN_BIT = 63 };
    uint64_t signs = (uint64_t)offsets[0];
    double squares = 0;
    for (int64_t i = 0; i < count; i++) {
        const uint64_t next = (uint64_t)offsets[i + 1];
        const uint64_t length = next - (uint64_t)offsets[i];
        signs |= next | length;
        found->longest = (int64_t)length > found->longest ? (int64_t)length : found->longest;
        squares += (double)length * (double)length;
    }
    if (signs >> SIGN_BIT != 0) return report_bad_offset(offsets, count);

    found->rows = (st_group_rows){.offsets = offsets, .count = count, .first = offsets[0], .end = offsets[count]};
    found->rows.longest = found->longest < LONG ? found->longest : LONG - 1;
    if (found->rows.end > found->rows.first) found->usual = (int64_t)(squares / (double)(found->rows.end - found->rows.first));
    return ST_OK;
}

/*
 * Returns the first long group at or after group `number`, and stores the index of its first element and its length. Returns the number of
 * groups if there is none.
 */
static int64_t next_long(const extent *all, int64_t number, int64_t *first, int64_t *length) {
    for (; number < all->rows.count && all->longest >= LONG; number++)
        if ((*length = st_group_at(&all->rows, number, first)) >= LONG) return number;
    return all->rows.count;
}

/* ---- NaN ------------------------------------------------------------------------------------------------------------------- */

/* The number of elements that one work item searches. */
enum { NAN_PART = 1 << 16 };

typedef struct nan_search {
    st_scanner scanner;
    st_order order;
    const char *input;
    int64_t step;          /* bytes from one element to the next */
    int64_t first, end;    /* the range of elements to search */
    _Atomic int64_t found; /* the lowest index of a NaN so far, or `end` if none has been found */
} nan_search;

static void search_part(void *argument, int64_t item, int32_t worker) {
    nan_search *search = argument;
    (void)worker;

    const int64_t from = search->first + item * NAN_PART;
    const int64_t left = search->end - from;
    const int64_t count = left < NAN_PART ? left : NAN_PART;
    int64_t lowest = atomic_load_explicit(&search->found, memory_order_relaxed);
    if (from >= lowest) return; /* an earlier part has a NaN */

    const ptrdiff_t stride = (ptrdiff_t)(search->step / (int64_t)(search->order.bits / 8));
    const size_t at = search->scanner.find_nan(&search->order, search->input + from * search->step, stride, (size_t)count);
    if (at == (size_t)count) return;

    /* An atomic minimum. */
    while (from + (int64_t)at < lowest && !atomic_compare_exchange_weak(&search->found, &lowest, from + (int64_t)at)) continue;
}

/* Returns ST_E_NAN, with the position of the first NaN in its message, if any group has a NaN. */
static st_status check_for_nan(const st_context *context, const extent *all, st_dtype dtype, int64_t col_stride, int32_t threads,
                               const void *input) {
    const st_group_rows *rows = &all->rows;
    if (!st_is_float(dtype) || rows->end == rows->first) return ST_OK;

    nan_search search = {.scanner = st_cpu_scanner(&context->registry.items[CPU].backend),
                         .order = st_order_of(dtype, 0, ST_NAN_GREATEST),
                         .input = input,
                         .step = col_stride * st_dtype_size(dtype),
                         .first = rows->first,
                         .end = rows->end};
    atomic_init(&search.found, rows->end);
    const int64_t parts = (rows->end - rows->first - 1) / NAN_PART + 1;
    if (!st_pool_run_stoppable(context->resources.pool, threads, parts, search_part, &search)) return st_stopped();

    const int64_t at = atomic_load(&search.found);
    if (at == rows->end) return ST_OK;
    const int64_t group = st_bisect(rows->offsets + 1, 0, rows->count - 1, at + 1); /* the first group that ends after the NaN */
    return st_fail(ST_E_NAN, "group %lld, element %lld is NaN, and the NaN policy is error", (long long)group,
                   (long long)(at - rows->offsets[group]));
}

/* ---- ranking --------------------------------------------------------------------------------------------------------------- */

/* Returns a copy of the request for a rows x cols matrix, with k, lo and hi clamped to cols. */
static st_rank_request request_for(const st_rank_request *request, int64_t rows, int64_t cols) {
    st_rank_request clamped = *request;
    clamped.rows = rows;
    clamped.cols = clamped.row_stride = cols;
    clamped.k = request->k < cols ? request->k : cols;
    clamped.lo = request->lo < cols ? request->lo : cols;
    clamped.hi = request->hi < cols ? request->hi : cols;
    return clamped;
}

/* Rounds up to a power of two that is at least `least`, so that calls with groups of similar sizes share a cached plan. */
static int64_t round_up_to_power(int64_t number, int64_t least) {
    enum { MAX_EXPONENT = 40 }; /* the result is capped at 2^40 */
    int64_t power = least;
    while (power < number && power < (int64_t)1 << MAX_EXPONENT) power *= 2;
    return power;
}

/* Ranks all groups that are not long: the shortest in SIMD batches, and the others with one plan for the usual length. */
static st_status rank_short(st_context *context, const st_rank_request *request, const extent *all, const st_rank_buffers *buffers) {
    enum { LEAST = 1024 }; /* the minimum length to plan for; plans for shorter rows assume that several rows are ranked at once */
    const st_rank_request usual =
        request_for(request, round_up_to_power(all->rows.count, 1), round_up_to_power(all->usual < LONG ? all->usual : LONG, LEAST));
    const st_backend_services services = st_services_of(context, request->threads);
    st_group_rows rows = all->rows;
    st_plan plan;

    st_status status = st_rank_short_groups(context, request, &rows, buffers);
    if (status == ST_OK) status = st_plan_request(context, &usual, "cpu", NULL, &plan);
    if (status != ST_OK) return status;

    /* Force a single pass: two passes would split a group among threads, but each thread takes entire groups. */
    plan.choice.use_2ce = 0;
    plan.choice.midk = plan.choice.bottomk = 1;
    return st_cpu_group_rank(&context->registry.items[CPU].backend, request, &plan.choice, &rows, buffers, &services);
}

/* Ranks a long group as a matrix of one row. */
static st_status rank_long(st_context *context, const st_rank_request *request, int64_t length, const st_rank_buffers *buffers) {
    const st_rank_request one = request_for(request, 1, length);
    const size_t width = (size_t)st_request_width(request);
    const size_t found = (size_t)st_request_width(&one);
    const size_t size = (size_t)st_dtype_size(request->dtype);
    const size_t index_size = (size_t)st_dtype_size(request->index_dtype);
    st_plan plan;

    /* If the group has fewer results than were requested, pad its output with value 0 and index -1. */
    enum { ALL_ONES = 0xff };
    if (buffers->values != NULL) memset((char *)buffers->values + found * size, 0, (width - found) * size);
    if (buffers->indices != NULL) memset((char *)buffers->indices + found * index_size, ALL_ONES, (width - found) * index_size);

    const st_status status = st_plan_request(context, &one, "cpu", NULL, &plan);
    return status == ST_OK ? st_execute_rank(context, &plan, buffers) : status;
}

static st_status rank_all(st_context *context, const st_rank_request *given, const extent *all, const st_rank_buffers *buffers) {
    const int64_t size = st_dtype_size(given->dtype);
    const int64_t index_size = st_dtype_size(given->index_dtype);
    st_rank_request request = *given;
    st_status status = ST_OK;
    int64_t first = 0;
    int64_t length = 0;

    /* Search for NaNs once, here, so that the error names the group. The kernels then have none to report. */
    if (request.nan_rule == ST_NAN_ERROR)
        status = check_for_nan(context, all, request.dtype, request.col_stride, request.threads, buffers->input);
    request.nan_rule = request.nan_rule == ST_NAN_ERROR ? ST_NAN_GREATEST : request.nan_rule;

    request.cols = all->rows.longest;
    if (status == ST_OK) status = rank_short(context, &request, all, buffers);

    for (int64_t group = next_long(all, 0, &first, &length); group < all->rows.count && status == ST_OK;
         group = next_long(all, group + 1, &first, &length)) {
        st_rank_buffers one = {.struct_size = sizeof one, .input = (const char *)buffers->input + first * request.col_stride * size};
        if (buffers->values != NULL) one.values = (char *)buffers->values + group * buffers->values_stride * size;
        if (buffers->indices != NULL) one.indices = (char *)buffers->indices + group * buffers->indices_stride * index_size;
        status = rank_long(context, &request, length, &one);
    }
    return status;
}

/* Validates the request, whose rows are the groups. Here k and hi may exceed a row's length, so the check widens the row. */
static st_status check_request(const st_context *context, const st_rank_request *request, const extent *all, st_rank_request *resolved) {
    st_rank_request wide = *request;
    wide.rows = request->rows > 0 ? 1 : request->rows;
    wide.cols = all->longest > request->k ? all->longest : request->k;
    wide.cols = wide.cols > request->hi ? wide.cols : request->hi;
    wide.row_stride = 0;

    const st_status status = st_request_check(&wide, context->resources.threads, resolved);
    resolved->rows = request->rows;
    return status;
}

/* Validates the buffers. The input is checked as one row of all elements, because a group can be anywhere in it. */
static st_status check_buffers(const st_rank_request *resolved, const extent *all, const st_rank_buffers *buffers,
                               st_rank_buffers *checked) {
    st_rank_request whole = *resolved;
    st_rank_buffers given;
    st_status status = ST_READ_STRUCT(st_rank_buffers, &given, buffers, "buffers");
    if (status != ST_OK) return status;

    if (given.row_list != NULL || given.lengths != NULL)
        return st_fail(ST_E_ARGUMENT, "%s is given; groups have none", given.row_list != NULL ? "row_list" : "lengths");
    given.workspace = NULL;
    if (all->rows.end == 0) given.input = all->rows.offsets; /* no element is read, so any valid pointer can replace a NULL input */
    whole.cols = all->rows.end;
    if ((status = st_buffers_check(&whole, &given, checked)) != ST_OK || checked->row_list_count == 0) return status;

    /* The two outputs must not overlap the offsets. */
    st_piece pieces[] = {{.name = "values"}, {.name = "indices"}, {.name = "offsets"}};
    const int64_t width = st_request_width(resolved);
    const int64_t before = resolved->rows - 1; /* groups before the last */
    if (checked->values != NULL)
        (void)st_range_of(checked->values, 0, (before * checked->values_stride + width) * st_dtype_size(resolved->dtype), &pieces[0].range);
    if (checked->indices != NULL)
        (void)st_range_of(checked->indices, 0, (before * checked->indices_stride + width) * st_dtype_size(resolved->index_dtype),
                          &pieces[1].range);
    (void)st_range_of(all->rows.offsets, 0, (resolved->rows + 1) * (int64_t)sizeof(int64_t), &pieces[2].range);
    return st_check_apart(pieces, 2, sizeof pieces / sizeof pieces[0]);
}

st_status st_group_rank(st_context *context, const st_rank_request *request, const int64_t *offsets, const st_rank_buffers *buffers) {
    ST_PLAIN_FLOATS;
    st_rank_request resolved;
    st_rank_buffers checked = {.struct_size = 0};
    st_stoppable call;
    extent all;

    context = st_context_or_default(context);
    if (ST_CHECK_INITIALIZED(st_rank_request, request, "request") != ST_OK) return ST_E_ARGUMENT;

    st_status status = measure(request->rows, offsets, &all);
    if (status == ST_OK) status = check_request(context, request, &all, &resolved);
    if (status == ST_OK) status = check_buffers(&resolved, &all, buffers, &checked);
    if (status != ST_OK || resolved.rows == 0 || st_request_width(&resolved) == 0) return status;

    st_stoppable_begin(&call, &context->resources.stops);
    return st_stoppable_end(&call, rank_all(context, &resolved, &all, &checked));
}

/* ---- quantiles ------------------------------------------------------------------------------------------------------------- */

static st_status answer_all(st_context *context, const st_quantile_request *request, const extent *all, const st_quantile_points *points,
                            const char *input, const double *q, char *values) {
    const st_backend_services services = st_services_of(context, request->threads);
    st_group_rows rows = all->rows;
    const double *sampled = st_group_method(request->count) == ST_METHOD_SAMPLING ? q : NULL;
    st_status status = ST_OK;
    int64_t first = 0;
    int64_t length = 0;

    if (request->nan == ST_QUANTILE_NAN_REFUSED)
        status = check_for_nan(context, all, request->dtype, request->col_stride, request->threads, input);

    /* The shortest groups run in SIMD batches, and then all others that are not long, one per thread at a time. */
    if (status == ST_OK) status = st_short_group_quantiles(context, request, &rows, input, q, values);
    if (status == ST_OK)
        status = st_cpu_group_quantiles(&context->registry.items[CPU].backend, request, &rows, points, input, sampled, values, &services);

    /* Each long group is a matrix of one row. */
    for (int64_t group = next_long(all, 0, &first, &length); group < all->rows.count && status == ST_OK;
         group = next_long(all, group + 1, &first, &length)) {
        st_quantile_request one = *request;
        one.rows = 1;
        one.cols = length;
        one.row_stride = 0;
        one.device = "cpu";
        status = st_quantiles(context, &one, input + first * request->col_stride * st_dtype_size(request->dtype), q,
                              values + group * request->value_row_stride * st_dtype_size(points->result));
    }
    return status;
}

/* Validates a quantile request whose rows are groups of any lengths. *resolved is the request with its thread count resolved. */
static st_status check_quantiles(const st_context *context, const st_quantile_request *request, const extent *all, const void *input,
                                 const double *q, const void *values, st_quantile_request *resolved) {
    const int32_t most = context->resources.threads;
    *resolved = *request;
    resolved->cols = 1;
    resolved->row_stride = 0;
    resolved->device = NULL;
    if (all->rows.end == 0) input = all->rows.offsets; /* no element is read, so any valid pointer can replace a NULL input */
    const st_status status = st_group_quantiles_check(context, resolved, input, q, values);
    if (status != ST_OK) return status;

    /* The byte offset of the last element must not overflow. */
    const st_rank_request whole = {.dtype = request->dtype, .rows = 1, .cols = all->rows.end, .col_stride = request->col_stride};
    int64_t low, high;
    if (!st_request_extent(&whole, &low, &high))
        return st_fail(ST_E_ARGUMENT, "col_stride is %lld; %lld elements reach past 2^63 bytes", (long long)request->col_stride,
                       (long long)all->rows.end);

    resolved->threads = request->threads == 0 || request->threads > most ? most : request->threads;
    return ST_OK;
}

st_status st_group_quantiles(st_context *context, const st_quantile_request *request, const int64_t *offsets, const void *input,
                             const double *q, void *values) {
    ST_PLAIN_FLOATS;
    st_quantile_request resolved;
    extent all;
    size_t bytes;

    context = st_context_or_default(context);
    if (ST_CHECK_INITIALIZED(st_quantile_request, request, "request") != ST_OK) return ST_E_ARGUMENT;
    st_status status = measure(request->rows, offsets, &all);
    if (status == ST_OK) status = check_quantiles(context, request, &all, input, q, values, &resolved);
    if (status != ST_OK || request->rows == 0 || request->count == 0) return status;

    /* One allocation holds three arrays of 8-byte entries: the sorted quantiles, their original positions, and scratch for the sort. */
    enum { ARRAYS = 3 };
    const size_t count = (size_t)request->count;
    if (!st_multiply_size(count, ARRAYS * sizeof(int64_t), &bytes)) bytes = 0;
    double *sorted = st_allocate(&context->resources.host, bytes);
    if (sorted == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu quantiles", count);

    int64_t *order = (int64_t *)(void *)(sorted + count);
    st_quantile_points_sort(q, request->count, sorted, order, order + count);
    const st_quantile_points points = {.dtype = request->dtype,
                                       .result = st_quantile_dtype(request->dtype, request->method),
                                       .method = request->method,
                                       .count = request->count,
                                       .q = sorted,
                                       .order = order};

    st_stoppable call;
    st_stoppable_begin(&call, &context->resources.stops);
    status = st_stoppable_end(&call, answer_all(context, &resolved, &all, &points, input, q, values));
    st_release(&context->resources.host, sorted, bytes);
    return status;
}
