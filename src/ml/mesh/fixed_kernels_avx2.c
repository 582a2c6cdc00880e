/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fixed_kernels_avx2.c - fixed_kernels.inc for AVX2. */
#define KERNELS st_fixed_kernels_avx2
#include "mesh/fixed_kernels.inc"
