/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* quantile_kernels_simd128.c - quantile_kernels.inc for NEON, SSE4.2 and WebAssembly SIMD. */
#include "cpu/vector/vector_simd128.h"

#define KERNELS st_quantile_kernels_simd128
#include "cpu/quantiles/quantile_kernels.inc"
