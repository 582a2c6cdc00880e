/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * mask_scan.h - finds the elements of a row whose keys lie in a range, without computing the keys (hits.h).
 *
 * The scan compares 64 elements at a time, and stores a bit for each. It has no branch on the data, so it runs as fast as memory allows.
 * The set bits are turned into columns afterward, and only in the masks that have any. For elements of at least 7, in masks of 4 bits:
 *
 *     row       5 9 8 3 | 1 2 0 4 | 7 6 2 1
 *     masks     0 1 1 0 | 0 0 0 0 | 1 0 0 0
 *     columns     1 2               8
 */
#ifndef ST_CPU_TOPK_SCAN_H
#define ST_CPU_TOPK_SCAN_H

#include "base/streams.h"
#include "cpu/fetch.h"
#include "cpu/hits.h"
#include "cpu/topk/keys.h"

enum {
    MASK_BITS = 64,                 /* the elements of one mask */
    SPAN_MASKS = 1024,              /* the most masks that are scanned at once, which is called a span */
    SPAN = SPAN_MASKS * MASK_BITS,  /* the elements of a span */
    CHUNK_MASKS = 64,               /* the masks whose columns are listed at a time, which is called a chunk */
    CHUNK = CHUNK_MASKS * MASK_BITS /* the elements of a chunk */
};

/* Intel reads streams a tenth faster with prefetches, and Zen 3 slower. */
enum { PREFETCHES_STREAMS = VECTOR_BYTES == 64 };

/* Listing may write this many columns beyond a list's capacity. */
enum { LIST_SLACK = MASK_BITS + LANES };

/* Returns the lanes that pass the test, or those that fail it if that takes fewer instructions (see is_negated in scan_as). */
INLINE vmask test_lanes(size_t size, st_comparison comparison_used, const st_hit_test *test, vec v) {
    const vec number = v_splat(size, test->number);
    switch (comparison_used) {
        case ST_COMPARE_AT_MOST: return m_at_most(float_lane(size), v, number);
        case ST_COMPARE_AT_LEAST: return m_at_most(float_lane(size), number, v);
        case ST_COMPARE_NOT_ABOVE: return m_less(float_lane(size), number, v);
        case ST_COMPARE_NOT_BELOW: return m_less(float_lane(size), v, number);
        default: break;
    }

    /* The comparison is signed. Flipping the top bit of the start flips that of every difference. */
    const vec offsets = v_sub(size, v_folded(size, test->negative_fill, v), v_splat(size, test->start ^ sign_bit(size)));
    return m_less(signed_lane(size), v_splat(size, test->width ^ sign_bit(size)), offsets);
}

/* The blocks that `numbers` names, of `count` masks each. Without numbers, the first block. */
typedef struct scan_job {
    const char *elements;
    size_t count, blocks;
    const uint32_t *numbers;
} scan_job;

INLINE uint64_t scan_as(size_t size, st_comparison comparison_used, st_hit_test test, scan_job job, uint64_t *masks) {
    const int is_negated = comparison_used != ST_COMPARE_AT_MOST && comparison_used != ST_COMPARE_AT_LEAST;
    const size_t bytes = MASK_BITS * size;

    /* Each round takes one mask from every stream, or else all masks of one block. */
    const size_t step = job.numbers == NULL && st_is_streamed(job.count * bytes) ? (job.count + ST_STREAMS - 1) / ST_STREAMS : 1;
    const int prefetches = NEEDS_PREFETCH && job.numbers == NULL && (step == 1 || PREFETCHES_STREAMS);

    uint64_t any = 0;
    for (size_t round = 0; round < st_max(step, job.blocks); round++) {
        const char *at = job.elements + (job.numbers == NULL ? round : job.numbers[round] * job.count) * bytes;
        uint64_t *const end = masks + (job.numbers == NULL ? 1 : round + 1) * job.count;
        for (uint64_t *mask = job.numbers == NULL ? masks + round : end - job.count; mask < end; mask += step, at += step * bytes) {
            vmask lanes[MASK_BITS * 8 / VECTOR_BYTES];
            KEEP_POINTER(at);
            if (prefetches) st_fetch_ahead(at, bytes);
            UNROLL for (size_t i = 0; i < bytes / VECTOR_BYTES; i++) lanes[i] =
                test_lanes(size, comparison_used, &test, v_load(at + i * VECTOR_BYTES));
            *mask = is_negated ? ~m_bits_of_64(size, lanes) : m_bits_of_64(size, lanes);
            any |= *mask;
        }
    }
    return any;
}

