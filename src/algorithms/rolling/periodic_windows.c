/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * periodic_windows.c - rolling quantiles of data in which the element that enters a window is close in rank to the one that leaves.
 *
 * That is so if the window is about a multiple of the data's period, as when a median removes a seasonal cycle. A pair of heaps
 * (double_heap.h) is then faster than any sort: the entering number nearly always fits the node of the leaving one. Only the
 * other steps can change a result, which is repeated up to the next of them.
 *
 * A sample of each tile estimates how many of a window's elements lie between these two. That is a third for noise, and all for a trend.
 * The heaps count their moves too, and leave the tile to the other algorithms if the sample was misleading.
 */
#include "base/fail.h"
#include "base/fast_paths.h"
#include "base/min_max.h"
#include "base/tasks.h"
#include "engine/scratch.h"
#include "rank/element_bits.h"
#include "rolling/double_heap.h"
#include "rolling/sampled_tiles.h"
#include "rolling/sorted_block.h"

/* The heaps give up on a tile once they have made more moves than this budget allows. */
enum {
    MOVES_PER_STEP = 1,                 /* for each column that is done */
    MOVES_PER_ELEMENT = 16,             /* and besides for each element of the window, since the window may have to grow */
    SPARE_ELEMENTS = ST_SLIDE_CHUNK / 4 /* the budget counts the window as longer by this many elements */
};

struct tiles {
    const st_rolling_job *job;
    st_finished_tiles *finished;
    st_order order;
    int64_t max_between;
    st_plan plan;
    uint64_t workspace_bytes;
    st_block_scratch scratch;
};

/* The columns of a chunk at which the roots may have changed. The first is always among them. */
struct changes {
    int64_t count;
    uint32_t offsets[ST_SLIDE_CHUNK + 1];
    uint64_t roots[2 * ST_SLIDE_CHUNK];    /* elements: those of the lower heap, and from index ST_SLIDE_CHUNK on those of the upper */
    uint32_t identity[2 * ST_SLIDE_CHUNK]; /* 0, 1, 2, ... */
};

/* A worker's memory. An entering element takes the slot of the leaving one. */
struct window {
    st_double_heap heaps;
    uint32_t slot;    /* of the next step */
    int64_t zero_key; /* of the latest zero */
    char *elements;   /* of the first window */
    int64_t *keys;    /* likewise */
    uint32_t *order;  /* their indices by rank */
    struct changes *changes;
    st_slide_chunk *chunk;
    void *workspace;
};

static uint64_t lay_out(const struct tiles *all, char *base, struct window *window) {
    const int64_t slots = all->job->window;
    const int64_t nodes = (int64_t)st_double_heap_nodes((size_t)slots);
    uint64_t used = 0;

    window->heaps.capacity = (size_t)slots;
    window->heaps.keys = st_rolling_reserve(base, &used, nodes * (int64_t)sizeof(int64_t));
    window->heaps.slots = st_rolling_reserve(base, &used, nodes * (int64_t)sizeof(uint32_t));
    window->heaps.places = st_rolling_reserve(base, &used, slots * (int64_t)sizeof(st_heap_place));
    window->elements = st_rolling_reserve(base, &used, slots * all->job->size);
    window->keys = st_rolling_reserve(base, &used, slots * (int64_t)sizeof(int64_t));
    window->order = st_rolling_reserve(base, &used, slots * (int64_t)sizeof(uint32_t));
    window->changes = st_rolling_reserve(base, &used, sizeof *window->changes);
    window->chunk = st_rolling_reserve(base, &used, sizeof *window->chunk);
    window->workspace = st_rolling_reserve(base, &used, (int64_t)all->workspace_bytes);
    return used;
}

/* ---- Choosing tiles ---- */

static uint64_t key_at(const struct tiles *all, int64_t row, int64_t col) {
    const char *element = st_rolling_input(all->job, row, col);
    return st_branchless_key(&all->order, st_element_bits(element, all->order.bits));
}

