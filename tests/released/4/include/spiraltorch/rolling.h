/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rolling.h - exact medians and quantiles of a window that moves along each row, computed on the CPU. */
#ifndef SPIRALTORCH_ROLLING_H
#define SPIRALTORCH_ROLLING_H

#include <stdint.h>

#include "context.h"
#include "dtype.h"
#include "export.h"
#include "quantile.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Initialize with st_rolling_request_init, which sets the defaults given below. Strides are in elements. */
typedef struct st_rolling_request {
    uint32_t struct_size;     /* sizeof(st_rolling_request) */
    st_dtype dtype;           /* default ST_F32 */
    int32_t method;           /* ST_QUANTILE_*; default ST_QUANTILE_LINEAR */
    int32_t center;           /* 0 (default): a window ends at its column; 1: it ends (window - 1) / 2 columns later, as in pandas */
    int32_t threads;          /* maximum threads; 0 (default): the context's setting */
    int64_t rows, cols;       /* shape of the input, and of each quantile's output */
    int64_t row_stride;       /* default cols; may be negative or 0, and rows may overlap */
    int64_t col_stride;       /* default 1; may be negative or 0 */
    int64_t window;           /* at least 1; may exceed cols */
    int64_t min_count;        /* a window with fewer non-NaN elements gives NaN; 0 to window (default); 0 acts as 1 */
    int64_t count;            /* number of quantiles */
    int64_t value_row_stride; /* stride of `values` between rows; default cols; not negative */
    int64_t value_col_stride; /* between columns; default 1; not negative */
    int64_t value_stride;     /* between quantiles; default rows * cols; not negative */
} st_rolling_request;

/* Initializes *request for contiguous f32 rows and a contiguous count x rows x cols output. Arguments are not validated. */
ST_API void st_rolling_request_init(st_rolling_request *request, int64_t rows, int64_t cols, int64_t window, int64_t count);

/*
 * Writes quantile q[i] of the window at row r and column c to values[i * value_stride + r * value_row_stride + c * value_col_stride].
 * The q[i] are in [0, 1], in any order; 0.5 is the median. input points to element (0, 0). Windows are truncated at the ends of a row.
 * Each result has the bits and the dtype that st_quantiles gives for the window with ST_QUANTILE_NAN_OMITTED. The elements of values must
 * not overlap each other or the input.
 *
 * The time per row is O(cols log window). Each thread needs O(window) memory. Thread-safe. Errors:
 * - ST_E_ARGUMENT: names the field; outputs are untouched. Integer results cannot be NaN, so they require that the truncated windows
 *   have at least min_count elements. Windows may cover at most 2^29 columns.
 * - ST_E_MEMORY, or ST_E_STATE if the call was canceled. Outputs are unspecified.
 */
ST_API st_status st_rolling_quantiles(st_context *context, const st_rolling_request *request, const void *input, const double *q,
                                      void *values);

#ifdef __cplusplus
}
#endif

#endif
