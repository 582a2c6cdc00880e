/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* narrow_sorter_simd128.c - narrow_sorter.inc for NEON, SSE4.2 and WebAssembly SIMD. */
#define KEY_BYTES 8
#include "cpu/vector/partition_simd128.h"

#define SORTER st_narrow_sorter_simd128
#define ROW_SORT_KERNELS st_row_sort_kernels_simd128
#include "cpu/sort/narrow_sorter.inc"
