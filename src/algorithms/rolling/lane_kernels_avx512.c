/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* lane_kernels_avx512.c - lane_kernels.inc for AVX-512. */
#if defined(__x86_64__)
#include "cpu/vector/vector_avx512.h"

#define KERNELS st_lane_kernels_avx512
#include "rolling/lane_kernels.inc"
#endif
