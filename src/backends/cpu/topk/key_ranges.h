/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * key_ranges.h - shares the sorted top k of one row among threads by ranges of keys, as in a sample sort.
 *
 * Each thread reads the whole row, collects one range, sorts it and writes its part of the output. Nothing is merged, and candidates stay
 * in index order, which makes ties cheap to sort. This pays if sorting takes longer than reading, or if many keys tie.
 *
 * With many threads, all that reading would outweigh the sort. Wide entries are then distributed first: each thread counts a stripe of the
 * row by range, and then copies its entries to their places. Narrow entries sort too quickly to pay for that, and get fewer ranges.
 */
#ifndef ST_CPU_KEY_RANGES_H
#define ST_CPU_KEY_RANGES_H

#include "base/min_max.h"
#include "base/pool.h"
#include "cpu/select.h"

enum { ST_MAX_KEY_RANGES = 32 }; /* a power of two */

/* Range i has the keys after last_keys[i - 1] up to last_keys[i]. Its wanted elements have the ranks [starts[i], starts[i + 1]). */
typedef struct st_key_ranges {
    const st_cpu_row *row;
    int count;
    uint64_t last_keys[ST_MAX_KEY_RANGES];
    size_t starts[ST_MAX_KEY_RANGES + 1];
    size_t held[ST_MAX_KEY_RANGES]; /* the entries that were distributed to each range, from its start on; or 0 */
} st_key_ranges;

/* Returns how many ranges can afford to read the whole row each: one, plus one for each wanted eighth of the row, but at least 2. */
static inline size_t st_key_ranges_affordable(size_t length, size_t k) {
    enum { ROW_PARTS = 8 };
    return st_max(k / (length / ROW_PARTS + 1) + 1, 2);
}

/* Returns the number of ranges for the first k ranks, or 0 if split.h's search is faster unless many keys tie. */
int st_key_ranges_count(int wide, size_t length, size_t k, int workers);

/* Scratch bytes for the first k ranks, a multiple of 64. Returns 0 if they would be too many. */
size_t st_key_ranges_bytes(int wide, size_t k, int workers);

/* Divides the first k ranks of a row, 0 < k <= length. Returns 0 if split.h's search suits the row better, or if the call is canceled. */
int st_key_ranges_find(const st_cpu_row *row, size_t k, st_pool *pool, int workers, void *scratch, st_key_ranges *ranges);

/* Sorts a range's entries into its part of scratch, and points *window at them. Returns their number, as st_cpu_select does. */
size_t st_key_ranges_sort(const st_key_ranges *ranges, int index, void *scratch, void **window);

#endif
