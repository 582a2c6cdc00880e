/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* order_statistics.c - values at arbitrary ranks, and the method that finds them as rank windows on any device. */
#include "spiraltorch/order_statistics.h"

#include <math.h>
#include <string.h>

#include "base/checked.h"
#include "base/code_size.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "engine/cpu_context.h"
#include "engine/planning.h"
#include "engine/quantiles.h"
#include "engine/statistic_job.h"
#include "engine/transfer.h"
#include "gpu/select/window_run.h"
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

/* Consecutive windows, as many as one run of a GPU can share. */
struct group {
    uint32_t count;
    struct window windows[ST_GPU_MAX_WINDOWS];
};

/* Fills the group whose first window starts with entry `first`, and returns the entry after its last window. */
static int64_t next_group(const st_order_statistics_request *request, const int64_t *ranks, int64_t first, struct group *group) {
    for (group->count = 0; group->count < ST_GPU_MAX_WINDOWS && first < request->count; group->count++) {
        group->windows[group->count] = next_window(request, ranks, first);
        first = group->windows[group->count].last;
    }
    return first;
}

/* The plan that would run now for a window, and the position of its device in the registry. */
static st_status current_plan(st_context *context, const st_order_statistics_request *request, const struct window *window, st_plan *plan,
                              int32_t *position) {
    st_plan planned;
    const st_status status = plan_window(context, request, window, &planned);
    return status == ST_OK ? st_plan_revise(context, &planned, plan, position) : status;
}

/* One run for all windows of a group, which are widened to the same width. */
struct shared_run {
    st_gpu_windows windows;
    int64_t width;
    st_plan plan;
    int32_t position;
};

/* ST_E_UNSUPPORTED unless the device is a GPU that was named, and it would select the innermost window with many workgroups. */
static st_status plan_together(st_context *context, const st_order_statistics_request *request, const struct group *group,
                               struct shared_run *run) {
    const struct window *given = group->windows;
    int64_t width = 0;
    for (uint32_t i = 0; i < group->count; i++) width = given[i].hi - given[i].lo > width ? given[i].hi - given[i].lo : width;
    if (group->count < 2 || width > ST_GPU_MAX_WINDOW_WIDTH || st_is_for_cpu(context, request->device)) return ST_E_UNSUPPORTED;

    const int64_t last_lo = request->cols - width;
    run->width = width;
    run->windows = (st_gpu_windows){.count = group->count};
    for (uint32_t i = 0; i < group->count; i++) run->windows.first_ranks[i] = given[i].lo < last_lo ? given[i].lo : last_lo;

    const int64_t lo = run->windows.first_ranks[st_gpu_innermost_window(&run->windows, request->cols)];
    const st_status status = current_plan(context, request, &(struct window){.lo = lo, .hi = lo + width}, &run->plan, &run->position);
    if (status != ST_OK) return status;
    if (run->plan.automatic || run->position == CPU || context->extensions->plan_windows == NULL) return ST_E_UNSUPPORTED;
    return context->extensions->plan_windows(&run->plan, group->count) ? ST_OK : ST_E_UNSUPPORTED;
}

/* Ranks a group in one run. ST_E_UNSUPPORTED if each window needs its own. */
static st_status rank_together(st_context *context, const st_order_statistics_request *request, const void *input, const int64_t *ranks,
                               const struct group *group, char *values) {
    struct shared_run run;
    size_t bytes = 0;
    st_status status = plan_together(context, request, group, &run);
    if (status != ST_OK) return status;
    char *found = allocate_found(context, request, run.width * group->count, &bytes);
    if (found == NULL) return ST_E_MEMORY;

    status = context->extensions->run_windows(&context->registry.items[run.position].backend, &run.plan, &run.windows, input, found);
    const size_t window_bytes = (size_t)(run.width * st_dtype_size(request->dtype));
    for (uint32_t i = 0; i < group->count && status == ST_OK; i++) {
        struct window widened = group->windows[i];
        widened.lo = run.windows.first_ranks[i];
        widened.hi = widened.lo + run.width;
        copy_values(request, ranks, &widened, found + i * window_bytes, (size_t)(run.width * group->count), values);
    }
    st_release(&context->resources.host, found, bytes);
    return status;
}

/* ---- one window that spans all ranks, so that a GPU receives the input only once ---- */

