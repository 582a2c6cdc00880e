/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * tree_windows.c - rolling quantiles by the merge tree of tree_lanes.inc. This file cuts the rows into tiles, and moves them to and from
 * the SIMD lanes. The lanes of a tile are either consecutive segments of one row, or the same segment of consecutive rows.
 */
#include <string.h>

#include "base/dispatch.h"
#include "base/fail.h"
#include "base/fast_paths.h"
#include "base/invariant.h"
#include "cpu/quantiles/quantile_kernels.h"
#include "engine/scratch.h"
#include "rank/element_number.h"
#include "rank/order.h"
#include "rank/quantile_math.h"
#include "rolling/sorted_block.h"
#include "rolling/tree_kernels.h"

/*
 * A lane has about MIN_SEGMENT windows, and at least MIN_GROUPS groups. A thread takes about ITEM_WINDOWS at a time. Up to SERIAL_ITEMS are
 * done before another thread wakes.
 */
enum { MIN_SEGMENT = 128, MIN_GROUPS = 3, ITEM_WINDOWS = 1 << 12, SERIAL_ITEMS = 4 };

/*
 * A tile starts by building the trees of one group, at this many positions in the time of a step, and has a fixed cost in steps besides.
 * Each layout reads memory in order for one kind of matrix, so lanes that are rows may take these multiples of the other layout's steps.
 * All four were set by hand; the CPU and the command are unknown. The times in window_methods.c were fitted with them.
 */
static const double BUILT_POSITIONS_PER_STEP = 3, STEPS_PER_TILE = 16, MAX_STEPS_IF_TRANSPOSED = 1.5, MAX_STEPS_OTHERWISE = 0.9;

typedef struct tiling {
    int is_across;   /* whether the lanes are rows */
    int64_t segment; /* the most windows of a lane */
    int64_t rows, cols, per_row, total;
    int is_aligned; /* whether tiles start at cache lines of the output, which shortens the first of a row */
    st_tree_work work;
} tiling;

typedef struct planned_quantile {
    st_tree_quantile tree;
    double full_weight, shared_weight; /* of full windows; and of all that interpolate, or ST_WEIGHTS_DIFFER */
} planned_quantile;

typedef struct tree_job {
    const st_rolling_job *rolling;
    const st_tree_kernels *kernels;
    st_tree_kernel *kernel;
    st_dtype dtype; /* of the lanes' elements. Bytes are widened */
    int64_t size, result_size, lanes, group;
    int64_t first, end; /* the columns whose windows have at least min_count positions */
    tiling tiles;
    int64_t tiles_per_item;
    planned_quantile *quantiles;
    char *scratch;
    uint64_t worker_bytes;
} tree_job;

/* The windows of the columns [first, end) in `rows` rows, and a worker's memory. */
typedef struct tile {
    int64_t row, rows, first, end;
    st_tree_tile lanes;
    char *results; /* in the order of the lanes */
    char *staged;  /* elements or results in the order of a row */
} tile;

/* ---- Planning ---- */

static tiling cut_tiles(const tree_job *job, int is_across) {
    const int64_t windows = job->end - job->first, segments = is_across ? 1 : job->lanes;
    /* An odd number of groups spreads the lanes over the cache sets. */
    const int64_t longest = job->group * (st_rolling_max(MIN_SEGMENT / job->group, MIN_GROUPS) | 1);
    const int64_t segment = st_rolling_min(longest, st_rolling_parts(windows, segments * job->group) * job->group);
    tiling tiles = {.is_across = is_across, .segment = segment, .rows = job->lanes / segments, .cols = segments * segment};
    const int64_t bands = st_rolling_parts(job->rolling->request.rows, tiles.rows);
    tiles.is_aligned = !is_across && windows > 3 * tiles.cols && job->rolling->request.value_col_stride == 1;
    tiles.per_row = st_rolling_parts(windows + (tiles.is_aligned ? 64 / job->rolling->result_size - 1 : 0), tiles.cols);
    tiles.total = tiles.per_row * bands;
    const int64_t truncated =
        st_rolling_min((job->first < job->rolling->before) + (job->end + job->rolling->after > job->rolling->request.cols), tiles.per_row);
    const int64_t steps = st_rolling_parts(windows, segments * job->group) * job->group;
    tiles.work = (st_tree_work){.steps = (double)bands * (double)steps, .tiles = (double)tiles.total, .group = (double)job->group};
    tiles.work.truncated = (double)bands * (double)(truncated * segment);
    tiles.work.is_across = is_across;
    return tiles;
}

