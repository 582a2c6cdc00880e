/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* entry_sort_portable.c - entry_sort.inc for any CPU. */
#include "cpu/vector/vector_portable.h"

#define SORTER st_entry_sorter_portable
#include "cpu/sort/entry_sort.inc"
