/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * repeating_windows.c - rolling quantiles of data in which most windows have the same values as the window before.
 *
 * That is so whenever the element that enters equals the one that leaves: in data that is mostly NaN or mostly zero, constant for long
 * stretches, or periodic with the window. The other columns are the steps. Only the first window and the numbers that enter at a step are
 * sorted, the sliding loop of long_windows.c runs once per step, and each result is repeated up to the next step. For a median of 3:
 *
 *   column    0 1 2 3 4 5 6 7 8 9        step   enters   leaves   window    median
 *   element   0 0 0 7 0 0 0 0 0 0          2                      0 0 0       0      for column 2
 *                                          3       7        0     0 0 7       0      for columns 3 to 5
 *                                          6       0        7     0 0 0       0      for columns 6 to 9
 *
 * An element leaves `window` columns after it entered. So a ring of `window` slots, which only steps touch, knows the rank that leaves.
 *
 * Rows are cut into tiles, and a sample of each tile estimates its share of steps. Tiles with too many are left to the other algorithms.
 * So are those with zeros of both signs, whose order in the window decides the sign of a result.
 */
#include <string.h>

#include "base/fail.h"
#include "base/fast_paths.h"
#include "base/inline.h"
#include "base/tasks.h"
#include "cpu/quantiles/quantile_kernels.h"
#include "engine/scratch.h"
#include "rank/element_bits.h"
#include "rolling/sampled_tiles.h"
#include "rolling/sorted_block.h"

enum { SCAN = ST_MAX_COMPARED }; /* the columns that are searched for steps at a time */

/*
 * A block ends after at least this many steps, unless its tile ends. If half of them bring a number, their ranks fit one word of the rank
 * set.
 */
enum { MIN_STEPS = 88 };

/* A block also takes steps for half a window, and this many for each number of its first window, to repay sorting these numbers. */
enum { STEPS_PER_INITIAL = 4 };

/* Windows without numbers often find the ranks that follow the block's. An element for each keeps a branch predictable. */
enum { EXTRA_RANKS = 4 };

struct tiles {
    const st_rolling_job *job;
    st_finished_tiles *finished;
    const st_quantile_kernels *kernels;
    st_order order;
    int64_t max_sampled_steps;
    int64_t capacity; /* the numbers of a block, or its steps, at most */
    st_plan plan;
    uint64_t workspace_bytes;
    st_block_scratch scratch;
};

/* A part of a tile that is sorted at once, and the memory for it. Its first column is a step. */
struct block {
    st_row_span span;
    int64_t initial; /* the numbers in the first window, without the one that enters at the first step */
    int64_t steps, numbers;
    uint32_t *offsets;  /* `initial` of these numbers from the start of that window, and then of the steps from span.first */
    uint32_t *entering; /* likewise: 1 plus the index in `elements` of the number that enters, or 0; later its rank */
    uint32_t *leaving;  /* by step: the rank that leaves at the next step */
    char *elements;
    uint32_t *order, *ranks, *ring;
    uint64_t *words;
    st_slide_chunk *chunk;
    void *workspace;
};

static uint64_t lay_out(const struct tiles *all, char *base, struct block *block) {
    uint64_t used = 0;
    block->offsets = st_rolling_reserve(base, &used, all->capacity * (int64_t)sizeof(uint32_t) + ST_MAX_VECTOR_BYTES);
    block->leaving = st_rolling_reserve(base, &used, 2 * all->capacity * (int64_t)sizeof(uint32_t));
    block->entering = base == NULL ? NULL : block->leaving + all->capacity;
    block->elements = st_rolling_reserve(base, &used, all->capacity * all->job->size);
    block->order = st_rolling_reserve(base, &used, (all->capacity + EXTRA_RANKS) * (int64_t)sizeof(uint32_t));
    block->ranks = st_rolling_reserve(base, &used, (all->capacity + 1) * (int64_t)sizeof(uint32_t));
    block->ring = st_rolling_reserve(base, &used, all->job->window * (int64_t)sizeof(uint32_t));
    block->words = st_rolling_reserve(base, &used, (int64_t)st_rank_set_words((uint32_t)all->capacity + 2) * (int64_t)sizeof(uint64_t));
    block->chunk = st_rolling_reserve(base, &used, sizeof *block->chunk);
    block->workspace = st_rolling_reserve(base, &used, (int64_t)all->workspace_bytes);
    return used;
}