/* Truncated windows need more ranks, so their steps count twice. */
static double weighted_steps(st_tree_work work) {
    return work.steps + work.truncated + work.tiles * (work.group / BUILT_POSITIONS_PER_STEP + STEPS_PER_TILE);
}

/* Returns 0 if the tree cannot serve the job. */
static int plan_job(const st_rolling_job *rolling, tree_job *job) {
    const st_rolling_request *request = &rolling->request;
    const st_tree_kernels *kernels = ST_FOR_ISA(rolling->resources->isa, (const st_tree_kernels *)NULL, &st_tree_kernels_simd128,
                                                &st_tree_kernels_avx2, &st_tree_kernels_avx512);
    if (kernels == NULL || rolling->window < ST_MIN_TREE_WINDOW || rolling->window > ST_MAX_TREE_WINDOW) return 0;
    *job = (tree_job){.rolling = rolling,
                      .kernels = kernels,
                      .dtype = rolling->size == 1 ? ST_I16 : request->dtype,
                      .size = st_rolling_max(rolling->size, 2),
                      .result_size = st_rolling_max(rolling->result_size, 2),
                      .group = (int64_t)1 << (63 - __builtin_clzll((uint64_t)rolling->window + 1)),
                      .first = st_rolling_max(request->min_count - 1 - rolling->after, 0),
                      .end = st_rolling_min(request->cols - request->min_count + rolling->before + 1, request->cols)};
    job->lanes = (int64_t)kernels->vector_bytes / job->size;
    if (job->size == 8)
        job->kernel = job->dtype == ST_F64 ? kernels->of_doubles : kernels->of_64_bit_integers;
    else
        job->kernel = job->size == 4 ? kernels->of_32_bits : kernels->of_16_bits;
    job->tiles = cut_tiles(job, 0);
    if (rolling->size == 1 || request->rows == 1) return 1;
    const tiling across = cut_tiles(job, 1);
    const double max_multiple = st_rolling_is_transposed(rolling) ? MAX_STEPS_IF_TRANSPOSED : MAX_STEPS_OTHERWISE;
    if (weighted_steps(across.work) < weighted_steps(job->tiles.work) * max_multiple) job->tiles = across;
    return 1;
}

static void plan_quantile(const st_rolling_job *job, double q, int16_t *places, double *weights, planned_quantile *planned) {
    const int64_t window = job->window, share = (int64_t)(q > 0 && q < 1 ? q * (1 << ST_SHARE_BITS) : (q >= 1) << ST_SHARE_BITS);
    const int64_t max_missing = window - job->request.min_count;
    int64_t least = window, greatest = 0;
    double shared = 0;
    int is_central = 1;
    for (int64_t missing = 0; missing <= max_missing; missing++) {
        int64_t below, above;
        st_quantile_place_unchecked(job->request.method, q, window - missing, &below, &above, &weights[missing]);
        places[missing] = (int16_t)(below + above);
        is_central &= places[missing] == places[0] - missing;
        /* Of any run of missing elements, the share that becomes the least key is rounded down or up. */
        least = st_rolling_min(least, below + (missing * share >> ST_SHARE_BITS));
        greatest = st_rolling_max(greatest, above + ((missing * share + (1 << ST_SHARE_BITS) - 1) >> ST_SHARE_BITS));
        if (weights[missing] != 0) shared = shared == 0 || shared == weights[missing] ? weights[missing] : ST_WEIGHTS_DIFFER;
    }
    /* pandas' formula may change an element even if the other one is the same. */
    if (job->rounds_as_pandas && shared != 0) shared = ST_WEIGHTS_DIFFER;
    *planned = (planned_quantile){.tree = {.full = {(size_t)places[0] / 2, (size_t)places[0] % 2 + 1},
                                           .padded = {(size_t)least, (size_t)st_rolling_min(greatest - least + 1, ST_MAX_TREE_RANKS)},
                                           .low_share = (int32_t)share,
                                           .places = places,
                                           .max_missing = max_missing,
                                           .is_central = is_central,
                                           .weights = shared == ST_WEIGHTS_DIFFER ? weights : NULL},
                                  .full_weight = weights[0],
                                  .shared_weight = shared};
    ST_INVARIANT(greatest - least < ST_MAX_TREE_RANKS || !(q >= 0 && q <= 1)); /* another thread may change q */
    for (int64_t missing = 0; missing <= window; missing++) {
        places[missing] = (int16_t)(missing <= max_missing ? places[missing] - 2 * least : ST_NO_PLACE);
        if (missing > max_missing) weights[missing] = 0;
    }
}

