/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* entry_sort_avx512.c - entry_sort.inc for AVX-512. */
#if defined(__x86_64__)
#include "cpu/vector/vector_avx512.h"

#define SORTER st_entry_sorter_avx512
#include "cpu/sort/entry_sort.inc"
#endif
