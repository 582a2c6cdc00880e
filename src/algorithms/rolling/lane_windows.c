/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * lane_windows.c - ranks and deviations of short windows of one size. A tile of the row is converted to doubles, with NaN beyond its ends.
 *
 * For ranks, consecutive windows take consecutive SIMD lanes, so a vector loaded at offset i holds element i of each. For windows of 3:
 *
 *     tile      NaN NaN  5   2   7   4
 *     offset 0  NaN NaN  5   2
 *     offset 1  NaN  5   2   7
 *     offset 2   5   2   7   4        the ranked elements
 *     ranks      1   1   3   2        1 + the smaller elements above each
 *
 * So do the shortest deviations. For others, each lane takes a segment of the tile, and keeps its window sorted. One pass without branches
 * exchanges an element, and half a pass finds the deviation. No deviation is ever sorted.
 */
#include <math.h>
#include <stdatomic.h>

#include "base/dispatch.h"
#include "base/fail.h"
#include "base/fast_paths.h"
#include "base/invariant.h"
#include "base/min_max.h"
#include "base/widen_half.h"
#include "cpu/quantiles/quantile_kernels.h"
#include "engine/scratch.h"
#include "rank/element_number.h"
#include "rolling/lane_kernels.h"
#include "rolling/moving_job.h"

enum {
    TILE = 256,            /* the windows of a tile of ranks. Its cache lines stay in L1 for the next row, if rows are adjacent */
    ITEM_WINDOWS = 1 << 13 /* about how many windows a thread takes at a time */
};

/* A lane starts its segment by sorting a window, so the segment must be long enough to repay that. */
enum {
    MIN_SEGMENT = 56,   /* the fewest windows of a segment */
    SEGMENT_WINDOWS = 3 /* the same in window lengths */
};

enum { CACHE_LINE = 64, DOUBLES_PER_LINE = CACHE_LINE / sizeof(double) };

typedef struct lanes_job {
    const st_moving_job *moving;
    const st_lane_kernels *kernels;
    st_lane_windows windows;
    int64_t before, after; /* the reach of a window, cut to the length of a row */
    double limit;          /* not 0: the pass only looks for a magnitude that reaches it */
    int declines_nan;
    int64_t tile, tiles_per_row, tiles_per_item;
    char *scratch;
    uint64_t worker_bytes;
    atomic_int declines;
} lanes_job;

/* One worker's scratch memory. */
typedef struct buffers {
    double *x, *results;
    double *segments, *sorted; /* one vector for each position */
} buffers;

static uint64_t lay_out(const lanes_job *job, char *base, buffers *own) {
    const int64_t lanes = (int64_t)job->kernels->lanes;
    const int64_t length = (int64_t)job->windows.length;
    const int64_t bytes = (job->tile + length + 2 * ST_LANE_STEP) * (int64_t)sizeof(double);
    uint64_t used = 0;

    own->x = st_rolling_reserve(base, &used, bytes);
    own->results = st_rolling_reserve(base, &used, bytes);
    if (job->moving->statistic != &st_mad_statistic) return used;

    own->segments = st_rolling_reserve(base, &used, bytes + length * lanes * (int64_t)sizeof(double));
    own->sorted = st_rolling_reserve(base, &used, (length + 2) * lanes * (int64_t)sizeof(double));
    return used;
}

/* ---- Tiles ---- */

/* Not inlined, because vectorized loops would nearly double the code of this file. */
static __attribute__((noinline)) double widen_half(st_dtype dtype, uint16_t bits) {
    return dtype == ST_F16 ? st_widen_float16(bits) : st_widen_bfloat16(bits);
}

