/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * short_rows.h - ranks rows of up to ST_SHORT_COLUMNS columns, LANES at a time, by sorting networks over their words (words.h).
 *
 * The networks leave each row's least words in its lane. If two of these tie and bits were lost, the row is checked with its exact keys.
 * For the 2 largest, with words that lose the last digit:
 *
 *     row      2.71  2.78  0.57  2.74       words   2.7|0  2.7|1  2.7|3     all tie, also with the first one that was dropped
 *     found    2.78  2.71                   after sorting by exact keys
 *     check    two elements of the row exceed 2.71, but only one that was found: the row has failed
 *
 * If many rows fail, they are centered on an element that was found, and ranked again. What still fails is left to the caller.
 */
#ifndef ST_CPU_TOPK_SHORT_ROWS_H
#define ST_CPU_TOPK_SHORT_ROWS_H

#include "cpu/topk/batch.h"
#include "cpu/topk/tournament.h"

/* Row r's word of a rank. */
INLINE uint32_t word_at(const vec *words, size_t rank, size_t r) { return (uint32_t)load_lane(4, (const char *)(words + rank) + 4 * r); }
INLINE void set_word(vec *words, size_t rank, size_t r, uint32_t word) { st_store_bits(4, word, (char *)(words + rank) + 4 * r); }

INLINE int64_t signed_at(size_t size, const char *keys, size_t i) {
    return size == 4 ? (int32_t)load_lane(4, keys + 4 * i) : (int64_t)load_lane(8, keys + 8 * i);
}

/* How many of `count` elements have a signed key below `bound`. */
INLINE size_t count_below(size_t size, int is_float, const key_map *map, const char *elements, size_t count, int64_t bound) {
    const size_t step = VECTOR_BYTES / size;
    const vec bounds = v_splat(size, (uint64_t)bound);

    vec below = v_zero();
    size_t at = 0;
    for (; at + step < count; at += step)
        below = v_sub(size, below, v_less(signed_lane(size), v_keys(size, is_float, map, v_load(elements + at * size)), bounds));

    const vec keys = v_keys(size, is_float, map, v_load(elements + last_vector(count, step) * size));
    return v_sum(size, v_sub(size, below, v_less(signed_lane(size), keys, bounds) & last_lanes(size, count, at)));
}

/* Sorts row r's first `hi` words by exact keys. Returns 0 if that takes too long, or if an element that was dropped ranks before them. */
INLINE int settle_row_as(size_t size, int is_float, lane_rows *batch, size_t r, size_t hi, int ties_with_dropped) {
    enum {
        FREE_MOVES = 8,    /* the insertion sort gives up after this many moves, */
        RANKS_PER_MOVE = 4 /* plus one for each this many ranks */
    };
    const size_t step = VECTOR_BYTES / size;
    const uint32_t mask = column_mask(batch->columns);
    const key_map map = key_map_of(size, batch->order, 1);
    const key_map plain = {.flip = v_zero()};
    const char *const row = batch->rows[r];
    vec *const words = batch->words;
    char *const keys = (char *)(words + hi + 1); /* the networks' other words are no longer needed */

    /* Gather the elements that the words stand for, convert them to keys, and append the greatest key as a sentinel. */
    v_store(keys + (hi - 1) / step * VECTOR_BYTES, v_zero());
    _Pragma("GCC unroll 4") for (size_t j = 0; j < hi; j++) {
        memcpy(keys + j * size, row + (word_at(words, j, r) & mask) * size, size);
        KEEP_SCALAR;
    }
    for (size_t j = 0; j < hi; j += step) v_store(keys + j * size, v_keys(size, is_float, &map, v_load(keys + j * size)));
    v_store(keys + hi * size, v_splat(size, sign_bit(size) - 1));

    /* An insertion sort, which skips each vector of keys that is already in order. */
    size_t moves = 0;
    for (size_t first = 0; first + 1 < hi; first += step) {
        if (!v_any(v_less(signed_lane(size), v_load(keys + (first + 1) * size), v_load(keys + first * size)))) continue;
        for (size_t j = first + 1; j < hi && j <= first + step; j++) {
            const int64_t key = signed_at(size, keys, j);
            if (signed_at(size, keys, j - 1) <= key) continue;

            const uint32_t word = word_at(words, j, r);
            size_t at = j;
            for (; at > 0 && signed_at(size, keys, at - 1) > key; at--, moves++) {
                st_store_bits(size, (uint64_t)signed_at(size, keys, at - 1), keys + at * size);
                set_word(words, at, r, word_at(words, at - 1, r));
            }
            st_store_bits(size, (uint64_t)key, keys + at * size);
            set_word(words, at, r, word);
            if (moves > FREE_MOVES + hi / RANKS_PER_MOVE) return 0;
            batch->reordered |= 1U << r;
        }
    }

    /* Of the elements that equal the last one, the networks have found the first. */
    const int64_t last = signed_at(size, keys, hi - 1);
    return !ties_with_dropped ||
           count_below(size, is_float, &map, row, batch->columns, last) == count_below(size, 0, &plain, keys, hi, last);
}

