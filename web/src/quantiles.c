/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* quantiles.c - the WebAssembly export for quantiles of rows. */
#include <string.h>

#include "exports.h"
#include "spiraltorch/quantile.h"

int32_t web_results(st_status status, st_dtype dtype, void *values, int32_t count) {
    if (status != ST_OK) return status;
    if (dtype != ST_F16 && dtype != ST_BF16) return dtype;
    for (int32_t i = count - 1; i >= 0; i--) { /* backward, because the results grow in place */
        uint16_t half;
        memcpy(&half, (char *)values + (size_t)i * sizeof half, sizeof half);
        st_quantile_between(dtype, &half, &half, 0, ST_F32, (float *)values + i);
    }
    return ST_F32;
}

/* Writes count x rows values. Returns web_results. */
WEB_EXPORT(quantiles)
int32_t web_quantiles(st_context *context, st_dtype dtype, const void *input, int32_t rows, int32_t cols, int32_t method, int32_t nan,
                      const double *q, int32_t count, void *values) {
    st_quantile_request request;
    st_quantile_request_init(&request, rows, cols, count);
    request.dtype = dtype;
    request.method = method;
    request.nan = nan;
    request.value_row_stride = 1;
    request.value_stride = rows;
    return web_results(st_quantiles(context, &request, input, q, values), st_quantile_dtype(dtype, method), values, count * rows);
}
