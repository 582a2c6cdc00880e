/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* window_filter_kernels_simd128.c - window_filter_kernels.inc for NEON, SSE4.2 and WebAssembly SIMD. */
#include "cpu/vector/vector_simd128.h"

#define KERNELS st_window_filter_simd128
#include "filters/window_filter_kernels.inc"
