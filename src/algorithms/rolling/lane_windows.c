/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * lane_windows.c - ranks and deviations of short windows of one size. Consecutive windows take consecutive SIMD lanes, so a vector loaded
 * at offset i holds element i of each. A tile of the row is converted to doubles, with NaN beyond its ends. For windows of 3:
 *
 *     tile      NaN NaN  5   2   7   4
 *     offset 0  NaN NaN  5   2
 *     offset 1  NaN  5   2   7
 *     offset 2   5   2   7   4        the ranked elements
 *     ranks      1   1   3   2        1 + the smaller elements above each
 *
 * Deviations sort these vectors with a network. Their distances from the median then fall and rise, so a bitonic merge sorts those.
 */
#include <math.h>
#include <stdatomic.h>

#include "base/dispatch.h"
#include "base/invariant.h"
#include "base/min_max.h"
#include "base/widen_half.h"
#include "cpu/quantiles/quantile_kernels.h"
#include "rank/element_number.h"
#include "rolling/lane_kernels.h"
#include "rolling/moving_job.h"

/* A tile's cache lines stay in L1 for the next row, if rows are adjacent. A thread takes about ITEM_WINDOWS at a time. */
enum { TILE = 256, ITEM_WINDOWS = 1 << 13 };

/* Longer windows, for each lane of a vector, are faster in sorted blocks (moving_blocks.c). */
enum { RANKED_PER_LANE = 24, DEVIATED_PER_LANE = 8, MAX_LENGTH = 4 * RANKED_PER_LANE };

typedef struct lanes_job {
    const st_moving_job *moving;
    const st_lane_kernels *kernels;
    st_lane_kernel *kernel;
    st_lane_windows windows;
    int64_t before, after; /* the reach of a window, cut to the length of a row */
    double limit;          /* not 0: the pass only looks for a magnitude that reaches it */
    int64_t tiles_per_row, tiles_per_item;
    atomic_int declines;
} lanes_job;

/* ---- Tiles ---- */

/* Not inlined, because vectorized loops would nearly double the code of this file. */
static __attribute__((noinline)) double widen_half(st_dtype dtype, uint16_t bits) {
    return dtype == ST_F16 ? st_widen_float16(bits) : st_widen_bfloat16(bits);
}

static void load_doubles(const st_rolling_job *job, const char *from, int64_t count, double *to) {
    const st_dtype dtype = job->request.dtype;
    const int64_t stride = job->request.col_stride;
    if (dtype == ST_F64) {
        st_rolling_copy(job->size, count, from, stride, to, 1);
    } else if (dtype == ST_F32) {
        for (int64_t i = 0; i < count; i++) to[i] = (double)((const float *)(const void *)from)[i * stride];
    } else if (st_is_float(dtype)) {
        for (int64_t i = 0; i < count; i++) to[i] = widen_half(dtype, ((const uint16_t *)(const void *)from)[i * stride]);
    } else {
        uint64_t packed[TILE + MAX_LENGTH];
        st_rolling_copy(job->size, count, from, stride, packed, 1);
        st_quantile_kernels_for(job->resources->isa)->interpolate(dtype, packed, NULL, NULL, (size_t)count, to); /* only converts */
    }
}

static void store_doubles(const st_rolling_job *job, const double *from, int64_t count, char *to) {
    const int64_t stride = job->request.value_col_stride;
    if (job->result == ST_F64) {
        st_rolling_copy(job->result_size, count, from, 1, to, stride);
    } else if (job->result == ST_F32) {
        for (int64_t i = 0; i < count; i++) ((float *)(void *)to)[i * stride] = (float)from[i];
    } else {
        for (int64_t i = 0; i < count; i++) st_element_store(job->result, to + i * stride * job->result_size, from[i]);
    }
}

static void run_tile(lanes_job *job, int64_t row, int64_t first) {
    const st_rolling_job *rolling = &job->moving->rolling;
    const int64_t cols = rolling->request.cols, count = st_rolling_min(TILE, cols - first), origin = first - job->before;
    const int64_t start = st_rolling_max(origin, 0), end = st_rolling_min(first + count + job->after, cols);
    const size_t windows = st_round_up((size_t)count, ST_LANE_STEP), padded = windows + st_round_up(job->windows.length, ST_LANE_STEP);
    ST_INVARIANT(start <= end && (size_t)(end - origin) <= padded && padded <= TILE + MAX_LENGTH);
    double x[TILE + MAX_LENGTH], results[TILE];
    for (int64_t i = 0; i < start - origin; i++) x[i] = (double)NAN;
    load_doubles(rolling, st_rolling_input(rolling, row, start), end - start, x + (start - origin));
    for (size_t i = (size_t)(end - origin); i < padded; i++) x[i] = (double)NAN;
    if (job->limit != 0) {
        if (job->kernels->reaches(x, padded, job->limit)) atomic_store(&job->declines, 1);
        return;
    }
    job->kernel(&job->windows, x, windows, results);
    store_doubles(rolling, results, count, st_rolling_output(rolling, 0, row, first));
}

