/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* scan_order.c - see scan_order.h. */
#include "nearest/scan_order.h"

#include <math.h>
#include <string.h>

/* Fewer rows cost little in any order. In more columns, the products take longer than the candidates. */
enum { MIN_SCATTERED_ROWS = 512, MAX_SCATTERED_COLS = 128 };

/* In wider rows, one sorted column says little about the distances, so several must agree. */
enum { MAX_NARROW_COLS = 16, AGREEING_COLS = 4 };

/* Whether nearly all sampled rows are much closer to the next row than to the next sample, in one column. NaN shows neither. */
static int has_close_neighbors(const st_part *part, st_row_span rows, size_t col) {
    enum { SAMPLES = 16, MIN_HITS = 6, MAX_MISSES = 3, MIN_RATIO = 4 };
    const size_t step = rows.count / (SAMPLES + 1);
    double here = st_part_element(part, st_span_row(rows, 0), col);
    size_t hits = 0, misses = 0;
    for (size_t i = 0; i < SAMPLES && misses <= MAX_MISSES; i++) {
        const double neighbor = st_part_element(part, st_span_row(rows, i * step + 1), col);
        const double next_sample = st_part_element(part, st_span_row(rows, (i + 1) * step), col);
        const double short_gap = MIN_RATIO * fabs(neighbor - here), long_gap = fabs(next_sample - here);
        hits += short_gap < long_gap;
        misses += short_gap >= long_gap;
        here = next_sample;
    }
    return hits >= MIN_HITS && misses <= MAX_MISSES;
}

static int is_wide_track(const st_part *part, st_row_span rows) {
    const size_t last_col = part->search->cols - 1;
    for (size_t i = 0; i < AGREEING_COLS; i++)
        if (!has_close_neighbors(part, rows, i * last_col / (AGREEING_COLS - 1))) return 0;
    return 1;
}

int st_scattering_pays(const st_part *part) {
    const st_nearest_search *search = part->search;
    /* These know their limits before they accept a row, or have no shortlists. */
    if (search->is_within || part->has_few_rows || search->request.metric == ST_NEAREST_HAMMING) return 0;

    const st_row_span rows = st_searched_span(&search->searched, part->first, part->end);
    if (rows.count < MIN_SCATTERED_ROWS || search->cols > MAX_SCATTERED_COLS) return 0;
    if (search->cols > MAX_NARROW_COLS) return is_wide_track(part, rows);

    for (size_t col = 0; col < search->cols; col++)
        if (has_close_neighbors(part, rows, col)) return 1;
    return 0;
}

size_t st_next_scattered(size_t at, size_t count) {
    if (count < 2) return 0;

    const size_t top_bit = (size_t)1 << (63 - __builtin_clzll(count - 1));
    do { /* an increment whose carry runs from the top bit downward */
        size_t bit = top_bit;
        for (; (at & bit) != 0; bit >>= 1) at ^= bit;
        at |= bit;
    } while (at >= count);
    return at;
}

void st_scatter_panels(st_searcher *searcher, size_t rows) {
    const size_t width = searcher->part->search->filter->cols, panels = rows / width, panel_bytes = width * sizeof *searcher->numbers;
    char *const ascending = (char *)searcher->rows;
    memcpy(ascending, searcher->numbers, panels * panel_bytes);
    for (size_t to = 0, from = 0; to < panels; to++, from = st_next_scattered(from, panels))
        memcpy(searcher->numbers + to * width, ascending + from * panel_bytes, panel_bytes);
}