/* The most elements of a span that the host holds at a time. */
enum { MAX_SPAN_ELEMENTS = 1 << 22 };

/* The estimated time of a run on a GPU, with its copies over a typical link, PCIe 3.0 x16. */
static double run_ns(const st_plan *plan) {
    static const st_transfer typical = {.up = 12e9, .down = 12e9, .launch_ns = 60e3};
    return plan->predicted_ns + st_transfer_ns(&typical, &plan->request);
}

/* The same for a window. NaN, which fails every comparison, if it has no plan on one of the library's GPUs. */
static double window_ns(st_context *context, const st_order_statistics_request *request, const struct window *window) {
    st_plan plan;
    int32_t position = 0;
    if (current_plan(context, request, window, &plan, &position) != ST_OK) return NAN;
    return position == CPU || plan.caps.backend == ST_BACKEND_CALLER ? NAN : run_ns(&plan);
}

/* Whether the runs of the narrow windows are estimated to take longer than limit_ns. */
static int windows_take_longer(st_context *context, const st_order_statistics_request *request, const int64_t *ranks, double limit_ns) {
    double ns = 0;
    for (int64_t done = 0; done < request->count && ns <= limit_ns;) {
        struct group group;
        struct shared_run run;
        done = next_group(request, ranks, done, &group);
        if (plan_together(context, request, &group, &run) == ST_OK)
            ns += run_ns(&run.plan);
        else
            for (uint32_t i = 0; i < group.count; i++) ns += window_ns(context, request, &group.windows[i]);
    }
    return ns > limit_ns;
}

/* Extends the first window over all the others. */
static struct window span_from(const st_order_statistics_request *request, const int64_t *ranks, struct window span) {
    while (span.last < request->count) {
        const struct window next = next_window(request, ranks, span.last);
        if (next.lo < span.lo) span.lo = next.lo;
        if (next.hi > span.hi) span.hi = next.hi;
        span.last = next.last;
    }
    return span;
}

/* Ranks the span in blocks of rows. ST_E_UNSUPPORTED if narrow windows are estimated to be faster, or if it does not fit. */
static st_status rank_span(st_context *context, const st_order_statistics_request *request, const char *input, const int64_t *ranks,
                           char *values) {
    if (ST_SAVES_CODE || st_is_for_cpu(context, request->device)) return ST_E_UNSUPPORTED;
    const struct window first = next_window(request, ranks, 0), span = span_from(request, ranks, first);
    const int64_t width = span.hi - span.lo;
    if (first.last == request->count || width < 2 || width > MAX_SPAN_ELEMENTS) return ST_E_UNSUPPORTED;

    st_order_statistics_request block = *request;
    const int64_t max_rows = MAX_SPAN_ELEMENTS / width, size = st_dtype_size(request->dtype);
    if (block.rows > max_rows) block.rows = max_rows;
    const double span_ns = window_ns(context, &block, &span) * (double)request->rows / (double)block.rows;
    if (!windows_take_longer(context, request, ranks, span_ns)) return ST_E_UNSUPPORTED;

    for (int64_t row = 0; row < request->rows; row += block.rows) {
        if (block.rows > request->rows - row) block.rows = request->rows - row;
        const st_status status = rank_window(context, &block, input + row * request->row_stride * size, ranks + row * request->ranks_stride,
                                             &span, values + row * request->count * size);
        if (status == ST_OK) continue;
        const st_statistic_job whole = st_order_statistics_job(request, input, ranks, values);
        return status == ST_E_NAN ? st_statistic_refuse_nan(&whole, row) : status;
    }
    return ST_OK;
}

st_status st_ranks_by_windows(st_context *context, const st_order_statistics_request *request, const void *input, const int64_t *ranks,
                              char *values) {
    st_status status = rank_span(context, request, input, ranks, values);
    if (status != ST_E_UNSUPPORTED && status != ST_E_MEMORY) return status;

    status = ST_OK;
    for (int64_t done = 0; done < request->count && status == ST_OK;) {
        struct group group;
        done = next_group(request, ranks, done, &group);
        status = rank_together(context, request, input, ranks, &group, values);
        if (status != ST_E_UNSUPPORTED) continue;
        status = ST_OK;
        for (uint32_t i = 0; i < group.count && status == ST_OK; i++)
            status = rank_window(context, request, input, ranks, &group.windows[i], values);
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