static void run_item(void *argument, int64_t item, int32_t worker) {
    lanes_job *job = argument;
    const int64_t rows = job->moving->rolling.request.rows;
    const int64_t end = st_rolling_min((item + 1) * job->tiles_per_item, rows * job->tiles_per_row);
    (void)worker;
    for (int64_t tile = item * job->tiles_per_item; tile < end && !atomic_load(&job->declines); tile++) {
        if (st_rolling_is_transposed(&job->moving->rolling)) /* neighboring rows share their cache lines */
            run_tile(job, tile % rows, tile / rows * TILE);
        else
            run_tile(job, tile / job->tiles_per_row, tile % job->tiles_per_row * TILE);
    }
}

/* ---- Networks. Both are those of the next power of two, without the comparators that would touch its padding of +inf ---- */

static void add_comparator(st_lane_network *network, size_t low, size_t high) {
    ST_INVARIANT(network->count < ST_MAX_LANE_PAIRS && low < high && high < ST_MAX_LANE_MAD);
    network->pairs[network->count].low = (uint8_t)low;
    network->pairs[network->count++].high = (uint8_t)high;
}

/* Batcher's odd-even merge sort, which has 191 comparators for 32 numbers. */
static void build_sort(size_t length, st_lane_network *network) {
    for (size_t run = 1; run < length; run *= 2)
        for (size_t distance = run; distance > 0; distance /= 2)
            for (size_t low = 0; low + distance < length; low++) {
                const int is_within_merge = (low ^ (low + distance)) < 2 * run;
                if (is_within_merge && (distance == run || (low & distance) != 0)) add_comparator(network, low, low + distance);
            }
}

static void build_bitonic_merge(size_t length, st_lane_network *network) {
    for (size_t distance = ST_MAX_LANE_MAD / 2; distance > 0; distance /= 2)
        for (size_t low = 0; low + distance < length; low++)
            if ((low & distance) == 0) add_comparator(network, low, low + distance);
}

/* ---- The call ---- */

/* The magnitude that lanes cannot take, or 0. Differences of floats must be finite. */
static double limit_of(const st_moving_job *job) {
    if (st_is_float(job->rolling.request.dtype)) return job->statistic == &st_mad_statistic ? 0x1p1021 : 0;
    return job->rolling.size < 8 ? 0 : st_inexact_magnitude(job);
}

static const st_lane_kernels *kernels_of(const st_moving_job *job) {
    return ST_FOR_ISA(job->rolling.resources->isa, &st_lane_kernels_portable, &st_lane_kernels_portable, &st_lane_kernels_avx2,
                      &st_lane_kernels_avx2);
}

int st_suits_lanes(const st_moving_job *job, int64_t window, int64_t cols) {
    const int64_t lanes = (int64_t)kernels_of(job)->lanes;
    (void)cols;
    if (job->statistic == &st_rank_statistic) return window <= lanes * RANKED_PER_LANE;
    return job->statistic == &st_mad_statistic && window <= lanes * DEVIATED_PER_LANE;
}

st_status st_moving_lanes(const st_moving_job *moving) {
    const st_rolling_job *rolling = &moving->rolling;
    const st_lane_kernels *kernels = kernels_of(moving);
    const int64_t before = st_rolling_min(moving->bounds.before, rolling->request.cols);
    const int64_t after = st_rolling_min(moving->bounds.after, rolling->request.cols - 1);
    const size_t length = (size_t)(before + 1 + after);
    lanes_job job = {.moving = moving,
                     .kernels = kernels,
                     .kernel = kernels->ranks,
                     .windows = {.length = length,
                                 .min_count = rolling->request.min_count,
                                 .own = st_min((size_t)before, length - 1), /* a window may end before its column */
                                 .upper_share = st_upper_share(moving),
                                 .descending = moving->descending,
                                 .as_fraction = moving->as_fraction,
                                 .scale = moving->scale},
                     .before = before,
                     .after = after,
                     .limit = limit_of(moving),
                     .tiles_per_row = st_rolling_parts(rolling->request.cols, TILE),
                     .tiles_per_item = ITEM_WINDOWS / st_rolling_min(rolling->request.cols, TILE)};
    if (moving->statistic == &st_mad_statistic) {
        job.kernel = kernels->mads;
        build_sort(length, &job.windows.sort);
        build_bitonic_merge(length, &job.windows.merge);
    }
    const int64_t items = st_rolling_parts(rolling->request.rows * job.tiles_per_row, job.tiles_per_item);
    st_pool *pool = rolling->resources->pool;
    /* A quick first pass, so that an infinity near the end does not waste all results. */
    if (job.limit != 0 && !st_pool_run_stoppable(pool, rolling->request.threads, items, run_item, &job)) return st_stopped();
    if (job.declines) return ST_UNFINISHED;
    job.limit = 0;
    return st_pool_run_stoppable(pool, rolling->request.threads, items, run_item, &job) ? ST_OK : st_stopped();
}
