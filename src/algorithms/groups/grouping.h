/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* grouping.h - a counting sort of group codes that is done once, and then applied to any number of columns. */
#ifndef ST_GROUPS_GROUPING_H
#define ST_GROUPS_GROUPING_H

#include "groups/group_methods.h"
#include "groups/keyed_sort.h"

struct st_grouping {
    st_host host;
    const int32_t *codes;
    int64_t length, groups;
    /* These are in one allocation, which starts at offsets. They are NULL if there are too many rows for 32-bit positions. */
    int64_t *offsets;
    char *elements;      /* the last column in group order, with space for 8-byte elements */
    uint32_t *positions; /* of each row in group order */
    size_t bytes;
    int is_sorted; /* the first column computes offsets and positions, because only it comes with threads */
};

/*
 * Whether st_grouping_arrange should sort a column. A null integer changes the size of its group. With many groups, several threads would
 * all write to the same cache lines.
 */
static inline int st_grouping_fits(const st_grouping *grouping, const st_keyed_rows *rows) {
    if (grouping == NULL || grouping->positions == NULL || rows->has_integer_nulls) return 0;
    return rows->workers.threads <= 2 || st_sorts_in_one_pass(rows);
}

/* Copies a column of grouping->length rows to grouping->elements. Errors: those of st_partition_rows. */
st_status st_grouping_arrange(st_grouping *grouping, const st_keyed_rows *rows);

#endif
