/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * window_methods.c - which method serves which windows. All methods give the same bits.
 *
 * Quantiles in windows of one size go to the tree, the networks or sorted blocks, whichever has the least estimated time. Two more methods
 * are faster on some data. Their time grows with a share that a sample of each tile shows, so the estimates give the greatest share at
 * which they still win. run_methods lists all methods.
 */
#include <math.h>
#include <string.h>

#include "base/dispatch.h"
#include "base/memory.h"
#include "base/method_switches.h"
#include "cpu/quantiles/quantile_kernels.h"
#include "rank/element_number.h"
#include "rolling/moving_job.h"
#include "rolling/sampled_tiles.h"

/*
 * Nanoseconds for each unit of work, as fitted on one thread of an AMD EPYC (Zen 3). ST_CPU_DISABLE selects the lower instruction sets:
 *     python3 bench/methods/run.py --family rolling --calls 2000 --save times.jsonl
 *     python3 bench/methods/fit_rolling.py times.jsonl --vector-bytes 32
 *
 * The second command prints the fields of one of the tables below, by these names and in alphabetical order.
 */
typedef struct work_times {
    float strided_line; /* per cache line that is read or written for a single element of a transposed row */
    float conversion;   /* per result that is converted from a 64-bit integer to a double */

    /* The merge tree. A step is one window in each lane, and the tree has log2(group) levels. All count once for each quantile. */
    float tree_tile;       /* per tile */
    float tree_step;       /* per step */
    float tree_build;      /* per level and position of the group whose trees are built at the start of a tile */
    float tree_merge;      /* per step, times the levels squared */
    float tree_wide_merge; /* added to tree_merge for 64-bit integers without a minimum instruction */
    float tree_truncated;  /* per level of a step that may have truncated windows */
    float tree_byte;       /* per byte of the results */
    float tree_across;     /* per result, in place of strided_line, if the lanes are the rows of a transposed matrix */

    /* Sorting networks. A vector has one window in each lane. */
    float network_call;       /* per call */
    float network_run;        /* per run of a network on one column of a band of rows */
    float network_load;       /* per vector and element of the window */
    float network_float_load; /* added to network_load for floats */
    float network_pair;       /* per vector, times the padded length of the window squared */
    float network_wide_pair;  /* added to network_pair for 64-bit integers without a minimum instruction */
    float network_result;     /* per result of a full window */
    float network_truncated;  /* per vector of truncated windows, and element of a full window */

    /* Sorted blocks. */
    float block_call;    /* per call */
    float block_element; /* per element of the input */
    float block_result;  /* per result */

    /* The pair of heaps of periodic_windows.c. */
    float periodic_call;   /* per call */
    float periodic_first;  /* per quantile and element of a tile's first window */
    float periodic_result; /* per result */
    float periodic_move;   /* per result and level of the heaps, times the share of a window between the entering and leaving element */

    /* repeating_windows.c, in which a step is a column whose entering and leaving elements differ. */
    float repeating_call;   /* per call */
    float repeating_first;  /* per element of a tile's first window */
    float repeating_byte;   /* per byte of the results */
    float repeating_step;   /* per step */
    float repeating_result; /* per step and quantile */
} work_times;

/* clang-format off */
/* A build that lacks an instruction set does not use its times. */
__attribute__((unused))
static const work_times portable_times = {.block_call = 0, .block_element = 19, .block_result = 19, .conversion = 4.2F,
    .network_call = 1500, .network_float_load = 2, .network_load = 1.3F, .network_pair = 0.055F, .network_result = 2.2F, .network_run = 45,
    .network_truncated = 8.3F, .network_wide_pair = 0.12F, .periodic_call = 3700, .periodic_first = 0, .periodic_move = 6.9F,
    .periodic_result = 4.2F, .repeating_byte = 0.083F, .repeating_call = 1600, .repeating_first = 0, .repeating_result = 21,
    .repeating_step = 34, .strided_line = 1.5F};
