/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * least_lanes.inc - the least few of every lane, in order. The includer has included lane_networks.inc, and defines LANES (how many),
 * and on vectors LAST (no less than any) and TRANSPOSE (LANES of them, in place).
 */

/* Of two ascending runs the `size` least, ascending, in the first; *lost falls to the least that is dropped. */
static void LANED(keep_least_rows)(VECTOR *kept, const VECTOR *other, size_t size, VECTOR *lost) {
    VECTOR dropped = *lost;
    for (size_t i = 0; i < size; i++) {
        const VECTOR mine = kept[i], theirs = other[size - 1 - i], least = LEAST(mine, theirs);
        dropped = LEAST(dropped, OTHER(mine, theirs, least));
        kept[i] = least;
    }
    *lost = dropped;
    LANED(merge_rows)(kept, size);
}

/* sort_16_rows for half as many. */
static void LANED(sort_8_rows)(VECTOR *v) {
    VECTOR w[8];
#pragma GCC unroll 8
    for (int i = 0; i < 8; i++) w[i] = v[i];
#pragma GCC unroll 19
    for (int i = 0; i < 19; i++) LANED(order_rows)(&w[st_network_8[i][0]], &w[st_network_8[i][1]]);
#pragma GCC unroll 8
    for (int i = 0; i < 8; i++) v[i] = w[i];
}

/* The columns that are sorted with each other for the least hi of them: a power of two. */
INLINE size_t LANED(run_for)(size_t hi) {
    size_t run = 8;
    while (run < hi) run *= 2;
    return run;
}

/*
 * Makes ascending runs of 16 vectors, or of 8 where a run for hi is no longer, of which the first `count` > 0 are there: the others
 * become LAST.
 */
INLINE void LANED(begin_runs)(VECTOR *v, size_t count, size_t hi) {
    for (size_t c = count; c < 16; c++) v[c] = LAST;
    if (hi > 8) {
        LANED(sort_16_rows)(v);
    } else {
        LANED(sort_8_rows)(v);
        if (count > 8) LANED(sort_8_rows)(v + 8);
    }
}

/*
 * The hi least of `columns` vectors, a multiple of the run for hi, which begin_runs has put in order: ascending, in front. Returns
 * the least proxy beyond them.
 */
static VECTOR LANED(least_rows)(VECTOR *v, size_t columns, size_t hi) {
    VECTOR lost = LAST;
    const size_t run = LANED(run_for)(hi);
    LANED(join_runs)(v, run);
    for (size_t start = run; start < columns; start += run) {
        LANED(join_runs)(v + start, run);
        LANED(keep_least_rows)(v, v + start, run, &lost);
    }
    return hi < run ? LEAST(lost, v[hi]) : lost;
}

/* The same for vectors in no order, with room for 16 at least. */
INLINE void LANED(sort_least)(VECTOR *v, size_t columns, size_t hi) {
    for (size_t at = 0; at < columns; at += 16) LANED(begin_runs)(v + at, columns < 16 ? columns : 16, hi);
    LANED(least_rows)(v, columns, hi);
}
