/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * filter_tile.inc - the search kernel for one instruction set. The including file defines:
 *   KERNEL          the kernel's name
 *   LANES           floats per register
 *   ROWS            queries per tile, chosen so that the sums, two column registers and one query register fill the register file
 *   EACH_ROWS(do)   do(1) to do(ROWS)
 *   MULTIPLY_ADD    (a, b, c): a * b + c
 *   SIGNS           (v): a bit mask of the negative lanes of an int32_t vector, with lane 0 in bit 0
 *   FIRST_HALVES    (a, b): interleaves the low halves, a[0], b[0], a[1], b[1] and so on; LAST_HALVES interleaves the high halves
 */
#include <string.h>

#include "base/inline.h"
#include "nearest/filter_kernels.h"

enum { VECTORS = 2, COLS = VECTORS * LANES, AHEAD = 16 }; /* AHEAD: terms between a column's load and its prefetch */

typedef float vector __attribute__((vector_size(LANES * sizeof(float))));
typedef int32_t signs __attribute__((vector_size(LANES * sizeof(int32_t))));

/* Adds what is below the limits to the lists. */
static __attribute__((noinline)) void collect(const st_filter *filter, const uint32_t *numbers, float (*values)[COLS]) {
    for (size_t row = 0; row < filter->rows; row++) {
        st_shortlist *list = &filter->lists[row];
        uint32_t found = 0;
        for (int i = 0; i < VECTORS; i++)
            found |= (uint32_t)SIGNS((signs)(*(const vector *)&values[row][i * LANES] - list->limit)) << (i * LANES);
        if (found == 0) continue;
        st_narrow *to = list->entries + list->count;
        for (; found != 0; found &= found - 1) {
            const int col = __builtin_ctz(found);
            uint32_t bits;
            memcpy(&bits, &values[row][col], sizeof bits);
            *to++ = (st_narrow)st_filter_key(bits) << 32 | numbers[col];
        }
        list->count = (size_t)(to - list->entries);
        if (list->count > list->room) filter->tighten(filter->user, list);
    }
}

/* rows is a constant wherever this is used, so that the sums are registers. */
INLINE void run_panel(const int rows, const st_filter *filter, size_t panel) {
    const float *left = filter->queries, *right = filter->columns + panel * COLS * filter->depth;
    float values[ROWS][COLS] __attribute__((aligned(64)));
    vector sums[ROWS][VECTORS];
#pragma GCC unroll 16
    for (int row = 0; row < rows; row++)
#pragma GCC unroll 2
        for (int i = 0; i < VECTORS; i++) sums[row][i] = *(const vector *)(filter->offsets + panel * COLS + i * LANES);
    for (size_t left_over = filter->depth;;) {
        size_t depth = left_over < ST_FILTER_DEPTH ? left_over : ST_FILTER_DEPTH;
        left_over -= depth;
        for (; depth > 0; depth--, left += ROWS, right += COLS) {
            vector factors[VECTORS];
#pragma GCC unroll 2
            for (int i = 0; i < VECTORS; i++) {
                factors[i] = *(const vector *)(right + i * LANES);
                if (i * LANES % 16 == 0) __builtin_prefetch(right + AHEAD * COLS + i * LANES); /* once a cache line */
            }
#pragma GCC unroll 16
            for (int row = 0; row < rows; row++) {
                const vector element = left[row] - (vector){0}; /* in all lanes */
#pragma GCC unroll 2
                for (int i = 0; i < VECTORS; i++) sums[row][i] = MULTIPLY_ADD(element, factors[i], sums[row][i]);
            }
        }
        if (filter->depth <= ST_FILTER_DEPTH) break;
        const int is_first = left == filter->queries + ST_FILTER_DEPTH * ROWS;
#pragma GCC unroll 16
        for (int row = 0; row < rows; row++)
#pragma GCC unroll 2
            for (int i = 0; i < VECTORS; i++) {
                vector *const total = (vector *)&values[row][i * LANES];
                if (!is_first) sums[row][i] += *total;
                if (left_over == 0) continue;
                *total = sums[row][i];
                sums[row][i] = (vector){0};
            }
        if (left_over == 0) break;
    }
    signs below = {0};
#pragma GCC unroll 16
    for (int row = 0; row < rows; row++)
#pragma GCC unroll 2
        for (int i = 0; i < VECTORS; i++) below |= (signs)(sums[row][i] - filter->lists[row].limit);
    if (__builtin_expect(SIGNS(below) == 0, 1)) return;
#pragma GCC unroll 16
    for (int row = 0; row < rows; row++)
#pragma GCC unroll 2
        for (int i = 0; i < VECTORS; i++) *(vector *)&values[row][i * LANES] = sums[row][i];
    collect(filter, filter->numbers + panel * COLS, values);
}

