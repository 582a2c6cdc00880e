/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* keyed_sort.h - copies keyed rows in group order, or divides them into ranges of groups that fit the cache. */
#ifndef ST_GROUPS_KEYED_SORT_H
#define ST_GROUPS_KEYED_SORT_H

#include "groups/counting_sort.h"

/* What partitioning does with a null integer. */
typedef enum st_null_use { ST_NULL_KEPT, ST_NULL_DROPPED, ST_NULL_EMPTIES_GROUP } st_null_use;

/* The values in group order, and in row order within a group. */
typedef struct st_partition {
    int64_t *offsets;     /* one more than there are groups */
    int64_t *row_numbers; /* of each element; NULL unless requested */
    char *elements;       /* without row numbers, these may be the input itself, and must not be changed */
    size_t bytes;         /* of the one allocation, which starts at offsets */
} st_partition;

/* A stable sort by group, on all workers. Call st_partition_free afterward, even after an error. Errors: those of a pass, ST_E_MEMORY. */
st_status st_partition_rows(const st_keyed_rows *rows, st_null_use nulls, int with_row_numbers, st_partition *partition);
void st_partition_free(const st_keyed_rows *rows, st_partition *partition);

/* The rows of some consecutive groups, in their original order, as a problem of its own. */
typedef struct st_group_range {
    st_keyed_rows rows; /* with one worker, unless the range is long. NaN has been rejected, and no row is skipped */
    size_t first_group;
    int64_t first;              /* the number of rows in earlier ranges */
    const int64_t *row_numbers; /* of each row */
} st_group_range;

typedef st_status st_range_visitor(void *argument, const st_group_range *range);

/* Calls visit for each range of the groups from first_group on, on several threads at once. Errors: those of st_partition_rows and of
 * visit. */
st_status st_visit_group_ranges(const st_keyed_rows *rows, size_t first_group, st_range_visitor *visit, void *argument);

#endif