/* A step at which the window grows or shrinks counts as a distant pair. */
static int has_close_pairs(const void *argument, st_row_span tile) {
    const struct tiles *all = argument;
    const st_rolling_job *job = all->job;
    uint64_t state = (uint64_t)(tile.row + tile.first);
    int between = 0;
    if (all->finished->flags != NULL && *st_tile_flag(all->finished, tile)) return 0; /* the tile is already finished */

    for (int64_t i = 0; i < ST_TILE_SAMPLES && between <= all->max_between; i++) {
        const int64_t entering = st_sample_column(&state, tile.first, tile.end, i) + job->after;
        const int64_t leaving = entering - job->window;
        if (leaving < 0 || entering >= job->request.cols) {
            between++;
            continue;
        }

        const uint64_t other = key_at(all, tile.row, leaving + (int64_t)st_sample_offset(&state, (size_t)job->window));
        between += (other < key_at(all, tile.row, entering)) != (other < key_at(all, tile.row, leaving));
    }
    return between <= all->max_between;
}

/* ---- Keys ---- */

/*
 * Keys order as signed integers. Zeros are equal, but the order of their columns decides the sign of a result. So the key of a zero counts
 * the changes of sign among the zeros so far, and is odd for -0. The other floats leave this many keys free for them.
 */
static const uint64_t ZERO_KEYS = (uint64_t)1 << 32;

/* The first two fields are constants after inlining. */
struct key_code {
    size_t size;
    int is_float;
    uint64_t flip, infinity;
};

INLINE struct key_code code_of(const struct tiles *all, size_t size, int is_float) {
    return (struct key_code){size, is_float, all->order.flip ^ (uint64_t)1 << 63, all->order.infinity};
}

/* Returns 0 for NaN. Elements must be encoded in the order of their columns. */
INLINE int encode(struct key_code code, uint64_t bits, int64_t *zero_key, int64_t *key) {
    if (!code.is_float) {
        *key = (int64_t)(bits ^ code.flip);
        return 1;
    }

    const uint64_t magnitude = bits & UINT64_MAX >> (65 - 8 * code.size);
    const uint64_t is_negative = bits >> (8 * code.size - 1);
    *key = (int64_t)((magnitude + ZERO_KEYS) ^ -is_negative);
    if (__builtin_expect(magnitude - 1 < code.infinity, 1)) return 1; /* neither zero nor NaN */
    if (magnitude == 0) *key = *zero_key += (*zero_key ^ (int64_t)is_negative) & 1;
    return magnitude == 0;
}

INLINE uint64_t decode(struct key_code code, int64_t key) {
    const uint64_t bits = (uint64_t)key;
    const uint64_t is_negative = bits >> 63;
    if (!code.is_float) return bits ^ code.flip;
    if (bits < ZERO_KEYS) return (bits & 1) << (8 * code.size - 1);
    return ((bits ^ -is_negative) - ZERO_KEYS) | is_negative << (8 * code.size - 1);
}

/* ---- One tile ---- */

static size_t lower_count(const st_quantile_places *places, size_t count) { return count == 0 ? 0 : (size_t)places->targets[count] + 1; }

/* Fills the heaps with the window of the column before the tile. In sorted order, parents and children are far apart in rank. */
static st_status begin_tile(const struct tiles *all, struct window *window, st_row_span tile, const st_quantile_places *places) {
    const st_rolling_job *job = all->job;
    const int64_t origin = tile.first - 1 - job->before;
    const int64_t first = st_rolling_max(origin, 0);
    const int64_t length = st_rolling_min(tile.first + job->after, job->request.cols) - first;
    const st_rank_buffers arrays = {.struct_size = sizeof arrays,
                                    .input = window->elements,
                                    .lengths = &length,
                                    .indices = window->order,
                                    .workspace = window->workspace,
                                    .workspace_size = all->workspace_bytes};

    st_rolling_copy(job->size, length, st_rolling_input(job, tile.row, first), job->request.col_stride, window->elements, 1);
    const st_status status = st_execute_rank(st_context_of(job->resources), &all->plan, &arrays);
    if (status != ST_OK) return status;

    const struct key_code code = code_of(all, (size_t)job->size, all->order.negative_zero != 0);
    size_t count = 0; /* of the numbers; NaN sorts last */
    window->slot = 0;
    window->zero_key = 0;
    for (int64_t i = 0; i < length; i++)
        count +=
            (size_t)encode(code, st_element_bits(window->elements + i * job->size, all->order.bits), &window->zero_key, window->keys + i);

    /* Push the numbers in the order of their distance from the quantile, so that none has to move up in its heap. */
    st_double_heap_clear(&window->heaps);
    for (size_t i = 0, lower = lower_count(places, count); i < count; i++) {
        const uint32_t index = window->order[i < lower ? lower - 1 - i : i];
        const size_t side = i < lower ? ST_LOWER_HEAP : ST_UPPER_HEAP;
        st_double_heap_push(&window->heaps, side, index + (uint32_t)(first - origin), window->keys[index]);
    }
    return ST_OK;
}