NOT_INLINE int settle_row(lane_rows *batch, size_t r, size_t hi, int ties_with_dropped) {
    const size_t size = element_size(batch->order);
    if (has_floats(batch->order)) return WITH_WIDE_SIZE(size, settle_row_as, 1, batch, r, hi, ties_with_dropped);
    return WITH_WIDE_SIZE(size, settle_row_as, 0, batch, r, hi, ties_with_dropped);
}

/* The lanes in which a difference of two words has no bit of their keys. */
INLINE uint32_t tied_lanes(vec difference, uint32_t mask) {
    return v_lane_bits(4, v_same_bits(4, difference & v_splat(4, ~mask), v_zero()));
}

/* Whether a set of rows has more than one, and more than a quarter of the batch. */
INLINE int are_many(uint32_t rows, const lane_rows *batch) { return (size_t)__builtin_popcount(rows) > st_max(batch->count / 4, 1); }

/* The lanes in which two neighboring words tie, from word `first` to word `last`, unless they stand for zero, an infinity or NaN. */
INLINE uint32_t ordinary_ties(const vec *words, size_t first, size_t last, uint32_t mask) {
    enum { INFINITY_BITS = 0x7f800000 }; /* of a float32 */
    vec ties = v_zero();
    for (size_t j = first; j < last; j++) {
        const vec key = words[j] & v_splat(4, ~mask);
        const vec magnitude = v_with_sign(key, key);
        const vec is_ordinary = v_less(ST_I32, v_zero(), magnitude) & v_less(ST_I32, magnitude, v_splat(4, INFINITY_BITS));
        ties |= is_ordinary & v_same_bits(4, key, words[j + 1] & v_splat(4, ~mask));
    }
    return v_lane_bits(4, ties);
}

/* Checks the rows whose words tie. `is_set`: whether the order within the first `hi` does not matter. Returns the rows that have failed. */
static uint32_t settle_ties(lane_rows *batch, size_t hi, int is_set) {
    const uint32_t mask = column_mask(batch->columns);
    const uint32_t all = (1U << batch->count) - 1;
    const vec *words = batch->words;

    /* Find the rows with a tie between the last wanted word and the first dropped one, or between two wanted words. */
    const uint32_t with_dropped = hi < batch->columns ? tied_lanes(words[hi - 1] ^ words[hi], mask) : 0;
    vec closest = ~v_zero();
    for (size_t j = 1; j < hi && !is_set; j++) closest = v_min(ST_U32, closest, words[j - 1] ^ words[j]);
    uint32_t tied = (with_dropped | tied_lanes(closest, mask)) & all;
    uint32_t failed = 0;

    /* Many ties among floats may be exact, as for small integers. If the floats fit their words, those ties need no check. */
    if (are_many(tied, batch) && has_floats(batch->order) && !batch->is_centered) {
        const uint32_t ordinary = ordinary_ties(words, is_set ? hi - 1 : 0, st_min(hi, batch->columns - 1), mask) & all;
        const int checks_all = are_many(ordinary, batch);
        if (WITH_WIDE_SIZE(element_size(batch->order), floats_fit, batch, checks_all)) tied = checks_all ? 0 : ordinary;
    }

    /* Check the other rows one by one. After many failures, give up on the rest too. */
    for (; tied != 0; tied &= tied - 1) {
        const int r = __builtin_ctz(tied);
        if (!settle_row(batch, (size_t)r, hi, with_dropped >> r & 1)) failed |= 1U << r;
        if (are_many(failed, batch)) return failed | tied;
    }
    return failed;
}

