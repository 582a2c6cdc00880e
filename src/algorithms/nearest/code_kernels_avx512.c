/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* code_kernels_avx512.c - the int8 first pass for AVX-512 without VNNI. */
#if defined(__x86_64__)
#define KERNEL st_code_avx512
#define NAME "avx512"
#define PANELS 1
#define MOST_FEW 10
#include "nearest/code_simd.inc"
#endif
