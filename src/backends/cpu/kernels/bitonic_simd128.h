/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * bitonic_simd128.h - a bitonic sort of unsigned 32-bit integers, four in a vector (K. E. Batcher, "Sorting networks and their
 * applications", 1968).
 *
 * Blocks of up to 16 vectors are sorted in registers: a network sorts the four columns, which are then merged where they lie, as in
 * sort_columns.inc. Blocks are merged in memory. Their number need not be a power of two: the missing ones would hold the greatest
 * integer and never move, so their comparisons are left out.
 *
 * All shuffles are zips and unzips, which take one instruction on every 128-bit instruction set. This works because a bitonic sequence
 * stays bitonic when it is reversed.
 */
#ifndef ST_CPU_KERNELS_BITONIC_SIMD128_H
#define ST_CPU_KERNELS_BITONIC_SIMD128_H

#include "cpu/kernels/networks.h"
#include "cpu/vector/vector_simd128.h"

enum { BLOCK_VECTORS = 16 };

INLINE void order_lanes(vec *low, vec *high) {
    const vec smaller = v_min(ST_U32, *low, *high);
    *high = v_max(ST_U32, *low, *high);
    *low = smaller;
}

INLINE void zip_lanes(vec *a, vec *b) {
    const vec front = v_zip(4, *a, *b, 0);
    *b = v_zip(4, *a, *b, 1);
    *a = front;
}

INLINE void unzip_lanes(vec *a, vec *b) {
    const vec even = v_unzip(*a, *b, 0);
    *b = v_unzip(*a, *b, 1);
    *a = even;
}

INLINE vec reversed_lanes(vec v) { return SHUFFLE(vec_u32, v, v, 3, 2, 1, 0); }

/* Sorts columns that are bitonic. `rows` is a power of two. */
INLINE void sort_bitonic_columns(vec *v, int rows) {
#pragma GCC unroll 4
    for (int distance = rows / 2; distance > 0; distance /= 2) {
#pragma GCC unroll 16
        for (int i = 0; i < rows; i++) {
            if ((i & distance) == 0) order_lanes(&v[i], &v[i + distance]);
        }
    }
}

/* Sorts 4, 8 or 16 vectors. */
INLINE void sort_in_registers(vec *block, int rows) {
    static const uint8_t network_4[5][2] = {{0, 1}, {2, 3}, {0, 2}, {1, 3}, {1, 2}};
    vec v[BLOCK_VECTORS];
#pragma GCC unroll 16
    for (int i = 0; i < rows; i++) v[i] = block[i];
    const uint8_t(*const network)[2] = rows == 16 ? st_network_16 : rows == 8 ? st_network_8 : network_4;
    const int comparisons = rows == 16 ? 60 : rows == 8 ? 19 : 5;
#pragma GCC unroll 60
    for (int i = 0; i < comparisons; i++) order_lanes(&v[network[i][0]], &v[network[i][1]]);

        /* Column 0 is merged with column 2 into lanes 0 and 1, and column 1 with column 3 into lanes 2 and 3. */
#pragma GCC unroll 8
    for (int i = 0; i < rows / 2; i++) {
        vec *const mirror = &v[rows - 1 - i];
        *mirror = SHUFFLE(vec_u64, *mirror, *mirror, 1, 0);
        order_lanes(&v[i], mirror);
        zip_lanes(&v[i], mirror);
    }
    sort_bitonic_columns(v, rows);

    /* The two runs are merged. Their quarters end up in lanes 0, 2, 1 and 3. */
#pragma GCC unroll 8
    for (int i = 0; i < rows / 2; i++) {
        vec *const mirror = &v[rows - 1 - i];
        *mirror = reversed_lanes(*mirror);
        order_lanes(&v[i], mirror);
        unzip_lanes(&v[i], mirror);
        order_lanes(&v[i], mirror);
        unzip_lanes(&v[i], mirror);
    }
    sort_bitonic_columns(v, rows);

#pragma GCC unroll 4
    for (int i = 0; i < rows / 4; i++) {
        vec *const four = v + 4 * i;
        v_transpose(four);
        block[i] = four[0];
        block[i + rows / 4] = four[2];
        block[i + rows / 2] = four[1];
        block[i + rows / 4 * 3] = four[3];
    }
}

static __attribute__((noinline)) void sort_block(vec *block) { sort_in_registers(block, BLOCK_VECTORS); }

/* Sorts a block that is bitonic, also if the lanes of each vector are reversed. */
static __attribute__((noinline)) void sort_bitonic_block(vec *block) {
    vec v[BLOCK_VECTORS];
#pragma GCC unroll 16
    for (int i = 0; i < BLOCK_VECTORS; i++) v[i] = block[i];
    sort_bitonic_columns(v, BLOCK_VECTORS);
    /* Each zip of two vectors brings lanes that were half as far apart opposite each other. The third restores the layout. */
#pragma GCC unroll 8
    for (int i = 0; i < BLOCK_VECTORS; i += 2) {
        zip_lanes(&v[i], &v[i + 1]);
        order_lanes(&v[i], &v[i + 1]);
        zip_lanes(&v[i], &v[i + 1]);
        order_lanes(&v[i], &v[i + 1]);
        zip_lanes(&v[i], &v[i + 1]);
        block[i] = v[i];
        block[i + 1] = v[i + 1];
    }
}

/* Loops load four vectors before they store any, so that AArch64 can load and store them in pairs. */
INLINE void store_four(const vec *four, vec *to) {
#pragma GCC unroll 4
    for (int i = 0; i < 4; i++) to[i] = four[i];
}

/* Sorts whole blocks that would be bitonic if the greatest integer filled them up to a power of two. */
static void sort_bitonic(vec *v, size_t vectors) {
    while (vectors > BLOCK_VECTORS) {
        const size_t half = (size_t)1 << (31 - __builtin_clz((unsigned)vectors - 1));
        for (vec *low = v; low < v + (vectors - half); low += 4) {
            vec *const high = low + half;
            vec lows[4];
            vec highs[4];
#pragma GCC unroll 4
            for (int i = 0; i < 4; i++) {
                lows[i] = low[i];
                highs[i] = high[i];
                order_lanes(&lows[i], &highs[i]);
            }
            store_four(lows, low);
            store_four(highs, high);
        }
        sort_bitonic(v, half);
        v += half;
        vectors -= half;
    }
    sort_bitonic_block(v);
}

/* Merges two ascending runs of whole blocks. The first has a power of two of vectors, and the second no more. */
static void merge_runs(vec *v, size_t first, size_t second) {
    vec *high = v + first;
    for (vec *low = high - 4; high < v + first + second; low -= 4, high += 4) {
        vec lows[4];
        vec highs[4];
#pragma GCC unroll 4
        for (int i = 0; i < 4; i++) {
            lows[3 - i] = low[3 - i];
            highs[i] = reversed_lanes(high[i]);
            order_lanes(&lows[3 - i], &highs[i]);
        }
        store_four(lows, low);
        store_four(highs, high);
    }
    sort_bitonic(v, first);
    sort_bitonic(v + first, second);
}

/* The number of vectors that sort_vectors needs for `count` integers. */
INLINE size_t padded_vectors(size_t count) {
    if (count <= 32) return count <= 16 ? 4 : 8;
    return (count + 4 * BLOCK_VECTORS - 1) / (4 * BLOCK_VECTORS) * BLOCK_VECTORS;
}

/* Sorts the integers of as many vectors as padded_vectors returns. */
static void sort_vectors(vec *v, size_t vectors) {
    if (vectors == 4) {
        sort_in_registers(v, 4);
    } else if (vectors == 8) {
        sort_in_registers(v, 8);
    } else {
        for (size_t at = 0; at < vectors; at += BLOCK_VECTORS) sort_block(v + at);
    }
    for (size_t run = BLOCK_VECTORS; run < vectors; run *= 2) {
        for (size_t at = 0; at + run < vectors; at += 2 * run) {
            const size_t rest = vectors - at - run;
            merge_runs(v + at, run, rest < run ? rest : run);
        }
    }
}

#endif
