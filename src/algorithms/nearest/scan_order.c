/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* scan_order.c - see scan_order.h. */
#include "nearest/scan_order.h"

#include <math.h>
#include <string.h>

/* Fewer rows cost little in any order. In more columns, one that is sorted says little about the distances. */
enum { MIN_SCATTERED_ROWS = 512, MAX_SCATTERED_COLS = 16 };

/* Whether nearly all sampled rows are much closer to the next row than to the next sample, in one column. */
static int has_close_neighbors(const st_part *part, st_row_span rows, size_t col) {
    enum { SAMPLES = 16, MAX_MISSES = 3, MIN_RATIO = 4 };
    const size_t step = rows.count / (SAMPLES + 1);
    double here = st_part_element(part, st_span_row(rows, 0), col);
    size_t misses = 0;
    for (size_t i = 0; i < SAMPLES && misses <= MAX_MISSES; i++) {
        const double neighbor = st_part_element(part, st_span_row(rows, i * step + 1), col);
        const double next_sample = st_part_element(part, st_span_row(rows, (i + 1) * step), col);
        misses += !(MIN_RATIO * fabs(neighbor - here) < fabs(next_sample - here));
        here = next_sample;
    }
    return misses <= MAX_MISSES;
}

int st_scattering_pays(const st_part *part) {
    const st_nearest_search *search = part->search;
    /* These know their limits before they accept a row, or have no shortlists. */
    if (search->is_within || part->has_few_rows || search->request.metric == ST_NEAREST_HAMMING) return 0;

    const st_row_span rows = st_searched_span(&search->searched, part->first, part->end);
    if (rows.count < MIN_SCATTERED_ROWS || search->cols > MAX_SCATTERED_COLS) return 0;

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
