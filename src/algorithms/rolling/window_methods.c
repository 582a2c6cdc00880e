/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* window_methods.c - the table that says which method serves which windows. All methods give the same bits. */
#include <string.h>

#include "base/memory.h"
#include "rank/element_number.h"
#include "rolling/moving_job.h"

/* With longer windows, the tiles of a row with gaps would be too few for the threads. */
enum { MAX_GAPPED_WINDOW = 1 << 11 };

/* Longer windows gain too little to pay for many empty slots. */
enum { MAX_SPARSE_WINDOW = 254 };

/* A shorter row does not repay a call of its own. */
enum { MIN_GAPPED_COLS = 128 };

/* The quantiles of one pass over the input. Each has tables as long as the window, and delays a cancellation. */
enum { MAX_QUANTILES = 32 };

/* The tree must have a margin over blocks, since NaN costs it more. */
static const double max_tree_time = 0.85;

/* ---- What each method serves ---- */

/* A network has no elements to move between lanes, and sorts once for all quantiles. Each more of these windows repays one quantile. */
static int is_network_faster_than_tree(const st_rolling_job *job) {
    static const int64_t shortest_for_integers[] = {[1] = 21, [2] = 15, [4] = 9, [8] = 9}; /* by size */
    const st_rolling_request *request = &job->request;
    int64_t shortest = st_is_float(request->dtype) ? 5 : shortest_for_integers[job->size];
    /* The tree pays more for truncated windows, which matters in short rows, and for NaN, except with a median. */
    const int may_pay_for_nan = st_is_float(request->dtype) && job->q[0] != 0.5;
    if (request->min_count < job->window && (request->cols < 4096 || may_pay_for_nan)) shortest += 3;
    return st_rolling_is_short(job) && job->window / shortest < job->request.count;
}

static int has_no_results(const st_moving_job *job) {
    const st_rolling_request *request = &job->rolling.request;
    if (request->min_count > request->cols) return 1;
    return st_has_one_size(&job->bounds) && request->min_count - 1 > job->bounds.before + job->bounds.after;
}

static int omits_nat(const st_moving_job *job) { return job->statistic->move_missing_last != NULL; }
static int is_sliding_quantile(const st_moving_job *job) { return job->rolling.window > 0; }
static int suits_tree(const st_moving_job *job) { return job->rolling.tree_time > 0; }
static int suits_networks(const st_moving_job *job) { return is_sliding_quantile(job) && st_rolling_is_short(&job->rolling); }

static int suits_lanes(const st_moving_job *job) {
    const st_moving_bounds *bounds = &job->bounds;
    if (!st_has_one_size(bounds) || bounds->before > ST_MAX_COVERED) return 0;
    return st_suits_lanes(job, bounds->before + 1 + bounds->after, bounds->cols);
}

static int suits_gapped_rows(const st_moving_job *job) {
    const int64_t window = job->grid.window, cols = job->bounds.cols;
    if (window == 0 || window > MAX_GAPPED_WINDOW || cols < MIN_GAPPED_COLS) return 0;
    if (window > MAX_SPARSE_WINDOW && job->grid.slots_per_column > 1.15) return 0;
    return job->statistic == &st_quantile_statistic || st_suits_lanes(job, window, cols);
}

static int suits_all(const st_moving_job *job) {
    (void)job;
    return 1;
}

/* ---- The methods, with one signature ---- */

static st_status clear(st_moving_job *job) {
    st_rolling_clear_all(&job->rolling);
    return ST_OK;
}

static st_status sampled_tiles(st_moving_job *job) {
    st_finished_tiles *finished = &job->rolling.finished;
    st_status status = st_rolling_repeating_windows(&job->rolling, finished);
    if (status == ST_OK) status = st_rolling_periodic_windows(&job->rolling, finished);
    const int has_rest = finished->flags == NULL || memchr(finished->flags, 0, finished->count) != NULL;
    return status == ST_OK && has_rest ? ST_UNFINISHED : status;
}

