/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* conv_kernels.h - microkernels for convolution and pooling. A convolution accumulates one output tile in registers. */
#ifndef ST_TENSOR_CONV_KERNELS_H
#define ST_TENSOR_CONV_KERNELS_H

#include <stddef.h>
#include <stdint.h>

#include "base/processor.h"
#include "spiraltorch/dtype.h"

/* The results of a row for which one column of the window is inside the image. */
typedef struct st_tap_span {
    size_t first, count;
} st_tap_span;

/*
 * Rows of an image and of its depthwise convolution, in which each pixel is a register of channels. Tap (i, j) of result (r, c) meets the
 * image's pixel (r * stride + i + top, c * stride + j - padding), if it has one.
 */
typedef struct st_depthwise_band {
    size_t height, width, out_height, out_width, rows, cols, stride, padding; /* rows x cols: the window */
    int64_t top;
    const st_tap_span *spans; /* for each column of the window */
} st_depthwise_band;

enum { ST_DEPTHWISE_FORWARD, ST_DEPTHWISE_TO_IMAGE, ST_DEPTHWISE_TO_WEIGHTS };

/* Pointers refer to elements of the kernel's type. Steps, strides and offsets count elements. */
typedef struct st_image_kernels {
    size_t rows;  /* of the largest tile */
    size_t lanes; /* elements per register; a tile is two registers wide */
    /*
     * Computes one output tile, with `rows` rows (at most the struct's `rows`) and 2 * lanes columns:
     *
     * to[row * to_stride + i] = start[row] + the sum over t < terms of weights[t * rows + row] * from[offsets[t] + i].
     *
     * The terms are added in order of t.
     */
    void (*convolve)(size_t rows, size_t terms, const size_t *offsets, const void *weights, const void *from, const void *start, void *to,
                     size_t to_stride);
    /*
     * sums[row][i] += the sum over terms t of weights[t][i] * from[offsets[t] + row * step], for 1 to `rows` rows and i < 2 lanes, which
     * is how long rows of sums and weights are. step is 1 or 2. Terms are added in order.
     */
    void (*convolve_outputs)(size_t rows, size_t step, size_t terms, const size_t *offsets, const void *weights, const void *from,
                             void *sums);
    /*
     * sums[row][lane] += the sum over height x width positions p of x[start of p + row] * dy[p][lane], for `vectors` (1 or 2) registers of
     * lanes. In x, positions are x_step apart and image rows are x_line apart. In dy, all positions are dy_step apart.
     */
    void (*correlate)(size_t rows, size_t vectors, size_t height, size_t width, const void *x, size_t x_line, size_t x_step, const void *dy,
                      size_t dy_step, void *sums, size_t sums_stride);
    /*
     * Computes `results` from the other two, or adds a gradient to `image` or `weights`, with the results' gradient in `results`. `weights`
     * has a register for each tap, and then one for the bias.
     */
    void (*depthwise)(int pass, const st_depthwise_band *band, void *image, void *results, void *weights);
    /*
     * 2 x 2 max pooling of a (2 rows) x (2 cols) image; NaN propagates. Also stores the argmax: 0 or 1 in the top row, 2 or 3 in the bottom
     * row. The backward pass writes dy there and 0 elsewhere, or accumulates into dx if `add` is set.
     */
    void (*pool)(size_t rows, size_t cols, const void *x, void *y, uint8_t *places);
    void (*unpool)(size_t rows, size_t cols, const void *dy, const uint8_t *places, void *dx, int add);
} st_image_kernels;

const st_image_kernels *st_image_kernels_for(st_isa isa, st_dtype dtype);

extern const st_image_kernels st_image_kernels_f32_portable, st_image_kernels_f32_neon, st_image_kernels_f32_avx2,
    st_image_kernels_f32_avx512;
extern const st_image_kernels st_image_kernels_f64_portable, st_image_kernels_f64_neon, st_image_kernels_f64_avx2,
    st_image_kernels_f64_avx512;

#endif
