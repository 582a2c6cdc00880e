/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* convolution.h - forward and backward convolution kernels, shared by the convolution operations. */
#ifndef ST_AUTOGRAD_CONVOLUTION_H
#define ST_AUTOGRAD_CONVOLUTION_H

#include "autograd/tape.h"
#include "base/min_max.h"
#include "tensor/conv_kernels.h"

typedef struct st_convolution {
    const st_tape *tape;
    const st_image_kernels *kernels;
    size_t images, channels, height, width, outputs, rows, cols; /* rows x cols: the kernel size */
    size_t out_height, out_width, stride, padding, groups, size; /* size: bytes per element */
    size_t x_image, y_image;                                     /* elements from one image to the next, also within a group */
    const char *x, *weight, *dy;                                 /* dy: the output gradient */
} st_convolution;

static inline size_t st_parts_of(size_t count, size_t part) { return (count + part - 1) / part; }
static inline size_t st_whole_lines(size_t bytes) { return st_round_up(bytes, 64); } /* of the cache */

/* Describes a convolution with input x, and an output shaped like y. */
st_convolution st_convolution_of(const st_tape *tape, const st_value *x, const st_value *weight, const st_value *y,
                                 struct st_convolution_params params);

/* ---- any convolution, in convolution_groups.c ---- */

/* Computes y from x; bias may be NULL. Returns 0 if memory runs out, and stores the error on the tape. */
int st_convolve(st_tape *tape, const st_convolution *c, const char *bias, char *y);

/* Like st_convolve without a bias. With `add`, it accumulates into y. */
void st_convolve_into(st_tape *tape, const st_convolution *c, char *y, int add);

/* Computes dx from dy. With `add`, it accumulates into dx. */
void st_convolve_back(st_tape *tape, const st_convolution *c, char *dx, int add);

/* Computes the weight and bias gradients from x and dy. Either output may be NULL. */
void st_convolve_for_weights(st_tape *tape, const st_convolution *c, char *dw, int add_dw, char *db, int add_db);

/* ---- the same for one group, in convolution_operation.c ---- */

int st_convolve_group(st_tape *tape, const st_convolution *c, const char *bias, char *y);
void st_convolve_group_back(st_tape *tape, const st_convolution *c, char *dx, int add);
void st_convolve_group_for_weights(st_tape *tape, const st_convolution *c, char *dw, int add_dw, char *db, int add_db);

/* A bit-identical kernel that is vectorized across output channels, and the test for when it is faster. */
int st_is_better_by_outputs(const st_convolution *c);
int st_convolve_by_outputs(st_tape *tape, const st_convolution *c, const void *bias, char *y);

/* The same kernel for the input gradient. */
int st_is_better_back_by_channels(const st_convolution *c);
void st_convolve_back_by_channels(st_tape *tape, const st_convolution *c, char *dx, int add);

/* The weight and bias gradients for a large weight, in convolution_weight_panels.c. */
int st_is_better_by_panels(const st_convolution *c);
void st_convolve_panels_for_weights(st_tape *tape, const st_convolution *c, char *dw, int add_dw, char *db, int add_db);

/* ---- the same for groups of one input channel, in depthwise_convolution.c ---- */

int st_convolve_depthwise(st_tape *tape, const st_convolution *c, const char *bias, char *y);
void st_convolve_depthwise_back(st_tape *tape, const st_convolution *c, char *dx, int add);
void st_convolve_depthwise_for_weights(st_tape *tape, const st_convolution *c, char *dw, int add_dw, char *db, int add_db);

#endif
