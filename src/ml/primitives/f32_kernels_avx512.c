/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* f32_kernels_avx512.c - the f32 kernels of the primitives, for x86-64 with AVX-512. */
#if defined(__x86_64__)
#define IS_F32
#define KERNELS st_f32_kernels_avx512
#include "primitives/typed_kernels.inc"
#endif