static void change_count(st_double_heap *heaps, const st_quantile_places *places, uint32_t slot, int enters, int64_t key) {
    if (enters)
        st_double_heap_insert(heaps, slot, key);
    else
        st_double_heap_remove(heaps, slot);
    st_double_heap_balance(heaps, lower_count(places, st_double_heap_count(heaps)));
}

/* Any step. `key` counts only if a number enters. Returns whether the result may have changed. */
INLINE int change_slot(st_double_heap *heaps, const st_quantile_places *places, uint32_t slot, int enters, int64_t key) {
    const int leaves = heaps->places[slot].node != 0;
    /* A replacement keeps the count, so the result changes only if a root that it uses does. */
    if (enters && leaves) {
        const int64_t *roots = heaps->keys + ST_HEAP_ROOT;
        const int64_t lower = roots[ST_LOWER_HEAP];
        const int64_t upper = roots[ST_UPPER_HEAP];
        st_double_heap_replace(heaps, slot, key);
        return lower != roots[ST_LOWER_HEAP] || (places->may_interpolate && upper != roots[ST_UPPER_HEAP]);
    }

    /* A NaN or the end of the row is on at least one side of the step. */
    if (enters || leaves) change_count(heaps, places, slot, enters, key);
    return enters || leaves;
}

/* The root of an empty heap is no element, but then it has no effect on the result. */
INLINE void record_change(struct key_code code, struct window *window, size_t offset) {
    struct changes *changes = window->changes;
    const size_t number = offset == 0 ? 0 : (size_t)changes->count;
    const int64_t *roots = window->heaps.keys + ST_HEAP_ROOT;

    st_store_bits(code.size, decode(code, ~roots[ST_LOWER_HEAP]), (char *)changes->roots + number * code.size);
    st_store_bits(code.size, decode(code, roots[ST_UPPER_HEAP]), (char *)changes->roots + (ST_SLIDE_CHUNK + number) * code.size);
    window->chunk->counts[number] = (uint32_t)st_double_heap_count(&window->heaps);
    changes->offsets[number] = (uint32_t)offset;
    changes->count = (int64_t)number + 1;
}

/* Moves the window through a chunk of columns, and lists the changes. */
INLINE void slide_with(struct key_code code, const struct tiles *all, struct window *window, const st_quantile_places *places,
                       st_row_span span) {
    const st_rolling_job *job = all->job;
    const int64_t entering = st_rolling_min(span.first + job->after, job->request.cols);
    const size_t steps = (size_t)(span.end - span.first);
    const size_t inside = st_min(steps, (size_t)(job->request.cols - entering));
    const ptrdiff_t stride = (ptrdiff_t)job->request.col_stride * (ptrdiff_t)code.size;
    const char *from = st_rolling_input(job, span.row, inside > 0 ? entering : 0);
    const st_heap_place *const first = window->heaps.places;
    const st_heap_place *const end = first + window->heaps.capacity;
    const st_heap_place *place = first + window->slot;
    int64_t *const keys = window->heaps.keys;
    int64_t zero_key = window->zero_key;

    record_change(code, window, 0);
    for (size_t i = 0; i < inside; i++) {
        int64_t key;
        const int enters = encode(code, st_load_bits(code.size, from + (ptrdiff_t)i * stride), &zero_key, &key);
        if (__builtin_expect(!enters || !st_double_heap_try_replace(keys, place, key), 0) &&
            change_slot(&window->heaps, places, (uint32_t)(place - first), enters, key))
            record_change(code, window, i);
        if (++place == end) place = first;
    }

    /* Beyond the end of the row, elements only leave. */
    for (size_t i = inside; i < steps; i++) {
        if (change_slot(&window->heaps, places, (uint32_t)(place - first), 0, 0)) record_change(code, window, i);
        if (++place == end) place = first;
    }

    window->changes->offsets[window->changes->count] = (uint32_t)steps;
    window->slot = (uint32_t)(place - first);
    window->zero_key = zero_key;
}

INLINE void slide_sized(size_t size, const struct tiles *all, struct window *window, const st_quantile_places *places, st_row_span span) {
    if (size > 1 && all->order.negative_zero != 0)
        slide_with(code_of(all, size, 1), all, window, places, span);
    else
        slide_with(code_of(all, size, 0), all, window, places, span);
}

