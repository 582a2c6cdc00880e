/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* entry_sort_neon.c - entry_sort.inc for NEON. */
#if defined(__aarch64__)
#include "cpu/kernels/vector_neon.h"

#define SORTER st_entry_sorter_neon
#include "cpu/kernels/entry_sort.inc"
#endif
