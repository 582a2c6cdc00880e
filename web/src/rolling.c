/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rolling.c - the WebAssembly export for statistics of moving windows. */
#include "spiraltorch/rolling.h"

#include "exports.h"

/* Keep these in sync with statistics.js. */
enum { QUANTILES, MAD, RANK };

/*
 * times and groups may be NULL. `method` is one of ST_QUANTILE_* or ST_TIES_*. The `count` parameters are the quantiles, the scale of the
 * MAD, or the two flags of st_moving_ranks. Returns web_results.
 */
WEB_EXPORT(rolling)
int32_t web_rolling(st_context *context, st_dtype dtype, const void *input, int32_t rows, int32_t cols, double window, int32_t min_count,
                    int32_t center, int32_t closed, const int64_t *times, const int32_t *groups, int32_t group_count, int32_t statistic,
                    int32_t method, const double *parameters, int32_t count, void *values) {
    st_moving_request request;
    st_moving_request_init(&request, rows, cols, (int64_t)window);
    request.dtype = dtype;
    request.min_count = min_count;
    request.center = center;
    request.closed = closed;
    request.times = times;
    request.groups = groups;
    request.group_count = group_count;
    if (statistic == RANK)
        return web_results(st_moving_ranks(context, &request, input, method, parameters[0] != 0, parameters[1] != 0, values), ST_F64,
                           values, rows * cols);
    const st_status status = statistic == MAD ? st_moving_mads(context, &request, input, parameters[0], values)
                                              : st_moving_quantiles(context, &request, input, method, parameters, count, values);
    return web_results(status, st_quantile_dtype(dtype, method), values, count * rows * cols);
}