static uint64_t lay_out(const tree_job *job, char *base, tile *part) {
    const int64_t vector = (int64_t)job->kernels->vector_bytes, segment = job->tiles.segment, positions = segment + job->rolling->window;
    st_tree_tile *lanes = &part->lanes;
    uint64_t used = 64; /* the position before the first */
    lanes->elements = st_rolling_reserve(base, &used, (positions + job->group) * vector);
    lanes->trees = st_rolling_reserve(base, &used, (int64_t)st_tree_vectors((size_t)job->group) * vector);
    lanes->ranked[0] = st_rolling_reserve(base, &used, segment * vector);
    lanes->ranked[1] = st_rolling_reserve(base, &used, segment * vector);
    part->results = st_rolling_reserve(base, &used, segment * job->lanes * job->result_size);
    lanes->missing = st_rolling_reserve(base, &used, positions * vector);
    lanes->lows = st_rolling_reserve(base, &used, positions * vector);
    for (int i = 2; i < ST_MAX_TREE_RANKS; i++) lanes->ranked[i] = st_rolling_reserve(base, &used, segment * vector);
    lanes->weights = st_rolling_reserve(base, &used, segment * job->lanes * 8);
    part->staged = st_rolling_reserve(base, &used, (segment * job->lanes + job->rolling->window) * job->result_size);
    return used;
}

/* ---- Moving elements ---- */

/* A matrix of lanes and their positions. Strides are in elements. */
typedef struct lane_matrix {
    char *data;
    int64_t lane_stride, stride;
} lane_matrix;

static void copy_matrix(const tree_job *job, int64_t size, int64_t lanes, int64_t count, lane_matrix from, lane_matrix to) {
    const st_quantile_kernels *kernels = st_quantile_kernels_for(job->rolling->resources->isa);
    const int size_class = st_size_class((size_t)size);
    if (from.stride == 1 && to.lane_stride == 1) {
        kernels->transpose[size_class](from.data, (ptrdiff_t)from.lane_stride, (size_t)lanes, (size_t)count, to.data, (ptrdiff_t)to.stride);
    } else if (from.lane_stride == 1 && to.stride == 1) {
        kernels->transpose[size_class](from.data, (ptrdiff_t)from.stride, (size_t)count, (size_t)lanes, to.data, (ptrdiff_t)to.lane_stride);
    } else if (from.lane_stride == 1 && to.lane_stride == 1 && lanes == job->lanes) {
        job->kernels->copy_runs(from.data, (ptrdiff_t)(from.stride * size), (size_t)count, (size_t)(size / job->size), to.data,
                                (ptrdiff_t)(to.stride * size));
    } else {
        for (int64_t i = 0; i < lanes; i++)
            st_rolling_copy(size, count, from.data + i * from.lane_stride * size, from.stride, to.data + i * to.lane_stride * size,
                            to.stride);
    }
}

static lane_matrix input_at(const st_rolling_job *job, int64_t row, int64_t col) {
    return (lane_matrix){(char *)(uintptr_t)st_rolling_input(job, row, col), job->request.row_stride, job->request.col_stride};
}

static void widen_bytes(int is_signed, const char *restrict from, int64_t stride, int64_t count, int16_t *restrict to) {
    const int offset = is_signed ? 128 : 0;
    for (int64_t i = 0; i < count; i++) to[i] = (int16_t)(((uint8_t)from[i * stride] ^ offset) - offset);
}

static void narrow_to_bytes(const int16_t *restrict from, int64_t count, uint8_t *restrict to, int64_t stride) {
    for (int64_t i = 0; i < count; i++) to[i * stride] = (uint8_t)from[i];
}

/* Positions outside the row, and idle lanes, become 0. */
static void load_tile(const tree_job *job, const tile *part) {
    const st_rolling_job *rolling = job->rolling;
    const st_tree_tile *lanes = &part->lanes;
    const int64_t size = job->size, positions = (int64_t)(lanes->count + lanes->window - 1);
    const int64_t length = (job->lanes - 1) * lanes->lane_step + positions, start = st_rolling_max(lanes->origin, 0);
    const int64_t count = st_rolling_min(lanes->origin + length, lanes->cols) - start, skipped = start - lanes->origin;
    lane_matrix from = input_at(rolling, part->row, start), to = {lanes->elements, 1, job->lanes};
    if (job->tiles.is_across) {
        if (count < length || part->rows < job->lanes) memset(to.data, 0, (size_t)(positions * job->lanes * size));
        to.data += skipped * job->lanes * size;
        copy_matrix(job, size, part->rows, count, from, to);
        return;
    }
    if (count < length || from.stride != 1 || rolling->size < size) {
        char *staged = part->staged + skipped * size;
        memset(part->staged, 0, (size_t)(skipped * size));
        memset(staged + count * size, 0, (size_t)((length - skipped - count) * size));
        if (rolling->size < size)
            widen_bytes(rolling->request.dtype == ST_I8, from.data, from.stride, count, (void *)staged);
        else
            st_rolling_copy(size, count, from.data, from.stride, staged, 1);
        from.data = part->staged;
    }
    copy_matrix(job, size, job->lanes, positions, (lane_matrix){from.data, lanes->lane_step, 1}, to);
}

