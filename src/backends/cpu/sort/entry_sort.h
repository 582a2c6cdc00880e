/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* entry_sort.h - sorts and selects the entries of a row with the SIMD kernels for 64-bit words, and skips work on ordered or tied keys. */
#ifndef ST_CPU_ENTRY_SORT_H
#define ST_CPU_ENTRY_SORT_H

#include "cpu/select.h"

typedef struct st_entry_sorter {
    /* Moves the first k <= count entries to the front, sorted. Overwrites the others, and `spare` entries after them. */
    void (*sort_narrow)(const st_cpu_row *row, st_narrow *entries, size_t count, size_t k, size_t spare);
    /* The same for wide entries, which need no spare memory. Only the indices of the result are valid, not its keys. */
    void (*sort_wide)(const st_cpu_row *row, st_wide *entries, size_t count, size_t k);
    /* Equivalent to st_wide_select. Like sort_wide, it may read an entry's key from the row again. */
    void (*select_wide)(const st_cpu_row *row, st_wide *entries, size_t count, size_t k);
} st_entry_sorter;

extern const st_entry_sorter st_entry_sorter_portable, st_entry_sorter_simd128, st_entry_sorter_avx2, st_entry_sorter_avx512;

const st_entry_sorter *st_entry_sorter_of(const st_cpu_row *row);

#endif
