/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* entry_sort_avx2.c - entry_sort.inc for AVX2. */
#if defined(__x86_64__)
#include "cpu/vector/vector_avx2.h"

#define SORTER st_entry_sorter_avx2
#include "cpu/sort/entry_sort.inc"
#endif