/* Centers each row on its element in the column of its word, if that is finite. */
static void center_rows(lane_rows *batch, vec words) {
    const size_t size = element_size(batch->order);
    batch->is_centered = 1;
    for (size_t r = 0; r < batch->count; r++) {
        const char *at = batch->rows[r] + (word_at(&words, 0, r) & column_mask(batch->columns)) * size;
        const uint64_t bits = WITH_WIDE_SIZE(size, load_lane, at);
        batch->centers[r] = (bits & (sign_bit(size) - 1)) < batch->order->infinity ? bits : 0;
    }
}

/* Ranks [lo, hi) of rows of one length. */
typedef struct lane_window {
    size_t lo, hi;
    int unsorted;
    network_plan plan;
} lane_window;

INLINE lane_window window_of(size_t rows, size_t columns, size_t lo, size_t hi, int unsorted) {
    return (lane_window){lo, hi, unsorted, plan_network(st_min(rows, LANES), columns, hi)};
}

/*
 * Lane r of the first hi - lo words receives the columns of row r's window. Returns the rows that have failed. The rows start around
 * *center, which receives a better one if that was needed.
 */
static uint32_t rank_lanes(lane_rows *batch, const lane_window *window, st_center *center) {
    const size_t lo = window->lo;
    const size_t hi = window->hi;
    const size_t width = hi - lo;
    const int is_set = window->unsorted && lo == 0;
    uint32_t failed = 0;
    batch->reordered = 0;

    /* Rank the rows around the center that the history suggests. */
    batch->is_centered = center->is_set;
    UNROLL for (size_t r = 0; r < LANES; r++) batch->centers[r] = center->bits;
    if (center->is_per_row) center_rows(batch, v_zero());
    if (!find_least_words(batch, window->plan)) failed = settle_ties(batch, hi, is_set);

    /*
     * If many rows failed, or all needed reordering, the words were too coarse. Center each row on one of its results, and keep a center
     * for the next batch. Only after failures is this batch ranked again.
     */
    const int repeats = are_many(failed, batch) || failed == (1U << batch->count) - 1;
    if (repeats || (batch->count > 1 && batch->reordered == (1U << batch->count) - 1)) {
        center_rows(batch, batch->words[hi / 2]);
        *center = (st_center){batch->centers[repeats ? __builtin_ctz(failed) : 0], 1, center->is_set && !center->is_per_row};
    }
    if (repeats) failed = find_least_words(batch, window->plan) ? 0 : settle_ties(batch, hi, is_set);

    /* Keep only the columns of the window. An unsorted window is written in the order of the row, so its columns are sorted. */
    vec *const words = batch->words;
    const vec mask = v_splat(4, column_mask(batch->columns));
    batch->last_columns = (vec_u32)(words[hi - 1] & mask);
    for (size_t j = 0; j < width; j++) words[j] = words[lo + j] & mask;
    if (window->unsorted && width > 1) {
        const network_plan plan = {network_rows(width), network_rows(width), 1, 0};
        for (size_t j = width; j < plan.run; j++) words[j] = last_words();
        keep_least_words(words, &plan);
    }
    return failed;
}

INLINE const char *row_of(const st_batch *job, size_t r) {
    return (const char *)job->elements + (ptrdiff_t)r * job->row_stride * (ptrdiff_t)element_size(job->order);
}

