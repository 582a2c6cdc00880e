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
#include "base/struct_compat.h"
#include "cpu/cpu_backend.h"
#include "engine/default_context.h"
#include "engine/quantiles.h"
#include "engine/short_groups.h"
#include "engine/statistic_methods.h"
#include "rank/element_number.h"
#include "rank/request.h"

/* Elements from which on a group is worth a call. */
enum { LONG = 1 << 18 };

enum { CPU = ST_BACKEND_CPU - 1 };

/* ---- where groups lie ------------------------------------------------------------------------------------------------------ */

/* Checked offsets: `rows` has the groups that are not long. */
typedef struct extent {
    st_group_rows rows;
    int64_t longest; /* of all */
    int64_t usual;   /* the length of the group that an element is in, on average */
} extent;

static st_status refuse_offsets(const int64_t *offsets, int64_t count) {
    if (offsets[0] < 0) return st_fail(ST_E_ARGUMENT, "offsets[0] is %lld; it must be at least 0", (long long)offsets[0]);
    int64_t i = 1;
    while (i < count && offsets[i] >= offsets[i - 1]) i++;
    return st_fail(ST_E_ARGUMENT, "offsets[%lld] is %lld but offsets[%lld] is %lld; offsets must not decrease", (long long)i,
                   (long long)offsets[i], (long long)i - 1, (long long)offsets[i - 1]);
}

static st_status measure(int64_t count, const int64_t *offsets, extent *found) {
    *found = (extent){.usual = 1};
    if (count <= 0) return ST_OK; /* what it is below 0 is said by the request's own check */
    if (offsets == NULL) return st_fail(ST_E_ARGUMENT, "offsets is NULL");
    if ((uintptr_t)offsets % sizeof *offsets != 0) return st_fail(ST_E_ARGUMENT, "offsets is not aligned to its 8-byte element");
    uint64_t signs = (uint64_t)offsets[0];
    double squares = 0;
    for (int64_t i = 0; i < count; i++) {
        const uint64_t next = (uint64_t)offsets[i + 1], length = next - (uint64_t)offsets[i];
        signs |= next | length;
        found->longest = (int64_t)length > found->longest ? (int64_t)length : found->longest;
        squares += (double)length * (double)length;
    }
    if (signs >> 63 != 0) return refuse_offsets(offsets, count);
    found->rows = (st_group_rows){.offsets = offsets, .count = count, .first = offsets[0], .end = offsets[count]};
    found->rows.longest = found->longest < LONG ? found->longest : LONG - 1;
    if (found->rows.end > found->rows.first) found->usual = (int64_t)(squares / (double)(found->rows.end - found->rows.first));
    return ST_OK;
}

/* The next long group from a number on, and where it begins; the number of groups where there is none. */
static int64_t next_long(const extent *all, int64_t number, int64_t *first, int64_t *length) {
    for (; number < all->rows.count && all->longest >= LONG; number++)
        if ((*length = st_group_at(&all->rows, number, first)) >= LONG) return number;
    return all->rows.count;
}

/* ---- NaN ------------------------------------------------------------------------------------------------------------------- */

enum { NAN_PART = 1 << 16 };

typedef struct nan_search {
    st_scanner scanner;
    st_order order;
    const char *input;
    int64_t step, first, end; /* step: bytes from an element to the next */
    _Atomic int64_t found;    /* the lowest so far; end */
} nan_search;

static void search_part(void *argument, int64_t item, int32_t worker) {
    nan_search *search = argument;
    (void)worker;
    const int64_t from = search->first + item * NAN_PART, left = search->end - from, count = left < NAN_PART ? left : NAN_PART;
    int64_t lowest = atomic_load_explicit(&search->found, memory_order_relaxed);
    if (from >= lowest) return;
    const ptrdiff_t stride = (ptrdiff_t)(search->step / (int64_t)(search->order.bits / 8));
    const size_t at = search->scanner.find_nan(&search->order, search->input + from * search->step, stride, (size_t)count);
    if (at == (size_t)count) return;
    while (from + (int64_t)at < lowest && !atomic_compare_exchange_weak(&search->found, &lowest, from + (int64_t)at)) continue;
}

