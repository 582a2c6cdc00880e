/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* topk_kernels_simd128.c - topk_kernels.inc for NEON, SSE4.2 and WebAssembly SIMD. */
#include "cpu/vector/vector_simd128.h"

#define KERNELS st_topk_kernels_simd128
#include "cpu/topk/topk_kernels.inc"
