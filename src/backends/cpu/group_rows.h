/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * group_rows.h - treats consecutive groups of elements as variable-length rows, and partitions them among threads.
 *
 * A work item is a range of groups, and all items have about the same cost. A group costs its element count plus GROUP_COST, the fixed
 * overhead per group. The cumulative cost never decreases, so a binary search finds the start of an item.
 */
#ifndef ST_CPU_GROUP_ROWS_H
#define ST_CPU_GROUP_ROWS_H

#include <stddef.h>
#include <stdint.h>

typedef struct st_group_rows {
    const int64_t *offsets; /* validated; count + 1 entries */
    int64_t count;          /* number of groups */
    int64_t first, end;     /* the first offset and the last */
    int64_t longest;        /* longer groups are skipped */
    int64_t batched;        /* so are groups of 1 to this many elements */
} st_group_rows;

enum { ST_GROUP_COST = 16, ST_GROUP_ITEM = 1 << 17 };

/*
 * Returns a group's length and stores the index of its first element. Another thread may have changed the offsets since they were
 * validated, so each is read once and clamped to the input.
 */
static inline int64_t st_group_at(const st_group_rows *groups, int64_t number, int64_t *first) {
    const volatile int64_t *offset = &groups->offsets[number];
    const int64_t from = offset[0], to = offset[1];
    *first = from < groups->first ? groups->first : from < groups->end ? from : groups->end;
    return to < *first ? 0 : (to < groups->end ? to : groups->end) - *first;
}

/* The scratch memory is sized for `longest`, so this also skips a group that another thread has lengthened. */
static inline int st_group_is_skipped(const st_group_rows *groups, int64_t length) {
    return length > groups->longest || (length > 0 && length <= groups->batched);
}

/* Returns the number of work items, at least 1. */
static inline int64_t st_group_items(const st_group_rows *groups) {
    return (groups->end - groups->first) / ST_GROUP_ITEM + groups->count / (ST_GROUP_ITEM / ST_GROUP_COST) + 1;
}

/* Returns the first group of a work item, or the number of groups if item == items. */
static inline int64_t st_group_item(const st_group_rows *groups, int64_t item, int64_t items) {
    const double all = (double)(groups->end - groups->first) + (double)groups->count * ST_GROUP_COST;
    const double before = all * ((double)item / (double)items) + (double)groups->first;
    int64_t low = 0, high = groups->count;
    if (item == items) return groups->count;
    while (low < high) {
        const int64_t middle = low + (high - low) / 2;
        if ((double)groups->offsets[middle] + (double)middle * ST_GROUP_COST < before)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

#endif
