/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * prefetch_rows.h - fetches part of a matrix into the L2 cache, a little between the calls of a kernel. Transposing short rows that are
 * pages apart waits for memory, because the hardware cannot predict them. Fetching them all at once would wait just as long.
 */
#ifndef ST_AUTOGRAD_PREFETCH_ROWS_H
#define ST_AUTOGRAD_PREFETCH_ROWS_H

#include <stddef.h>

/* `rows` rows of `bytes` bytes, `pitch` bytes apart, from byte `row` of `base` on. With 0 rows, nothing is fetched. */
typedef struct st_prefetch_rows {
    const char *base;
    size_t row, rows, bytes, pitch;
    size_t at; /* within the row */
} st_prefetch_rows;

enum { ST_PREFETCH_LINE = 64 };

/* The cache lines to fetch with each of `calls` calls. */
static inline size_t st_prefetch_rate(const st_prefetch_rows *rows, size_t calls) {
    return calls == 0 ? 0 : (rows->rows * (rows->bytes / ST_PREFETCH_LINE + 2) + calls - 1) / calls;
}

static inline void st_prefetch_next(st_prefetch_rows *rows, size_t lines) {
    for (; lines > 0 && rows->rows > 0; lines--) {
        if (rows->at < rows->bytes) {
            __builtin_prefetch(rows->base + rows->row + rows->at, 0, 2);
            rows->at += ST_PREFETCH_LINE;
            continue;
        }
        __builtin_prefetch(rows->base + rows->row + rows->bytes - 1, 0, 2); /* an unaligned row ends in one more line */
        rows->row += rows->pitch;
        rows->rows--;
        rows->at = 0;
    }
}

#endif