/* Names the first NaN of all groups. */
static st_status refuse_nan(const st_context *context, const extent *all, st_dtype dtype, int64_t col_stride, int32_t threads,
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
    const int64_t group = st_bisect(rows->offsets + 1, 0, rows->count - 1, at + 1); /* the first that ends behind it */
    return st_fail(ST_E_NAN, "group %lld, element %lld is NaN, and the NaN policy is error", (long long)group,
                   (long long)(at - rows->offsets[group]));
}

/* ---- ranking --------------------------------------------------------------------------------------------------------------- */

/* The request for one row of so many elements, or for as many alike: what it asks for never exceeds them. */
static st_rank_request request_for(const st_rank_request *request, int64_t rows, int64_t cols) {
    st_rank_request alike = *request;
    alike.rows = rows;
    alike.cols = alike.row_stride = cols;
    alike.k = request->k < cols ? request->k : cols;
    alike.lo = request->lo < cols ? request->lo : cols;
    alike.hi = request->hi < cols ? request->hi : cols;
    return alike;
}

/* The next power of two from `least` on, so that calls for groups of about the same size share a plan. */
static int64_t about(int64_t number, int64_t least) {
    int64_t power = least;
    while (power < number && power < (int64_t)1 << 40) power *= 2;
    return power;
}

static st_status rank_short(st_context *context, const st_rank_request *request, const extent *all, const st_rank_buffers *buffers) {
    enum { LEAST = 1024 }; /* plans for shorter rows count on several being ranked side by side */
    const st_rank_request usual = request_for(request, about(all->rows.count, 1), about(all->usual < LONG ? all->usual : LONG, LEAST));
    const st_backend_services services = st_services_of(context, request->threads);
    st_group_rows rows = all->rows;
    st_plan plan;
    st_status status = st_rank_short_groups(context, request, &rows, buffers);
    if (status == ST_OK) status = st_plan_request(context, &usual, "cpu", NULL, &plan);
    if (status != ST_OK) return status;
    plan.choice.use_2ce = 0;
    plan.choice.midk = plan.choice.bottomk = 1;
    return st_cpu_group_rank(&context->registry.items[CPU].backend, request, &plan.choice, &rows, buffers, &services);
}

/* Ranks a long group as the one row of a call, and fills what it leaves of its output. */
static st_status rank_long(st_context *context, const st_rank_request *request, int64_t length, const st_rank_buffers *buffers) {
    const st_rank_request one = request_for(request, 1, length);
    const size_t width = (size_t)st_request_width(request), found = (size_t)st_request_width(&one);
    const size_t size = (size_t)st_dtype_size(request->dtype), index_size = (size_t)st_dtype_size(request->index_dtype);
    st_plan plan;
    if (buffers->values != NULL) memset((char *)buffers->values + found * size, 0, (width - found) * size);
    if (buffers->indices != NULL) memset((char *)buffers->indices + found * index_size, 0xff, (width - found) * index_size);
    const st_status status = st_plan_request(context, &one, "cpu", NULL, &plan);
    return status == ST_OK ? st_execute_rank(context, &plan, buffers) : status;
}

