/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * bounds.h - finds a key that the first ranks of a row reach, before the row is collected from.
 *
 * The elements are dealt out to groups, and each group keeps its best. If k groups reach a key, then so do k elements. For the 2 largest:
 *
 *     block 0    5 9 8 3          lanes' best    8 9
 *     block 1    1 2 0 4                         1 4
 *     block 2    7 6 2 1                         7 6
 *                                 groups' best   8 9      the bound is 8, and only block 0 has a lane that reaches it
 *
 * With blocks, all of the row is read and the bound is exact. A sample gives an estimate in the same way. Elements are compared as turned
 * integers (keys.h), in which the best is the least.
 */
#ifndef ST_CPU_TOPK_BOUNDS_H
#define ST_CPU_TOPK_BOUNDS_H

#include "cpu/topk/count.h"

enum {
    LINE = CACHE_LINE, /* a block keeps a best element for each lane of this many bytes */
    LINE_VECTORS = LINE / VECTOR_BYTES,
    MIN_GROUPS = 16,       /* the fewest groups into which the blocks' lanes are merged */
    PREFETCHED_PIECES = 8, /* the prefetch distance, in pieces of a sample */
    MAX_CHAINS = 8         /* independent accumulators for a block, enough for four vector pipes */
};

INLINE uint64_t key_of_turned(size_t size, const st_order *order, const turn *by, uint64_t turned) {
    return st_key_of(order, v_first(size, v_elements(size, TURNED_FLOATS, by, v_splat(size, turned))));
}

INLINE void fill_worst(size_t size, char *to, size_t count) {
    for (size_t at = 0; at < count * size; at += VECTOR_BYTES) v_store(to + at, v_splat(size, sign_bit(size) - 1));
}

INLINE void keep_least(size_t size, char *to, vec v) { v_store(to, v_min(signed_lane(size), v_load(to), v)); }

/*
 * Returns an integer that at least `rank` of the numbers do not exceed, and few more. Their count is a multiple of 64. The search
 * alternates between interpolation, which is fast for most data, and bisection, which bounds the worst case. It works on unsigned offsets
 * from the least number.
 */
INLINE uint64_t search_bound(size_t size, const char *numbers, size_t count, size_t rank) {
    vec least = v_load(numbers);
    vec greatest = least;
    for (size_t at = 0; at < count * size; at += VECTOR_BYTES) {
        least = v_min(signed_lane(size), least, v_load(numbers + at));
        greatest = v_max(signed_lane(size), greatest, v_load(numbers + at));
    }

    const uint64_t start = v_least(signed_lane(size), least);
    const size_t enough = st_cpu_enough(rank);
    uint64_t low = 0;
    uint64_t high = (~v_least(signed_lane(size), ~greatest) - start) & (UINT64_MAX >> (64 - 8 * size));
    size_t below = 0;     /* the count of numbers below `low` */
    size_t up_to = count; /* the count of numbers up to `high` */
    for (int guess = 0; rank > 1 && low < high && up_to > enough; guess++) {
        /* Odd guesses bisect, and even ones interpolate. */
        uint64_t middle = low + (high - low) / 2;
        if (guess >= 2 && up_to == count && guess % 2 == 0) {
            middle = high - 1; /* nothing has lowered `high`: most numbers may equal it, as in sparse rows */
        } else if (guess % 2 == 0) {
            const double share = ((double)(rank + enough) / 2 - (double)below) / (double)(up_to - below);
            const uint64_t step = (uint64_t)(share * (double)(high - low));
            middle = step < high - low ? low + step : high - 1;
        }

        /* Count the numbers up to the guess. */
        size_t within = count;
        for (const char *at = numbers; at < numbers + count * size; at += MASK_BITS * size) {
            vmask above[MASK_BITS * 8 / VECTOR_BYTES];
            UNROLL for (size_t i = 0; i < MASK_BITS * size / VECTOR_BYTES; i++) above[i] =
                m_less(signed_lane(size), v_splat(size, start + middle), v_load(at + i * VECTOR_BYTES));
            within -= (size_t)__builtin_popcountll(m_bits_of_64(size, above));
        }

        if (within < rank) {
            low = middle + 1;
            below = within;
        } else {
            high = middle;
            up_to = within;
        }
    }

    return rank == 1 ? start : start + high;
}

NOT_INLINE uint64_t bound_of_groups(size_t size, const char *numbers, size_t count, size_t rank) {
    return WITH_SIZE(size, search_bound, numbers, count, rank);
}

/* ---- A sample ---- */

/* The elements of the sample's piece from the row's pieces [first, first + step), which may be copied to the buffer. */
INLINE const char *read_piece(size_t size, const st_row_sample *sample, size_t first, char *buffer) {
    const char *from = element_at(size, sample->elements, sample->stride, st_cpu_sampled_piece(first, sample->step, sample->count));
    if (sample->stride == 1) return from;
    gather_elements(size, from, sample->stride, NULL, ST_SAMPLE_PIECE, buffer);
    return buffer;
}

