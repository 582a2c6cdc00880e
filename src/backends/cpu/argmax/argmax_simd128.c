/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* argmax_simd128.c - argmax.inc for NEON, SSE4.2 and WebAssembly SIMD. */
#include "cpu/vector/vector_simd128.h"

#define ARGMAX st_argmax_simd128
#include "cpu/argmax/argmax.inc"