INLINE uint64_t scan_of_size(size_t size, const st_hit_test *test, const scan_job *job, uint64_t *masks) {
    switch (size < 4 ? ST_COMPARE_RANGE : test->comparison) {
        case ST_COMPARE_AT_MOST: return scan_as(size, ST_COMPARE_AT_MOST, *test, *job, masks);
        case ST_COMPARE_AT_LEAST: return scan_as(size, ST_COMPARE_AT_LEAST, *test, *job, masks);
        case ST_COMPARE_NOT_ABOVE: return scan_as(size, ST_COMPARE_NOT_ABOVE, *test, *job, masks);
        case ST_COMPARE_NOT_BELOW: return scan_as(size, ST_COMPARE_NOT_BELOW, *test, *job, masks);
        default: break;
    }

    if (size > 1 && test->negative_fill != 0) return scan_as(size, ST_COMPARE_RANGE, *test, *job, masks);
    return scan_as(size, ST_COMPARE_RANGE, (st_hit_test){.start = test->start, .width = test->width}, *job, masks); /* integers */
}

/* A browser module has one instruction set, so its source files can share one copy of the scan. That saves 11 KB. */
#ifdef __wasi__
#define SCAN_LINKAGE __attribute__((weak, noinline))
#else
#define SCAN_LINKAGE NOT_INLINE
#endif

/* Returns the union of the masks. */
SCAN_LINKAGE uint64_t scan_masks(size_t size, const st_hit_test *test, const scan_job *job, uint64_t *masks) {
    return WITH_SIZE(size, scan_of_size, test, job, masks);
}

INLINE size_t masks_for(size_t count) { return (count + MASK_BITS - 1) / MASK_BITS; }

/* Writes the masks of `count` elements, and returns whether there is a hit. The 64 elements before the end must be readable. */
INLINE int scan(size_t size, const st_hit_test *test, const char *from, size_t count, uint64_t *masks) {
    const size_t whole = count / MASK_BITS;
    const size_t rest = count % MASK_BITS;
    const uint64_t any = scan_masks(size, test, &(scan_job){from, whole, 1, NULL}, masks);
    if (rest == 0) return any != 0;

    /* The last mask is scanned from the 64 elements before the end, and the bits that overlap the previous mask are shifted out. */
    masks[whole] =
        scan_masks(size, test, &(scan_job){from + count * size - MASK_BITS * size, 1, 1, NULL}, masks + whole) >> (MASK_BITS - rest);
    return (any | masks[whole]) != 0;
}

/* Lists a mask's columns in groups, because a loop over its bits would be mispredicted at nearly every mask. Returns their end. */
INLINE uint32_t *list_sparse(uint64_t mask, uint32_t first, int group, uint32_t *to) {
    uint32_t *const end = to + __builtin_popcountll(mask);
    do {
        UNROLL for (int i = 0; i < group; i++, mask &= mask - 1) *to++ = first + (uint32_t)__builtin_ctzll(mask | (uint64_t)1 << 63);
    } while (mask != 0);
    return end;
}

/* The set bits among LANES from bit `at` on. AArch64 has no scalar instruction for this, so it counts those of all nibbles at once. */
INLINE size_t count_lanes(uint64_t mask, int at) {
#if defined(__aarch64__)
    const uint64_t pairs = mask - (mask >> 1 & 0x5555555555555555);
    return ((pairs & 0x3333333333333333) + (pairs >> 2 & 0x3333333333333333)) >> at & 15;
#else
    return (size_t)__builtin_popcount((unsigned)(mask >> at) & ((1U << LANES) - 1));
#endif
}

