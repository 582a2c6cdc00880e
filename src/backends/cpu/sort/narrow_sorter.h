/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* narrow_sorter.h - selecting and sorting 64-bit integers, as one table per instruction set. */
#ifndef ST_CPU_SORT_NARROW_SORTER_H
#define ST_CPU_SORT_NARROW_SORTER_H

#include "rank/entry.h"

typedef struct st_narrow_sorter {
    /* Like st_narrow_select and st_narrow_sort of entry.h. */
    void (*select)(st_narrow *entries, size_t count, size_t k);
    void (*sort)(st_narrow *entries, size_t count);
    /* Moves the first k <= count entries to the front, sorted. The others may be overwritten. */
    void (*sort_first)(st_narrow *entries, size_t count, size_t k);
    /* The same, but faster with room for `count` more entries. by_buckets: whether many are distributed into buckets first. May be NULL. */
    void (*sort_first_apart)(st_narrow *entries, size_t count, size_t k, st_narrow *room, int by_buckets);
} st_narrow_sorter;

extern const st_narrow_sorter st_narrow_sorter_simd128, st_narrow_sorter_avx2, st_narrow_sorter_avx512;

#endif