static st_status tree(st_moving_job *job) { return st_rolling_tree_windows(&job->rolling); }
static st_status networks(st_moving_job *job) { return st_rolling_short_windows(&job->rolling); }
static st_status blocks_of_one_size(st_moving_job *job) { return st_rolling_long_windows(&job->rolling); }
static st_status lanes(st_moving_job *job) { return st_moving_lanes(job); }
static st_status gapped_rows(st_moving_job *job) { return st_moving_gapped_rows(job); }
static st_status blocks(st_moving_job *job) { return st_moving_blocks(job); }

/* The methods that suit a job run in this order, until one has finished it. */
static const struct {
    int (*suits)(const st_moving_job *job);
    st_status (*run)(st_moving_job *job);
} methods[] = {
    {omits_nat, blocks}, /* as no other method does */
    {has_no_results, clear},
    /* Quantiles in windows of one size */
    {is_sliding_quantile, sampled_tiles},      /* where data repeats or is periodic: repeating_windows.c, periodic_windows.c */
    {suits_tree, tree},                        /* tree_windows.c */
    {suits_networks, networks},                /* short_windows.c */
    {is_sliding_quantile, blocks_of_one_size}, /* long_windows.c */
    /* Ranks and deviations in windows of one size */
    {suits_lanes, lanes}, /* lane_windows.c */
    /* Groups, and times on a grid. Each tile comes back to this table */
    {suits_gapped_rows, gapped_rows}, /* gapped_rows.c */
    /* Any windows */
    {suits_all, blocks}, /* moving_blocks.c */
};

/* ---- Running ---- */

/* Sets the window of job->rolling. One that reaches beyond the row from every column is shortened, which changes no result. */
static void place_sliding_quantiles(st_moving_job *job) {
    st_rolling_job *rolling = &job->rolling;
    st_moving_bounds *bounds = &job->bounds;
    if (bounds->after < 0) { /* a window that ends before its column is the previous column's */
        rolling->outputs = 1;
        st_rolling_clear_all(rolling);
        rolling->values = st_rolling_output(rolling, 0, 0, 1);
        rolling->outputs = rolling->request.cols = --bounds->cols;
        bounds->before--;
        bounds->after++;
    }
    rolling->before = st_rolling_min(bounds->before, bounds->cols - 1);
    rolling->after = st_rolling_min(bounds->after, bounds->cols - 1);
    rolling->window = rolling->before + 1 + rolling->after;
    if (has_no_results(job) || is_network_faster_than_tree(rolling)) return;
    const double time = st_rolling_tree_time(rolling);
    rolling->tree_time = time <= max_tree_time ? time : 0;
}

static st_status run_pass(const st_moving_job *given, int64_t first_quantile) {
    st_moving_job job = *given;
    if (job.rolling.request.count > MAX_QUANTILES) {
        job.rolling.q += first_quantile;
        job.rolling.values = st_rolling_output(&given->rolling, first_quantile, 0, 0);
        job.rolling.request.count = st_rolling_min(job.rolling.request.count - first_quantile, MAX_QUANTILES);
    }
    const st_moving_bounds *bounds = &job.bounds;
    if (job.statistic == &st_quantile_statistic && st_has_one_size(bounds) && bounds->cols > (bounds->after < 0) &&
        st_rolling_min(bounds->before + bounds->after, bounds->cols - 1) < ST_MAX_COVERED)
        place_sliding_quantiles(&job);
    st_status status = ST_UNFINISHED;
    for (size_t i = 0; status == ST_UNFINISHED; i++)
        if (methods[i].suits(&job)) status = methods[i].run(&job);
    st_release(&job.rolling.resources->host, job.rolling.finished.flags, job.rolling.finished.count);
    return status;
}

st_status st_run_window_methods(const st_moving_job *job) {
    st_status status = ST_OK;
    for (int64_t first = 0; first < job->rolling.request.count && status == ST_OK; first += MAX_QUANTILES) status = run_pass(job, first);
    return status;
}
