/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * gpu_quantiles.c - chooses among three ways to select the ranks that quantiles need: a narrow window for each in one shared run, the same
 * windows in separate runs, or one sorted window that spans them all.
 */
#include "engine/gpu_quantiles.h"

#include "base/fail.h"
#include "device/gpu_model.h"
#include "engine/planning.h"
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
static st_status plan_window(st_context *context, const st_quantile_request *request, int64_t lo, int64_t hi, st_plan *plan, double *ns) {
    const st_rank_request selection = st_gpu_quantile_selection(request, lo, hi);
    st_plan planned;
    int32_t position;
    st_status status = st_plan_request(context, &selection, request->device, NULL, &planned);
    if (status == ST_OK) status = st_plan_revise(context, &planned, plan, &position);
    if (status == ST_OK) *ns += st_gpu_estimate(&plan->request, &plan->choice, &plan->caps);
    return status;
}

/* Ranks [lo, hi) include all that are needed. */
typedef struct span {
    int64_t lo, hi;
    int has_too_many; /* 1: some have no window */
} span;

static void need_ranks(st_gpu_quantiles *quantiles, int64_t below, int64_t above, span *all) {
    st_gpu_windows *windows = &quantiles->windows;
    const int64_t last_first = quantiles->request.cols - quantiles->width;
    if (below < all->lo) all->lo = below;
    if (above >= all->hi) all->hi = above + 1;
    if (st_gpu_window_with(quantiles, below, above) < windows->count) return;
    if (windows->count == ST_GPU_MAX_WINDOWS)
        all->has_too_many = 1;
    else
        windows->first_ranks[windows->count++] = below < last_first ? below : last_first;
}

static span find_windows(st_gpu_quantiles *quantiles) {
    const st_quantile_request *request = &quantiles->request;
    span all = {.lo = request->cols};
    quantiles->width = request->cols > 1 ? 2 : 1;
    quantiles->windows.count = 0;
    if (st_is_float(request->dtype) && request->nan == ST_QUANTILE_NAN_OMITTED) return (span){0, request->cols, 1};
    for (int64_t i = 0; i < request->count; i++) {
        int64_t below, above;
        double weight;
        st_quantile_place_unchecked(request->method, quantiles->q[i], request->cols, &below, &above, &weight);
        need_ranks(quantiles, below, above, &all);
    }
    if (st_is_float(request->dtype)) need_ranks(quantiles, request->cols - 1, request->cols - 1, &all);
    return all;
}

/* Plans each window. They share a run if the innermost one takes many workgroups per row, unless the only other one is the maximum. */
static st_status plan_windows(st_context *context, st_gpu_quantiles *quantiles, double *ns) {
    const st_quantile_request *request = &quantiles->request;
    const int64_t *first_ranks = quantiles->windows.first_ranks;
    const uint32_t innermost = st_gpu_innermost_window(&quantiles->windows, request->cols);
    for (uint32_t i = 0; i < quantiles->windows.count; i++) {
        const st_status status = plan_window(context, request, first_ranks[i], first_ranks[i] + quantiles->width, &quantiles->plans[i], ns);
        if (status != ST_OK) return status;
    }
    const uint32_t count = quantiles->windows.count;
    quantiles->is_shared =
        count > 1u + (uint32_t)st_is_float(request->dtype) && st_gpu_plan_shared_windows(&quantiles->plans[innermost], count);
    if (quantiles->is_shared) quantiles->plans[0] = quantiles->plans[innermost];
    return ST_OK;
}

st_status st_gpu_plan_quantiles(st_context *context, st_gpu_quantiles *quantiles) {
    const st_quantile_request *request = &quantiles->request;
    const span all = find_windows(quantiles);
    if (request->rows > UINT32_MAX / (2 * (quantiles->windows.count + 1)) || request->value_row_stride > UINT32_MAX ||
        request->value_stride > UINT32_MAX)
        return st_fail(ST_E_UNSUPPORTED, "rows or a stride of values is too large for 32-bit indices; pass fewer rows at a time");
    double windows_ns = 0, span_ns = 0;
    st_plan spanning;
    st_status status = all.has_too_many ? ST_OK : plan_windows(context, quantiles, &windows_ns);
    if (status != ST_OK || quantiles->is_shared) return status;
    status = plan_window(context, request, all.lo, all.hi, &spanning, &span_ns);
    if (status != ST_OK || (!all.has_too_many && windows_ns < span_ns)) return status;
    quantiles->windows = (st_gpu_windows){.count = 1, .first_ranks = {all.lo}};
    quantiles->width = all.hi - all.lo;
    quantiles->plans[0] = spanning;
    return ST_OK;
}
