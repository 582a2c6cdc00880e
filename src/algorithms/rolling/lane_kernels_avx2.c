/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* lane_kernels_avx2.c - lane_kernels.inc for AVX2. */
#if defined(__x86_64__)
#include "cpu/vector/vector_avx2.h"

#define KERNELS st_lane_kernels_avx2
#include "rolling/lane_kernels.inc"
#endif