/* On Intel, each store that misses the cache holds up those behind it. So a batch's outputs are requested before it is ranked. */
INLINE void prefetch_outputs(const void *to, ptrdiff_t stride, size_t size, size_t width, size_t first) {
    if (!NEEDS_PREFETCH || to == NULL || stride != (ptrdiff_t)width) return;
    const uintptr_t start = (uintptr_t)to + first * width * size;
    for (size_t at = 0; at < LANES * width * size; at += CACHE_LINE) __builtin_prefetch((const void *)(start + at + (CACHE_LINE - 1)), 1);
}

/* Sets up a batch with up to LANES of the job's rows, from `first` on. */
INLINE void open_lanes(const st_batch *job, size_t first, lane_rows *batch) {
    enum { PREFETCH_BYTES = 2048 }; /* the prefetch distance in the input, if a batch is shorter than this */
    const ptrdiff_t pitch = job->row_stride * (ptrdiff_t)element_size(job->order);

    batch->order = job->order;
    batch->count = st_min(LANES, job->rows - first);
    batch->columns = job->columns;
    batch->ahead = pitch > 0 && pitch < PREFETCH_BYTES / LANES ? PREFETCH_BYTES : LANES * pitch;
    if (job->rows == 1) batch->ahead = 0;
    batch->words = job->room;

    const char *const row = row_of(job, first);
    for (size_t r = 0; r < batch->count; r++) batch->rows[r] = row + (ptrdiff_t)r * pitch;

    if (batch->count < LANES) return;
    prefetch_outputs(job->to.values, job->values_stride, element_size(job->order), job->hi - job->lo, first);
    prefetch_outputs(job->to.indices, job->indices_stride, job->to.index_size, job->hi - job->lo, first);
}

/* Transposes LANES ranks at a time, so that indices are written as vectors. The last ones may overlap others. */
INLINE void write_tiles(size_t size, st_batch job, size_t first, size_t count, uint32_t failed, size_t width) {
    for (size_t next = 0; next < width; next += LANES) {
        const ptrdiff_t j = (ptrdiff_t)st_min(next, width - LANES);
        vec tile[LANES];
        UNROLL for (ptrdiff_t i = 0; i < LANES; i++) tile[i] = ((const vec *)job.room)[j + i];
        v_transpose(tile);

        const char *row = (const char *)job.elements + (ptrdiff_t)first * job.row_stride * (ptrdiff_t)size;
        for (ptrdiff_t r = 0, at = (ptrdiff_t)first; r < (ptrdiff_t)count; r++, at++, row += job.row_stride * (ptrdiff_t)size) {
            if (failed >> r & 1) continue;
            if (job.to.indices != NULL && job.to.index_size == 4) v_store((int32_t *)job.to.indices + at * job.indices_stride + j, tile[r]);
            if (job.to.indices != NULL && job.to.index_size == 8) {
                v_store((int64_t *)job.to.indices + at * job.indices_stride + j, v_interleave(4, tile[r], v_zero(), 0));
                v_store((int64_t *)job.to.indices + at * job.indices_stride + j + LANES / 2, v_interleave(4, tile[r], v_zero(), 1));
            }
            if (job.to.values == NULL) continue;
            char *const values = (char *)job.to.values + (at * job.values_stride + j) * (ptrdiff_t)size;
            UNROLL for (size_t i = 0; i < LANES; i++) memcpy(values + i * size, row + word_at(tile, (size_t)r, i) * size, size);
        }
    }
}

/* Ranks [done, done + width) of the usual call: both outputs, 64-bit indices, and no failed row. Nothing needs testing for each row. */
INLINE void write_both_outputs(size_t size, st_batch job, size_t first, size_t count, size_t done, size_t width) {
    const vec *const words = (const vec *)job.room + done;
    ST_INVARIANT(width < LANES && count <= LANES);
    const char *row = row_of(&job, first);
    char *values = (char *)job.to.values + ((ptrdiff_t)first * job.values_stride + (ptrdiff_t)done) * (ptrdiff_t)size;
    int64_t *indices = (int64_t *)job.to.indices + (ptrdiff_t)first * job.indices_stride + done;

    for (size_t r = 0;;) {
        UNROLL for (size_t j = 0; j < LANES - 1; j++) {
            if (j == width) break;
            const size_t column = word_at(words, j, r);
            indices[j] = (int64_t)column;
            memcpy(values + j * size, row + column * size, size);
        }

        if (++r == count) return; /* the stride of a single row may be anything */
        row += job.row_stride * (ptrdiff_t)size;
        values += job.values_stride * (ptrdiff_t)size;
        indices += job.indices_stride;
    }
}

