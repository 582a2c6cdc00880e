/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* lane_kernels_simd128.c - lane_kernels.inc for NEON, SSE4.2 and WebAssembly SIMD. */
#include "cpu/vector/vector_simd128.h"

#define KERNELS st_lane_kernels_simd128
#include "rolling/lane_kernels.inc"
