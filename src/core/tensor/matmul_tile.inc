/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * matmul_tile.inc - the kernel of the matrix product for one instruction set, which defines:
 *   KERNEL          the kernel's name
 *   LANES           floats in a register
 *   VECTORS         registers in a row of a tile
 *   ROWS            rows of the largest tile: its sums, a row of the right matrix and an element of the left one fill the registers
 *   EACH_ROWS(do)   do(1) to do(ROWS)
 *   MULTIPLY_ADD    (a, b, c): a * b + c
 */
#include <string.h>

#include "base/inline.h"
#include "tensor/matmul_kernels.h"

enum { COLS = VECTORS * LANES };
/* Rows of the right matrix that are asked for ahead of use, since they come from the second-level cache. */
enum { AHEAD = 8 };
_Static_assert(ROWS * COLS <= ST_MATMUL_TILE, "a tile is larger than its users expect");

typedef float vector __attribute__((vector_size(LANES * sizeof(float))));
typedef float loose_vector __attribute__((vector_size(LANES * sizeof(float)), aligned(sizeof(float))));

static void pack(size_t depth, size_t cols, const float *from, size_t stride, float *right) {
    if (cols == COLS) {
        for (size_t term = 0; term < depth; term++) memcpy(right + term * COLS, from + term * stride, COLS * sizeof(float));
        return;
    }
    for (size_t term = 0; term < depth; term++)
        for (size_t col = 0; col < COLS; col++) right[term * COLS + col] = col < cols ? from[term * stride + col] : 0;
}

/* rows is a constant wherever this is used, so that the sums are registers. */
INLINE void tile_of(const int rows, size_t depth, const float *left, const float *right, const float *bias, float *out, size_t out_stride,
                    int add) {
    vector sums[ROWS][VECTORS];
#pragma GCC unroll 16
    for (int row = 0; row < rows; row++) {
#pragma GCC unroll 4
        for (int i = 0; i < VECTORS; i++) sums[row][i] = (vector){0};
        __builtin_prefetch(out + (size_t)row * out_stride, 1);
        __builtin_prefetch(out + (size_t)row * out_stride + COLS - 1, 1);
    }
    for (size_t term = 0; term < depth; term++, left++, right += COLS) {
        vector factors[VECTORS];
#pragma GCC unroll 4
        for (int i = 0; i < VECTORS; i++) {
            factors[i] = *(const vector *)(right + i * LANES);
            if (i * LANES % 16 == 0) __builtin_prefetch(right + AHEAD * COLS + i * LANES); /* once a cache line */
        }
#pragma GCC unroll 16
        for (int row = 0; row < rows; row++) {
            const vector element = left[row * ST_MATMUL_PITCH] - (vector){0}; /* in all lanes */
#pragma GCC unroll 4
            for (int i = 0; i < VECTORS; i++) sums[row][i] = MULTIPLY_ADD(element, factors[i], sums[row][i]);
        }
    }
#pragma GCC unroll 16
    for (int row = 0; row < rows; row++, out += out_stride) {
#pragma GCC unroll 4
        for (int i = 0; i < VECTORS; i++) {
            loose_vector *const to = (loose_vector *)(out + i * LANES);
            *to = add ? (bias != NULL ? *(const loose_vector *)(bias + i * LANES) : *to) + sums[row][i] : sums[row][i];
        }
    }
}

static void tile(size_t rows, size_t depth, const float *left, const float *right, const float *bias, float *out, size_t out_stride,
                 int add) {
    switch (rows) {
#define CASE(count) \
    case count: tile_of(count, depth, left, right, bias, out, out_stride, add); break;
        EACH_ROWS(CASE)
    }
}

const st_matmul_kernel KERNEL = {.rows = ROWS, .cols = COLS, .pack = pack, .tile = tile};
