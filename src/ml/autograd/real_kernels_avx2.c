/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* real_kernels_avx2.c - instantiates real_kernels.inc, the inner loops of autograd operations, for x86-64 with AVX2. */
#if defined(__x86_64__)
#define REAL float
#define F(name) name##_f32
#define KERNELS st_real_kernels_f32_avx2
#include "autograd/real_kernels.inc"

#define REAL double
#define F(name) name##_f64
#define KERNELS st_real_kernels_f64_avx2
#include "autograd/real_kernels.inc"
#endif
