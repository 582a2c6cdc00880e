/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rolling.h - exact quantiles, median absolute deviations and ranks in a window that moves along each row, computed on the CPU. */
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
    int64_t value_row_stride; /* stride of `values` between rows; default cols; positive */
    int64_t value_col_stride; /* between columns; default 1; positive */
    int64_t value_stride;     /* between quantiles; default rows * cols; positive */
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

/* ---- Windows of any bounds: by time, within groups, or listed ---- */

/* Which ends of its interval a window includes. */
enum { ST_CLOSED_RIGHT = 0, ST_CLOSED_LEFT = 1, ST_CLOSED_BOTH = 2, ST_CLOSED_NEITHER = 3 };

/* The rank that equal values get: the mean of their ranks, the lowest or the highest. */
enum { ST_TIES_AVERAGE = 0, ST_TIES_MIN = 1, ST_TIES_MAX = 2 };

/*
 * Add this to the method of st_moving_quantiles for pandas' rounding between two ST_F64 elements a and b, instead of NumPy's: (a + b) / 2
 * with ST_QUANTILE_MIDPOINT, and otherwise a + (b - a) * weight. As in pandas, both may overflow.
 */
enum { ST_PANDAS_ROUNDING = 1 << 8 };

/*
 * A matrix and its windows, which all rows share. Initialize it with one of the two functions below. Strides are in elements.
 *
 * Without `starts`, each column has one window, which is placed as in pandas:
 * - Without times, the window of column c is (c - window, c]. `center` moves it (window - 1) / 2 columns later. A window of at least
 *   cols is an expanding one.
 * - With times, it has the columns up to c whose time is in (times[c] - window, times[c]]. With `center`, it has all columns whose time
 *   is in (times[c] - window / 2, times[c] + window / 2], in exact arithmetic.
 * - With groups, the columns of each group are a sequence of their own. They need not be adjacent.
 */
typedef struct st_moving_request {
    uint32_t struct_size;     /* sizeof(st_moving_request) */
    st_dtype dtype;           /* default ST_F32 */
    int32_t center;           /* 0 (default) or 1 */
    int32_t closed;           /* ST_CLOSED_*; default ST_CLOSED_RIGHT */
    int32_t threads;          /* maximum threads; 0 (default): the context's setting */
    int64_t rows, cols;       /* shape of the input */
    int64_t row_stride;       /* default cols; may be negative or 0, and rows may overlap */
    int64_t col_stride;       /* default 1; may be negative or 0 */
    int64_t window;           /* at least 1; in columns, or in the unit of times */
    const int64_t *times;     /* NULL (default), or one per column; nondecreasing within each group. For floats, see below */
    const int32_t *groups;    /* NULL (default), or one code per column, in [0, group_count) */
    int64_t group_count;      /* default 0 */
    const int64_t *starts;    /* NULL (default); otherwise window i is [starts[i], ends[i]), and the fields above that place windows */
    const int64_t *ends;      /* must keep their defaults. 0 <= starts[i] <= ends[i] <= cols */
    int64_t windows;          /* results per row; equals cols unless starts is set */
    int64_t min_count;        /* a window with fewer non-NaN elements gives NaN; default 1; 0 acts as 1 */
    int64_t value_row_stride; /* stride of `values` between rows; default windows; positive */
    int64_t value_col_stride; /* between windows; default 1; positive */
    int64_t value_stride;     /* between quantiles; default rows * windows; positive */

    const double *float_times; /* NULL (default), or what st_moving_request_set_float_times puts in place of times */
    double float_window;       /* 0 (default), or what it puts in place of window */
} st_moving_request;

/* Both initialize *request for contiguous f32 rows and a contiguous output. Arguments are not validated, and arrays are not copied. */
ST_API void st_moving_request_init(st_moving_request *request, int64_t rows, int64_t cols, int64_t window);
ST_API void st_moving_request_init_bounds(st_moving_request *request, int64_t rows, int64_t cols, const int64_t *starts,
                                          const int64_t *ends, int64_t windows);

/*
 * Places the windows of an initialized request by floating-point times, such as Julian days or wavelengths. It sets float_times and
 * float_window, and clears times and window. The times must be finite and not NULL, and the window positive and finite, which the calls
 * below check. They need 8 more bytes per column.
 *
 * The ends of an interval are times[c] - window and times[c], or with `center` times[c] - window / 2 and times[c] + window / 2, each
 * rounded to the nearest double, as in SQL's RANGE frames. An end that only rounding makes equal to times[c] counts as closed.
 */
ST_API void st_moving_request_set_float_times(st_moving_request *request, const double *times, double window);

/*
 * Writes quantile q[i] of window w in row r to values[i * value_stride + r * value_row_stride + w * value_col_stride], for i < count.
 * method is one of ST_QUANTILE_*. Each result has the bits and the dtype that st_quantiles gives for the window with
 * ST_QUANTILE_NAN_OMITTED, unless ST_PANDAS_ROUNDING is added. The elements of values must not overlap each other or any input.
 *
 * If the bounds never move back, the time per row is O((cols + windows) log L), where L is the size of the largest window. Otherwise it
 * is at most O(L log L) per window. Each thread needs O(L) memory, and groups take up to 16 more bytes per column. Thread-safe. Errors:
 * - ST_E_ARGUMENT: names the field, and the first invalid code, bound or unsorted time; outputs are untouched. Integer results cannot be
 *   NaN, so they require that every window has at least min_count elements.
 * - ST_E_MEMORY, also for a window of more than 2^29 columns; or ST_E_STATE if the call was canceled. Outputs are unspecified.
 */
ST_API st_status st_moving_quantiles(st_context *context, const st_moving_request *request, const void *input, int32_t method,
                                     const double *q, int64_t count, void *values);

/*
 * Writes the median absolute deviation of each window, median(|x - median(x)|) / scale, with NaN omitted. scale is positive and finite.
 * Floats are computed in double precision, and rounded once to their dtype. Integers give ST_F64: the exact deviation is rounded, and then
 * divided. A window whose median is not finite gives NaN. Layout, memory and errors: as for st_moving_quantiles with one quantile.
 */
ST_API st_status st_moving_mads(st_context *context, const st_moving_request *request, const void *input, double scale, void *values);

/*
 * Writes the rank, from 1, of each column's element among the non-NaN elements of its window; NaN for a NaN. A window that ends before
 * its column, or is given by `starts`, ranks its last element instead. ties is one of ST_TIES_*. descending = 1 gives the largest element
 * rank 1. as_fraction = 1 divides by the number of non-NaN elements. Layout, memory and errors: as for st_moving_mads.
 */
ST_API st_status st_moving_ranks(st_context *context, const st_moving_request *request, const void *input, int32_t ties, int32_t descending,
                                 int32_t as_fraction, double *values);

#ifdef __cplusplus
}
#endif

#endif
