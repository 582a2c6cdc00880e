/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* conv_kernels_portable.c - portable convolution and pooling kernels. They assume 16 registers of 16 bytes, the x86-64 baseline. */
#include <string.h>

#include "base/inline.h"
#include "tensor/conv_kernels.h"
#include "tensor/shuffles.h"

#define ROWS 6
#define EACH_ROWS(do)                                                                                                                      \
    do (1) do(2) do(3) do(4) do(5) do(6)

#define REAL float
#define WHOLE int32_t
#define F(name) name##_f32
#define KERNELS st_image_kernels_f32_portable
#define LANES 4
#define MULTIPLY_ADD(a, b, c) ((a) * (b) + (c))
#include "tensor/conv_kernels.inc"

#define REAL double
#define WHOLE int64_t
#define F(name) name##_f64
#define KERNELS st_image_kernels_f64_portable
#define LANES 2
#define MULTIPLY_ADD(a, b, c) ((a) * (b) + (c))
#include "tensor/conv_kernels.inc"
