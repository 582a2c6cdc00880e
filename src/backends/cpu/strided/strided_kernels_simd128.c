/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* strided_kernels_simd128.c - strided_kernels.inc for NEON, SSE4.2 and WebAssembly SIMD. */
#include "cpu/vector/vector_simd128.h"

#define KERNELS st_strided_kernels_simd128
#include "cpu/strided/strided_kernels.inc"