static void slide(const struct tiles *all, struct window *window, const st_quantile_places *places, st_row_span span) {
    switch (all->job->size) {
        case 1: slide_sized(1, all, window, places, span); break;
        case 2: slide_sized(2, all, window, places, span); break;
        case 4: slide_sized(4, all, window, places, span); break;
        default: slide_sized(8, all, window, places, span); break;
    }
}

/* Returns 0 if it gave up. */
static int slide_tile(const struct tiles *all, struct window *window, st_row_span tile, int64_t quantile) {
    const st_rolling_job *job = all->job;
    const st_quantile_places *places = &all->scratch.places[quantile];
    struct changes *changes = window->changes;
    st_slide_chunk *chunk = window->chunk;

    /* The recorded roots serve as a sorted block in which each element's rank is its index. */
    const st_sorted_block roots = {(const char *)changes->roots, changes->identity, 2 * (int64_t)ST_SLIDE_CHUNK};
    const st_slide_output found = {changes->identity, places->may_interpolate ? changes->identity + ST_SLIDE_CHUNK : NULL, chunk->counts};
    const int64_t spare_moves = MOVES_PER_ELEMENT * (job->window + SPARE_ELEMENTS);

    for (int64_t col = tile.first; col < tile.end; col += ST_SLIDE_CHUNK) {
        if (window->heaps.moves > MOVES_PER_STEP * (col - tile.first) + spare_moves || st_is_stopped()) return 0;
        slide(all, window, places, (st_row_span){tile.row, col, st_rolling_min(col + ST_SLIDE_CHUNK, tile.end)});
        st_evaluate_ranks(job, &roots, places, &found, changes->count, chunk, chunk->results);
        st_repeat_results(job, chunk->results, changes->offsets, changes->count, st_rolling_output(job, quantile, tile.row, col));
    }
    return 1;
}

/* ---- The job ---- */

static st_status run_tile(void *argument, int64_t item, int32_t worker) {
    const struct tiles *all = argument;
    const st_row_span tile = st_tile_span(all->job, all->finished, item);
    if (!has_close_pairs(all, tile)) return ST_OK;

    struct window window;
    lay_out(all, all->scratch.workers + (uint64_t)worker * all->scratch.worker_bytes, &window);
    for (uint32_t i = 0; i < 2 * ST_SLIDE_CHUNK; i++) window.changes->identity[i] = i;

    for (int64_t i = 0; i < all->job->request.count; i++) {
        const st_status status = begin_tile(all, &window, tile, &all->scratch.places[i]);
        if (status != ST_OK || !slide_tile(all, &window, tile, i)) return status;
    }

    *st_tile_flag(all->finished, tile) = 1;
    return ST_OK;
}

static st_status run_tiles(struct tiles *all, int64_t tiles) {
    const st_rolling_job *job = all->job;
    const int32_t workers = (int32_t)st_rolling_min(job->request.threads, tiles);
    struct window unused;
    st_status status = st_plan_shared_sort(job, 1, job->window, 1, &all->plan, &all->workspace_bytes);
    if (status == ST_OK) status = st_block_scratch_acquire(job, workers, lay_out(all, NULL, &unused), &all->scratch);
    if (status != ST_OK) return status;

    status = st_run_tasks((st_workers){job->resources->pool, workers}, tiles, run_tile, all);
    st_scratch_release(st_context_of(job->resources), all->scratch.workers);
    if (st_is_stopped()) return st_stopped();
    return status == ST_OK ? ST_OK : st_fail(status, "sorting a window of %lld elements failed", (long long)job->window);
}

st_status st_rolling_periodic_windows(const st_rolling_job *job, int max_samples, st_finished_tiles *finished) {
    struct tiles all = {
        .job = job, .finished = finished, .order = st_order_of(job->request.dtype, 0, ST_NAN_GREATEST), .max_between = max_samples};
    const int64_t tiles = st_cut_tiles(job, finished);
    all.max_between = st_preview_tiles(job, finished, max_samples, has_close_pairs, &all);
    if (all.max_between < 0) return ST_OK;

    ST_NOTE_PATH("rolling/periodic");
    const st_status status = st_allocate_tile_flags(job, finished);
    return status == ST_OK ? run_tiles(&all, tiles) : status;
}