__attribute__((unused))
static const work_times simd128_times = {.block_call = 870, .block_element = 5.8F, .block_result = 17, .conversion = 3.1F,
    .network_call = 320, .network_float_load = 1.2F, .network_load = 0.51F, .network_pair = 0.035F, .network_result = 0.99F,
    .network_run = 99, .network_truncated = 4.6F, .network_wide_pair = 0.055F, .periodic_call = 2500, .periodic_first = 0,
    .periodic_move = 5.1F, .periodic_result = 4.3F, .repeating_byte = 0.12F, .repeating_call = 1900, .repeating_first = 0.96F,
    .repeating_result = 20, .repeating_step = 17, .strided_line = 1.6F, .tree_across = 0.63F, .tree_build = 0.46F, .tree_byte = 0.093F,
    .tree_merge = 0.43F, .tree_step = 1.1F, .tree_tile = 360, .tree_truncated = 3.9F, .tree_wide_merge = 0.17F};
__attribute__((unused))
static const work_times avx2_times = {.block_call = 1300, .block_element = 3.9F, .block_result = 7.9F, .conversion = 1.4F,
    .network_call = 260, .network_float_load = 0.84F, .network_load = 0.61F, .network_pair = 0.028F, .network_result = 0.67F,
    .network_run = 59, .network_truncated = 5.4F, .network_wide_pair = 0.032F, .periodic_call = 2900, .periodic_first = 8.5F,
    .periodic_move = 3.4F, .periodic_result = 3.6F, .repeating_byte = 0.11F, .repeating_call = 1800, .repeating_first = 4.1F,
    .repeating_result = 10, .repeating_step = 13, .strided_line = 1.3F, .tree_across = 0.31F, .tree_build = 0.68F, .tree_byte = 0.093F,
    .tree_merge = 0.45F, .tree_step = 1.2F, .tree_tile = 180, .tree_truncated = 3.7F, .tree_wide_merge = 0.14F};
/* clang-format on */

/* ---- Constants that were set by hand. Where no CPU is named, it is unknown ---- */

/* AVX-512 uses the times of AVX2. Work per vector is scaled by this ratio, which comes from the merge tree on a Xeon. */
static const double WIDE_VECTOR_FACTOR = 0.75 / 0.45;

/* A sampled method must take at most this share of the best other time, since samples are noisy. Set on Zen 3, with run.py as above. */
static const double REPEATING_MARGIN = 0.95; /* for repeating_windows.c */
static const double PERIODIC_MARGIN = 0.7;   /* for periodic_windows.c */

/* The heaps of periodic_windows.c run one thread per tile, so a few long tiles would leave threads idle. */
enum {
    THREADS_PER_TILE = 3, /* sorted blocks need up to this many threads to match one thread of heaps */
    SHORT_TILE = 1 << 15  /* tiles of up to this many columns take too little time for idle threads to matter */
};

/*
 * The longest windows for lane_windows.c. Longer ones are faster in sorted blocks. run.py on Zen 3 gave `ranked` below AVX-512, and
 * `deviated_without_nan` of AVX2.
 */
static const struct longest_windows {
    int64_t ranked;               /* for ranks */
    int64_t deviated;             /* for median absolute deviations */
    int64_t deviated_without_nan; /* for those deviations in long rows without NaN */
} longest_by_isa[] = {
    [ST_ISA_PORTABLE] = {96, 48, 80},
    [ST_ISA_SIMD128] = {96, 96, 144},
    [ST_ISA_AVX2] = {136, 96, 240},
    [ST_ISA_AVX512] = {136, 128, 320},
};

/* Deviations in lanes also need rows that are long enough. */
enum {
    WINDOWS_PER_ROW = 4,       /* the least length of a row, in window lengths, for windows of up to `deviated` */
    WINDOWS_PER_LONG_ROW = 16, /* the same for longer windows */
    SHORT_LANE_DIVISOR = 3     /* windows of up to `deviated` / SHORT_LANE_DIVISOR suit rows of any length */
};

