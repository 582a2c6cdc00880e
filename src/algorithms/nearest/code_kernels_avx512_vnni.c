/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* code_kernels_avx512_vnni.c - the int8 first pass for AVX-512 VNNI. */
#if defined(__x86_64__)
#define KERNEL st_code_avx512_vnni
#define NAME "avx512vnni"
#define PANELS 2
#define MOST_FEW 8
#include "nearest/code_simd.inc"
#endif
