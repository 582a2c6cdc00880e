/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* filter_plan.h - the algorithms of st_quantile_filter. Each prepares a plan for the jobs that it can run, and then computes tiles. */
#ifndef ST_FILTERS_FILTER_PLAN_H
#define ST_FILTERS_FILTER_PLAN_H

#include "filters/filter_job.h"
#include "spiraltorch/rank.h"

typedef struct st_filter_plan st_filter_plan;

struct st_filter_plan {
    /*
     * Computes a tile in `memory`, which has `bytes` bytes and is aligned to ST_WIDEST_VECTOR. Returns ST_E_NAN, without a message, for a
     * NaN that the algorithm cannot handle or the job refuses. Other errors: ST_E_MEMORY, ST_E_STATE.
     */
    st_status (*run)(const st_filter_job *job, const st_filter_plan *plan, const st_filter_tile *tile, char *memory);
    st_tile_layout layout;
    int64_t bytes;
    double cycles;      /* a rough cost per result, which filter_methods.c sets */
    int takes_channels; /* otherwise it is planned for, and runs on, the job of each channel */
};

/* Rounds the bytes of an array up, so that the next one is aligned. */
static inline int64_t st_filter_bytes(int64_t count, int64_t size) { return st_filter_round_up(count * size, ST_WIDEST_VECTOR); }

/* Whether the window is a whole rectangle in y and x. */
static inline int st_window_is_rectangle(const st_filter_job *job) {
    return job->footprint == NULL && job->count == job->axes[job->y].size * job->axes[job->x].size;
}

static inline int st_window_is_small_median(const st_filter_job *job) {
    const int64_t side = job->axes[job->x].size;
    return st_window_is_rectangle(job) && (side == 3 || side == 5) && job->count == side * side && job->rank == job->count / 2;
}

/* Sets the layout for tiles of at most `lines` x `columns` results in one plane. */
static inline void st_layout_plane(const st_filter_job *job, int64_t lines, int64_t columns, st_tile_layout *layout) {
    for (int32_t i = 0; i < job->y; i++) layout->extents[i] = 1;
    layout->extents[job->y] = st_filter_even_part(job->axes[job->y].extent, lines);
    layout->extents[job->x] = st_filter_even_part(job->axes[job->x].extent, columns);
    st_layout_complete(job, layout);
}

/* The fewest pixels that fill whole slots of a network. */
static inline int64_t st_block_pixels(const st_filter_job *job) {
    const int64_t lanes = ST_NETWORK_WIDTH / job->size;
    int64_t pixels = lanes;
    while (pixels > 1 && pixels / 2 * job->channels % lanes == 0) pixels /= 2;
    return pixels;
}

/* These return whether they apply: to 3 x 3 and 5 x 5 medians, and to rectangles of 1-byte elements. */
int st_plan_small_median(const st_filter_job *job, st_filter_plan *plan);
int st_plan_histogram(const st_filter_job *job, st_filter_plan *plan);

/* For windows along x only. Returns the estimated nanoseconds per result, which are infinite if it does not apply. */
double st_plan_rolling_lines(const st_filter_job *job, st_filter_plan *plan);

/* A network for any window of up to ST_NETWORK_WINDOW elements. */
typedef struct st_network_plan {
    st_filter_plan plan;
    st_network network;
    int64_t group, strip; /* the lines that share a list, and those of a run of the network */
    int64_t segment, box; /* the results per lane if a line is folded into lanes, or 0; the product of the window's sizes */
} st_network_plan;

/*
 * The steps for a zeroed plan. The first returns how many results are computed for each that is needed, or 0 if no network applies. After
 * the second, `run` stays NULL if a result takes more than max_operations. Close the network in any case. Errors: ST_E_MEMORY.
 */
double st_lay_out_network(const st_filter_job *job, int prefers_folding, st_network_plan *plan);
st_status st_plan_network(const st_filter_job *job, double max_operations, st_network_plan *plan);

/* A network for small windows that omits any number of NaNs. It accepts tiles of any size. */
typedef struct st_staged_plan {
    st_filter_plan plan;
    st_network network;
    uint32_t offsets[ST_STAGED_WINDOW]; /* of the window's elements */
    uint32_t q;                         /* see st_window_stage */
} st_staged_plan;

/* Like st_plan_network, for regions of up to these extents. */
st_status st_plan_staged(const st_filter_job *job, const int64_t *extents, double max_operations, st_staged_plan *plan);

/* The ordinal transform, for every job. It handles any number of NaNs, and accepts tiles of any size. */
typedef struct st_ordinal_plan {
    st_filter_plan plan;
    st_window_edge edges[ST_FILTER_DIMENSIONS];
    int suits_pivots, uses_pivots; /* whether the window can move a line at a time, and whether that is faster */
    int32_t z;                     /* for pivots: the window's third axis, or -1 */
    int64_t squared_radius;        /* and 0 for a box */
    size_t max_tries;
    st_plan sort;
    uint64_t workspace_bytes;
    uint32_t *offsets; /* of the window's elements, followed by those of the edges */
    size_t offset_bytes;
    int32_t inner; /* the axis along which a single window moves most often */
} st_ordinal_plan;

/* The first starts a zeroed plan. The others find tiles for regions of up to these extents; the last returns 0 if none fits. */
void st_ordinal_examine(const st_filter_job *job, st_ordinal_plan *plan);
void st_lay_out_rank_set(const st_filter_job *job, const int64_t *extents, st_tile_layout *layout);
int st_lay_out_pivots(const st_filter_job *job, const int64_t *extents, const st_ordinal_plan *plan, st_tile_layout *layout);

/* Completes the plan. Close it even after an error. Errors: ST_E_MEMORY. */
st_status st_plan_ordinal(const st_filter_job *job, st_ordinal_plan *plan);
void st_ordinal_plan_close(const st_filter_job *job, st_ordinal_plan *plan);

/* Runs another plan on a tile with NaN, and then corrects the windows that have one. */
typedef struct st_repair_plan {
    st_filter_plan plan; /* returns ST_E_NAN if the tile has too many NaNs */
    const st_filter_plan *first;
    double max_share;                      /* of a tile's windows that are worth selecting from again */
    uint32_t offsets[ST_NETWORK_WINDOW];   /* of the window's elements */
    uint8_t goes_below[ST_NETWORK_WINDOW]; /* for the n-th NaN of a window: whether the least key replaces it, or the greatest */
} st_repair_plan;

/* The job is the one that `first` runs on, and has windows of up to ST_NETWORK_WINDOW elements. */
void st_plan_repair(const st_filter_job *job, const st_filter_plan *first, double max_share, st_repair_plan *plan);

/* The plans that a call may use, and those that it does. */
typedef struct st_filter_plans {
    st_filter_plan simple;
    st_network_plan network;
    st_ordinal_plan ordinal;
    st_staged_plan staged;
    st_repair_plan *repair;
    const st_filter_plan *first, *for_few_nan, *for_nan; /* each takes the tiles that the previous one rejects; the last two may be NULL */
} st_filter_plans;

/* For regions of up to the given extents. All but `repair` starts zeroed. Close the plans even after an error. Errors: ST_E_MEMORY. */
st_status st_choose_filter_plans(const st_filter_job *job, const int64_t *region, st_filter_plans *all);

/* Picks an algorithm, and runs it on the job's threads. Errors: ST_E_NAN without a message, ST_E_MEMORY, ST_E_STATE. */
st_status st_filter_run(const st_filter_job *job);

#endif
