/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* narrow_sorter_avx2.c - narrow_sorter.inc for AVX2. */
#if defined(__x86_64__)
#include "cpu/vector/partition_avx2_64.h"
#include "cpu/vector/vector_avx2.h"

#define SORTER st_narrow_sorter_avx2
#define ROW_SORT_KERNELS st_row_sort_kernels_avx2
#include "cpu/sort/narrow_sorter.inc"
#endif
