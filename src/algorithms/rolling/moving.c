/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* moving.c - validates the calls on windows of any bounds: st_moving_quantiles, st_moving_mads and st_moving_ranks. */
#include <math.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/struct_size.h"
#include "engine/default_context.h"
#include "rank/element_number.h"
#include "rolling/moving_job.h"
#include "rolling/rolling_checks.h"
#include "spiraltorch/times.h"

void st_moving_request_init_bounds(st_moving_request *request, int64_t rows, int64_t cols, const int64_t *starts, const int64_t *ends,
                                   int64_t windows) {
    if (request == NULL) return;
    *request = (st_moving_request){.struct_size = sizeof *request,
                                   .dtype = ST_F32,
                                   .rows = rows,
                                   .cols = cols,
                                   .row_stride = cols,
                                   .col_stride = 1,
                                   .starts = starts,
                                   .ends = ends,
                                   .windows = windows,
                                   .min_count = 1,
                                   .value_row_stride = windows,
                                   .value_col_stride = 1,
                                   .value_stride = (int64_t)((uint64_t)rows * (uint64_t)windows)}; /* overflow is rejected later */
}

void st_moving_request_init(st_moving_request *request, int64_t rows, int64_t cols, int64_t window) {
    st_moving_request_init_bounds(request, rows, cols, NULL, NULL, cols);
    if (request != NULL) request->window = window;
}

void st_moving_request_set_float_times(st_moving_request *request, const double *times, double window) {
    if (request == NULL) return;
    request->times = NULL;
    request->window = 0;
    request->float_times = times;
    request->float_window = window;
}

/* ---- Checks ---- */

static st_status check_flag(const char *name, int32_t flag) {
    return flag == 0 || flag == 1 ? ST_OK : st_fail(ST_E_ARGUMENT, "%s is %d; use 0 or 1", name, flag);
}

static bool has_float_times(const st_moving_request *request) { return request->float_times != NULL || request->float_window != 0; }

static st_status check_listed(const st_moving_request *request) {
    if (request->starts == NULL || request->ends == NULL) return st_fail(ST_E_ARGUMENT, "only one of starts and ends is set; set both");
    if (request->window != 0 || request->center != 0 || request->closed != ST_CLOSED_RIGHT || request->times != NULL ||
        request->groups != NULL || has_float_times(request))
        return st_fail(ST_E_ARGUMENT, "starts is set, so window, center, closed, times and groups must keep their defaults");
    return ST_OK;
}

static st_status check_length(const st_moving_request *request) {
    if (!has_float_times(request))
        return request->window >= 1 ? ST_OK : st_fail(ST_E_ARGUMENT, "window is %lld; it must be at least 1", (long long)request->window);
    if (request->times != NULL || request->window != 0)
        return st_fail(ST_E_ARGUMENT, "float times are set, so times must be NULL and window 0; call st_moving_request_set_float_times");
    if (request->float_times == NULL) return st_fail(ST_E_ARGUMENT, "float_times is NULL; pass one time for each column");
    const double window = request->float_window;
    return window > 0 && isfinite(window) ? ST_OK : st_fail(ST_E_ARGUMENT, "window must be positive and finite for float times");
}

static st_status check_windows(const st_moving_request *request) {
    if (request->min_count < 0) return st_fail(ST_E_ARGUMENT, "min_count is %lld; it must be at least 0", (long long)request->min_count);
    if (request->windows < 0) return st_fail(ST_E_ARGUMENT, "windows is %lld; it must be at least 0", (long long)request->windows);
    if (request->starts != NULL || request->ends != NULL) return check_listed(request);
    if (request->window == 0 && request->windows == 0 && !has_float_times(request)) return ST_OK; /* empty lists of bounds may be NULL */
    if (check_length(request) != ST_OK) return ST_E_ARGUMENT;
    if (request->windows != request->cols)
        return st_fail(ST_E_ARGUMENT, "windows is %lld; without starts it must equal cols, %lld", (long long)request->windows,
                       (long long)request->cols);
    if (request->closed < ST_CLOSED_RIGHT || request->closed > ST_CLOSED_NEITHER)
        return st_fail(ST_E_ARGUMENT, "closed is %d; use one of ST_CLOSED_*", request->closed);
    if (request->group_count < 0 || request->group_count > INT32_MAX)
        return st_fail(ST_E_ARGUMENT, "group_count is %lld; it must be in 0 to 2^31 - 1", (long long)request->group_count);
    return check_flag("center", request->center);
}

