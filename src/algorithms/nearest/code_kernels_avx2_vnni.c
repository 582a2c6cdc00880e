/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* code_kernels_avx2_vnni.c - the int8 first pass for AVX-VNNI. */
#if defined(__x86_64__)
#define KERNEL st_code_avx2_vnni
#define NAME "avxvnni"
#define PANELS 1
#define MOST_FEW 5
#include "nearest/code_simd.inc"
#endif
