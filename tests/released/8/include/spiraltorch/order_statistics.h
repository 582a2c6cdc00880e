/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* order_statistics.h - multiple selection: the values at any set of ranks in each row, without indices, as for medians and quantiles. */
#ifndef SPIRALTORCH_ORDER_STATISTICS_H
#define SPIRALTORCH_ORDER_STATISTICS_H

#include <stdint.h>

#include "context.h"
#include "dtype.h"
#include "export.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Initialize with st_order_statistics_request_init, which sets the defaults given below. */
typedef struct st_order_statistics_request {
    uint32_t struct_size; /* sizeof(st_order_statistics_request) */
    st_dtype dtype;       /* default ST_F32 */
    int32_t nan_rule;     /* ST_NAN_GREATEST (default) and ST_NAN_LAST sort NaN last; or ST_NAN_LEAST, ST_NAN_ERROR */
    int32_t threads;      /* maximum threads; 0 (default): the context's setting */
    int64_t rows, cols;   /* shape of the input */
    int64_t row_stride;   /* in elements; default cols; may be negative or 0, and rows may overlap */
    int64_t col_stride;   /* in elements; default 1; may be negative or 0 */
    int64_t count;        /* number of ranks per row */
    int64_t ranks_stride; /* row stride of `ranks`, at least count; 0 (default): all rows use the same ranks */
    const char *device;   /* an id such as "wgpu:0"; NULL (default) or "auto": the CPU, unless auto excludes it */
} st_order_statistics_request;

/* Initializes *request for contiguous f32 rows that all use the same `count` ranks. Arguments are not validated. */
ST_API void st_order_statistics_request_init(st_order_statistics_request *request, int64_t rows, int64_t cols, int64_t count);

/*
 * Sets values[r * count + i] to the element that would be at index ranks[r * ranks_stride + i] if row r were sorted in ascending order.
 * Each row's ranks must be in [0, cols) and nondecreasing. input points to element (0, 0). values is a contiguous array of rows * count
 * elements of dtype, and must not overlap input or ranks.
 *
 * Results are bit-identical to ascending windows in rank.h: ties between -0 and +0, or between NaNs, go to the lowest index. The
 * worst-case time per row is O(cols log count). Each thread needs memory for one row, and fixed buffers of up to 2 MiB.
 * Thread-safe. Errors:
 * - ST_E_ARGUMENT: names the field. Outputs are unchanged.
 * - ST_E_NAN (with ST_NAN_ERROR): names the first NaN in row-major order. Outputs are unspecified.
 * - ST_E_MEMORY, and for a named device, the errors of st_plan_request and st_execute_rank.
 */
ST_API st_status st_order_statistics(st_context *context, const st_order_statistics_request *request, const void *input,
                                     const int64_t *ranks, void *values);

#ifdef __cplusplus
}
#endif

#endif