INLINE int is_number(const st_order *order, uint64_t bits) { return (bits & order->mask >> 1) <= order->infinity; }

/* ---- Choosing tiles ---- */

static int has_few_steps(const void *argument, st_row_span tile) {
    const struct tiles *all = argument;
    const st_rolling_job *job = all->job;
    const int64_t start = st_rolling_max(tile.first - job->before, 0);
    const int64_t end = st_rolling_min(tile.end + job->after, job->request.cols);

    uint64_t state = (uint64_t)(tile.row + tile.first);
    int64_t steps = 0;
    for (int64_t i = 0; i < ST_TILE_SAMPLES && steps <= all->max_sampled_steps; i++) {
        const int64_t col = st_sample_column(&state, start, end, i);
        const uint64_t bits = st_element_bits(st_rolling_input(job, tile.row, col), all->order.bits);
        /* In the first window nothing leaves, so every number is a step. */
        if (col - job->window < start)
            steps += is_number(&all->order, bits);
        else
            steps += bits != st_element_bits(st_rolling_input(job, tile.row, col - job->window), all->order.bits);
    }
    return steps <= all->max_sampled_steps;
}

/* ---- Finding the steps ---- */

/* Appends the offsets from `offset` on of those among `count` elements that are numbers. Returns the new end of the list. */
INLINE uint32_t *list_numbers(size_t size, const struct tiles *all, const char *from, int64_t count, uint32_t offset, uint32_t *list) {
    const ptrdiff_t step = (ptrdiff_t)all->job->request.col_stride * (ptrdiff_t)size;
    const st_order order = all->order;
    for (ptrdiff_t i = 0; i < count; i++) {
        *list = offset + (uint32_t)i;
        list += is_number(&order, st_load_bits(size, from + i * step));
    }
    return list;
}

/* The same for the elements that differ from the one a window earlier. */
INLINE uint32_t *list_changes(size_t size, const struct tiles *all, const char *from, int64_t count, uint32_t offset, uint32_t *list) {
    const ptrdiff_t step = (ptrdiff_t)all->job->request.col_stride * (ptrdiff_t)size;
    const char *const earlier = from - (ptrdiff_t)all->job->window * step;

    /* Contiguous elements of 4 or 8 bytes have a SIMD kernel. */
    if (size >= 4 && step == (ptrdiff_t)size) return list + all->kernels->list_changes(size, from, earlier, (size_t)count, offset, list);

    for (ptrdiff_t i = 0; i < count; i++) {
        *list = offset + (uint32_t)i;
        list += st_load_bits(size, from + i * step) != st_load_bits(size, earlier + i * step);
    }
    return list;
}

/* Lists the initial numbers and the steps, and shortens the span to end after enough steps to repay sorting the initial numbers. */
INLINE void list_steps(size_t size, const struct tiles *all, struct block *block) {
    const st_rolling_job *job = all->job;
    const int64_t row = block->span.row;
    const int64_t first = block->span.first;
    const int64_t start = st_rolling_max(first - job->before, 0);
    const int64_t cols = job->request.cols;
    const int64_t initial_end = st_rolling_min(first + job->after, cols);

    uint32_t *const steps = list_numbers(size, all, st_rolling_input(job, row, start), initial_end - start,
                                         (uint32_t)(start - (first - job->before)), block->offsets);
    block->initial = steps - block->offsets;

    const int64_t wanted = st_rolling_max(MIN_STEPS, job->window / 2 + STEPS_PER_INITIAL * block->initial);
    uint32_t *list = steps;
    *list++ = 0;
    int64_t col = first + 1;
    while (col < block->span.end && list - steps < wanted) {
        const int64_t entering = col + job->after;
        const int64_t leaving = entering - job->window;
        const uint32_t offset = (uint32_t)(col - first);
        int64_t count = st_rolling_min(SCAN, block->span.end - col);
        if (leaving < 0) { /* at the start of the row, elements only enter */
            count = st_rolling_min(count, -leaving);
            list = list_numbers(size, all, st_rolling_input(job, row, entering), count, offset, list);
        } else if (entering < cols) {
            count = st_rolling_min(count, cols - entering);
            list = list_changes(size, all, st_rolling_input(job, row, entering), count, offset, list);
        } else { /* at its end, they only leave */
            list = list_numbers(size, all, st_rolling_input(job, row, leaving), count, offset, list);
        }
        col += count;
    }

    block->steps = list - steps;
    block->span.end = col;
    *list = (uint32_t)(col - first);
}

