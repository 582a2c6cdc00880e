/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * word_networks.h - bitonic sorting networks over signed 32-bit words, for any vector width (K. E. Batcher, 1968).
 *
 * An array of vectors is a matrix, and each lane is one of its columns. A comparator between two rows is one minimum and one maximum, so
 * all columns are sorted at once, without a branch. To sort all words, sorted columns are then merged in pairs, in place. The first step
 * of a merge compares a column with its neighbor turned upside down, which leaves the smaller half on the left. Both are bitonic then:
 *
 *     words    columns sorted    first step    columns merged
 *      7 2         1 2              1 7             1 5
 *      1 8         3 4              3 6             2 6
 *      6 4         6 5              4 5             3 7
 *      3 5         7 8              2 8             4 8
 *
 * So word i ends in lane i / rows of vector i % rows. The number of rows is 2^n or 3 * 2^n. A vector_*.h must be included first.
 */
#ifndef ST_CPU_SORT_NETWORK_H
#define ST_CPU_SORT_NETWORK_H

#include "base/invariant.h"
#include "cpu/kernels/networks.h"
#include "cpu/vector/lanes.h"

/* The most rows that stay in registers. */
enum { MAX_REGISTER_ROWS = 16 };

/* A word that ranks after all others. */
INLINE vec last_words(void) { return v_splat(4, INT32_MAX); }

/* The fewest rows of a network, from 4, 8, 12, 16, 24, 32, 48 and so on, that are at least `count`. */
INLINE size_t network_rows(size_t count) {
    const size_t power = (size_t)2 << (63 - __builtin_clzll((count - 1) | 3));
    return power >= 16 && count <= power / 4 * 3 ? power / 4 * 3 : power;
}

INLINE void compare_exchange(vec *low, vec *high) {
    const vec least = v_min(ST_I32, *low, *high);
    *high = v_other(*low, *high, least);
    *low = least;
}

/* Sorts the columns of 4, 8, 12 or 16 rows. */
INLINE void sort_registers(vec *rows, int count) {
    if (count == 16) {
        UNROLL for (int i = 0; i < 60; i++) compare_exchange(rows + st_network_16[i][0], rows + st_network_16[i][1]);
    } else if (count == 12) {
        UNROLL for (int i = 0; i < 39; i++) compare_exchange(rows + st_network_12[i][0], rows + st_network_12[i][1]);
    } else { /* the first ten comparators for 8 rows sort both halves */
        UNROLL for (int i = 0; i < 19; i++) {
            if (count == 8 || (i < 10 && st_network_8[i][1] < 4)) compare_exchange(rows + st_network_8[i][0], rows + st_network_8[i][1]);
        }
    }
}

/* Sorts the bitonic columns of 2^n or 3 * 2^n rows, at most 16. */
INLINE void merge_registers(vec *rows, int count) {
    UNROLL for (int level = 1; level <= 4; level++) {
        const int distance = count >> level;
        if (count % (1 << level) != 0) continue;
        UNROLL for (int i = 0; i < count; i++) if (i / distance % 2 == 0) compare_exchange(rows + i, rows + i + distance);
    }
    UNROLL for (int i = 0; i < count; i += 3) {
        if (count % 3 != 0) continue;
        compare_exchange(rows + i, rows + i + 1);
        compare_exchange(rows + i + 1, rows + i + 2);
        compare_exchange(rows + i, rows + i + 1);
    }
}

/* merge_registers on each `count` rows that lie `step` apart. */
INLINE void merge_strided(vec *v, size_t rows, size_t step, int count) {
    for (vec *run = v; run < v + rows; run += step * (size_t)count) {
        for (vec *first = run; first < run + step; first++) {
            vec held[MAX_REGISTER_ROWS];
            UNROLL for (int i = 0; i < count; i++) held[i] = first[(size_t)i * step];
            merge_registers(held, count);
            UNROLL for (int i = 0; i < count; i++) first[(size_t)i * step] = held[i];
        }
    }
}

/* Sorts the bitonic columns of each run of `length` rows. A pass over memory does three or four steps, because stores are the limit. */
NOT_INLINE void merge_runs(vec *v, size_t rows, size_t length) {
    for (; length > MAX_REGISTER_ROWS; length /= 8) merge_strided(v, rows, length / 8, 8);
    switch (length) {
        case 16: merge_strided(v, rows, 1, 16); break;
        case 12: merge_strided(v, rows, 1, 12); break;
        case 8: merge_strided(v, rows, 1, 8); break;
        case 6: merge_strided(v, rows, 1, 6); break;
        case 4: merge_strided(v, rows, 1, 4); break;
        default: merge_strided(v, rows, 1, 3);
    }
}

