/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * times.h - statistics of timestamps and durations, by row, key or window. A time is an int64 count of ticks of any unit, as in NumPy and
 * Arrow, and so is each result. Nothing is rounded to a double, which holds only 104 days of nanoseconds.
 */
#ifndef SPIRALTORCH_TIMES_H
#define SPIRALTORCH_TIMES_H

#include <stdint.h>

#include "context.h"
#include "export.h"
#include "keys.h"
#include "quantile.h"
#include "rolling.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

/* "Not a time": a missing element, which is treated as NaN is, and the result where that would be NaN or out of range. */
#define ST_NAT INT64_MIN

/* quantile.h and robust.h define the statistics. */
enum {
    /* Rounded toward the nearer neighbor, or halfway to the later one. If a double holds their distance, this is numpy.quantile. */
    ST_TIME_QUANTILES = 0,
    ST_TIME_MAD = 1,         /* rounded to the nearest tick, ties to even */
    ST_TIME_IQR = 2,         /* likewise */
    ST_TIME_TRIMMED_MEAN = 3 /* rounded to the nearest tick, ties to an even distance from the earliest element */
};

/* It has no _init function. Zero-initialize it, and set struct_size, the shape, all four strides, and what the statistic needs. */
typedef struct st_time_request {
    uint32_t struct_size;           /* sizeof(st_time_request) */
    int32_t statistic;              /* ST_TIME_* */
    int32_t method;                 /* quantiles, IQR: ST_QUANTILE_* */
    int32_t nan;                    /* ST_QUANTILE_NAN_*, for ST_NAT */
    int32_t threads;                /* maximum threads; 0: the context's setting */
    int64_t rows, cols;             /* shape of the input; cols must be at least 1 unless the output is empty */
    int64_t row_stride, col_stride; /* in elements; may be negative or 0 */
    int64_t value_row_stride;       /* stride of `values` between rows, in elements; positive */
    int64_t value_stride;           /* stride of `values` between quantiles; positive */
    int64_t count;                  /* quantiles: their number */
    const double *q;                /* in [0, 1], in any order: `count` quantiles, or the two of the IQR */
    double scale;                   /* MAD, IQR: divides the result before it is rounded; positive and finite, or 0 for none */
    double proportion;              /* trimmed mean: cut from each end; at least 0 and less than 0.5 */
    const char *device;             /* where elements are selected, as in quantile.h */
} st_time_request;

/*
 * Writes result i of row r to values[r * value_row_stride + i * value_stride]. Only quantiles have several. input points to element (0, 0).
 * The arrays must not overlap. Each thread needs a few MiB, or memory for two rows. Thread-safe. Errors: as for st_quantiles; and
 * ST_E_RANGE if a MAD or IQR exceeds int64. That result is then ST_NAT, and all others are valid.
 */
ST_API st_status st_time_statistic(st_context *context, const st_time_request *request, const int64_t *input, int64_t *values);

/*
 * The same for each group, from a copy of the values in group order. Pass the number of groups as rows; cols, the input's strides and
 * device are ignored. Nulls count as ST_NAT, which an empty group gives too. chunks, codes and other errors are as for st_keyed_rank.
 */
ST_API st_status st_keyed_time_statistic(st_context *context, const st_time_request *request, const st_chunk *chunks, int64_t chunk_count,
                                         const int32_t *codes, int64_t *values);

/*
 * st_moving_quantiles for times, with its layout, memory and errors. request->dtype must be ST_I64. Each result is the window's
 * ST_TIME_QUANTILES with ST_NAT omitted, or ST_NAT if it has fewer than min_count times.
 */
ST_API st_status st_moving_time_quantiles(st_context *context, const st_moving_request *request, const int64_t *input, int32_t method,
                                          const double *q, int64_t count, int64_t *values);

#ifdef __cplusplus
}
#endif

#endif