INLINE uint64_t sample_of_size(size_t size, const st_order *order, const st_row_sample *sample, char *least, int *is_crowded) {
    const size_t pieces = sample->count / ST_SAMPLE_PIECE;
    const size_t step = sample->step;
    const size_t bytes = ST_SAMPLE_PIECE * size;
    const turn by = turn_of(order);
    _Alignas(VECTOR_BYTES) char buffer[ST_SAMPLE_PIECE * 8 + VECTOR_BYTES];

    /* Deal the sampled pieces out to the groups, each of which keeps its best element. */
    fill_worst(size, least, sample->groups);
    for (size_t first = 0, group = 0; first < pieces; first += step, group = (group + ST_SAMPLE_PIECE) & (sample->groups - 1)) {
        const size_t ahead = first + PREFETCHED_PIECES * step; /* pieces lie too far apart for the hardware's prefetcher */
        if (sample->stride == 1 && ahead < pieces) {
            const char *later = read_piece(size, sample, ahead, buffer);
            for (size_t at = 0; at < bytes; at += LINE) __builtin_prefetch(later + at);
        }
        const char *from = read_piece(size, sample, first, buffer);
        for (size_t at = 0; at < bytes; at += VECTOR_BYTES)
            keep_least(size, least + group * size + at, v_comparable(size, TURNED_FLOATS, &by, v_load(from + at)));
    }
    const uint64_t bound = bound_of_groups(size, least, sample->groups, sample->rank);

    /*
     * Test whether the sample is crowded. In a shuffled row, the `rank` elements up to the bound come from about as many pieces, or from
     * nearly all if there are fewer pieces. The loop ends as soon as it has seen enough such pieces.
     */
    enum { MIN_EIGHTHS = 3, EIGHTHS = 8 }; /* enough is 3/8 of the expected number, rounded up */
    size_t missing = (st_min(sample->rank, (pieces - 1) / step + 1) * MIN_EIGHTHS + (EIGHTHS - 1)) / EIGHTHS;
    for (size_t first = 0; missing > 0 && first < pieces; first += step) {
        const char *from = read_piece(size, sample, first, buffer);
        vec best = v_splat(size, sign_bit(size) - 1);
        for (size_t at = 0; at < bytes; at += VECTOR_BYTES)
            best = v_min(signed_lane(size), best, v_comparable(size, TURNED_FLOATS, &by, v_load(from + at)));
        missing -= (size_t)v_any(v_at_most(signed_lane(size), best, v_splat(size, bound)));
    }
    *is_crowded = missing > 0;
    return key_of_turned(size, order, &by, bound);
}

static uint64_t sample_bound(const st_order *order, const st_row_sample *sample, uint64_t *room, int *is_crowded) {
    return WITH_SIZE(element_size(order), sample_of_size, order, sample, (char *)room, is_crowded);
}

/* ---- Blocks ---- */

/* Sizes are in bytes. Lane i of block b is also kept in `groups`, at (b * LINE + i) % group_bytes. */
typedef struct block_pass {
    const st_order *order;
    turn by;
    const char *elements;
    size_t block_bytes, blocks, group_bytes;
    char *lines, *groups;
} block_pass;

/* Sets best[0 .. LINE_VECTORS), and returns whether floats have a NaN. Unless `skips_nan`, `best` is valid only if they have none. */
INLINE int best_of_block(size_t size, comparison how, int skips_nan, const block_pass *pass, const char *from, int prefetches, vec *best) {
    const size_t chains = st_min(MAX_CHAINS, MASK_BITS * size / VECTOR_BYTES);
    vec nans = v_zero();
    UNROLL for (size_t i = 0; i < chains; i++) best[i] = v_worst(size, how, pass->order);

    _Pragma("GCC unroll 2") for (const char *end = from + pass->block_bytes; from < end; from += chains * VECTOR_BYTES) {
        KEEP_POINTER(from);
        if (prefetches) st_fetch_ahead(from, chains * VECTOR_BYTES);
        vec v[MAX_CHAINS];
        UNROLL for (size_t i = 0; i < chains; i++) {
            v[i] = v_comparable(size, how, &pass->by, v_load(from + i * VECTOR_BYTES));
            best[i] = skips_nan ? v_better(size, how, best[i], v[i]) : v_better_number(size, how, best[i], v[i]);
            if (skips_nan && i % 2 == 1) nans = v_mark_nans(float_lane(size), nans, v[i - 1], v[i]);
        }
    }

    /* Merge the chains into one cache line. */
    UNROLL for (size_t i = chains - 1; i >= LINE_VECTORS; i--) best[i - LINE_VECTORS] =
        v_better_number(size, how, best[i - LINE_VECTORS], best[i]);

    if (!is_native(how)) return 0;
    UNROLL for (size_t i = 0; i < LINE_VECTORS; i++) if (!skips_nan) nans |= v_is_nan(float_lane(size), best[i]);
    return v_any(nans);
}

/*
 * Floats are compared by floating-point instructions, with NaN skipped. If NaN ranks first, a block that has one gets the best possible
 * integer in lane 0 to represent it. A lane of only NaN keeps the worst number, so if NaN ranks last, that number is treated as NaN.
 */
