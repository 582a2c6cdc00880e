/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tiny_rows.h - a fast path for rows so short that the usual setup would take longer than ranking them. */
#ifndef ST_CPU_TINY_ROWS_H
#define ST_CPU_TINY_ROWS_H

#include <stddef.h>

#include "cpu/kernels.h"
#include "rank/order.h"

enum { ST_HANDFUL = 16 };

/* Output for ranks [lo, hi), in rank order or by ascending index. values or indices may be NULL. index_size is 4 or 8. */
typedef struct st_handful_window {
    size_t lo, hi;
    int unsorted;
    void *values, *indices;
    size_t index_size;
} st_handful_window;

/* Ranks a row of at most ST_HANDFUL elements, `stride` elements apart. Returns how many are NaN. */
size_t st_rank_handful(const st_order *order, const void *elements, ptrdiff_t stride, size_t count, const st_handful_window *window);

/* Rows of 2 to ST_TINY_COLUMNS columns are ranked faster one at a time than in SIMD lanes. */
enum { ST_TINY_COLUMNS = 5 };

/* Ranks any number of such rows, as batch.h's kernels do. Returns 0, because no row is left to other kernels. */
uint64_t st_rank_tiny_rows(const st_batch *job);

#endif