enum {
    MAX_NETWORK_WINDOW = 128,    /* for longer windows, networks are not worth estimating, and cannot be forced */
    MAX_LANE_WINDOW = 320,       /* for longer windows, lanes cannot be forced */
    MAX_GAPPED_WINDOW = 1 << 11, /* with longer windows, the tiles of a row with gaps would be too few for the threads */
    MAX_SPARSE_WINDOW = 254,     /* longer windows gain too little to pay for more than MAX_DENSE_SLOTS for each column */
    MIN_GAPPED_COLS = 128,       /* a shorter row with gaps does not repay a call of its own */
    MAX_QUANTILES = 32           /* of one pass over the input. Each has tables as long as the window, and delays a cancellation */
};
static const double MAX_DENSE_SLOTS = 1.15; /* a row with gaps counts as dense up to this many slots per column */

enum { CACHE_LINE = 64 }; /* bytes */

/* ---- The times of quantiles in windows of one size ---- */

typedef struct estimator {
    const st_rolling_job *job;
    const work_times *per;
    double quantiles, elements, results, result_bytes, vector_factor;
    double strided, conversions; /* the times to move transposed rows one at a time, and to convert results */
    int lacks_minimum;           /* of 64-bit integers, which then takes several instructions */
} estimator;

static estimator estimator_of(const st_rolling_job *job) {
    const st_isa isa = job->resources->isa;
    const double rows = (double)job->request.rows;
    const int has_wide_integers = job->size == 8 && job->request.dtype != ST_F64;

    estimator of = {.job = job, .quantiles = (double)job->request.count, .elements = rows * (double)job->request.cols};
    of.per = ST_FOR_ISA(isa, &portable_times, &simd128_times, &avx2_times, &avx2_times);
    of.vector_factor = isa == ST_ISA_AVX512 ? WIDE_VECTOR_FACTOR : 1;
    of.lacks_minimum = has_wide_integers && isa != ST_ISA_AVX512;

    of.results = of.elements * of.quantiles;
    of.result_bytes = of.results * (double)job->result_size;
    if (has_wide_integers && job->result == ST_F64) of.conversions = of.per->conversion * of.results;

    /* The cache lines per element that is read or written: the elements of one column share lines. */
    const double read = fmin(rows * (double)job->size / CACHE_LINE, 1);
    const double written = fmin(rows * (double)job->result_size / CACHE_LINE, 1);
    if (st_rolling_is_transposed(job)) of.strided = of.per->strided_line * (of.elements * read + of.results * written);
    return of;
}

static double tree_time(const estimator *of) {
    const work_times *per = of->per;
    st_tree_work work;
    if (!st_rolling_tree_work(of->job, &work)) return HUGE_VAL;

    const double levels = __builtin_ctzll((uint64_t)work.group);
    const double merge = per->tree_merge + (of->lacks_minimum ? per->tree_wide_merge : 0);
    const double per_level = merge * levels * work.steps + per->tree_truncated * work.truncated + per->tree_build * work.group * work.tiles;
    const double merging = of->vector_factor * (levels * per_level + per->tree_step * work.steps) + per->tree_tile * work.tiles;

    const double reading = work.is_across && st_rolling_is_transposed(of->job) ? per->tree_across * of->results : of->strided;
    return of->quantiles * merging + reading + per->tree_byte * of->result_bytes + of->conversions;
}