/* Copies the numbers that enter. Returns 0 if they include zeros of both signs. */
INLINE int copy_numbers(size_t size, const struct tiles *all, struct block *block) {
    const st_rolling_job *job = all->job;
    const st_order order = all->order;
    const ptrdiff_t step = (ptrdiff_t)job->request.col_stride * (ptrdiff_t)size;
    const char *const row = st_rolling_input(job, block->span.row, 0);
    const int64_t initial = block->initial;
    const int64_t end = initial + block->steps;
    const int64_t cols = job->request.cols;
    const int64_t initial_origin = block->span.first - job->before;
    const int64_t step_origin = block->span.first + job->after;
    const uint32_t *const offsets = block->offsets;
    uint32_t *const entering = block->entering;
    char *const elements = block->elements;

    uint32_t numbers = 0;
    int has_zero = 0;
    int has_negative_zero = 0;
    for (int64_t i = 0; i < end; i++) {
        const int64_t col = (i < initial ? initial_origin : step_origin) + offsets[i];
        const uint64_t bits = st_load_bits(size, row + (ptrdiff_t)st_rolling_min(col, cols - 1) * step);
        const uint32_t enters = (uint32_t)((col < cols) & is_number(&order, bits));
        st_store_bits(size, bits, elements + numbers * size);
        numbers += enters;
        entering[i] = numbers & -enters;
        has_zero |= bits == 0;
        has_negative_zero |= bits == order.negative_zero;
    }

    block->numbers = numbers;
    return order.negative_zero == 0 || !has_zero || !has_negative_zero;
}

INLINE int read_block_sized(size_t size, const struct tiles *all, struct block *block) {
    list_steps(size, all, block);
    return copy_numbers(size, all, block);
}

static int read_block(const struct tiles *all, struct block *block) {
    switch (all->job->size) {
        case 1: return read_block_sized(1, all, block);
        case 2: return read_block_sized(2, all, block);
        case 4: return read_block_sized(4, all, block);
        default: return read_block_sized(8, all, block);
    }
}

/* ---- One block ---- */

/* Turns `entering` into ranks, and fills `leaving`. NaN has the rank of the positions outside the row. */
static void find_ranks(const st_rolling_job *job, const struct block *block) {
    const uint32_t numbers = (uint32_t)block->numbers;
    const uint32_t outside = numbers + 1;
    const uint32_t window = (uint32_t)job->window;
    const int64_t initial = block->initial;
    const int64_t end = initial + block->steps;
    uint32_t *const ranks = block->ranks;
    uint32_t *const entering = block->entering;
    uint32_t *const ring = block->ring;

    for (uint32_t rank = 0; rank < numbers; rank++) ranks[block->order[rank] + 1] = rank;
    ranks[0] = outside;
    for (int64_t i = 0; i < end; i++) entering[i] = ranks[entering[i]];

    /* Fill the ring with the first window. Each later step then exchanges one slot, and so finds the rank that leaves. */
    for (uint32_t slot = 0; slot < window; slot++) ring[slot] = outside;
    for (int64_t i = 0; i < initial; i++) ring[block->offsets[i] + 1] = entering[i];
    ring[0] = entering[initial];
    for (int64_t i = initial + 1; i < end; i++) {
        const uint32_t slot = block->offsets[i] % window;
        block->leaving[i - initial - 1] = ring[slot];
        ring[slot] = entering[i];
    }
    block->leaving[block->steps - 1] = outside;
}

static void slide_block(const struct tiles *all, const struct block *block, int64_t quantile) {
    const st_rolling_job *job = all->job;
    const st_slide_kernels *kernels = st_slide_kernels_for(job->resources->isa);
    const st_quantile_places *places = &all->scratch.places[quantile];
    const st_sorted_block sorted = {block->elements, block->order, block->numbers + EXTRA_RANKS};
    st_slide_chunk *chunk = block->chunk;
    const st_slide_output found = {.below = chunk->below, .above = places->may_interpolate ? chunk->above : NULL, .counts = chunk->counts};
    char *to = st_rolling_output(job, quantile, block->span.row, block->span.first);

    st_slide slide = {.ranks = block->leaving,
                      .lag = (size_t)(block->entering + block->initial - block->leaving),
                      .numbers = (size_t)block->numbers,
                      .targets = places->targets};
    kernels->begin(&slide, (uint32_t)block->numbers, block->words, block->entering, (size_t)block->initial);

    for (int64_t step = 0; step < block->steps && !st_is_stopped(); step += ST_SLIDE_CHUNK) {
        const int64_t count = st_rolling_min(ST_SLIDE_CHUNK, block->steps - step);
        kernels->advance(&slide, (size_t)count, &found);
        st_evaluate_ranks(job, &sorted, places, &found, count, chunk, chunk->results);
        st_repeat_results(job, chunk->results, block->offsets + block->initial + step, count, to);
    }
}