INLINE void write_rows_of_size(size_t size, const st_batch *given, size_t first, size_t count, uint32_t failed) {
    const st_batch job = *given; /* a copy, which the outputs cannot alias */

    /* Tiles write all ranks but the last `width`. If those would be over half a tile, an overlapping tile writes them too. */
    const size_t all = job.hi - job.lo;
    const size_t width = all > LANES && all % LANES > LANES / 2 ? 0 : all % LANES;
    const vec *const words = (const vec *)job.room + (all - width);
    if (all > width) write_tiles(size, job, first, count, failed, all - width);

    if (width > 0 && job.to.values != NULL && job.to.indices != NULL && job.to.index_size == 8 && failed == 0) {
        write_both_outputs(size, job, first, count, all - width, width);
        return;
    }

    for (size_t r = 0; width > 0 && r < count; r++) {
        const ptrdiff_t at = (ptrdiff_t)(first + r);
        const ptrdiff_t done = (ptrdiff_t)(all - width);
        const ptrdiff_t value = at * job.values_stride + done;
        const ptrdiff_t index = at * job.indices_stride + done;
        const char *const row = (const char *)job.elements + at * job.row_stride * (ptrdiff_t)size;
        if (failed >> r & 1) continue;
        for (ptrdiff_t j = 0; j < (ptrdiff_t)width; j++) {
            const uint32_t column = word_at(words, (size_t)j, r);
            if (job.to.values != NULL) memcpy((char *)job.to.values + (value + j) * (ptrdiff_t)size, row + column * size, size);
            if (job.to.indices != NULL && job.to.index_size == 8) ((int64_t *)job.to.indices)[index + j] = column;
            if (job.to.indices != NULL && job.to.index_size == 4) ((uint32_t *)job.to.indices)[index + j] = column;
            KEEP_SCALAR;
        }
    }
}

/*
 * Writes the results of a batch, whose columns are in the job's first words, and adds its failed rows to *pending. If there are many, the
 * following rows would fail too: they are added as well, and the result is 0.
 */
NOT_INLINE int finish_lanes(const st_batch *job, size_t first, const lane_rows *batch, uint32_t failed, uint64_t *pending) {
    WITH_SIZE(element_size(job->order), write_rows_of_size, job, first, batch->count, failed);
    *pending |= (uint64_t)failed << first;

    if (!are_many(failed, batch)) return 1;
    for (size_t r = first + batch->count; r < job->rows; r++) *pending |= (uint64_t)1 << r;
    return 0;
}

static uint64_t rank_short_rows(const st_batch *job) {
    const size_t size = element_size(job->order);
    const size_t columns = job->columns;
    const lane_window window = window_of(job->rows, columns, job->lo, job->hi, job->unsorted);
    const int is_packed = job->row_stride == (ptrdiff_t)columns;
    uint64_t pending = 0;
    uint64_t padded[LANES][LANES];
    lane_rows batch;

    for (size_t first = 0; first < job->rows; first += LANES) {
        open_lanes(job, first, &batch);
        /* A row that is shorter than a vector is read together with the next ones, or else from a copy. */
        for (size_t r = batch.count; columns < LANES && r-- > 0 && !(is_packed && (job->rows - first - r) * columns >= LANES);) {
            memset(padded[r], 0, sizeof padded[r]);
            batch.rows[r] = memcpy(padded[r], batch.rows[r], columns * size);
        }
        if (!finish_lanes(job, first, &batch, rank_lanes(&batch, &window, &job->history->center), &pending)) break;
    }
    return pending;
}

#endif