/* Segments are too many streams of stores for the hardware to prefetch. Their lines arrive while the tree runs. */
static void prefetch_output(const tree_job *job, const tile *part, int64_t quantile) {
    const st_rolling_job *rolling = job->rolling;
    const int64_t bytes = rolling->request.value_col_stride == 1 ? (part->end - part->first) * rolling->result_size : 0;
    for (int64_t row = part->row; row < part->row + part->rows; row++) {
        const char *to = st_rolling_output(rolling, quantile, row, part->first);
        for (int64_t at = 0; at < bytes; at += 64) __builtin_prefetch(to + at, 0, 2);
    }
}

static void store_tile(const tree_job *job, const tile *part, int64_t quantile, lane_matrix results) {
    const st_rolling_job *rolling = job->rolling;
    const int64_t size = job->result_size, count = (int64_t)part->lanes.count, windows = part->end - part->first;
    const int64_t stride = rolling->request.value_col_stride;
    char *to = st_rolling_output(rolling, quantile, part->row, part->first);
    if (job->tiles.is_across) {
        copy_matrix(job, size, part->rows, count, results, (lane_matrix){to, rolling->request.value_row_stride, stride});
        return;
    }
    /* Vectors that straddle cache lines would take longer to store than a second copy. */
    const int is_direct =
        (uintptr_t)to % job->kernels->vector_bytes == 0 && stride == 1 && windows == count * job->lanes && rolling->result_size == size;
    copy_matrix(job, size, job->lanes, count, results, (lane_matrix){is_direct ? to : part->staged, count, 1});
    if (rolling->result_size < size)
        narrow_to_bytes((const void *)part->staged, windows, (void *)to, stride);
    else if (!is_direct)
        st_rolling_copy(size, windows, part->staged, 1, to, stride);
}

/* Writes NaN to the columns [first, end) of the tile's rows. Integer results stay as they are. */
static void clear_columns(const tree_job *job, const tile *part, int64_t first, int64_t end) {
    const st_rolling_job *rolling = job->rolling;
    const st_rolling_request *request = &rolling->request;
    const int is_down = part->rows > 1 && request->value_row_stride < request->value_col_stride;
    for (int64_t i = 0; i < request->count && first < end && st_is_float(rolling->result); i++) {
        for (int64_t col = first; is_down && col < end; col++)
            st_rolling_clear(rolling, st_rolling_output(rolling, i, part->row, col), request->value_row_stride, part->rows);
        for (int64_t row = part->row; !is_down && row < part->row + part->rows; row++)
            st_rolling_clear(rolling, st_rolling_output(rolling, i, row, first), request->value_col_stride, end - first);
    }
}

/* ---- The job ---- */

static void run_tile(const tree_job *job, tile *part) {
    const st_rolling_job *rolling = job->rolling;
    st_tree_tile *lanes = &part->lanes;
    const int64_t windows = part->end - part->first, count = job->tiles.is_across ? windows : st_rolling_parts(windows, job->lanes);
    lanes->count = (size_t)count;
    lanes->lane_step = job->tiles.is_across ? 0 : count;
    lanes->origin = part->first - rolling->before;
    lanes->is_truncated = lanes->origin < 0 || part->end + rolling->after > lanes->cols;
    for (int64_t i = 0; i < rolling->request.count; i++) {
        const planned_quantile *quantile = &job->quantiles[i];
        load_tile(job, part);
        prefetch_output(job, part, i);
        const double weight = job->kernel(lanes, &quantile->tree) ? quantile->shared_weight : quantile->full_weight;
        lane_matrix results = {lanes->ranked[0], 1, job->lanes};
        if (weight != 0 || rolling->result != rolling->request.dtype) {
            const st_window_pairs pairs = {job->dtype, lanes->ranked[0], lanes->ranked[1], weight, lanes->weights};
            st_interpolate_windows(rolling, pairs, (size_t)(count * job->lanes), part->results);
            results.data = part->results;
        }
        store_tile(job, part, i, results);
    }
}

