/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rolling_job.h - a validated call on rolling windows, and the algorithms for windows of one size. */
#ifndef ST_ROLLING_JOB_H
#define ST_ROLLING_JOB_H

#include <stddef.h>

#include "base/resources.h"
#include "spiraltorch/rolling.h"

/* The most columns of a window. Ranks within a block have 31 bits. */
enum { ST_MAX_COVERED = 1 << 29 };

/* A method returns this if it leaves results to the next one. */
enum { ST_UNFINISHED = 1 };

/* Which parts of the rows already have their results. */
typedef struct st_finished_tiles {
    uint8_t *flags; /* [row][tile]; NULL: none is finished */
    size_t count;
    int64_t cols, per_row; /* the columns of a tile, and the tiles of a row */
} st_finished_tiles;

/* The window of column c is [c - before, c + after], truncated to the row. */
typedef struct st_rolling_job {
    const st_resources *resources;
    st_rolling_request request; /* not empty; threads and min_count are at least 1, and some window has min_count columns */
    int64_t before, after;      /* each less than cols */
    int64_t window;             /* before + 1 + after; 0 unless these are quantiles in windows of one size */
    int64_t outputs;            /* results per row and quantile */
    st_dtype result;
    int rounds_as_pandas;      /* only for ST_F64 */
    int64_t size, result_size; /* of an element, in bytes */
    const char *input;
    const double *q;
    char *values;
    st_finished_tiles finished;
} st_rolling_job;

static inline int64_t st_rolling_min(int64_t a, int64_t b) { return a < b ? a : b; }
static inline int64_t st_rolling_max(int64_t a, int64_t b) { return a > b ? a : b; }
static inline int64_t st_rolling_parts(int64_t total, int64_t part) { return (total - 1) / part + 1; }

static inline const char *st_rolling_input(const st_rolling_job *job, int64_t row, int64_t col) {
    return job->input + (row * job->request.row_stride + col * job->request.col_stride) * job->size;
}

static inline char *st_rolling_output(const st_rolling_job *job, int64_t quantile, int64_t row, int64_t col) {
    const st_rolling_request *request = &job->request;
    return job->values +
           (quantile * request->value_stride + row * request->value_row_stride + col * request->value_col_stride) * job->result_size;
}

/* Whether neighboring rows are closer in memory than neighboring columns, as along axis 0 of a C array. */
static inline int st_rolling_is_transposed(const st_rolling_job *job) {
    const int64_t down = job->request.row_stride, across = job->request.col_stride;
    return job->request.rows > 1 && st_rolling_max(down, -down) < st_rolling_max(across, -across);
}

/* Copies `count` elements of `size` bytes. Strides are in elements. */
void st_rolling_copy(int64_t size, int64_t count, const void *from, int64_t from_stride, void *to, int64_t to_stride);

/* Writes NaN to `count` results, `stride` elements apart. */
void st_rolling_clear(const st_rolling_job *job, void *to, int64_t stride, int64_t count);

/* Writes NaN to all results. */
void st_rolling_clear_all(const st_rolling_job *job);

/* Returns the first column in [col, end) that is finished if `is_finished` is 0, or unfinished if it is 1. Returns end if there is none. */
int64_t st_rolling_skip(const st_rolling_job *job, int64_t row, int64_t col, int64_t end, int is_finished);

/*
 * These finish the tiles in which most entering elements equal the leaving ones, or are close to them in rank. See st_preview_tiles.
 * `finished` starts without flags. The caller releases their finished->count bytes, even after an error. Errors: ST_E_MEMORY, ST_E_STATE.
 */
st_status st_rolling_repeating_windows(const st_rolling_job *job, int max_samples, st_finished_tiles *finished);
st_status st_rolling_periodic_windows(const st_rolling_job *job, int max_samples, st_finished_tiles *finished);

/* What the tree does for one quantile. A step is one window in each lane, and `truncated` steps may have truncated windows. */
typedef struct st_tree_work {
    double steps, truncated, tiles, group;
    int is_across; /* whether the lanes are rows */
} st_tree_work;

/* If the tree cannot serve the job, the first returns 0, and the second infinite nanoseconds. */
int st_rolling_tree_work(const st_rolling_job *rolling, st_tree_work *work);
double st_rolling_tree_time(const st_rolling_job *job);

/* Into how many bands the networks cut the rows, and whether their lanes are rows. */
int64_t st_rolling_network_bands(const st_rolling_job *job, int *is_across);

/*
 * These finish the other tiles, with the same results. The tree returns ST_UNFINISHED if it cannot. It alone accepts integer results with
 * a min_count that some windows lack, and leaves those unwritten. Errors: ST_E_MEMORY, ST_E_STATE.
 */
st_status st_rolling_tree_windows(const st_rolling_job *rolling);
st_status st_rolling_short_windows(const st_rolling_job *job);
st_status st_rolling_long_windows(const st_rolling_job *job);

#endif
