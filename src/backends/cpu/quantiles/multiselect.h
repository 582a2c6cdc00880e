/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* multiselect.h - multiselect (quickselect for several ranks) on the keys of one row. Only the keys near a requested rank are sorted. */
#ifndef ST_CPU_MULTISELECT_H
#define ST_CPU_MULTISELECT_H

#include <stddef.h>
#include <stdint.h>

#include "rank/entry.h"

/* The requested ranks: ascending, each in [0, count). Duplicates are allowed. */
typedef struct st_picks {
    const int64_t *ranks;
    size_t wanted;
    void (*sort)(st_narrow *keys, size_t count); /* fastest sort for a few hundred keys */
} st_picks;

/*
 * Sets found[i] to the key at ascending rank ranks[i], and reorders the `count` keys. Takes O(count log wanted) time, and O(count * key
 * bits) in the worst case. If the call is canceled, `found` may be incomplete.
 */
typedef void st_pick_32(uint32_t *keys, size_t count, const st_picks *picks, uint64_t *found);
typedef void st_pick_64(uint64_t *keys, size_t count, const st_picks *picks, uint64_t *found);

typedef struct st_pickers {
    st_pick_32 *of_32;
    st_pick_64 *of_64;
} st_pickers;

st_pick_32 st_pick_32_portable, st_pick_32_simd128, st_pick_32_avx2, st_pick_32_avx512;
st_pick_64 st_pick_64_portable, st_pick_64_simd128, st_pick_64_avx2, st_pick_64_avx512;

/* Returns the fastest implementations for a mask of st_isa bits. */
st_pickers st_pickers_of(uint32_t isas);

/* The rows whose order statistics are computed: all, or those to which another method has given NaN as the last result. */
typedef enum st_wanted_rows { ST_ALL_ROWS, ST_ROWS_THAT_END_IN_NAN } st_wanted_rows;

#endif
