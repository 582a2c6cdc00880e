/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fill_wide_lanes.inc - rows_in_lanes.inc's fill_lanes for elements of 64 bits. These are many bytes: what is made of them is
 * turned while it is in registers.
 */

/* `count` columns as proxies, as many as there are lanes or the last of the row: a row in each vector. */
INLINE void fill_block(const st_lane_rows *job, const KEY *const *rows, struct wide_proxies *proxies, size_t column, size_t count, VECTOR *block) {
#pragma GCC unroll 8
    for (size_t r = 0; r < LANES; r++) {
        NAME(fetch_ahead)(job, rows[r] + column);
        block[r] = wide_proxies_at(proxies, rows[r] + column, column, count);
    }
}

INLINE void fill_columns(const st_lane_rows *job, const KEY *const *rows, struct wide_proxies *proxies, VECTOR *v) {
    size_t c = 0;
    for (; c + LANES <= job->columns; c += LANES) {
        VECTOR block[LANES];
        fill_block(job, rows, proxies, c, LANES, block);
        TRANSPOSE(block);
#pragma GCC unroll 8
        for (size_t i = 0; i < LANES; i++) v[c + i] = block[i];
    }
    if (c < job->columns) {
        fill_block(job, rows, proxies, c, job->columns - c, v + c);
        TRANSPOSE(v + c);
        c += LANES;
    }
    for (size_t at = 0; at < c; at += 16) LANED(begin_runs)(v + at, c - at < 16 ? c - at : 16, job->hi);
}

/* With proxies of this kind. Returns whether any element had one of the bits that it should not have. */
INLINE int fill_with(const st_lane_rows *job, st_wide_proxies kind, VECTOR *v) {
    struct wide_proxies proxies = wide_proxies_of(job->order, kind);
    const KEY *rows[LANES];
    for (size_t r = 0; r < LANES; r++) rows[r] = NAME(row_of_lane)(job, r);
    fill_columns(job, rows, &proxies, v);
    return (any_of(&proxies) & kind.beyond) != 0;
}

/* The first columns of the first row say whether it is worth a try to lose nothing. */
static int NAME(fill_lanes)(const st_lane_rows *job, VECTOR *v) {
    enum { FIRST = 16 };
    const KEY *row = job->elements;
    const NAME(map) map = NAME(map_of)(job->order);
    const int bits = NAME(column_bits)(job->columns);
    const st_wide_proxies exact = st_exact_proxies(bits, NAME(key)(map, row[0]));
    uint64_t any = 0;
    for (size_t c = 1; c < FIRST && c < job->columns; c++) any |= NAME(key)(map, row[c]) - exact.base;
    if ((any & exact.beyond) == 0 && !fill_with(job, exact, v)) return 0;
    return fill_with(job, st_lossy_proxies(bits), v);
}