static st_status run_block(const struct tiles *all, const struct block *block) {
    const st_rolling_job *job = all->job;
    const st_row_span span = block->span;

    /* Without any number, all results are NaN. */
    if (block->numbers == 0) {
        for (int64_t i = 0; i < job->request.count; i++)
            st_rolling_clear(job, st_rolling_output(job, i, span.row, span.first), job->request.value_col_stride, span.end - span.first);
        return ST_OK;
    }

    const st_rank_buffers arrays = {.struct_size = sizeof arrays,
                                    .input = block->elements,
                                    .lengths = &block->numbers,
                                    .indices = block->order,
                                    .workspace = block->workspace,
                                    .workspace_size = all->workspace_bytes};
    const st_status status = st_execute_rank(st_context_of(job->resources), &all->plan, &arrays);
    if (status != ST_OK) return status;

    memset(block->order + block->numbers, 0, EXTRA_RANKS * sizeof *block->order);
    find_ranks(job, block);
    for (int64_t i = 0; i < job->request.count; i++) slide_block(all, block, i);
    return ST_OK;
}

/* ---- The job ---- */

static st_status run_tile(void *argument, int64_t item, int32_t worker) {
    const struct tiles *all = argument;
    const st_row_span tile = st_tile_span(all->job, all->finished, item);
    if (!has_few_steps(all, tile)) return ST_OK;

    struct block block;
    lay_out(all, all->scratch.workers + (uint64_t)worker * all->scratch.worker_bytes, &block);

    for (int64_t col = tile.first; col < tile.end; col = block.span.end) {
        block.span = (st_row_span){tile.row, col, tile.end};
        if (!read_block(all, &block)) return ST_OK;
        const st_status status = run_block(all, &block);
        if (status != ST_OK) return status;
    }

    *st_tile_flag(all->finished, tile) = 1;
    return ST_OK;
}

static st_status run_tiles(struct tiles *all, int64_t tiles) {
    const st_rolling_job *job = all->job;
    const int32_t workers = (int32_t)st_rolling_min(job->request.threads, tiles);
    struct block unused;

    /* A block has the numbers of its first window, the steps that list_steps wants at most, and those of one more scan. */
    all->capacity =
        job->window + st_rolling_min(st_rolling_max(MIN_STEPS, (STEPS_PER_INITIAL + 1) * job->window) + SCAN, all->finished->cols);
    st_status status = st_plan_shared_sort(job, 1, all->capacity, 1, &all->plan, &all->workspace_bytes);
    if (status == ST_OK) status = st_block_scratch_acquire(job, workers, lay_out(all, NULL, &unused), &all->scratch);
    if (status != ST_OK) return status;

    status = st_run_tasks((st_workers){job->resources->pool, workers}, tiles, run_tile, all);
    st_scratch_release(st_context_of(job->resources), all->scratch.workers);
    if (st_is_stopped()) return st_stopped();
    return status == ST_OK ? ST_OK : st_fail(status, "sorting a block of up to %lld elements failed", (long long)all->capacity);
}

st_status st_rolling_repeating_windows(const st_rolling_job *job, int max_samples, st_finished_tiles *finished) {
    struct tiles all = {.job = job,
                        .finished = finished,
                        .kernels = st_quantile_kernels_for(job->resources->isa),
                        .order = st_order_of(job->request.dtype, 0, ST_NAN_GREATEST),
                        .max_sampled_steps = max_samples};

    const int64_t tiles = st_cut_tiles(job, finished);
    all.max_sampled_steps = st_preview_tiles(job, finished, max_samples, has_few_steps, &all);
    if (all.max_sampled_steps < 0) return ST_OK;

    ST_NOTE_PATH("rolling/repeating");
    const st_status status = st_allocate_tile_flags(job, finished);
    return status == ST_OK ? run_tiles(&all, tiles) : status;
}
