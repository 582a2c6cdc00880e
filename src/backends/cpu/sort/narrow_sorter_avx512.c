/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* narrow_sorter_avx512.c - narrow_sorter.inc for AVX-512. */
#if defined(__x86_64__)
#include "cpu/vector/partition_avx512_64.h"
#include "cpu/vector/vector_avx512.h"

#define SORTER st_narrow_sorter_avx512
#define ROW_SORT_KERNELS st_row_sort_kernels_avx512
#include "cpu/sort/narrow_sorter.inc"
#endif
