/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rolling.c - validates a call of st_rolling_quantiles, and places its windows. */
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/struct_size.h"
#include "engine/default_context.h"
#include "rank/element_number.h"
#include "rolling/moving_job.h"
#include "rolling/rolling_checks.h"

void st_rolling_request_init(st_rolling_request *request, int64_t rows, int64_t cols, int64_t window, int64_t count) {
    if (request == NULL) return;
    *request = (st_rolling_request){.struct_size = sizeof *request,
                                    .dtype = ST_F32,
                                    .rows = rows,
                                    .cols = cols,
                                    .row_stride = cols,
                                    .col_stride = 1,
                                    .window = window,
                                    .min_count = window,
                                    .count = count,
                                    .value_row_stride = cols,
                                    .value_col_stride = 1,
                                    .value_stride = (int64_t)((uint64_t)rows * (uint64_t)cols)}; /* overflow is rejected later */
}

static st_status check_options(const st_rolling_request *request) {
    if (request->center != 0 && request->center != 1) return st_fail(ST_E_ARGUMENT, "center is %d; use 0 or 1", request->center);
    if (request->window < 1) return st_fail(ST_E_ARGUMENT, "window is %lld; it must be at least 1", (long long)request->window);
    if (request->min_count < 0 || request->min_count > request->window)
        return st_fail(ST_E_ARGUMENT, "min_count is %lld; it must be between 0 and the window, %lld", (long long)request->min_count,
                       (long long)request->window);
    return ST_OK;
}

static st_status place_windows(st_moving_job *job) {
    st_rolling_request *request = &job->rolling.request;
    const int64_t after = request->center ? (request->window - 1) / 2 : 0, first_size = st_rolling_min(after + 1, request->cols);
    job->bounds = (st_moving_bounds){.cols = request->cols, .before = request->window - 1 - after, .after = after};
    request->min_count = st_rolling_max(request->min_count, 1);
    if (st_rolling_min(request->window, request->cols) > ST_MAX_COVERED)
        return st_fail(ST_E_ARGUMENT, "window is %lld; at most %d is supported", (long long)request->window, ST_MAX_COVERED);
    if (!st_is_float(job->rolling.result) && request->min_count > first_size)
        return st_fail(ST_E_ARGUMENT,
                       "min_count is %lld, so the first window gives NaN, but method %s returns integers; use a min_count of at most %lld, "
                       "or convert the input to floats",
                       (long long)request->min_count, st_quantile_method_name(request->method), (long long)first_size);
    return ST_OK;
}

st_status st_rolling_quantiles(st_context *context, const st_rolling_request *request, const void *input, const double *q, void *values) {
    ST_PLAIN_FLOATS;
    context = st_context_or_default(context);
    if (ST_CHECK_INITIALIZED(st_rolling_request, request, "request") != ST_OK) return ST_E_ARGUMENT;
    st_moving_job job = {.rolling = {.resources = st_resources_of(context),
                                     .request = *request,
                                     .outputs = request->cols,
                                     .input = input,
                                     .q = q,
                                     .values = values},
                         .statistic = &st_quantile_statistic};
    job.rolling.result = st_quantile_dtype(request->dtype, request->method);
    st_status status = st_rolling_check_request(&job.rolling);
    if (status == ST_OK) status = check_options(request);
    if (status == ST_OK) status = st_rolling_check_strides(request, request->cols, "st_rolling_request_init");
    if (status != ST_OK || request->rows == 0 || request->cols == 0 || request->count == 0) return status;
    status = st_rolling_check_arrays(&job.rolling, NULL, 0);
    if (status == ST_OK) status = place_windows(&job);
    if (status != ST_OK) return status;
    st_stoppable call;
    st_stoppable_begin(&call, &job.rolling.resources->stops);
    return st_stoppable_end(&call, st_run_window_methods(&job));
}
