/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * gpu_quantiles.c - chooses among three ways to select the ranks that quantiles need: a narrow window for each in one shared run, the same
 * windows in separate runs, or one sorted window that spans them all. Narrow windows of floats count NaNs as they are
 * selected, as those of tensors do.
 */
#include "engine/gpu_quantiles.h"

#include "base/fail.h"
#include "base/min_max.h"
#include "engine/planning.h"
#include "gpu/select/window_run.h"
#include "gpu_plan/substitutes.h"
#include "rank/element_number.h"
#include "rank/quantile_math.h"

st_rank_request st_gpu_quantile_selection(const st_quantile_request *request, int64_t lo, int64_t hi) {
    st_rank_request selection;
    st_rank_request_init(&selection, ST_WINDOW, request->rows, request->cols, 0);
    selection.dtype = request->dtype;
    selection.outputs = ST_OUT_VALUES;
    selection.row_stride = request->row_stride;
    selection.col_stride = request->col_stride;
    selection.lo = lo;
    selection.hi = hi;
    return selection;
}

/* Plans ranks [lo, hi), and adds their estimated time to *ns. */
static st_status plan_window(st_context *context, const st_quantile_request *request, int64_t lo, int64_t hi, int counts_nan, st_plan *plan,
                             double *ns) {
    st_rank_request selection = st_gpu_quantile_selection(request, lo, hi);
    if (counts_nan) {
        selection.outputs |= ST_OUT_INDICES;
        selection.index_dtype = ST_I64;
    }
    st_plan planned;
    int32_t position;
    st_status status = st_plan_request(context, &selection, request->device, NULL, &planned);
    if (status == ST_OK) status = st_plan_revise(context, &planned, plan, &position);
    if (status == ST_OK && counts_nan) st_gpu_plan_counting(plan);
    if (status == ST_OK) *ns += st_gpu_estimate(&plan->request, &plan->choice, &plan->caps);
    return status;
}

/* Ranks [lo, hi) include all that are needed. */
typedef struct span {
    int64_t lo, hi;
    int has_too_many; /* 1: some have no window */
} span;

/* The ranks of a quantile's neighbors in a row without NaN. They are equal if it needs only one. */
typedef struct neighbors {
    int64_t below, above;
} neighbors;

static neighbors neighbors_of(const st_gpu_quantiles *quantiles, int64_t number) {
    neighbors found;
    double weight;
    st_quantile_place_unchecked(quantiles->request.method, quantiles->q[number], quantiles->request.cols, &found.below, &found.above,
                                &weight);
    return found;
}

/* Adds a window at a rank, or as near to it as the row allows. */
static void add_window(st_gpu_quantiles *quantiles, int64_t rank) {
    const int64_t last_first = quantiles->request.cols - quantiles->width, first = rank < last_first ? rank : last_first;
    quantiles->windows.first_ranks[quantiles->windows.count++] = first > 0 ? first : 0;
}

/* Windows at the same ranks in every row, which quantiles may share. */
static span find_fixed_windows(st_gpu_quantiles *quantiles) {
    const st_quantile_request *request = &quantiles->request;
    span all = {.lo = request->cols};
    quantiles->width = 1;
    quantiles->counting.method = ST_GPU_RANKS_GIVEN;
    for (int64_t i = 0; i < request->count; i++) {
        const neighbors ranks = neighbors_of(quantiles, i);
        if (ranks.above > ranks.below) quantiles->width = 2;
        if (ranks.below < all.lo) all.lo = ranks.below;
        if (ranks.above >= all.hi) all.hi = ranks.above + 1;
    }
    for (int64_t i = 0; i < request->count && !all.has_too_many; i++) {
        const neighbors ranks = neighbors_of(quantiles, i);
        if (st_gpu_window_with(quantiles, ranks.below, ranks.above) < quantiles->windows.count) continue;
        all.has_too_many = quantiles->windows.count == ST_GPU_MAX_WINDOWS;
        if (!all.has_too_many) add_window(quantiles, ranks.below);
    }
    if (st_is_float(request->dtype)) all.hi = request->cols;
    return all;
}

/*
 * A window for each quantile, which moves with the number of NaNs. The kernels know five methods, and q to 64 binary places. Otherwise they
 * find r = floor(q (n - 1)). Every method's position is within 1 of that product, so ranks r - 1 to r + 2 include its neighbors.
 */
