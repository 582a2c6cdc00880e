/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * nan_repair.c - tiles in which few windows have both NaN and numbers. A fast algorithm computes the tile as if NaN were a number, and
 * only the windows with NaN are corrected.
 *
 * A bitmap marks the NaNs among the tile's keys. Shifted by the offset of each element of the window, its OR (a dilation) marks the windows
 * that have a NaN, and its AND (an erosion) those that have nothing else. Windows that give NaN are simply overwritten.
 *
 * To omit NaN, the others are copied to a batch. Each further NaN lowers the wanted rank by 0 or 1. It is replaced by the greatest key in
 * the first case and by the least in the second, so the whole batch needs the rank of a full window, and one SIMD selection. For a median:
 *
 *   window            numbers   wanted rank   in the batch     rank 2 of these
 *   7 NaN 1  4  9     1 4 7 9   2             7 max 1  4  9    7
 *   7 NaN 1 NaN 9     1 7 9     1             7 max 1 min 9    7
 */
#include "base/bit_select.h"
#include "base/fast_paths.h"
#include "base/invariant.h"
#include "filters/filter_plan.h"
#include "rank/element_bits.h"
#include "spiraltorch/quantile.h"

/* The windows of a batch. With a power of two, the elements of a window would compete for one set of the cache. */
enum { BATCH = 240 };

/* A bit for each of 64 consecutive results of a line. */
typedef struct window_marks {
    uint64_t gives_nan, needs_selection;
} window_marks;

typedef struct repair_memory {
    char *keys;
    uint64_t *is_nan;    /* a bit for each key */
    window_marks *marks; /* line by line */
    char *batch;         /* element i of window w is at i * BATCH + w */
    char *results;
    char **targets;  /* where they go */
    int64_t windows; /* in the batch */
} repair_memory;

static void *reserve(char *base, int64_t *used, int64_t count, int64_t size) {
    void *part = base == NULL ? NULL : base + *used;
    *used += st_filter_bytes(count, size);
    return part;
}

/* The arrays follow the memory of the first plan. Returns the bytes of both. With a NULL base, it only counts. */
static int64_t lay_out(const st_filter_job *job, const st_filter_plan *first, char *base, repair_memory *arrays) {
    const st_tile_layout *layout = &first->layout;
    const int64_t words = st_filter_parts(layout->keys, 64), pitch = layout->strides[job->y];
    int64_t used = st_filter_bytes(first->bytes, 1);
    arrays->keys = reserve(base, &used, 64 * words, job->size);
    arrays->is_nan = reserve(base, &used, words + 1, sizeof *arrays->is_nan);
    arrays->marks = reserve(base, &used, layout->keys / pitch * st_filter_parts(pitch, 64), sizeof *arrays->marks);
    arrays->batch = reserve(base, &used, job->count * BATCH, job->size);
    arrays->results = reserve(base, &used, BATCH, job->size);
    arrays->targets = reserve(base, &used, BATCH, sizeof *arrays->targets);
    arrays->windows = 0;
    return used;
}

/* ---- Finding the windows ---- */

INLINE uint64_t bits_from(const uint64_t *words, size_t position) {
    return words[position / 64] >> position % 64 | words[position / 64 + 1] << 1 << (63 - position % 64);
}

/* Marks up to 64 of the `remaining` windows from a position on. */
static window_marks mark_windows(const st_filter_job *job, const st_repair_plan *plan, const uint64_t *is_nan, int64_t position,
                                 int64_t remaining) {
    const uint64_t inside = UINT64_MAX >> (64 - st_filter_min(remaining, 64));
    uint64_t any = 0, all = inside;
    for (int64_t i = 0; i < job->count; i++) {
        const uint64_t bits = bits_from(is_nan, (size_t)position + plan->offsets[i]);
        any |= bits;
        all &= bits;
    }
    any &= inside;
    return job->nan == ST_QUANTILE_NAN_OMITTED ? (window_marks){all, any & ~all} : (window_marks){any, 0};
}

/* Returns 0 as soon as too many windows need a selection. */
static int mark_tile(const st_filter_job *job, const st_repair_plan *plan, const st_filter_tile *tile, const repair_memory *arrays) {
    const st_tile_layout *layout = &plan->first->layout;
    const int64_t length = st_line_length(job, tile), words = st_filter_parts(layout->keys, 64);
    int64_t index[ST_FILTER_DIMENSIONS] = {0};
    double allowed = plan->max_share * (double)length;
    window_marks *marks = arrays->marks;
    for (int32_t i = 0; i < job->x; i++) allowed *= (double)tile->extents[i];
    st_tile_load(job, layout, tile, arrays->keys);
    job->kernels->mark_nan(&job->code, arrays->keys, (size_t)words, arrays->is_nan);
    arrays->is_nan[words] = 0;
    do {
        const int64_t first = st_filter_offset(job->x, layout->strides, index);
        for (int64_t x = 0; x < length; x += 64, marks++) {
            *marks = mark_windows(job, plan, arrays->is_nan, first + x, length - x);
            allowed -= (double)count_bits(marks->needs_selection);
            if (allowed < 0) return 0;
        }
    } while (st_filter_next(job->x, tile->extents, index));
    return 1;
}

/* ---- Correcting them ---- */

