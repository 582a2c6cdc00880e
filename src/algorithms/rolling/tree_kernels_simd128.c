/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tree_kernels_simd128.c - tree_kernels.inc for NEON, SSE4.2 and WebAssembly SIMD. */
#include "cpu/vector/vector_simd128.h"

#define KERNELS st_tree_kernels_simd128
#include "rolling/tree_kernels.inc"
