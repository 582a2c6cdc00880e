/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* entry_sort_avx512.c - entry_sort.inc for AVX-512. */
#if defined(__x86_64__)
#include "cpu/kernels/vector_avx512.h"

#define SORTER st_entry_sorter_avx512
#include "cpu/kernels/entry_sort.inc"
#endif
