/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* real_kernels_portable.c - instantiates real_kernels.inc, the inner loops of autograd operations, for any processor. */
#define REAL float
#define F(name) name##_f32
#define KERNELS st_real_kernels_f32_portable
#include "autograd/real_kernels.inc"

#define REAL double
#define F(name) name##_f64
#define KERNELS st_real_kernels_f64_portable
#include "autograd/real_kernels.inc"