static st_status check_arrays(const st_rolling_job *job, const st_moving_request *request) {
    enum { ARRAYS = 4 };
    const void *times = request->float_times != NULL ? (const void *)request->float_times : request->times;
    const void *const arrays[ARRAYS] = {times, request->groups, request->starts, request->ends};
    st_piece pieces[ARRAYS] = {{.name = "times"}, {.name = "groups"}, {.name = "starts"}, {.name = "ends"}};
    for (int i = 0; i < ARRAYS; i++) {
        const int64_t size = i == 1 ? sizeof *request->groups : sizeof(int64_t);
        int64_t bytes;
        if (arrays[i] == NULL) continue;
        if ((uintptr_t)arrays[i] % (uintptr_t)size != 0)
            return st_fail(ST_E_ARGUMENT, "%s is not aligned to its %lld-byte element", pieces[i].name, (long long)size);
        if (!st_multiply_i64(request->windows, size, &bytes) || !st_range_of(arrays[i], 0, bytes, &pieces[i].range))
            return st_fail(ST_E_ARGUMENT, "%s cannot have %lld elements", pieces[i].name, (long long)request->windows);
    }
    return st_rolling_check_arrays(job, pieces, ARRAYS);
}

/* Integer results cannot be NaN. */
static st_status check_complete(const st_moving_job *job) {
    const st_rolling_request *request = &job->rolling.request;
    const st_moving_bounds *bounds = &job->bounds;
    const int64_t shortest_reach = st_rolling_min(st_rolling_min(bounds->before, bounds->after), bounds->cols - 1);
    if (st_has_one_size(bounds) && shortest_reach + 1 >= request->min_count) return ST_OK;
    int64_t starts[ST_SLIDE_CHUNK], ends[ST_SLIDE_CHUNK];
    for (int64_t first = 0; first < job->rolling.outputs; first += ST_SLIDE_CHUNK) {
        const int64_t count = st_rolling_min(ST_SLIDE_CHUNK, job->rolling.outputs - first);
        st_moving_bounds_fill(&job->bounds, first, count, starts, ends);
        for (int64_t i = 0; i < count; i++)
            if (ends[i] - starts[i] < request->min_count)
                return st_fail(
                    ST_E_ARGUMENT,
                    "window %lld has %lld elements, so it gives NaN, but method %s returns integers; %sconvert the input to floats",
                    (long long)(job->bounds.columns != NULL ? job->bounds.columns[first + i] : first + i), (long long)(ends[i] - starts[i]),
                    st_quantile_method_name(request->method), ends[i] > starts[i] ? "use a smaller min_count, or " : "");
    }
    return ST_OK;
}

/* ---- Running ---- */

/* Listed windows of an empty row have no block. */
static st_status run_times(const st_moving_job *job) {
    static const int64_t nat = ST_NAT;
    const st_rolling_job *rolling = &job->rolling;
    if (rolling->request.cols > 0) return st_run_window_methods(job);
    for (int64_t i = 0; i < rolling->request.count; i++)
        for (int64_t row = 0; row < rolling->request.rows; row++)
            st_rolling_copy(sizeof nat, rolling->outputs, &nat, 0, st_rolling_output(rolling, i, row, 0),
                            rolling->request.value_col_stride);
    return ST_OK;
}

static st_status run_windows(st_moving_job *job) {
    if (job->bounds.cols > 0) st_find_regular_windows(job);
    if (job->statistic->move_missing_last != NULL) return run_times(job);
    const st_status status = st_is_float(job->rolling.result) ? ST_OK : check_complete(job);
    return status == ST_OK ? st_run_window_methods(job) : status;
}

/* Returns the fields that st_rolling_request has too. */
static st_rolling_request rolling_request_of(const st_moving_request *request, int32_t method, int64_t count) {
    return (st_rolling_request){.struct_size = sizeof(st_rolling_request),
                                .dtype = request->dtype,
                                .method = method,
                                .center = request->center,
                                .threads = request->threads,
                                .rows = request->rows,
                                .cols = request->cols,
                                .row_stride = request->row_stride,
                                .col_stride = request->col_stride,
                                .window = request->window,
                                .min_count = request->min_count,
                                .count = count,
                                .value_row_stride = request->value_row_stride,
                                .value_col_stride = request->value_col_stride,
                                .value_stride = request->value_stride};
}

/* The job has its statistic, options, arrays and result dtype. */
static st_status run(st_context *context, const st_moving_request *request, int32_t method, int64_t count, st_moving_job *job) {
    st_rolling_job *rolling = &job->rolling;
    rolling->resources = st_resources_of(st_context_or_default(context));
    rolling->request = rolling_request_of(request, method, count);
    rolling->request.min_count = st_rolling_min(st_rolling_max(request->min_count, 1), INT32_MAX);
    rolling->outputs = request->windows;
    st_status status = st_rolling_check_request(rolling);
    if (status == ST_OK) status = st_rolling_check_strides(&rolling->request, request->windows, "st_moving_request_init");
    if (status != ST_OK || request->rows == 0 || request->windows == 0 || count == 0) return status;
    if ((status = check_arrays(rolling, request)) != ST_OK) return status;
    st_stoppable call;
    st_stoppable_begin(&call, &rolling->resources->stops);
    status = st_moving_bounds_open(&rolling->resources->host, request, &job->bounds);
    if (status == ST_OK) status = run_windows(job);
    st_moving_bounds_close(&rolling->resources->host, &job->bounds);
    return st_stoppable_end(&call, status);
}

