/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* clip_kernels_simd128.c - clip_kernels.inc for NEON, SSE4.2 and WebAssembly SIMD. */
#include "cpu/vector/vector_simd128.h"

#define KERNELS st_clip_kernels_simd128
#include "clipping/clip_kernels.inc"