static st_status finish_batch(const st_filter_job *job, repair_memory *arrays) {
    const int64_t windows = arrays->windows;
    const double q = st_lower_quantile_of(job);
    st_quantile_request request;
    if (windows == 0) return ST_OK;
    st_quantile_request_init(&request, windows, job->count, 1);
    request.dtype = st_key_dtype(job);
    request.method = ST_QUANTILE_LOWER;
    request.row_stride = 1;
    request.col_stride = BATCH;
    request.device = "cpu";
    request.threads = 1;
    const st_status status = st_quantiles(st_context_of(job->resources), &request, arrays->batch, &q, arrays->results);
    if (status != ST_OK) return status;
    job->kernels->recode(&job->code, arrays->results, arrays->results, (size_t)windows);
    for (int64_t i = 0; i < windows; i++)
        st_store_bits(job->code.size, st_load_bits(job->code.size, arrays->results + i * job->size), arrays->targets[i]);
    arrays->windows = 0;
    return ST_OK;
}

/* The keys of numbers run from ~infinity to infinity. Masks select, because NaNs are at unpredictable positions. */
INLINE void copy_window(size_t size, const st_filter_job *job, const st_repair_plan *plan, const char *keys, char *to) {
    const uint64_t all_bits = UINT64_MAX >> (64 - 8 * size), infinity = job->code.infinity;
    const size_t count = (size_t)job->count;
    for (size_t i = 0, nans = 0; i < count; i++) {
        const uint64_t key = st_load_bits(size, keys + plan->offsets[i] * size);
        const uint64_t is_nan = ((key + infinity + 1) & all_bits) > 2 * infinity + 1;
        const uint64_t replacement = infinity ^ -(uint64_t)plan->goes_below[nans];
        st_store_bits(size, key ^ ((key ^ replacement) & -is_nan), to + i * BATCH * size);
        nans += (size_t)is_nan;
    }
}

/* Corrects up to 64 windows. The first has these keys, and its result is at `values`. */
INLINE void correct_sized(size_t size, const st_filter_job *job, const st_repair_plan *plan, window_marks marks, const char *keys,
                          char *values, repair_memory *arrays) {
    const int64_t step = st_line_stride(job) * (int64_t)size;
    const uint64_t nan = st_quiet_nan(job->code.infinity);
    for (uint64_t rest = marks.gives_nan; rest != 0; rest &= rest - 1) st_store_bits(size, nan, values + __builtin_ctzll(rest) * step);
    for (uint64_t rest = marks.needs_selection; rest != 0; rest &= rest - 1) {
        const int64_t x = __builtin_ctzll(rest), window = arrays->windows++;
        ST_INVARIANT(window < BATCH);
        copy_window(size, job, plan, keys + (size_t)x * size, arrays->batch + (size_t)window * size);
        arrays->targets[window] = values + x * step;
    }
}

static st_status correct_tile(const st_filter_job *job, const st_repair_plan *plan, const st_filter_tile *tile, repair_memory *arrays) {
    const int64_t length = st_line_length(job, tile), size = job->size;
    int64_t index[ST_FILTER_DIMENSIONS] = {0};
    const window_marks *marks = arrays->marks;
    do {
        const char *keys = arrays->keys + st_filter_offset(job->x, plan->first->layout.strides, index) * size;
        char *line = st_line_output(job, tile, index);
        for (int64_t x = 0; x < length; x += 64, marks++) {
            char *values = line + x * st_line_stride(job) * size;
            switch (size) {
                case 2: correct_sized(2, job, plan, *marks, keys + x * size, values, arrays); break;
                case 4: correct_sized(4, job, plan, *marks, keys + x * size, values, arrays); break;
                default: correct_sized(8, job, plan, *marks, keys + x * size, values, arrays); break;
            }
            const st_status status = arrays->windows > BATCH - 64 ? finish_batch(job, arrays) : ST_OK;
            if (status != ST_OK) return status;
        }
    } while (st_filter_next(job->x, tile->extents, index));
    return finish_batch(job, arrays);
}

static st_status run(const st_filter_job *job, const st_filter_plan *given, const st_filter_tile *tile, char *memory) {
    const st_repair_plan *plan = (const st_repair_plan *)given;
    st_filter_job tolerant = *job;
    repair_memory arrays;
    tolerant.ignores_nan = 1;
    lay_out(job, plan->first, memory, &arrays);
    if (!mark_tile(job, plan, tile, &arrays)) return ST_E_NAN;
    ST_NOTE_PATH("filter/nan_repair");
    const st_status status = plan->first->run(&tolerant, plan->first, tile, memory);
    return status == ST_OK ? correct_tile(job, plan, tile, &arrays) : status;
}

/* ---- The plan ---- */

void st_plan_repair(const st_filter_job *job, const st_filter_plan *first, double max_share, st_repair_plan *plan) {
    repair_memory unused;
    plan->plan = (st_filter_plan){.run = run, .bytes = lay_out(job, first, NULL, &unused)};
    plan->first = first;
    plan->max_share = max_share;
    st_window_offsets(job, &first->layout, plan->offsets);
    for (size_t nans = 0, numbers = (size_t)job->count; numbers > 0; nans++, numbers--)
        plan->goes_below[nans] = numbers > 1 && st_filter_rank(numbers - 1, job->q) < st_filter_rank(numbers, job->q);
}