static st_status check_call(const st_moving_request *request) {
    if (ST_CHECK_INITIALIZED(st_moving_request, request, "request") != ST_OK) return ST_E_ARGUMENT;
    return check_windows(request);
}

/* Whether st_rolling_quantiles accepts these windows. Its error messages are more specific. */
static int is_rolling_request(const st_moving_request *request) {
    return request->window > 0 && request->times == NULL && request->groups == NULL && request->closed == ST_CLOSED_RIGHT &&
           request->min_count <= request->window && st_rolling_min(request->window, request->cols) <= ST_MAX_COVERED;
}

st_status st_moving_quantiles(st_context *context, const st_moving_request *request, const void *input, int32_t method, const double *q,
                              int64_t count, void *values) {
    ST_PLAIN_FLOATS;
    const st_status status = check_call(request);
    if (status != ST_OK) return status;
    const int rounds_as_pandas = method >= ST_PANDAS_ROUNDING && st_quantile_method_name(method - ST_PANDAS_ROUNDING) != NULL;
    if (rounds_as_pandas) {
        if (request->dtype != ST_F64) return st_fail(ST_E_ARGUMENT, "dtype is %d; ST_PANDAS_ROUNDING requires ST_F64", request->dtype);
        method -= ST_PANDAS_ROUNDING;
    } else if (is_rolling_request(request)) {
        const st_rolling_request rolling = rolling_request_of(request, method, count);
        if (st_rolling_check_strides(&rolling, request->cols, "st_moving_request_init") != ST_OK) return ST_E_ARGUMENT;
        return st_rolling_quantiles(context, &rolling, input, q, values);
    }
    st_moving_job job = {.rolling = {.result = st_quantile_dtype(request->dtype, method), .input = input, .q = q, .values = values},
                         .statistic = &st_quantile_statistic};
    job.rolling.rounds_as_pandas = rounds_as_pandas;
    return run(context, request, method, count, &job);
}

st_status st_moving_time_quantiles(st_context *context, const st_moving_request *request, const int64_t *input, int32_t method,
                                   const double *q, int64_t count, int64_t *values) {
    ST_PLAIN_FLOATS;
    const st_status status = check_call(request);
    if (status != ST_OK) return status;
    if (request->dtype != ST_I64) return st_fail(ST_E_ARGUMENT, "dtype is %d; times require ST_I64", request->dtype);
    st_moving_job job = {.rolling = {.result = ST_I64, .input = (const char *)input, .q = q}, .statistic = &st_time_quantile_statistic};
    job.rolling.values = (char *)values;
    return run(context, request, method, count, &job);
}

/* Deviations and ranks are laid out like one median. */
static const double median = 0.5;

st_status st_moving_mads(st_context *context, const st_moving_request *request, const void *input, double scale, void *values) {
    ST_PLAIN_FLOATS;
    const st_status status = check_call(request);
    if (status != ST_OK) return status;
    if (!(scale > 0) || isinf(scale)) return st_fail(ST_E_ARGUMENT, "scale is %g; it must be positive and finite", scale);
    st_moving_job job = {
        .rolling = {.result = st_quantile_dtype(request->dtype, ST_QUANTILE_LINEAR), .input = input, .q = &median, .values = values},
        .statistic = &st_mad_statistic,
        .scale = scale};
    return run(context, request, ST_QUANTILE_LINEAR, 1, &job);
}

st_status st_moving_ranks(st_context *context, const st_moving_request *request, const void *input, int32_t ties, int32_t descending,
                          int32_t as_fraction, double *values) {
    ST_PLAIN_FLOATS;
    st_status status = check_call(request);
    if (status == ST_OK) status = check_flag("descending", descending);
    if (status == ST_OK) status = check_flag("as_fraction", as_fraction);
    if (status != ST_OK) return status;
    if (ties < ST_TIES_AVERAGE || ties > ST_TIES_MAX) return st_fail(ST_E_ARGUMENT, "ties is %d; use one of ST_TIES_*", ties);
    st_moving_job job = {.rolling = {.result = ST_F64, .input = input, .q = &median},
                         .statistic = &st_rank_statistic,
                         .ties = ties,
                         .descending = descending,
                         .as_fraction = as_fraction};
    job.rolling.values = (char *)values;
    return run(context, request, ST_QUANTILE_LINEAR, 1, &job);
}
