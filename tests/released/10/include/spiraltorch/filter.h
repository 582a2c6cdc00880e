/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * filter.h - exact median and quantile filters of signals, images and volumes, computed on the CPU. The conventions are scipy.ndimage's.
 * For a plain image, st_median_filter needs no request.
 */
#ifndef SPIRALTORCH_FILTER_H
#define SPIRALTORCH_FILTER_H

#include <stdint.h>

#include "context.h"
#include "dtype.h"
#include "export.h"
#include "quantile.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

enum { ST_FILTER_DIMENSIONS = 8 };

/* How an axis with the elements a b c d continues beyond its ends. The patterns repeat as far as a window reaches. */
enum {
    ST_BORDER_REFLECT = 0,  /* c b a | a b c d | d c b */
    ST_BORDER_CONSTANT = 1, /* k k k | a b c d | k k k */
    ST_BORDER_NEAREST = 2,  /* a a a | a b c d | d d d */
    ST_BORDER_MIRROR = 3,   /* d c b | a b c d | c b a */
    ST_BORDER_WRAP = 4      /* b c d | a b c d | a b c */
};

/* Along one axis, the window of index i covers `size` indices from i - size / 2 - origin on. Strides are in elements. */
typedef struct st_filter_axis {
    int64_t extent;       /* of the input and the output */
    int64_t stride;       /* of the input; may be negative or 0 */
    int64_t value_stride; /* of the output; positive */
    int64_t size;         /* at least 1; may exceed extent */
    int64_t origin;       /* from -(size / 2) to (size - 1) / 2; default 0 */
    int32_t mode;         /* ST_BORDER_*; default ST_BORDER_REFLECT */
} st_filter_axis;

/* Initialize with st_filter_request_init, which sets the defaults given below. */
typedef struct st_filter_request {
    uint32_t struct_size; /* sizeof(st_filter_request) */
    st_dtype dtype;       /* of the input and the output; default ST_F32 */
    int32_t nan;          /* ST_QUANTILE_NAN_*, applied to each window; default ST_QUANTILE_NAN_PROPAGATES */
    int32_t threads;      /* maximum threads; 0 (default): the context's setting */
    int32_t dimensions;   /* 0 to ST_FILTER_DIMENSIONS */
    st_filter_axis axes[ST_FILTER_DIMENSIONS];
    const uint8_t *footprint; /* a C-order array with the axes' sizes, nonzero at the elements that a window has; NULL (default): all */
    const void *constant;     /* one element of dtype, for ST_BORDER_CONSTANT; NULL (default): zero */
} st_filter_request;

/*
 * Initializes *request for f32 arrays in C order with the given shape, and a window of `size` elements along every axis. shape has one
 * extent per dimension. Arguments are not validated.
 */
ST_API void st_filter_request_init(st_filter_request *request, int32_t dimensions, const int64_t *shape, int64_t size);

/*
 * Writes the quantile q, in [0, 1], of each element's window to values; 0.5 is the median filter. input and values point to the elements
 * with index 0 on every axis. The elements of values must not overlap each other or the input. No pointer is kept.
 *
 * Of a window's n elements, the result is the one with the 0-based rank min(floor(n * q), n - 1), so the median of an even number is the
 * upper one. A product n * q within rounding error of an integer counts as that integer. -0 ranks below +0. If NaN is omitted, n counts the
 * other elements, and a window without any gives NaN. The results are bit-identical for all instruction sets and thread counts.
 *
 * Each thread needs memory proportional to the product of the sizes, which may be at most 2^26. Thread-safe. Errors:
 * - ST_E_ARGUMENT: names the field; outputs are untouched.
 * - ST_E_NAN (with ST_QUANTILE_NAN_REFUSED): names the constant, or the first NaN in C order. Outputs are unspecified.
 * - ST_E_MEMORY, or ST_E_STATE if the call was canceled. Outputs are unspecified.
 */
ST_API st_status st_quantile_filter(st_context *context, const st_filter_request *request, const void *input, double q, void *values);

#ifdef __cplusplus
}
#endif

#endif
