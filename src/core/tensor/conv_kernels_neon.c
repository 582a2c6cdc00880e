/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* conv_kernels_neon.c - convolutions and pooling for AArch64, which has 32 registers of 16 bytes. */
#if defined(__aarch64__)
#include <arm_neon.h>
#include <string.h>

#include "base/inline.h"
#include "tensor/conv_kernels.h"
#include "tensor/shuffles.h"

#define ROWS 12
#define EACH_ROWS(do)                                                                                                                      \
    do (1) do(2) do(3) do(4) do(5) do(6) do(7) do(8) do(9) do(10) do(11) do(12)

#define REAL float
#define WHOLE int32_t
#define F(name) name##_f32
#define KERNELS st_image_kernels_f32_neon
#define LANES 4
#define MULTIPLY_ADD(a, b, c) vfmaq_f32(c, a, b)
#include "tensor/conv_kernels.inc"

#define REAL double
#define WHOLE int64_t
#define F(name) name##_f64
#define KERNELS st_image_kernels_f64_neon
#define LANES 2
#define MULTIPLY_ADD(a, b, c) vfmaq_f64(c, a, b)
#include "tensor/conv_kernels.inc"
#endif
