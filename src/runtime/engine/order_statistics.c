/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* order_statistics.c - values at arbitrary ranks, and the method that finds them as rank windows on any device. */
#include "spiraltorch/order_statistics.h"

#include <string.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "engine/cpu_context.h"
#include "engine/planning.h"
#include "engine/quantiles.h"
#include "engine/statistic_job.h"
#include "gpu/window_run.h"
#include "rank/request.h"
#include "spiraltorch/rank.h"

enum { CPU = ST_BACKEND_CPU - 1 };

/* A range of ranks, [lo, hi), that contains entries [first, last) of every row's list of requested ranks. */
struct window {
    int64_t lo, hi, first, last;
};

/* A requested rank joins the current window if it is at most this far beyond the window's end. Otherwise it starts a new window. */
enum { NEAR = 16 };

/* Returns the window that starts with entry `first` of the rows' lists of ranks, and covers as many following entries as are NEAR it. */
static struct window next_window(const st_order_statistics_request *request, const int64_t *ranks, int64_t first) {
    const int64_t lists = request->ranks_stride == 0 ? 1 : request->rows;
    struct window window = {.first = first, .last = first};
    while (window.last < request->count) {
        int64_t least = request->cols, greatest = 0;
        for (int64_t row = 0; row < lists; row++) {
            const int64_t rank = ranks[row * request->ranks_stride + window.last];
            least = rank < least ? rank : least;
            greatest = rank > greatest ? rank : greatest;
        }
        if (window.last > first && least > window.hi + NEAR) break;
        if (window.last == first) window.lo = least;
        window.lo = least < window.lo ? least : window.lo;
        window.hi = greatest + 1 > window.hi ? greatest + 1 : window.hi;
        window.last++;
    }
    return window;
}

/* Writes the wanted values among those of a window, whose rows are `stride` elements apart. */
static void copy_values(const st_order_statistics_request *request, const int64_t *ranks, const struct window *window, const char *from,
                        size_t stride, char *values) {
    const size_t size = (size_t)st_dtype_size(request->dtype), width = (size_t)(window->hi - window->lo);
    for (int64_t row = 0; row < request->rows; row++)
        for (int64_t i = window->first; i < window->last; i++) {
            const size_t offset = (size_t)(ranks[row * request->ranks_stride + i] - window->lo);
            if (offset < width) /* always true, unless another thread changes `ranks` during the call */
                memcpy(values + (size_t)(row * request->count + i) * size, from + ((size_t)row * stride + offset) * size, size);
        }
}

static st_status plan_window(st_context *context, const st_order_statistics_request *request, const struct window *window, st_plan *plan) {
    st_rank_request window_request;
    st_rank_request_init(&window_request, ST_WINDOW, request->rows, request->cols, 0);
    window_request.dtype = request->dtype;
    window_request.nan_rule = request->nan_rule;
    window_request.outputs = ST_OUT_VALUES;
    window_request.threads = request->threads;
    window_request.row_stride = request->row_stride;
    window_request.col_stride = request->col_stride;
    window_request.lo = window->lo;
    window_request.hi = window->hi;
    return st_plan_request(context, &window_request, request->device, NULL, plan);
}

/* Allocates `width` elements for each row. NULL, with the message of ST_E_MEMORY, on failure. */
static char *allocate_found(st_context *context, const st_order_statistics_request *request, int64_t width, size_t *bytes) {
    const int fits = st_multiply_size((size_t)request->rows * (size_t)width, (size_t)st_dtype_size(request->dtype), bytes);
    char *found = fits ? st_allocate(&context->resources.host, *bytes) : NULL;
    if (found == NULL)
        st_fail(ST_E_MEMORY, "no memory for %lld ranks of %lld rows; pass fewer rows at a time", (long long)width,
                (long long)request->rows);
    return found;
}

static st_status rank_window(st_context *context, const st_order_statistics_request *request, const void *input, const int64_t *ranks,
                             const struct window *window, char *values) {
    const int64_t width = window->hi - window->lo;
    st_plan plan;
    size_t bytes = 0;
    st_status status = plan_window(context, request, window, &plan);
    if (status != ST_OK) return status;
    char *found = allocate_found(context, request, width, &bytes);
    if (found == NULL) return ST_E_MEMORY;
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input, .values = found};
    status = st_execute_rank(context, &plan, &buffers);
    if (status == ST_OK) copy_values(request, ranks, window, found, (size_t)width, values);
    st_release(&context->resources.host, found, bytes);
    return status;
}

