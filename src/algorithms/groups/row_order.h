/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * row_order.h - row numbers sorted by group, in the order in which stacks are gathered.
 *
 * Groups of up to ST_MAX_STACKED rows are listed by length. Those of one length are interleaved: first comes row 0 of each, then row 1,
 * and so on. Longer groups follow, one after another.
 *
 *     codes    0 1 2 0 1 2 1        listed groups  0 2 | 1        rows  0 2, 3 5 | 1, 4, 6
 */
#ifndef ST_GROUPS_ROW_ORDER_H
#define ST_GROUPS_ROW_ORDER_H

#include "groups/keyed_rows.h"

enum { ST_MAX_STACKED = 256 };

/* Row j of the group is rows[first + j * step]. */
typedef struct st_listed_group {
    uint32_t code, length, first, step;
} st_listed_group;

typedef struct st_row_order {
    st_listed_group *groups; /* NULL until it is sorted. The one allocation starts here */
    uint32_t *rows;
    size_t bytes;
    size_t longest;
    uint32_t ends[ST_MAX_STACKED + 2]; /* by length: the end of those groups in the list. The last is for all longer ones */
} st_row_order;

/* There must be fewer than 2^31 rows. Free *order with st_row_order_free, even after an error. Errors: those of a pass, ST_E_MEMORY. */
st_status st_row_order_sort(const st_keyed_rows *rows, st_row_order *order);
void st_row_order_free(const st_host *host, st_row_order *order);

#endif