static void run(const st_filter *filter) {
    switch (filter->rows) {
#define CASE(count)                                                                                                                        \
    case count:                                                                                                                            \
        for (size_t panel = 0; panel < filter->panels; panel++) run_panel(count, filter, panel);                                           \
        break;
        EACH_ROWS(CASE)
    }
}

/*
 * LANES rows for a panel. As many terms of each are turned at a time: in each round neighbours are what was half a matrix apart, which does
 * it after log2(LANES) rounds.
 */
static void pack_lanes(size_t depth, const float *const *rows, const float *centre, const float *factors, float *panel, float *squares) {
    /* Four sums for each column, since one must wait for the one before. */
    vector total = {0}, sums[4] = {{0}}, factor;
    size_t term = 0;
    memcpy(&factor, factors, sizeof factor);
    for (; term + LANES <= depth; term += LANES) {
        vector here[LANES], next[LANES];
#pragma GCC unroll 16
        for (int i = 0; i < LANES; i++) memcpy(&here[i], rows[i] + term, sizeof here[i]);
#pragma GCC unroll 4
        for (int round = 1; round < LANES; round *= 2) {
#pragma GCC unroll 8
            for (int i = 0; i < LANES / 2; i++) {
                next[2 * i] = FIRST_HALVES(here[i], here[i + LANES / 2]);
                next[2 * i + 1] = LAST_HALVES(here[i], here[i + LANES / 2]);
            }
#pragma GCC unroll 16
            for (int i = 0; i < LANES; i++) here[i] = next[i];
        }
#pragma GCC unroll 16
        for (int i = 0; i < LANES; i++, panel += COLS) {
            const vector x = (here[i] - centre[term + (size_t)i]) * factor;
            *(vector *)panel = x;
            sums[i % 4] += x * x;
        }
        if ((term + LANES) % ST_FILTER_DEPTH != 0) continue;
        total += (sums[0] + sums[1]) + (sums[2] + sums[3]);
        for (int i = 0; i < 4; i++) sums[i] = (vector){0};
    }
    for (; term < depth; term++, panel += COLS) {
        vector x;
        for (int i = 0; i < LANES; i++) x[i] = rows[i][term];
        x = (x - centre[term]) * factor;
        *(vector *)panel = x;
        sums[0] += x * x;
    }
    total += (sums[0] + sums[1]) + (sums[2] + sums[3]);
    memcpy(squares, &total, sizeof total);
}

static void pack(size_t depth, const float *const *rows, const float *centre, const float *factors, float *panel, float *squares) {
    for (int i = 0; i < COLS; i += LANES) pack_lanes(depth, rows + i, centre, factors + i, panel + i, squares + i);
}

static void stretch(size_t depth, const float *factors, float *panel) {
    for (size_t term = 0; term < depth; term++, panel += COLS)
        for (size_t col = 0; col < COLS; col++) panel[col] *= factors[col];
}

#include "nearest/few_queries.inc"

const st_filter_kernel KERNEL = {
    .rows = ROWS, .cols = COLS, .run = run, .pack = pack, .stretch = stretch, .compare = compare, .reads_narrow = READS_NARROW};