static span find_moving_windows(st_gpu_quantiles *quantiles) {
    const st_quantile_request *request = &quantiles->request;
    st_gpu_row_quantiles *counting = &quantiles->counting;
    const span all = {.hi = request->cols, .has_too_many = request->count > ST_GPU_MAX_ROW_QUANTILES};
    if (all.has_too_many) return all;
    int is_exact = request->method <= ST_QUANTILE_NEAREST;
    for (int64_t i = 0; i < request->count; i++) {
        counting->q[i] = st_gpu_quantile_fraction(quantiles->q[i]);
        is_exact &= (double)counting->q[i] == quantiles->q[i] * 0x1p64;
    }
    const int is_one_rank = is_exact && request->method != ST_QUANTILE_LINEAR && request->method != ST_QUANTILE_MIDPOINT;
    counting->flags = ST_GPU_NUMBERS_OMITS_NAN;
    counting->method = (uint32_t)(is_one_rank ? request->method : ST_QUANTILE_LOWER);
    quantiles->width = is_exact ? 2 - is_one_rank : 4;
    if (quantiles->width > request->cols) quantiles->width = request->cols;
    for (int64_t i = 0; i < request->count; i++) add_window(quantiles, neighbors_of(quantiles, i).below);
    return all;
}

/* Plans each window. They share a run if one thread per row counts their NaNs, or if many workgroups serve each row. */
static st_status plan_windows(st_context *context, st_gpu_quantiles *quantiles, double *ns) {
    const st_quantile_request *request = &quantiles->request;
    const int64_t *first_ranks = quantiles->windows.first_ranks;
    const uint32_t count = quantiles->windows.count, innermost = st_gpu_innermost_window(&quantiles->windows, request->cols);
    const int counts_nan = st_is_float(request->dtype);
    uint32_t by_one_thread = count; /* a window whose kernel serves all the others too, whatever their own plans */
    for (uint32_t i = 0; i < count; i++) {
        const int64_t lo = first_ranks[i];
        const st_status status = plan_window(context, request, lo, lo + quantiles->width, counts_nan, &quantiles->plans[i], ns);
        if (status != ST_OK) return status;
        quantiles->counting.first_ranks[i] = (uint32_t)lo;
        if (counts_nan && st_gpu_method_of_plan(&quantiles->plans[i])->traits & ST_METHOD_THREAD_PER_ROW) by_one_thread = i;
    }
    quantiles->counting.windows = counts_nan ? count : 0;
    quantiles->counting.flags |= ST_GPU_NUMBERS_COUNTS;
    quantiles->is_shared = by_one_thread < count || (count > 1 && st_gpu_plan_shared_windows(&quantiles->plans[innermost], count));
    if (quantiles->is_shared) quantiles->plans[0] = quantiles->plans[by_one_thread < count ? by_one_thread : innermost];
    return ST_OK;
}

st_status st_gpu_plan_quantiles(st_context *context, bool may_sort, st_gpu_quantiles *quantiles) {
    st_quantile_request *request = &quantiles->request;
    const int omits_nan = st_is_float(request->dtype) && request->nan == ST_QUANTILE_NAN_OMITTED;
    if (!may_sort) request->count = st_min_i64(request->count, omits_nan ? ST_GPU_MAX_ROW_QUANTILES : ST_GPU_MAX_WINDOWS);
    const span all = omits_nan ? find_moving_windows(quantiles) : find_fixed_windows(quantiles);
    if (request->rows > UINT32_MAX / 2 || request->value_row_stride > UINT32_MAX || request->value_stride > UINT32_MAX)
        return st_fail(ST_E_UNSUPPORTED,
                       "a GPU takes the quantiles of fewer than 2^31 rows, at strides below 2^32, and the other axes make %lld "
                       "rows; pass parts, or use the CPU",
                       (long long)request->rows);
    const int has_windows = !all.has_too_many && request->rows * quantiles->width * quantiles->windows.count <= UINT32_MAX;
    double windows_ns = 0, span_ns = 0;
    st_plan spanning;
    st_status status = has_windows ? plan_windows(context, quantiles, &windows_ns) : ST_OK;
    if (has_windows && !may_sort) return status;
    /* If a method repeats its search for each window, sorting the rows may be faster. */
    const st_plan *first = &quantiles->plans[0];
    if (status != ST_OK || (quantiles->is_shared && !(st_gpu_method_of_plan(first)->traits & ST_METHOD_REPEATS_SEARCH))) return status;
    status = plan_window(context, request, all.lo, all.hi, 0, &spanning, &span_ns);
    /* Counting takes about a tenth longer, and a span near the last rank shows a NaN for free. */
    if (quantiles->counting.windows > 0) windows_ns *= 1.1;
    if (status != ST_OK || (has_windows && windows_ns < span_ns)) return status;
    quantiles->windows = (st_gpu_windows){.count = 1, .first_ranks = {all.lo}};
    quantiles->width = all.hi - all.lo;
    quantiles->counting = (st_gpu_row_quantiles){0};
    quantiles->is_shared = 0;
    quantiles->plans[0] = spanning;
    return ST_OK;
}