INLINE void read_blocks_as(size_t size, comparison how, block_pass pass) {
    const vec last = v_splat(size, sign_bit(size) - 1);
    const vec worst_number = v_comparable(size, TURNED_FLOATS, &pass.by, v_worst(size, how, pass.order));
    const size_t stream = st_is_streamed(pass.blocks * pass.block_bytes) ? (pass.blocks + ST_STREAMS - 1) / ST_STREAMS : 1;
    const int is_nan_first = pass.order->nan_key == 0;
    const int prefetches = stream == 1 || PREFETCHES_STREAMS;
    int has_nan = 0;

    for (size_t first = 0; first < stream; first++) {
        for (size_t b = first; b < pass.blocks; b += stream) {
            const char *from = pass.elements + b * pass.block_bytes;
            vec best[MAX_CHAINS];

            /*
             * If the CPU's maximum propagates NaN, first try the faster loop, which only detects NaN. Skip that attempt after a block with
             * NaN, because this one probably has NaN too.
             */
            if (is_native(how) && (!FLOAT_MAX_KEEPS_NAN || has_nan))
                has_nan = 1;
            else
                has_nan = best_of_block(size, how, 0, &pass, from, prefetches, best);
            if (is_native(how) && has_nan) has_nan = best_of_block(size, how, 1, &pass, from, prefetches, best);

            /* Store the block's line as turned integers, and merge it into the groups. */
            UNROLL for (size_t i = 0; i < LINE_VECTORS; i++) {
                vec least = is_native(how) ? v_comparable(size, TURNED_FLOATS, &pass.by, best[i]) : best[i];
                if (is_native(how) && !is_nan_first) {
                    least = v_select(v_same_bits(size, least, worst_number), last, least);
                } else if (is_native(how) && i == 0 && has_nan) {
                    least = v_select(v_same_bits(size, v_lane_numbers(size), v_zero()), ~last, least);
                }
                v_store(pass.lines + b * LINE + i * VECTOR_BYTES, least);
                keep_least(size, pass.groups + (b * LINE & (pass.group_bytes - 1)) + i * VECTOR_BYTES, least);
            }
        }
    }
}

/* Lists the blocks whose line has an element up to the bound, and returns their number. */
INLINE size_t list_blocks(size_t size, const char *lines, size_t blocks, uint64_t bound, uint32_t *list) {
    size_t listed = 0;
    for (size_t b = 0; b < blocks; b++, lines += LINE) {
        vec least = v_load(lines);
        UNROLL for (size_t i = 1; i < LINE_VECTORS; i++) least = v_min(signed_lane(size), least, v_load(lines + i * VECTOR_BYTES));
        list[listed] = (uint32_t)b;
        listed += (size_t)v_any(v_at_most(signed_lane(size), least, v_splat(size, bound)));
    }
    return listed;
}

static size_t blocks_up_to(const st_order *order, size_t blocks, uint64_t high, uint32_t *list, const uint64_t *room) {
    /* Zeros share a key, and so do NaNs, but their turned elements differ. The list therefore goes up to the last one with key `high`. */
    const size_t size = element_size(order);
    st_fold_range range;
    if (!st_order_range(order, 0, high, &range)) return 0;
    return WITH_SIZE(size, list_blocks, (const char *)room, blocks, range.width ^ sign_bit(size), list);
}

INLINE uint64_t bound_of_blocks(size_t size, const st_order *order, const char *elements, size_t block, size_t blocks, size_t hi,
                                char *room) {
    /*
     * Four groups per rank give nearly as tight a bound as more. Two per rank let a third more elements pass, which is cheaper if that
     * means the fewest groups, because their bound is picked without a search.
     */
    enum { GROUPS_PER_RANK = 4 };
    const size_t fewest = st_max(LINE / size, MIN_GROUPS);
    size_t groups = fewest;
    while (2 * hi > fewest && groups < GROUPS_PER_RANK * hi && 2 * groups <= blocks * (LINE / size)) groups *= 2;

    const block_pass pass = {order, turn_of(order), elements, block * size, blocks, groups * size, room, room + blocks * LINE};
    fill_worst(size, pass.groups, groups);
    if (size == 1 || !has_floats(order)) {
        read_blocks_as(size, INTEGERS, pass);
    } else if (size == 2) {
        read_blocks_as(size, TURNED_FLOATS, pass);
    } else if (is_descending(order)) {
        read_blocks_as(size, GREATEST_FLOATS, pass);
    } else {
        read_blocks_as(size, LEAST_FLOATS, pass);
    }

    ST_INVARIANT(groups == fewest || groups % MASK_BITS == 0);
    const uint64_t bound =
        groups == fewest ? pick_ranks(size, pass.groups, fewest, hi - 1, hi - 1).low : bound_of_groups(size, pass.groups, groups, hi);
    return key_of_turned(size, order, &pass.by, bound);
}

static size_t promising_blocks(const st_order *order, const void *elements, size_t block, size_t blocks, size_t hi, uint64_t *high,
                               uint32_t *list, uint64_t *room) {
    *high = WITH_SIZE(element_size(order), bound_of_blocks, order, elements, block, blocks, hi, (char *)room);
    return blocks_up_to(order, blocks, *high, list, room);
}

#endif
