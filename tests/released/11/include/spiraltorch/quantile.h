/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * quantile.h - exact quantiles of each row, by any of NumPy's 13 methods. For data that is selected elsewhere, the two steps are also
 * available separately: finding the ranks around a quantile, and interpolating between two elements. For one array, see median.h.
 */
#ifndef SPIRALTORCH_QUANTILE_H
#define SPIRALTORCH_QUANTILE_H

#include <stdint.h>

#include "context.h"
#include "dtype.h"
#include "export.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

/*
 * Methods for a quantile that falls between two elements. Nine are from R. J. Hyndman and Y. Fan, "Sample quantiles in statistical
 * packages", The American Statistician 50 (1996); the comments give their type numbers. The other four are NumPy's.
 */
enum {
    ST_QUANTILE_LINEAR = 0, /* Hyndman-Fan type 7; the default of NumPy, R and spreadsheets */
    ST_QUANTILE_LOWER = 1,
    ST_QUANTILE_HIGHER = 2,
    ST_QUANTILE_MIDPOINT = 3,
    ST_QUANTILE_NEAREST = 4,
    ST_QUANTILE_INVERTED_CDF = 5,              /* type 1 */
    ST_QUANTILE_AVERAGED_INVERTED_CDF = 6,     /* type 2 */
    ST_QUANTILE_CLOSEST_OBSERVATION = 7,       /* type 3 */
    ST_QUANTILE_INTERPOLATED_INVERTED_CDF = 8, /* type 4 */
    ST_QUANTILE_HAZEN = 9,                     /* type 5 */
    ST_QUANTILE_WEIBULL = 10,                  /* type 6 */
    ST_QUANTILE_MEDIAN_UNBIASED = 11,          /* type 8 */
    ST_QUANTILE_NORMAL_UNBIASED = 12           /* type 9 */
};

/* Returns NumPy's name for a method as a static string, such as "linear", or NULL for an invalid method. Thread-safe. */
ST_API const char *st_quantile_method_name(int32_t method);

/* Returns the method with this name, or -1 for an unknown name or NULL. Thread-safe. */
ST_API int32_t st_quantile_method_from_name(const char *name);

/*
 * Returns the result dtype. It is dtype itself for float types and for methods that never interpolate, and ST_F64 otherwise. Returns 0 for
 * an invalid method or dtype. Thread-safe.
 */
ST_API st_dtype st_quantile_dtype(st_dtype dtype, int32_t method);

/*
 * Locates the quantile q, in [0, 1], among n sorted elements. *below and *above receive the 0-based ranks around it, which are equal or
 * adjacent. *way receives the interpolation weight, in [0, 1]. Errors: ST_E_ARGUMENT (also if n is less than 1). Thread-safe.
 */
ST_API st_status st_quantile_place(int32_t method, double q, int64_t n, int64_t *below, int64_t *above, double *way);

/*
 * Interpolates between two elements of dtype with weight `way`, and writes one element of the float type `result`. below must not exceed
 * above, and neither may be NaN. The result is rounded once, and 64-bit integers keep their full precision. For 0 < way < 1, an infinite
 * element is the result. Between -inf and +inf it is the one that `way` is closer to, and NaN halfway. Errors: ST_E_ARGUMENT. Thread-safe.
 */
ST_API st_status st_quantile_between(st_dtype dtype, const void *below, const void *above, double way, st_dtype result, void *value);

/* How NaN elements are handled. */
enum {
    ST_QUANTILE_NAN_PROPAGATES = 0, /* the row's quantiles are NaN */
    ST_QUANTILE_NAN_OMITTED = 1,    /* ignore them; a row with only NaN gives NaN */
    ST_QUANTILE_NAN_REFUSED = 2     /* return ST_E_NAN */
};

/* Initialize with st_quantile_request_init, which sets the defaults given below. */
typedef struct st_quantile_request {
    uint32_t struct_size;     /* sizeof(st_quantile_request) */
    st_dtype dtype;           /* default ST_F32 */
    int32_t method;           /* ST_QUANTILE_*; default ST_QUANTILE_LINEAR */
    int32_t nan;              /* ST_QUANTILE_NAN_*; default ST_QUANTILE_NAN_PROPAGATES */
    int32_t threads;          /* maximum threads; 0 (default): the context's setting */
    int64_t rows, cols;       /* shape of the input; cols must be at least 1 unless the output is empty */
    int64_t row_stride;       /* in elements; default cols; may be negative or 0, and rows may overlap */
    int64_t col_stride;       /* in elements; default 1; may be negative or 0 */
    int64_t count;            /* number of quantiles per row */
    int64_t value_row_stride; /* stride of `values` between rows, in elements; default count; positive */
    int64_t value_stride;     /* stride of `values` between quantiles; default 1; positive */
    const char *device;       /* a device ID such as "wgpu:0"; NULL (default) or "auto": the CPU, unless auto excludes it */
} st_quantile_request;

/* Initializes *request for contiguous f32 rows and a contiguous rows x count output. Arguments are not validated. */
ST_API void st_quantile_request_init(st_quantile_request *request, int64_t rows, int64_t cols, int64_t count);

/*
 * Writes quantile q[i] of row r to values[r * value_row_stride + i * value_stride]. The q[i] are in [0, 1], in any order. values has the
 * dtype st_quantile_dtype(dtype, method). input points to element (0, 0). The arrays must not overlap. In this and all other requests for
 * statistics, an output stride of 0 is an error, unless its axis has only one result or an input stride of 0.
 *
 * The time per row is O(cols log count). Each thread needs memory for up to one row, plus a few MiB for a batch of rows. Thread-safe.
 * Errors:
 * - ST_E_ARGUMENT: names the field.
 * - ST_E_NAN (with ST_QUANTILE_NAN_REFUSED): names the first NaN in row-major order. Outputs are unspecified.
 * - ST_E_MEMORY, and for a named device, the errors of st_order_statistics.
 */
ST_API st_status st_quantiles(st_context *context, const st_quantile_request *request, const void *input, const double *q, void *values);

/*
 * Computes one quantile q, in [0, 1], of each row with the default options; 0.5 is the median. input is a contiguous rows x cols array of
 * dtype. values receives one element per row: of dtype if that is a float type, but a double for every integer type.
 * Errors: as for st_quantiles. Thread-safe.
 */
ST_API st_status st_quantile(st_context *context, st_dtype dtype, const void *input, int64_t rows, int64_t cols, double q, void *values);

#ifdef __cplusplus
}
#endif

#endif