/* Compares the lanes that are 1, 2 or 4 apart, in both vectors. */
INLINE void compare_within(vec *a, vec *b, int distance) {
    const size_t size = 4 * (size_t)distance;
    vec low = v_unzip(size, *a, *b, 0);
    vec high = v_unzip(size, *a, *b, 1);
    compare_exchange(&low, &high);
    *a = size == 16 ? v_interleave(size, low, high, 0) : v_zip(size, low, high, 0);
    *b = size == 16 ? v_interleave(size, low, high, 1) : v_zip(size, low, high, 1);
}

/* The steps across lanes when groups of `half` columns are merged in pairs. The two rows are equally far from both ends. */
INLINE void compare_across(vec *top, vec *bottom, int half) {
    vec low = *top;
    vec high = v_mirror(*bottom, half);
    compare_exchange(&low, &high);
    *top = v_upper_of(low, high, half);
    *bottom = v_mirror(v_upper_of(high, low, half), half);
    UNROLL for (int level = 2; level >= 0; level--) if (2 << level <= half) compare_within(top, bottom, 1 << level);
}

/* Within each run of `length` rows, merges both halves of each column. Or, unless `half` is 0, merges groups of `half` columns. */
INLINE void join_runs(vec *v, size_t rows, size_t length, int half) {
    const size_t step = half == 0 ? length / 8 : length / 4;
    for (vec *run = v; run < v + rows; run += length) {
        for (size_t at = 0; at < length / 8; at++) {
            vec *const from_top = run + at;
            vec *const from_bottom = run + length - 1 - 3 * step - at;
            vec top[4], bottom[4];
            UNROLL for (size_t i = 0; i < 4; i++) {
                top[i] = from_top[i * step];
                bottom[3 - i] = from_bottom[(3 - i) * step];
                if (half == 0) compare_exchange(top + i, bottom + 3 - i);
                if (half != 0) compare_across(top + i, bottom + 3 - i, half);
            }
            merge_registers(top, 4);
            merge_registers(bottom, 4);
            UNROLL for (size_t i = 0; i < 4; i++) from_top[i * step] = top[i];
            UNROLL for (size_t i = 0; i < 4; i++) from_bottom[i * step] = bottom[i];
        }
    }
    merge_runs(v, rows, step);
}

/* Sorts the columns of each `count` rows, and merges them into groups of 2^levels columns. */
INLINE void sort_in_registers(vec *v, size_t rows, int count, int levels) {
    for (vec *first = v; first < v + rows; first += count) {
        vec held[MAX_REGISTER_ROWS];
        UNROLL for (int i = 0; i < count; i++) held[i] = first[i];
        sort_registers(held, count);
        UNROLL for (int level = 0; level < levels; level++) {
            UNROLL for (int i = 0; i < count / 2; i++) compare_across(held + i, held + count - 1 - i, 1 << level);
            merge_registers(held, count);
        }
        UNROLL for (int i = 0; i < count; i++) first[i] = held[i];
    }
}

/* Sorts the columns of each run of `length` rows, which is a result of network_rows and at least 12. */
NOT_INLINE void sort_runs(vec *v, size_t rows, size_t length) {
    ST_INVARIANT(length >= 12 && length == network_rows(length) && rows % length == 0);
    const size_t shortest = length % 3 == 0 ? 12 : 16;
    if (shortest == 12) sort_in_registers(v, rows, 12, 0);
    if (shortest == 16) sort_in_registers(v, rows, 16, 0);
    for (size_t joined = 2 * shortest; joined <= length; joined *= 2) join_runs(v, rows, joined, 0);
}

/* Sorts all words of a number of rows that network_rows has returned. */
INLINE void sort_matrix(vec *v, size_t rows) {
    if (rows == 4) {
        sort_in_registers(v, 4, 4, LANE_BITS);
    } else if (rows == 8) {
        sort_in_registers(v, 8, 8, LANE_BITS);
    } else if (rows == 12) {
        sort_in_registers(v, 12, 12, LANE_BITS);
    } else {
        sort_runs(v, rows, rows);
        UNROLL for (int level = 0; level < LANE_BITS; level++) join_runs(v, rows, rows, 1 << level);
    }
}

#endif
