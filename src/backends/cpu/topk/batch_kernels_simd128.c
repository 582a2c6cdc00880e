/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* batch_kernels_simd128.c - batch_kernels.inc for NEON, SSE4.2 and WebAssembly SIMD. */
#include "cpu/vector/vector_simd128.h"

#define KERNELS st_batch_kernels_simd128
#include "cpu/topk/batch_kernels.inc"
