/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* conv_kernels_avx2.c - convolutions and pooling for x86-64 with AVX2 and FMA, which has 16 registers of 32 bytes. */
#if defined(__x86_64__)
#include <string.h>

#include "base/inline.h"
#include "base/x86_intrinsics.h"
#include "tensor/conv_kernels.h"
#include "tensor/shuffles.h"

#define ROWS 6
#define EACH_ROWS(do)                                                                                                                      \
    do (1) do(2) do(3) do(4) do(5) do(6)

#define REAL float
#define WHOLE int32_t
#define F(name) name##_f32
#define KERNELS st_image_kernels_f32_avx2
#define LANES 8
#define MULTIPLY_ADD _mm256_fmadd_ps
#include "tensor/conv_kernels.inc"

#define REAL double
#define WHOLE int64_t
#define F(name) name##_f64
#define KERNELS st_image_kernels_f64_avx2
#define LANES 4
#define MULTIPLY_ADD _mm256_fmadd_pd
#include "tensor/conv_kernels.inc"
#endif
