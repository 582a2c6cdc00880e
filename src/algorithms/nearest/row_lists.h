/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* row_lists.h - the lists of included and excluded rows that restrict a search to a subset of the database. */
#ifndef ST_NEAREST_ROW_LISTS_H
#define ST_NEAREST_ROW_LISTS_H

#include <stddef.h>
#include <stdint.h>

#include "spiraltorch/host.h"
#include "spiraltorch/status.h"

/* Row numbers in ascending order, without duplicates. */
typedef struct st_row_list {
    int64_t *rows;
    size_t count, bytes;
} st_row_list;

/* Makes a sorted copy of `count` rows. Free it with st_row_list_free. Can return ST_E_MEMORY. */
st_status st_row_list_make(const st_host *host, const int64_t *rows, int64_t count, st_row_list *list);
void st_row_list_free(const st_host *host, st_row_list *list);

/* Whether a list has a row. */
int st_row_list_has(const st_row_list *list, int64_t row);

/* Gets the range [*from, *to) of list positions whose rows are in [first, end). */
void st_row_list_between(const st_row_list *list, int64_t first, int64_t end, size_t *from, size_t *to);

typedef struct st_searched {
    st_row_list search, leave_out;
    int has_search; /* 0 to search all rows except the excluded ones */
} st_searched;

/* The rows of a range that the `search` list includes, whether they are left out or not. */
typedef struct st_row_span {
    const int64_t *listed; /* NULL if they are consecutive */
    int64_t first;
    size_t count;
} st_row_span;

/* The span of rows [first, end). It points into the list. */
st_row_span st_searched_span(const st_searched *searched, int64_t first, int64_t end);

/* The row at a position below span.count. */
static inline int64_t st_span_row(st_row_span span, size_t position) {
    return span.listed != NULL ? span.listed[position] : span.first + (int64_t)position;
}

/*
 * Writes up to `most` searched rows of [*from, end) in ascending order, and returns their count. Advances *from, to `end` if no rows
 * remain.
 */
size_t st_searched_rows(const st_searched *searched, int64_t *from, int64_t end, size_t most, int64_t *rows);

#endif
