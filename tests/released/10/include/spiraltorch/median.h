/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * median.h - the median or a quantile of one array, and the median filter of an image, each in one call. For many rows, strides, other
 * methods or omitting NaN, see quantile.h and filter.h.
 */
#ifndef SPIRALTORCH_MEDIAN_H
#define SPIRALTORCH_MEDIAN_H

#include <stdint.h>

#include "context.h"
#include "dtype.h"
#include "dtype_of.h"
#include "export.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

/*
 * Return the median, or the quantile q in [0, 1], of `count` contiguous elements of dtype. x is not changed.
 *
 *     const int x[] = {4, 1, 3, 9};
 *     const double median = st_median(ST_DTYPE_OF(x), x, 4); // 3.5
 *
 * The result is that of st_quantile with a NULL context. Between two elements it is interpolated linearly, as by numpy.quantile, and for a
 * float dtype it is rounded to that dtype. One call of st_quantile for many arrays is much faster than a loop of these calls.
 *
 * They return NaN if x has a NaN, if count is less than 1, if another argument is invalid, or if there is no memory. After any NaN,
 * st_last_message says why. Thread-safe.
 */
ST_API double st_median(st_dtype dtype, const void *x, int64_t count);
ST_API double st_quantile_of(st_dtype dtype, const void *x, int64_t count, double q);

/*
 * Writes the median of each pixel's size x size window to values, as scipy.ndimage.median_filter does. image and values are contiguous
 * height x width arrays of dtype, with one channel, and must not overlap. For a signal, pass a height of 1. context may be NULL.
 *
 * The image is reflected at its borders: c b a | a b c d | d c b. An even size takes the upper of the two middle elements, and its window
 * reaches further up and to the left. A window with a NaN gives NaN. Errors: as for st_quantile_filter. Thread-safe.
 */
ST_API st_status st_median_filter(st_context *context, st_dtype dtype, const void *image, int64_t height, int64_t width, int64_t size,
                                  void *values);

#ifdef __cplusplus
}
#endif

#endif
