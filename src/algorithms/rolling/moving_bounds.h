/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * moving_bounds.h - the start and end of each window of an st_moving_request. They are computed on demand, so they take no memory.
 *
 * Bounds are positions in a sequence. Without groups, that is the row. With groups, it is the row's columns, sorted stably by group.
 * Unless the bounds are listed, window i belongs to position i.
 */
#ifndef ST_ROLLING_MOVING_BOUNDS_H
#define ST_ROLLING_MOVING_BOUNDS_H

#include <stddef.h>

#include "spiraltorch/host.h"
#include "spiraltorch/rolling.h"

typedef struct st_moving_bounds {
    int64_t cols;
    const int64_t *starts, *ends; /* NULL unless listed */
    const int64_t *times;         /* by position, or NULL */
    int64_t before, after;        /* a window covers [own - before, own + after], in positions or in time; after may be -1 */
    int stops_at_own;             /* whether later positions with the same time are left out */
    double float_reach;           /* from a float time to an end. `before` and `after` are then -1 for an open end, else 0 */
    int is_centered;
    int64_t *time_keys; /* by column: float times as integers of the same order; NULL for other times */
    int64_t group_count;
    int64_t *offsets; /* the first position of each group, and then cols; NULL without groups */
    int64_t *columns; /* by position; NULL without groups */
    size_t bytes;     /* of the allocation that starts at offsets */
} st_moving_bounds;

/*
 * Checks the contents of the request's arrays, and sorts the columns by group. Its other fields must be valid. Call st_moving_bounds_close
 * afterward, even after an error. Errors: ST_E_ARGUMENT, ST_E_MEMORY.
 */
st_status st_moving_bounds_open(const st_host *host, const st_moving_request *request, st_moving_bounds *bounds);
void st_moving_bounds_close(const st_host *host, st_moving_bounds *bounds);

/* The entry of `offsets` that starts the group of a position. */
const int64_t *st_moving_group_of(const st_moving_bounds *bounds, int64_t position);

/* Writes the bounds of `count` windows from `first` on. 0 <= start <= end <= cols, even if another thread changes the request's arrays. */
void st_moving_bounds_fill(const st_moving_bounds *bounds, int64_t first, int64_t count, int64_t *starts, int64_t *ends);

#endif