/*
 * Ranks several windows in one run, if the device is a GPU that was named, and it would select the innermost one with many workgroups.
 * ST_E_UNSUPPORTED otherwise. The windows are widened to the same width.
 */
static st_status rank_together(st_context *context, const st_order_statistics_request *request, const void *input, const int64_t *ranks,
                               const struct window *given, uint32_t count, char *values) {
    struct window windows[ST_GPU_MAX_WINDOWS];
    st_gpu_windows shared = {.count = count};
    int64_t width = 0;
    for (uint32_t i = 0; i < count; i++) width = given[i].hi - given[i].lo > width ? given[i].hi - given[i].lo : width;
    if (count < 2 || width > ST_GPU_MAX_WINDOW_WIDTH || st_is_for_cpu(context, request->device)) return ST_E_UNSUPPORTED;
    for (uint32_t i = 0; i < count; i++) {
        windows[i] = given[i];
        if (windows[i].lo > request->cols - width) windows[i].lo = request->cols - width;
        windows[i].hi = windows[i].lo + width;
        shared.first_ranks[i] = windows[i].lo;
    }
    st_plan planned, plan;
    int32_t position = 0;
    size_t bytes = 0;
    st_status status = plan_window(context, request, &windows[st_gpu_innermost_window(&shared, request->cols)], &planned);
    if (status == ST_OK) status = st_plan_revise(context, &planned, &plan, &position);
    if (status != ST_OK) return status;
    if (plan.automatic || position == CPU || context->extensions->plan_windows == NULL) return ST_E_UNSUPPORTED;
    if (!context->extensions->plan_windows(&plan, count)) return ST_E_UNSUPPORTED;
    char *found = allocate_found(context, request, width * count, &bytes);
    if (found == NULL) return ST_E_MEMORY;
    status = context->extensions->run_windows(&context->registry.items[position].backend, &plan, &shared, input, found);
    const size_t window_bytes = (size_t)(width * st_dtype_size(request->dtype));
    for (uint32_t i = 0; i < count && status == ST_OK; i++)
        copy_values(request, ranks, &windows[i], found + i * window_bytes, (size_t)(width * count), values);
    st_release(&context->resources.host, found, bytes);
    return status;
}

st_status st_ranks_by_windows(st_context *context, const st_order_statistics_request *request, const void *input, const int64_t *ranks,
                              char *values) {
    st_status status = ST_OK;
    for (int64_t done = 0; done < request->count && status == ST_OK;) {
        struct window windows[ST_GPU_MAX_WINDOWS];
        uint32_t count = 0;
        for (; count < ST_GPU_MAX_WINDOWS && done < request->count; count++) {
            windows[count] = next_window(request, ranks, done);
            done = windows[count].last;
        }
        status = rank_together(context, request, input, ranks, windows, count, values);
        if (status != ST_E_UNSUPPORTED) continue;
        status = ST_OK;
        for (uint32_t i = 0; i < count && status == ST_OK; i++) status = rank_window(context, request, input, ranks, &windows[i], values);
    }
    return status;
}

int st_is_for_cpu(const st_context *context, const char *device) {
    if (device != NULL && strcmp(device, "auto") != 0) return strcmp(device, context->registry.items[CPU].info.id) == 0;
    return context->automatic.allows_cpu;
}

st_status st_order_statistics(st_context *context, const st_order_statistics_request *request, const void *input, const int64_t *ranks,
                              void *values) {
    ST_PLAIN_FLOATS;
    st_order_statistics_request resolved;
    context = st_context_or_default(context);
    const st_status status = st_order_statistics_check(request, input, ranks, values, context->resources.threads, &resolved);
    if (status != ST_OK || resolved.rows == 0 || resolved.count == 0) return status;
    st_statistic_job job = st_order_statistics_job(&resolved, input, ranks, values);
    return st_statistic_run(context, &job);
}
