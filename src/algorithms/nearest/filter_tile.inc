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
 * It may also define:
 *   FIRST_BLOCKS    (a, b): joins the low halves, and LAST_BLOCKS the high ones. FIRST_HALVES and LAST_HALVES then work within each half
 */
#include <string.h>

#include "base/inline.h"
#include "base/invariant.h"
#include "nearest/filter_kernels.h"

enum {
    VECTORS = 2,            /* registers per row of a tile */
    COLS = VECTORS * LANES, /* the columns of a panel, each of which is one database row */
    AHEAD = 16              /* the prefetch distance within a panel, in dimensions */
};

typedef float vector __attribute__((vector_size(LANES * sizeof(float))));
typedef int32_t signs __attribute__((vector_size(LANES * sizeof(int32_t))));

enum { CACHE_LINE = 64 };

INLINE void prefetch(uintptr_t address) { __builtin_prefetch((const void *)address); } /* NOLINT(performance-no-int-to-ptr) */

#ifndef FIRST_BLOCKS
#define FIRST_BLOCKS FIRST_HALVES
#define LAST_BLOCKS LAST_HALVES
#endif

/* The two results of one round of a transposition. */
INLINE vector shuffle_low(const int is_first_round, vector a, vector b) {
    if (is_first_round) return FIRST_BLOCKS(a, b);
    return FIRST_HALVES(a, b);
}

INLINE vector shuffle_high(const int is_first_round, vector a, vector b) {
    if (is_first_round) return LAST_BLOCKS(a, b);
    return LAST_HALVES(a, b);
}

/* A query's values in one panel, some of which are below its limit. */
typedef struct hit {
    uint32_t cols; /* a bit for each of those */
    uint16_t panel;
    uint8_t query, slot;
} hit;

/* For a large k, a branch on each query or value would often be mispredicted. So hits are queued without branches, and added in bulk. */
enum { FULL_QUEUE = 48 };
typedef struct hit_queue {
    float values[FULL_QUEUE + ROWS][COLS] __attribute__((aligned(64))); /* by slot */
    hit hits[FULL_QUEUE + ROWS];
} hit_queue;

/* Each round adds one value of every hit to its shortlist, and keeps the hits that have more. */
static __attribute__((noinline)) void drain(const st_filter *filter, hit_queue *queue, size_t count) {
    while (count > 0) {
        size_t kept = 0;
        for (size_t i = 0; i < count; i++) {
            const hit next = queue->hits[i];
            ST_INVARIANT(next.cols != 0);
            const size_t col = (size_t)__builtin_ctz(next.cols);
            const uint32_t others = next.cols & (next.cols - 1);
            const float value = queue->values[next.slot][col];
            st_shortlist *list = &filter->lists[next.query];
            list->entries[list->count] = st_filter_entry(value, filter->numbers[(size_t)next.panel * COLS + col]);
            list->count += value < list->limit; /* the limit may have fallen meanwhile */
            queue->hits[kept] = next;
            queue->hits[kept].cols = others;
            kept += others != 0;
            if (list->count > list->room) filter->tighten(filter->user, list);
        }
        count = kept;
    }
}

/*
 * Adds the products of a tile and a panel to the sums. rows is a constant wherever this is used, so that the sums are registers. totals is
 * scratch space of the same size.
 */
INLINE void multiply_tile(const int rows, size_t terms, const float *tile, const float *right, vector sums[ROWS][VECTORS], vector *totals) {
    const float *left = tile;
    for (size_t left_over = terms;;) {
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
        if (terms <= ST_FILTER_DEPTH) break;
        const int is_first = left == tile + ST_FILTER_DEPTH * ROWS;
#pragma GCC unroll 16
        for (int row = 0; row < rows; row++)
#pragma GCC unroll 2
            for (int i = 0; i < VECTORS; i++) {
                vector *const total = &totals[row * VECTORS + i];
                if (!is_first) sums[row][i] += *total;
                if (left_over == 0) continue;
                *total = sums[row][i];
                sums[row][i] = (vector){0};
            }
        if (left_over == 0) break;
    }
}

