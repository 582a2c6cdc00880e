/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * partition.inc - branchless SIMD partitioning of unsigned integers, instantiated per instruction set and width. The including file
 * defines:
 *   INLINE, KEY, VECTOR, WIDTH   the inline specifier, the key type, the vector type and the keys per vector
 *   load_vector, vector_of       load and broadcast
 *   spread                       orders the lanes below the pivot first, stores the vector at two addresses, and returns their count
 *   KEY_BEFORE(a, b)             optional comparison; the default is a < b
 *
 * Each vector is stored at both ends of the free space, and each end advances only past the keys that belong there.
 */
#include "base/invariant.h"

#ifndef KEY_BEFORE
#define KEY_BEFORE(a, b) ((a) < (b))
#endif

enum { BLOCK = 128, UNROLLED = 8 };

/*
 * The write positions of a partition. The next key below the pivot goes to left[below], and the next other key to right[below - 1], so the
 * two sides grow toward each other. Every key decrements `right`, and a key below the pivot also increments `below`. Thus `below` is the
 * only counter that depends on the comparisons.
 */
struct ends {
    KEY *left, *right;
    size_t below;
};

INLINE void spread_one(KEY key, KEY pivot, struct ends *ends) {
    ends->right--;
    ends->left[ends->below] = key;
    ends->right[ends->below] = key;
    ends->below += (size_t)KEY_BEFORE(key, pivot);
}

INLINE void spread_vector(VECTOR v, VECTOR pivots, struct ends *ends) {
    ends->right -= WIDTH;
    ends->below += spread(v, pivots, ends->left + ends->below, ends->right + ends->below);
}

/*
 * Partitions `count` keys into the two ends, reading them from first to last. The lower side may overwrite the input (`left` may equal
 * `from`), because it never grows faster than keys are read.
 */
INLINE void sweep_up(const KEY *from, size_t count, KEY pivot, struct ends *ends_of_caller) {
    const VECTOR pivots = vector_of(pivot);
    struct ends ends = *ends_of_caller;
    const KEY *const end = from + count;
    for (; end - from >= UNROLLED * WIDTH; from += UNROLLED * WIDTH) {
        VECTOR v[UNROLLED];
#pragma GCC unroll 8
        for (int i = 0; i < UNROLLED; i++) v[i] = load_vector(from + i * WIDTH);
#pragma GCC unroll 8
        for (int i = 0; i < UNROLLED; i++) spread_vector(v[i], pivots, &ends);
    }
    for (; end - from >= WIDTH; from += WIDTH) spread_vector(load_vector(from), pivots, &ends);
    for (; from < end; from++) spread_one(*from, pivot, &ends);
    *ends_of_caller = ends;
}

/* Like sweep_up, but reads the keys from last to first. Here the upper side may overwrite the input (`right` may equal from + count). */
INLINE void sweep_down(const KEY *from, size_t count, KEY pivot, struct ends *ends_of_caller) {
    const VECTOR pivots = vector_of(pivot);
    struct ends ends = *ends_of_caller;
    const KEY *end = from + count;
    for (; end - from >= UNROLLED * WIDTH; end -= UNROLLED * WIDTH) {
        VECTOR v[UNROLLED];
#pragma GCC unroll 8
        for (int i = 0; i < UNROLLED; i++) v[i] = load_vector(end - (i + 1) * WIDTH);
#pragma GCC unroll 8
        for (int i = 0; i < UNROLLED; i++) spread_vector(v[i], pivots, &ends);
    }
    for (; end - from >= WIDTH; end -= WIDTH) spread_vector(load_vector(end - WIDTH), pivots, &ends);
    for (; from < end; end--) spread_one(end[-1], pivot, &ends);
    *ends_of_caller = ends;
}

/*
 * Partitions the keys in place: moves those below the pivot to the front, and returns their number. Requires count >= 2 * BLOCK.
 *
 * The first and the last block are saved in a buffer and partitioned last, which leaves two blocks of free space in the array. Each step
 * reads a block from the end that has less free space. The other end then has at least one free block, enough for all these keys. The end
 * that is being read needs no free space, because it overwrites only keys that have been read.
 */
static size_t divide_in_place(KEY *keys, size_t count, KEY pivot) {
    ST_INVARIANT(count >= 2 * BLOCK);
    KEY held[2 * BLOCK];
    struct ends ends = {keys, keys + count, 0};
    const KEY *from = keys + BLOCK, *to = keys + count - BLOCK;
    memcpy(held, keys, BLOCK * sizeof *held);
    memcpy(held + BLOCK, to, BLOCK * sizeof *held);
    while (to > from) {
        const size_t left = (size_t)(to - from), taken = left < BLOCK ? left : BLOCK;
        if (from - (ends.left + ends.below) <= ends.right + ends.below - to) {
            sweep_up(from, taken, pivot, &ends);
            from += taken;
        } else {
            to -= taken;
            sweep_down(to, taken, pivot, &ends);
        }
        ST_INVARIANT(ends.left + ends.below <= from && ends.right + ends.below >= to); /* no unread key was overwritten */
    }
    sweep_up(held, 2 * BLOCK, pivot, &ends);
    ST_INVARIANT(ends.right == keys); /* the two ends have met */
    return ends.below;
}