static st_status rank_all(st_context *context, const st_rank_request *given, const extent *all, const st_rank_buffers *buffers) {
    const int64_t size = st_dtype_size(given->dtype), index_size = st_dtype_size(given->index_dtype);
    st_rank_request request = *given;
    st_status status = ST_OK;
    int64_t first = 0, length = 0;
    if (request.nan_rule == ST_NAN_ERROR)
        status = refuse_nan(context, all, request.dtype, request.col_stride, request.threads, buffers->input);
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

/* Checks the request, whose rows are groups of any lengths, and what it asks for of each. */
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

/* Checks the buffers against all elements, as one long row that each group might be anywhere in. */
static st_status check_buffers(const st_rank_request *resolved, const extent *all, const st_rank_buffers *buffers,
                               st_rank_buffers *checked) {
    st_rank_request whole = *resolved;
    st_rank_buffers given;
    if (buffers == NULL) return st_fail(ST_E_ARGUMENT, "buffers is NULL");
    st_status status = ST_SIZED_READ(st_rank_buffers, &given, buffers, "buffers");
    if (status != ST_OK) return status;
    if (given.row_list != NULL || given.lengths != NULL)
        return st_fail(ST_E_ARGUMENT, "%s is given; groups have none", given.row_list != NULL ? "row_list" : "lengths");
    given.workspace = NULL;
    if (all->rows.end == 0) given.input = all->rows.offsets; /* nothing is read */
    whole.cols = all->rows.end;
    if ((status = st_buffers_check(&whole, &given, checked)) != ST_OK || checked->row_list_count == 0) return status;
    st_piece pieces[] = {{.name = "values"}, {.name = "indices"}, {.name = "offsets"}};
    const int64_t width = st_request_width(resolved), before = resolved->rows - 1;
    if (checked->values != NULL)
        (void)st_range_of(checked->values, 0, (before * checked->values_stride + width) * st_dtype_size(resolved->dtype), &pieces[0].range);
    if (checked->indices != NULL)
        (void)st_range_of(checked->indices, 0, (before * checked->indices_stride + width) * st_dtype_size(resolved->index_dtype),
                          &pieces[1].range);
    (void)st_range_of(all->rows.offsets, 0, (resolved->rows + 1) * (int64_t)sizeof(int64_t), &pieces[2].range);
    return st_check_apart(pieces, 2, 3);
}

st_status st_group_rank(st_context *context, const st_rank_request *request, const int64_t *offsets, const st_rank_buffers *buffers) {
    ST_PLAIN_FLOATS;
    st_rank_request resolved;
    st_rank_buffers checked = {.struct_size = 0};
    st_stoppable call;
    extent all;
    context = st_context_or_default(context);
    if (request == NULL || request->struct_size != sizeof *request)
        return st_request_check(request, 1, &resolved); /* which says what is wrong */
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
    int64_t first = 0, length = 0;
    if (request->nan == ST_QUANTILE_NAN_REFUSED)
        status = refuse_nan(context, all, request->dtype, request->col_stride, request->threads, input);
    if (status == ST_OK) status = st_short_group_quantiles(context, request, &rows, input, q, values);
    if (status == ST_OK)
        status = st_cpu_group_quantiles(&context->registry.items[CPU].backend, request, &rows, points, input, sampled, values, &services);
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

/* The request's own check, for groups of any lengths. *resolved has its threads. */
static st_status check_quantiles(const st_context *context, const st_quantile_request *request, const extent *all, const void *input,
                                 const double *q, const void *values, st_quantile_request *resolved) {
    const int32_t most = context->resources.threads;
    *resolved = *request;
    resolved->cols = 1;
    resolved->row_stride = 0;
    resolved->device = NULL;
    if (all->rows.end == 0) input = all->rows.offsets; /* nothing is read */
    const st_status status = st_group_quantiles_check(context, resolved, input, q, values);
    if (status != ST_OK) return status;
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
    if (request == NULL || request->struct_size != sizeof *request) return st_quantiles_check(context, request, input, q, values);
    st_status status = measure(request->rows, offsets, &all);
    if (status == ST_OK) status = check_quantiles(context, request, &all, input, q, values, &resolved);
    if (status != ST_OK || request->rows == 0 || request->count == 0) return status;
    const size_t count = (size_t)request->count;
    if (!st_multiply_size(count, 3 * sizeof(int64_t), &bytes)) bytes = 0;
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
