/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* entry_sort_simd128.c - entry_sort.inc for NEON, SSE4.2 and WebAssembly SIMD. */
#include "cpu/vector/vector_simd128.h"

#define SORTER st_entry_sorter_simd128
#include "cpu/sort/entry_sort.inc"