/* Appends a panel's hits to the `count` in the queue, and returns the new count. */
INLINE size_t run_panel(const int rows, const st_filter *filter, size_t panel, hit_queue *queue, size_t count) {
    vector sums[ROWS][VECTORS];
#pragma GCC unroll 16
    for (int row = 0; row < rows; row++)
#pragma GCC unroll 2
        for (int i = 0; i < VECTORS; i++) sums[row][i] = *(const vector *)(filter->offsets + panel * COLS + i * LANES);
    multiply_tile(rows, filter->depth, filter->queries, filter->columns + panel * COLS * filter->depth, sums,
                  (vector *)queue->values[count]);
    signs below = {0};
#pragma GCC unroll 16
    for (int row = 0; row < rows; row++)
#pragma GCC unroll 2
        for (int i = 0; i < VECTORS; i++) below |= (signs)(sums[row][i] - filter->lists[row].limit);
    if (__builtin_expect(SIGNS(below) == 0, 1)) return count;
    __asm__("" ::: "memory"); /* keeping the differences above for the loop below would spill registers in every panel */
#pragma GCC unroll 16
    for (int row = 0; row < rows; row++) {
        const float limit = filter->lists[row].limit;
        uint32_t cols = 0;
#pragma GCC unroll 2
        for (int i = 0; i < VECTORS; i++) {
            cols |= (uint32_t)SIGNS((signs)(sums[row][i] - limit)) << (i * LANES);
            *(vector *)&queue->values[count][i * LANES] = sums[row][i];
        }
        queue->hits[count] = (hit){.cols = cols, .panel = (uint16_t)panel, .query = (uint8_t)row, .slot = (uint8_t)count};
        count += cols != 0;
    }
    if (count < FULL_QUEUE) return count;
    drain(filter, queue, count);
    return 0;
}

static void run(const st_filter *filter) {
    hit_queue queue;
    size_t queued = 0;
    ST_INVARIANT(filter->panels <= UINT16_MAX);
    switch (filter->rows) {
#define CASE(count)                                                                                                                        \
    case count:                                                                                                                            \
        for (size_t panel = 0; panel < filter->panels; panel++) queued = run_panel(count, filter, panel, &queue, queued);                  \
        break;
        EACH_ROWS(CASE)
    }
    drain(filter, &queue, queued);
}

/*
 * Packs LANES database rows into columns of a panel, centered and scaled, and writes their squared norms. Each block of LANES x LANES
 * elements is transposed in registers: a round interleaves vector i with vector i + LANES / 2, and log2(LANES) rounds complete the
 * transposition.
 */
static void pack_lanes(size_t depth, const float *const *rows, uintptr_t ahead, const float *centre, const float *factors, float *panel,
                       float *squares) {
    /* The squares are added to four independent accumulators, which hides the latency of the additions. */
    vector total = {0}, sums[4] = {{0}}, factor;
    size_t term = 0;
    memcpy(&factor, factors, sizeof factor);
    for (; term + LANES <= depth; term += LANES) {
        vector here[LANES], next[LANES];
        for (size_t at = 0; at < sizeof here; at += CACHE_LINE) prefetch(ahead + term * sizeof(vector) + at);
#pragma GCC unroll 16
        for (int i = 0; i < LANES; i++) memcpy(&here[i], rows[i] + term, sizeof here[i]);
#pragma GCC unroll 4
        for (int round = 1; round < LANES; round *= 2) {
#pragma GCC unroll 8
            for (int i = 0; i < LANES / 2; i++) {
                next[2 * i] = shuffle_low(round == 1, here[i], here[i + LANES / 2]);
                next[2 * i + 1] = shuffle_high(round == 1, here[i], here[i + LANES / 2]);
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

static void pack(size_t depth, const float *const *rows, uintptr_t ahead, const float *centre, const float *factors, float *panel,
                 float *squares) {
    for (int i = 0; i < COLS; i += LANES)
        pack_lanes(depth, rows + i, ahead + (size_t)i * depth * sizeof(float), centre, factors + i, panel + i, squares + i);
}

static void stretch(size_t depth, const float *factors, float *panel) {
    vector by[VECTORS], *columns = (vector *)panel;
    memcpy(by, factors, sizeof by);
    for (size_t term = 0; term < depth; term++)
        for (size_t i = 0; i < VECTORS; i++) *columns++ *= by[i];
}

#include "nearest/few_queries.inc"
#include "nearest/few_rows.inc"
#ifndef __wasm__ /* browsers search only through the index, which builds no tree */
#include "nearest/box_tree.inc"
#endif

const st_filter_kernel KERNEL = {.rows = ROWS,
                                 .cols = COLS,
                                 .run = run,
                                 .pack = pack,
                                 .stretch = stretch,
                                 .compare = compare,
                                 .find_candidates = find_candidates,
#ifndef __wasm__
                                 .traverse = traverse,
#endif
                                 .reads_narrow = READS_NARROW};