/* A run sorts vectors of windows, which are padded to whole blocks or to half of one. Each truncated window has a run of its own. */
static double network_time(const estimator *of) {
    const st_rolling_job *job = of->job;
    const work_times *per = of->per;
    if (job->window > MAX_NETWORK_WINDOW || job->rounds_as_pandas) return HUGE_VAL;

    int is_across;
    const double bands = (double)st_rolling_network_bands(job, &is_across);
    const double rows = (double)job->request.rows;
    const double window = (double)job->window;
    const double lanes = (double)st_quantile_kernels_for(job->resources->isa)->vector_bytes / (double)job->size;
    const double full = fmax((double)job->request.cols - window + 1, 0);
    const double truncated = fmax(window - (double)job->request.min_count, 0);
    const double block = ST_NETWORK_BLOCK;
    const double height = window <= block / 2 ? block / 2 : block * ceil(window / block);

    const double load = per->network_load + (st_is_float(job->request.dtype) ? per->network_float_load : 0);
    const double pair = per->network_pair + (of->lacks_minimum ? per->network_wide_pair : 0);
    const double vectors = is_across ? full * ceil(rows / lanes) : rows * ceil(full / lanes);
    const double of_truncated = per->network_truncated * truncated * window * fmax(bands, ceil(rows / lanes));
    const double sorting = of->vector_factor * (vectors * (load * window + pair * height * height) + of_truncated);

    const double moving = per->network_result * of->quantiles * rows * full + (is_across ? 0 : of->strided) + of->conversions;
    return per->network_call + per->network_run * bands * (truncated + is_across * full) + sorting + moving;
}

/*
 * This function and the next return the share at which their method takes `time`: of columns that are steps, or of a window between the
 * entering and the leaving element. Each tile starts by sorting a window, and these windows together have first_windows elements.
 */
static double repeating_share(const estimator *of, double first_windows, double time) {
    const work_times *per = of->per;
    const double fixed = per->repeating_call + per->repeating_first * first_windows + per->repeating_byte * of->result_bytes + of->strided;
    return (time - fixed) / (per->repeating_step * of->elements + per->repeating_result * of->results);
}

static double periodic_share(const estimator *of, double first_windows, double time) {
    const work_times *per = of->per;
    const double levels = 64 - __builtin_clzll((uint64_t)of->job->window);
    const double starting = per->periodic_first * of->quantiles * first_windows;
    const double fixed = per->periodic_call + starting + per->periodic_result * of->results + of->strided;
    return (time - fixed) / (per->periodic_move * levels * of->results);
}

double st_rolling_tree_time(const st_rolling_job *job) {
    const estimator of = estimator_of(job);
    return tree_time(&of);
}

/* Returns how many of a tile's samples may speak against a method that is still used for the tile, or -1 if it is not to be tried. */
static int max_samples(const char *method, double share) {
    if (st_is_forced(method)) return ST_TILE_SAMPLES;
    return st_uses(method, share >= 0) ? (int)(ST_TILE_SAMPLES * fmin(share, 1)) : -1;
}

/*
 * Finishes the tiles that suit a sampled method. `time` is that of the method that takes the others. Returns ST_UNFINISHED if any remain.
 */
static st_status try_sampled_methods(const st_rolling_job *job, const estimator *of, double time, st_finished_tiles *finished) {
    if (!st_rolling_has_tiles(job)) return ST_UNFINISHED;
    const int64_t tiles = st_cut_tiles(job, finished);

    const double first_windows = (double)tiles * (double)job->window;
    const double steps = repeating_share(of, first_windows, REPEATING_MARGIN * time);
    const double between = periodic_share(of, first_windows, PERIODIC_MARGIN * time);

    st_status status = st_rolling_repeating_windows(job, max_samples("rolling/repeating", steps), finished);
    if (status == ST_OK && (finished->cols <= SHORT_TILE || tiles >= job->request.threads / THREADS_PER_TILE))
        status = st_rolling_periodic_windows(job, max_samples("rolling/periodic", between), finished);

    const int has_rest = finished->flags == NULL || memchr(finished->flags, 0, finished->count) != NULL;
    return status == ST_OK && has_rest ? ST_UNFINISHED : status;
}

