/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* moving_job.h - a validated call on windows of any bounds, and the interface between its blocks and its statistic. */
#ifndef ST_ROLLING_MOVING_JOB_H
#define ST_ROLLING_MOVING_JOB_H

#include "rolling/moving_bounds.h"
#include "rolling/sorted_block.h"

typedef struct st_moving_job st_moving_job;

/* A statistic's memory, which belongs to one worker and outlasts a block. */
typedef struct st_moving_tables {
    char *memory;
    int64_t capacity; /* the longest block that it serves */
    int64_t filled;   /* for the statistic's own use; 0 when the memory is new */
} st_moving_tables;

/* Consecutive windows of a row, and the sorted elements that they cover. */
typedef struct st_moving_block {
    int64_t row, first, windows; /* the windows [first, first + windows) */
    int64_t origin;              /* the position of the first element */
    int64_t largest;             /* the size of the largest window */
    st_sorted_block sorted;
    st_bounded_window window; /* empty, before the first bounds */
    st_slide_chunk *chunk;
    st_moving_tables *tables;
} st_moving_block;

typedef struct st_moving_statistic {
    /* The bytes of tables for blocks of up to `capacity` elements. */
    double (*table_bytes)(const st_moving_job *job, int64_t capacity);
    /* Writes the results of a block's windows. */
    void (*evaluate)(const st_moving_job *job, const st_moving_block *block);
    /* NULL, unless integers can be missing: rewrites a block's elements so that those sort last, and returns their number. */
    int64_t (*move_missing_last)(void *elements, int64_t length);
} st_moving_statistic;

/* Windows of one size in a row of slots, of which some are empty. */
typedef struct st_window_grid {
    int64_t window;        /* in slots; 0 if the job has no grid */
    int64_t before, after; /* as in st_moving_bounds */
    double per_tick;       /* with times: the slots in one unit of time */
    int64_t reach;         /* and the longest pause that a window spans */
    int64_t gap;           /* the empty slots between groups, and in place of a longer pause */
    double slots_per_column;
} st_window_grid;

/* Divides a pause below 2^63 by a step that divides it, given as its inverse. Quotients are limited to twice the longest window. */
static inline int64_t st_steps_in(uint64_t pause, double per_tick) {
    const double steps = (double)(int64_t)pause * per_tick + 0.5;
    return (int64_t)(steps < 2.0 * ST_MAX_COVERED ? steps : 2.0 * ST_MAX_COVERED);
}

struct st_moving_job {
    st_rolling_job rolling; /* the arrays, strides, dtypes, quantiles and min_count */
    st_moving_bounds bounds;
    st_window_grid grid;
    const st_moving_statistic *statistic;
    double scale;                          /* of deviations */
    int32_t ties, descending, as_fraction; /* of ranks */
    int lanes_decline_nan;                 /* if st_moving_lanes is so slow on NaN that it should leave the job unfinished */
};

extern const st_moving_statistic st_quantile_statistic, st_time_quantile_statistic, st_mad_statistic, st_rank_statistic;

/* Where a rank lies among the ascending ranks of its ties, from 0 to 1. */
static inline double st_upper_share(const st_moving_job *job) {
    return job->ties == ST_TIES_AVERAGE ? 0.5 : (job->ties == ST_TIES_MAX) != job->descending;
}

/* Whether window i is [i - bounds.before, i + bounds.after], truncated to the row, and not always empty. */
static inline int st_has_one_size(const st_moving_bounds *bounds) {
    return bounds->starts == NULL && bounds->times == NULL && bounds->offsets == NULL && bounds->before + bounds->after >= 0;
}

/* The magnitude from which on 64-bit integers give other results as doubles. Deviations need exact halves of differences. */
static inline double st_inexact_magnitude(const st_moving_job *job) { return job->statistic == &st_mad_statistic ? 0x1p49 : 0x1p53; }

/* Rewrites bounds that amount to windows of one size, or else sets the grid if there is one. cols is at least 1. */
void st_find_regular_windows(st_moving_job *job);

/* Computes all results, by the methods that suit the job. Errors: ST_E_MEMORY, ST_E_STATE. */
st_status st_run_window_methods(const st_moving_job *job);

/* Whether st_moving_lanes is the fastest method for the job's statistic, in rows of `cols` with windows of one size. */
int st_suits_lanes(const st_moving_job *job, int64_t window, int64_t cols);

/* ---- The methods ---- */

/* Ranks and deviations. Numbers that are too large to be exact in this way give ST_UNFINISHED. Errors: ST_E_MEMORY, ST_E_STATE. */
st_status st_moving_lanes(const st_moving_job *job);

/* For a job with a grid. Integers that are too large to be exact as doubles give ST_UNFINISHED. Errors: ST_E_MEMORY, ST_E_STATE. */
st_status st_moving_gapped_rows(const st_moving_job *job);

/* Cuts the windows into blocks, sorts these, and evaluates the statistic. cols is at least 1. Errors: ST_E_MEMORY, ST_E_STATE. */
st_status st_moving_blocks(const st_moving_job *job);

#endif
