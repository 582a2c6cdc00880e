/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * one_rank.h - finds the element of one rank by its value, and copies an unsorted window with that.
 *
 * Rows of floats that fit the cache are narrowed down by way of bytes (byte_select.h). In other rows, the sampler of the quantiles finds
 * the value, and a second pass its column. An unsorted window then needs no sort: it is what lies between its first and its last element,
 * in one ordered copy. Elements that equal the last one belong to it only up to its column. For the 3 largest:
 *
 *     row       5  9  7  3  7  8  7      the third largest is the 7 in column 2
 *     copied    .  9  7                  up to there, what is at least 7
 *                        .  .  8  .      and after it, what is more
 *
 * A narrow window in the middle is collected by the same rule, so that only its own elements are sorted, however many tie with its ends.
 */
#ifndef ST_CPU_TOPK_ONE_RANK_H
#define ST_CPU_TOPK_ONE_RANK_H

#include "cpu/select.h"

typedef enum st_value_search {
    ST_SEARCH_BY_BYTES,
    ST_SEARCH_BY_SAMPLER,
    ST_SEARCH_WIDENED /* the sampler converts a long row of 8- or 16-bit elements in each pass */
} st_value_search;

/* `has_bytes`: whether the row is contiguous, and the kernels have rank_by_bytes. */
st_value_search st_value_search_of(st_dtype dtype, int has_bytes, size_t length);

/* Whether ranks [lo, hi) are one rank far from the ends, or so many that their exact bound pays. */
int st_suits_value_search(st_value_search search, size_t length, size_t lo, size_t hi);

/* Whether ranks [lo, hi) are up to a third of a row, and far from its start. */
int st_is_narrow_middle(size_t length, size_t lo, size_t hi);

/* Whether ranks [lo, hi) are such a window of several ranks, and a search for each of its ends pays. */
int st_suits_two_searches(st_value_search search, size_t length, size_t lo, size_t hi);

/* Whether an unsorted window of a contiguous row is so large that st_copy_window is faster than collecting it. */
int st_suits_copy(st_value_search search, size_t length, size_t lo, size_t hi);

/*
 * These return the column of a rank. The result is SIZE_MAX if it is NaN, if the search gives up, or if `bytes` of scratch are too few.
 * The history may be NULL.
 */
size_t st_find_rank(const st_cpu_row *row, size_t rank, st_row_history *history, void *scratch, size_t bytes);
size_t st_find_rank_by_bytes(const st_cpu_row *row, size_t rank, st_row_history *history, void *scratch, size_t bytes);

/*
 * Finds both ends of the window by bytes, and collects exactly its entries, unsorted. `entries` has the selection's layout. Returns 0 if a
 * search gives up.
 */
int st_collect_window(const st_cpu_row *row, const st_cpu_selection *selection, st_row_history *history, void *entries);

/* Writes the window in the order of the row, and returns the number of its elements. Returns SIZE_MAX if st_find_rank does. */
size_t st_copy_window(const st_cpu_row *row, const st_cpu_selection *selection, st_row_history *history, void *scratch,
                      const st_cpu_outputs *to);

#endif