INLINE uint32_t *list_dense(uint64_t mask, uint32_t first, uint32_t *to) {
    vec columns = v_splat(4, first);
    UNROLL for (int at = 0; at < MASK_BITS; at += LANES, columns = v_add(4, columns, v_splat(4, LANES))) {
        const unsigned bits = (unsigned)(mask >> at) & ((1U << LANES) - 1);
        v_store(to, v_add(4, columns, v_set_lanes(bits)));
        to += count_lanes(mask, at);
    }
    return to;
}

/* One bit for each of up to CHUNK_MASKS masks that is not zero. */
INLINE uint64_t nonzero_masks(const uint64_t *masks, size_t count) {
    uint64_t bits = 0;
    if (count < CHUNK_MASKS) {
        _Pragma("GCC unroll 4") while (count-- > 0) bits = 2 * bits + (masks[count] != 0);
        return bits;
    }

    /* A whole chunk is tested with SIMD: OR the two halves of each mask, and compare the result with 0 as an unsigned integer. */
    vmask lanes[CHUNK_MASKS / LANES];
    UNROLL for (int i = 0; i < CHUNK_MASKS / LANES; i++) {
        const vec front = v_load(masks + i * LANES);
        const vec back = v_load(masks + i * LANES + LANES / 2);
        lanes[i] = m_less(ST_I32, v_splat(4, sign_bit(4)), (v_halves(front, back, 0) | v_halves(front, back, 1)) ^ v_splat(4, sign_bit(4)));
    }
    return m_bits_of_64(4, lanes);
}

/*
 * Lists the set bits of up to CHUNK_MASKS masks as columns from `first` on, and returns their number. Stops when that exceeds the capacity.
 * `expected` is about how many there are in 64 masks, and affects only the speed.
 */
NOT_INLINE size_t list_columns(const uint64_t *masks, size_t count, uint32_t first, size_t expected, size_t capacity, uint32_t *columns) {
    enum {
        FEW = CHUNK_MASKS / 2,           /* with fewer hits, most masks are zero, and only the others are visited */
        MANY = 32 / LANES * CHUNK_MASKS, /* from this many hits on, columns are listed a vector at a time */
        FEW_GROUP = 2,                   /* the group of list_sparse with fewer than FEW hits */
        SOME_GROUP = 4                   /* and with more */
    };

    uint32_t *end = columns;
    if (expected < FEW) {
        for (uint64_t left = nonzero_masks(masks, count); left != 0 && end <= columns + capacity; left &= left - 1) {
            const uint32_t i = (uint32_t)__builtin_ctzll(left);
            end = list_sparse(masks[i], first + i * MASK_BITS, FEW_GROUP, end);
        }
    } else if (expected < MANY) {
        for (uint32_t i = 0; i < count && end <= columns + capacity; i++)
            end = list_sparse(masks[i], first + i * MASK_BITS, SOME_GROUP, end);
    } else {
        for (uint32_t i = 0; i < count && end <= columns + capacity; i++) end = list_dense(masks[i], first + i * MASK_BITS, end);
    }
    return (size_t)(end - columns);
}

/* The same for the elements of a row, of which about `expected` pass. The 64 elements before its end must be readable. */
INLINE size_t find_columns(size_t size, const st_hit_test *test, const char *row, size_t count, size_t expected, size_t capacity,
                           uint32_t *columns) {
    const size_t density = (size_t)((float)expected * (float)CHUNK / (float)count);
    uint64_t masks[CHUNK_MASKS];

    size_t found = 0;
    for (size_t at = 0; at < count && found <= capacity; at += CHUNK) {
        const size_t some = st_min(CHUNK, count - at);
        if (!scan(size, test, row + at * size, some, masks)) continue;
        found += list_columns(masks, masks_for(some), (uint32_t)at, density, capacity - found, columns + found);
    }
    return found;
}

#endif