static void load_doubles(const st_rolling_job *job, const char *from, int64_t count, void *packed, double *to) {
    const st_dtype dtype = job->request.dtype;
    const int64_t stride = job->request.col_stride;
    if (dtype == ST_F64) {
        st_rolling_copy(job->size, count, from, stride, to, 1);
    } else if (dtype == ST_F32) {
        for (int64_t i = 0; i < count; i++) to[i] = (double)((const float *)(const void *)from)[i * stride];
    } else if (st_is_float(dtype)) {
        for (int64_t i = 0; i < count; i++) to[i] = widen_half(dtype, ((const uint16_t *)(const void *)from)[i * stride]);
    } else {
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

/* Transposes the tile so that each lane has one segment, finds the deviations, and transposes the results back. */
static void deviate_segments(const lanes_job *job, const buffers *own, size_t windows) {
    const st_quantile_kernels *kernels = st_quantile_kernels_for(job->moving->rolling.resources->isa);
    const size_t lanes = job->kernels->lanes;
    const size_t segment = windows / lanes;
    const int doubles = st_size_class(sizeof(double));

    kernels->transpose[doubles](own->x, (ptrdiff_t)segment, lanes, segment + job->windows.length - 1, own->segments, (ptrdiff_t)lanes);
    job->kernels->mads(&job->windows, own->segments, segment, own->sorted);
    kernels->transpose[doubles](own->segments, (ptrdiff_t)lanes, segment, lanes, own->results, (ptrdiff_t)segment);
}

static void run_tile(lanes_job *job, const buffers *own, int64_t row, int64_t first) {
    const st_rolling_job *rolling = &job->moving->rolling;
    const int64_t cols = rolling->request.cols;
    const int64_t count = st_rolling_min(job->tile, cols - first);
    const int64_t origin = first - job->before;
    const int64_t start = st_rolling_max(origin, 0);
    const int64_t end = st_rolling_min(first + count + job->after, cols);
    const size_t windows = st_round_up((size_t)count, ST_LANE_STEP);
    const size_t padded = windows + st_round_up(job->windows.length, ST_LANE_STEP);
    ST_INVARIANT(start <= end && (size_t)(end - origin) <= padded);

    /* Convert the tile to doubles. Positions outside the row are NaN, or 0 in the checking pass, in which NaN may decline the job. */
    double *const x = own->x;
    const double outside = job->limit != 0 ? 0 : (double)NAN;
    for (int64_t i = 0; i < start - origin; i++) x[i] = outside;
    load_doubles(rolling, st_rolling_input(rolling, row, start), end - start, own->results, x + (start - origin));
    for (size_t i = (size_t)(end - origin); i < padded; i++) x[i] = outside;

    /* The checking pass computes no results. */
    if (job->limit != 0) {
        if (job->kernels->reaches(x, padded, job->limit, job->declines_nan)) atomic_store(&job->declines, 1);
        return;
    }

    if (job->moving->statistic == &st_rank_statistic)
        job->kernels->ranks(&job->windows, x, windows, own->results);
    else if (job->windows.length <= ST_MAX_SHORT_MAD)
        job->kernels->short_mads(&job->windows, x, windows, own->results);
    else
        deviate_segments(job, own, windows);

    store_doubles(rolling, own->results, count, st_rolling_output(rolling, 0, row, first));
}

static void run_item(void *argument, int64_t item, int32_t worker) {
    lanes_job *job = argument;
    const int64_t rows = job->moving->rolling.request.rows;
    const int64_t end = st_rolling_min((item + 1) * job->tiles_per_item, rows * job->tiles_per_row);
    buffers own = {0};
    lay_out(job, job->scratch + (uint64_t)worker * job->worker_bytes, &own);

    for (int64_t tile = item * job->tiles_per_item; tile < end && !atomic_load(&job->declines); tile++) {
        if (st_rolling_is_transposed(&job->moving->rolling)) /* neighboring rows share their cache lines */
            run_tile(job, &own, tile % rows, tile / rows * job->tile);
        else
            run_tile(job, &own, tile / job->tiles_per_row, tile % job->tiles_per_row * job->tile);
    }
}

/* ---- The call ---- */

/* Deviations subtract floats, and the differences must be finite. They are for magnitudes below this limit. */
static const double MAX_DEVIATED_MAGNITUDE = 0x1p1021;

/* Returns the least magnitude that lanes cannot take, or 0 if they take any. */
static double limit_of(const st_moving_job *job) {
    if (st_is_float(job->rolling.request.dtype)) return job->statistic == &st_mad_statistic ? MAX_DEVIATED_MAGNITUDE : 0;
    return job->rolling.size < 8 ? 0 : st_inexact_magnitude(job);
}

static const st_lane_kernels *kernels_of(const st_moving_job *job) {
    return ST_FOR_ISA(job->rolling.resources->isa, &st_lane_kernels_portable, &st_lane_kernels_simd128, &st_lane_kernels_avx2,
                      &st_lane_kernels_avx512);
}

static st_status run_passes(lanes_job *job, int32_t workers, int64_t items) {
    st_pool *pool = job->moving->rolling.resources->pool;
    /* A quick first pass, so that an infinity near the end does not waste all results. */
    if (job->limit != 0 && !st_pool_run_stoppable(pool, workers, items, run_item, job)) return st_stopped();
    if (job->declines) return ST_UNFINISHED;

    ST_NOTE_PATH(job->moving->statistic == &st_rank_statistic ? "rolling/lane_ranks" : "rolling/lane_mads");
    job->limit = 0;
    return st_pool_run_stoppable(pool, workers, items, run_item, job) ? ST_OK : st_stopped();
}

st_status st_moving_lanes(const st_moving_job *moving) {
    const st_rolling_job *rolling = &moving->rolling;
    const st_lane_kernels *kernels = kernels_of(moving);
    const int64_t before = st_rolling_min(moving->bounds.before, rolling->request.cols);
    const int64_t after = st_rolling_min(moving->bounds.after, rolling->request.cols - 1);
    const size_t length = (size_t)(before + 1 + after);

    lanes_job job = {.moving = moving,
                     .kernels = kernels,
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
                     .declines_nan = moving->lanes_decline_nan,
                     .tile = TILE};

    if (moving->statistic == &st_mad_statistic) /* an odd number of cache lines for each segment */
        job.tile = (int64_t)kernels->lanes * DOUBLES_PER_LINE *
                   (st_rolling_max(MIN_SEGMENT, SEGMENT_WINDOWS * (int64_t)length) / DOUBLES_PER_LINE | 1);
    job.tile = st_rolling_min(job.tile, rolling->request.cols);

    job.tiles_per_row = st_rolling_parts(rolling->request.cols, job.tile);
    job.tiles_per_item = st_rolling_parts(ITEM_WINDOWS, job.tile);
    job.worker_bytes = lay_out(&job, NULL, &(buffers){0});

    const int64_t items = st_rolling_parts(rolling->request.rows * job.tiles_per_row, job.tiles_per_item);
    const int32_t workers = (int32_t)st_rolling_min(rolling->request.threads, items);
    const size_t bytes = (size_t)job.worker_bytes * (size_t)workers + (CACHE_LINE - 1);
    char *memory = st_scratch_acquire(st_context_of(rolling->resources), bytes);
    if (memory == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu bytes of scratch; use fewer threads", bytes);
    job.scratch = memory + (0 - (uintptr_t)memory) % CACHE_LINE;

    const st_status status = run_passes(&job, workers, items);
    st_scratch_release(st_context_of(rolling->resources), memory);
    return status;
}