/* Whether other methods have finished the tile. If they have finished its start, that is left out. */
static int skip_finished(const st_rolling_job *job, tile *part) {
    int64_t first = part->end;
    for (int64_t row = part->row; row < part->row + part->rows && first > part->first; row++)
        first = st_rolling_skip(job, row, part->first, first, 1);
    part->first = first;
    return first == part->end;
}

/* Tiles are numbered in memory order. The first and the last of a row also clear the windows that are too short. */
static void run_item(void *argument, int64_t item, int32_t worker) {
    const tree_job *job = argument;
    const st_rolling_job *rolling = job->rolling;
    const tiling *tiles = &job->tiles;
    const int is_transposed = st_rolling_is_transposed(rolling);
    const int is_unsigned = job->dtype == ST_U16 || job->dtype == ST_U32 || job->dtype == ST_U64;
    const int64_t bands = tiles->total / tiles->per_row, end = st_rolling_min((item + 1) * job->tiles_per_item, tiles->total);
    tile part = {.lanes = {.window = (size_t)rolling->window,
                           .group = (size_t)job->group,
                           .flip = is_unsigned ? (uint64_t)1 << (8 * job->size - 1) : 0,
                           .infinity = st_is_float(job->dtype) ? st_order_of(job->dtype, 0, ST_NAN_GREATEST).infinity : 0,
                           .cols = rolling->request.cols}};
    lay_out(job, job->scratch + (uint64_t)worker * job->worker_bytes, &part);
    for (int64_t number = item * job->tiles_per_item; number < end; number++) {
        part.row = (is_transposed ? number % bands : number / tiles->per_row) * tiles->rows;
        part.rows = st_rolling_min(tiles->rows, rolling->request.rows - part.row);
        const int64_t place = is_transposed ? number / bands : number % tiles->per_row;
        const int64_t misalignment = (int64_t)((uintptr_t)st_rolling_output(rolling, 0, part.row, job->first) % 64) / rolling->result_size;
        const int64_t start = job->first + place * tiles->cols - (tiles->is_aligned ? misalignment : 0);
        part.first = st_rolling_max(start, job->first);
        part.end = st_rolling_min(start + tiles->cols, job->end);
        if (place == 0) clear_columns(job, &part, 0, job->first);
        if (place == tiles->per_row - 1) clear_columns(job, &part, job->end, rolling->request.cols);
        if (part.first < part.end && !skip_finished(rolling, &part)) run_tile(job, &part);
    }
}

int st_rolling_tree_work(const st_rolling_job *rolling, st_tree_work *work) {
    tree_job job;
    if (!plan_job(rolling, &job)) return 0;
    *work = job.tiles.work;
    return 1;
}

st_status st_rolling_tree_windows(const st_rolling_job *rolling) {
    ST_NOTE_PATH("rolling/tree");
    st_context *context = st_context_of(rolling->resources);
    tree_job job;
    if (!plan_job(rolling, &job)) return ST_UNFINISHED;
    job.tiles_per_item = st_rolling_parts(ITEM_WINDOWS, job.tiles.rows * job.tiles.cols);
    job.worker_bytes = lay_out(&job, NULL, &(tile){0});
    const int64_t items = st_rolling_parts(job.tiles.total, job.tiles_per_item), count = rolling->request.count,
                  entries = rolling->window + 1;
    const int32_t workers = items <= SERIAL_ITEMS ? 1 : (int32_t)st_rolling_min(rolling->request.threads, items);
    const double quantile_bytes = (double)entries * (sizeof(double) + sizeof(int16_t)) + sizeof *job.quantiles;
    const double bytes = 63 + (double)job.worker_bytes * workers + (double)count * quantile_bytes;
    char *memory = bytes < (double)PTRDIFF_MAX ? st_scratch_acquire(context, (size_t)bytes) : NULL;
    if (memory == NULL) return st_fail(ST_E_MEMORY, "no memory for %.0f bytes of scratch; use fewer threads", bytes);
    job.scratch = memory + (0 - (uintptr_t)memory) % 64;
    job.quantiles = (void *)(job.scratch + job.worker_bytes * (uint64_t)workers);
    double *weights = (void *)(job.quantiles + count);
    int16_t *places = (void *)(weights + count * entries);
    for (int64_t i = 0; i < count; i++)
        plan_quantile(rolling, rolling->q[i], places + i * entries, weights + i * entries, &job.quantiles[i]);
    const int is_done = st_pool_run_stoppable(rolling->resources->pool, workers, items, run_item, &job);
    st_scratch_release(context, memory);
    return is_done ? ST_OK : st_stopped();
}