static st_status run_sliding_quantiles(st_rolling_job *job) {
    const estimator of = estimator_of(job);
    const double of_blocks = of.per->block_call + of.per->block_element * of.elements + of.per->block_result * of.results + of.strided;
    const double of_networks = network_time(&of);
    const double of_tree = tree_time(&of);

    const int uses_networks = of_networks < HUGE_VAL && st_uses("rolling/networks", of_networks < of_blocks);
    double least = uses_networks ? fmin(of_networks, of_blocks) : of_blocks;
    const int uses_tree = of_tree < HUGE_VAL && st_uses("rolling/tree", of_tree < least);
    if (uses_tree) least = fmin(least, of_tree);

    const st_status status = try_sampled_methods(job, &of, least, &job->finished);
    if (status != ST_UNFINISHED) return status;

    if (uses_tree) return st_rolling_tree_windows(job);
    return uses_networks ? st_rolling_short_windows(job) : st_rolling_long_windows(job);
}

/* ---- The other statistics and bounds, and the choice among all methods ---- */

int st_suits_lanes(const st_moving_job *job, int64_t window, int64_t cols) {
    const struct longest_windows *longest = &longest_by_isa[job->rolling.resources->isa];
    if (window > MAX_LANE_WINDOW) return 0;

    if (job->statistic == &st_rank_statistic) return st_uses("rolling/lane_ranks", window <= longest->ranked);
    /* Gaps are NaN. In short rows, truncated windows and the start of each segment take most of the time. */
    int is_faster = window <= longest->deviated_without_nan && job->grid.window == 0 && cols >= WINDOWS_PER_LONG_ROW * window;
    if (window <= longest->deviated) is_faster = window <= longest->deviated / SHORT_LANE_DIVISOR || cols >= WINDOWS_PER_ROW * window;
    return job->statistic == &st_mad_statistic && st_uses("rolling/lane_mads", is_faster);
}

static int suits_gapped_rows(const st_moving_job *job) {
    const int64_t window = job->grid.window;
    if (window == 0 || window > MAX_GAPPED_WINDOW || job->bounds.cols < MIN_GAPPED_COLS) return 0;
    if (job->statistic != &st_quantile_statistic && !st_suits_lanes(job, window, job->bounds.cols)) return 0;

    const char *method = job->bounds.times != NULL ? "rolling/gapped_times" : "rolling/gapped_groups";
    return st_uses(method, window <= MAX_SPARSE_WINDOW || job->grid.slots_per_column <= MAX_DENSE_SLOTS);
}

static st_status run_methods(st_moving_job *job) {
    const st_moving_bounds *bounds = &job->bounds;
    const int64_t window = st_has_one_size(bounds) ? st_rolling_min(bounds->before + bounds->after, INT64_MAX - 1) + 1 : INT64_MAX;
    if (job->statistic->move_missing_last != NULL) return st_moving_blocks(job); /* no other method omits NaT */
    /* No window can have min_count elements, so all results are NaN. */
    if (job->rolling.request.min_count > st_rolling_min(job->rolling.request.cols, window)) {
        st_rolling_clear_all(&job->rolling);
        return ST_OK;
    }

    /* Quantiles in windows of one size have methods of their own. */
    if (job->rolling.window > 0) return run_sliding_quantiles(&job->rolling);

    /* Each of the other methods may leave the job to the next. Sorted blocks serve any job. */
    job->lanes_decline_nan = job->statistic == &st_mad_statistic && window > longest_by_isa[job->rolling.resources->isa].deviated;
    st_status status = st_suits_lanes(job, window, bounds->cols) ? st_moving_lanes(job) : ST_UNFINISHED;
    if (status == ST_UNFINISHED && suits_gapped_rows(job)) status = st_moving_gapped_rows(job); /* each piece comes back here */
    return status == ST_UNFINISHED ? st_moving_blocks(job) : status;
}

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
}

/* Computes up to MAX_QUANTILES of the quantiles, from first_quantile on. */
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

    const st_status status = run_methods(&job);
    st_release(&job.rolling.resources->host, job.rolling.finished.flags, job.rolling.finished.count);
    return status;
}

st_status st_run_window_methods(const st_moving_job *job) {
    st_status status = ST_OK;
    for (int64_t first = 0; first < job->rolling.request.count && status == ST_OK; first += MAX_QUANTILES) status = run_pass(job, first);
    return status;
}
