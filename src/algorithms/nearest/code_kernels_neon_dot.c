/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* code_kernels_neon_dot.c - the int8 first pass for AArch64 with the dot product extension. */
#if defined(__aarch64__)
#define KERNEL st_code_neon_dot
#define NAME "dotprod"
#define PANELS 2
#define MOST_FEW 3
#include "nearest/code_simd.inc"
#endif
