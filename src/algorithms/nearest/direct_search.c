/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * direct_search.c - answers the queries that take no part in the scan, by comparing their allowed rows exactly and in order.
 *
 * A listed query has few such rows. A tied query, of zeros or with a NaN, has the same value v with all of them, so no bound could rule one
 * out. But ties go to the lowest rows, so it is answered by the first k. Only a row that is not finite breaks the tie of zeros: its v is
 * NaN.
 */
#include <math.h>

#include "base/fast_paths.h"
#include "base/min_max.h"
#include "nearest/search_state.h"

st_query_role st_role_of_query(const st_searcher *searcher) {
    const st_part *part = searcher->part;
    int is_zero = 1;
    for (size_t col = 0; col < part->search->cols; col++) {
        if (isnan(searcher->query[col])) return ST_TIED_AT_NAN;
        is_zero &= searcher->query[col] == 0;
    }
    return is_zero && part->search->request.metric != ST_NEAREST_L2 && part->bias == NULL ? ST_TIED_AT_ZERO : ST_SCANNED;
}

/* How many rows a tied query should take next, if no row from `next` on ranks before it. Earlier blocks may have had higher rows. */
static size_t rows_wanted(const st_nearest_search *search, const st_best *best, st_wide next) {
    if (next.key == search->order.nan_key && !search->keeps_nan) return 0;
    if (search->is_within) return next.key <= search->max_key ? ST_MAX_DIRECT_ROWS : 0;
    if (best->count < search->k) return st_min(search->k - best->count, ST_MAX_DIRECT_ROWS);
    return st_wide_before(next, best->rows[0]) ? ST_FILTER_COLS : 0;
}

void st_search_directly(st_searcher *searcher, size_t query, st_query_role role, int64_t first, int64_t end, st_best *best) {
    const st_nearest_search *search = searcher->part->search;
    const uint64_t tied_key = role == ST_TIED_AT_NAN ? search->order.nan_key : st_key_of_value(search, 0);
    double squares = 0;
    int is_taken = 0;
    if (role != ST_LISTED) ST_NOTE_PATH("nearest/tied");

    for (int64_t at = first; at < end && !st_is_stopped();) {
        uint32_t numbers[ST_MAX_DIRECT_ROWS];
        const size_t wanted = role == ST_LISTED ? ST_MAX_DIRECT_ROWS : rows_wanted(search, best, (st_wide){tied_key, (uint64_t)at});
        if (wanted == 0) return;
        const size_t count = st_next_own_rows(searcher->part, query, &at, end, wanted, numbers);
        if (count == 0) continue;
        if (search->request.metric == ST_NEAREST_HAMMING) {
            st_compare_bits(searcher, query, numbers, count, best);
            continue;
        }
        if (!is_taken) squares = st_take_query(searcher, query);
        is_taken = 1;
        st_compare_exactly(searcher, squares, numbers, count, best);
    }
}
