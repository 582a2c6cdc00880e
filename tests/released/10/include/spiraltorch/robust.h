/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * robust.h - the median absolute deviation, the interquartile range, trimmed means and weighted quantiles, of each row or by key.
 *
 * A row's result has the same bits for every instruction set, thread count and layout, and as a group. Each thread needs a few MiB, or for
 * long rows, memory proportional to one row. Long rows that are interleaved, like the columns of a table, are read up to 16 at a time.
 * The arrays of a call must not overlap. All functions are thread-safe.
 */
#ifndef SPIRALTORCH_ROBUST_H
#define SPIRALTORCH_ROBUST_H

#include <stdint.h>

#include "context.h"
#include "dtype.h"
#include "export.h"
#include "keys.h"
#include "quantile.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

enum {
    /* The median distance from the median, unscaled; NaN if the median is infinite. That of an even count is the middle two's mean. */
    ST_ROBUST_MAD = 0,
    /* The quantile q_upper minus the quantile q_lower. */
    ST_ROBUST_IQR = 1,
    /* The mean of n elements without the floor(proportion * n) smallest and as many largest, from a compensated sum of doubles. */
    ST_ROBUST_TRIMMED_MEAN = 2
};

/* Initialize with st_robust_request_init, which sets the defaults given below. */
typedef struct st_robust_request {
    uint32_t struct_size;    /* sizeof(st_robust_request) */
    int32_t statistic;       /* ST_ROBUST_* */
    st_dtype dtype;          /* default ST_F32 */
    int32_t nan;             /* ST_QUANTILE_NAN_*; default ST_QUANTILE_NAN_PROPAGATES */
    int32_t method;          /* IQR: ST_QUANTILE_*; default ST_QUANTILE_LINEAR */
    int32_t rounds_integers; /* MAD, IQR: 0 (default) subtracts 64-bit integers exactly; 1 first rounds them to doubles, as SciPy does */
    int32_t threads;         /* maximum threads; 0 (default): the context's setting */
    int64_t rows, cols;      /* shape of the input; cols must be at least 1 unless rows is 0 */
    int64_t row_stride;      /* in elements; default cols; may be negative or 0, and rows may overlap */
    int64_t col_stride;      /* in elements; default 1; may be negative or 0 */
    int64_t value_stride;    /* stride of `values`, in elements; default 1; positive */
    double q_lower, q_upper; /* IQR: 0 <= q_lower <= q_upper <= 1; default 0.25 and 0.75 */
    double proportion;       /* trimmed mean: at least 0 and less than 0.5; default 0.1 */
    const char *device;      /* where elements are selected, as in quantile.h; default NULL. The arithmetic runs on the CPU */
} st_robust_request;

/* Initializes *request for a statistic of contiguous f32 rows. Arguments are not validated. */
ST_API void st_robust_request_init(st_robust_request *request, int32_t statistic, int64_t rows, int64_t cols);

/*
 * Writes the statistic of row r to values[r * value_stride]. values has the dtype of the input if that is a float type, and otherwise
 * ST_F64. input points to element (0, 0). Errors: as for st_quantiles.
 */
ST_API st_status st_robust_statistic(st_context *context, const st_robust_request *request, const void *input, void *values);

/*
 * The same for each group, from a copy of the values in group order. Pass the number of groups as rows; cols, the input's strides and
 * device are ignored. Nulls count as NaN, and an empty group gives NaN. chunks, codes and the errors are as for st_keyed_rank.
 */
ST_API st_status st_keyed_robust_statistic(st_context *context, const st_robust_request *request, const st_chunk *chunks,
                                           int64_t chunk_count, const int32_t *codes, void *values);

/*
 * Computes weighted quantiles as numpy.quantile does: sort a row stably, accumulate its weights in that order, and take the first element
 * at which their share of the total is positive and at least q. request->method must be ST_QUANTILE_INVERTED_CDF.
 *
 * Element (r, c) has the weight weights[r * weight_row_stride + c * weight_col_stride], which must be finite and at least 0. A row stride
 * of 0 gives all rows the same weights. indices may be NULL. Otherwise it has the layout of values, and receives the column of each result;
 * long rows are then sorted, which is slower.
 *
 * Other arguments and errors are as for st_quantiles. ST_E_ARGUMENT also reports an invalid weight, or a row with a result other than NaN
 * whose total weight is 0 or overflows. Outputs are then unspecified.
 */
ST_API st_status st_weighted_quantiles(st_context *context, const st_quantile_request *request, const void *input, const double *weights,
                                       int64_t weight_row_stride, int64_t weight_col_stride, const double *q, void *values,
                                       int64_t *indices);

/*
 * The same for each group, with one contiguous weight per element of the chunks. The other arguments, the results and the errors are those
 * of st_keyed_quantiles. So indices receives the position of the group's first element that equals the quantile, or -1.
 */
ST_API st_status st_keyed_weighted_quantiles(st_context *context, const st_quantile_request *request, const st_chunk *chunks,
                                             int64_t chunk_count, const int32_t *codes, const double *weights, const double *q,
                                             void *values, int64_t *indices);

#ifdef __cplusplus
}
#endif

#endif
