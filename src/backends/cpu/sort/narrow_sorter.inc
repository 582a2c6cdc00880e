/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * narrow_sorter.inc - defines the table SORTER of narrow_sorter.h: quicksort and buckets, down to ranges that the word sort takes.
 * The including file has included a vector_*.h and a partition_*.h for 64-bit integers.
 */
#include "cpu/sort/narrow_sorter.h"
#include "cpu/sort/word_sort.h"

#include "cpu/kernels/sort_split.inc"

#include "cpu/kernels/sort_buckets.inc"

const st_narrow_sorter SORTER = {select_entries, sort_entries, sort_first_entries, sort_first_apart};

#if !defined(__wasm__)
#include "cpu/sort/row_sort_kernels.inc"
#endif
