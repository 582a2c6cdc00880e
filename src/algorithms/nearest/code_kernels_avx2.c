/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* code_kernels_avx2.c - the int8 first pass for AVX2. */
#if defined(__x86_64__)
#define KERNEL st_code_avx2
#define NAME "avx2"
#define PANELS 1
#define MOST_FEW 6
#include "nearest/code_simd.inc"
#endif
