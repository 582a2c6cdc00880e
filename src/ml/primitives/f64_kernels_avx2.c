/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* f64_kernels_avx2.c - the f64 kernels of the primitives, for x86-64 with AVX2. */
#if defined(__x86_64__)
#define IS_F64
#define KERNELS st_f64_kernels_avx2
#include "primitives/typed_kernels.inc"
#endif
