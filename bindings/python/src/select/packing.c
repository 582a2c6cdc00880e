/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * packing.c - adjacent rows, as along axis 0 of a matrix, are transposed in squares of 16-byte vectors. Other layouts are copied one
 * element at a time.
 *
 * Interleaving the first half of n vectors with the second half, log2(n) times, transposes them:
 *
 *     a0 a1 a2 a3      a0 c0 a1 c1      a0 b0 c0 d0
 *     b0 b1 b2 b3  ->  a2 c2 a3 c3  ->  a1 b1 c1 d1
 *     c0 c1 c2 c3      b0 d0 b1 d1      a2 b2 c2 d2
 *     d0 d1 d2 d3      b2 d2 b3 d3      a3 b3 c3 d3
 */
#include "select/packing.h"

#include <stdlib.h>
#include <string.h>

#define INLINE static inline __attribute__((always_inline))

/* A tile has whole cache lines of the input and of the output, and fits in the L1 cache. */
enum { VECTOR_BYTES = 16, TILE_ROWS = 64, TILE_COLUMN_BYTES = 64 };

typedef uint8_t vector __attribute__((vector_size(VECTOR_BYTES)));

#if defined(__clang__)
#define SHUFFLE(a, b, ...) __builtin_shufflevector(a, b, __VA_ARGS__)
#else
#define SHUFFLE(a, b, ...) __builtin_shuffle(a, b, (vector){__VA_ARGS__})
#endif

typedef struct matrix {
    int64_t rows, cols, row_stride, col_stride;
    const char *from;
    char *to;
} matrix;

INLINE int64_t smaller(int64_t a, int64_t b) { return a < b ? a : b; }

/* Alternates the elements of a and b. `low` gets those of their first halves. */
INLINE void interleave(int64_t size, vector a, vector b, vector *low, vector *high) {
    if (size == 1) {
        *low = SHUFFLE(a, b, 0, 16, 1, 17, 2, 18, 3, 19, 4, 20, 5, 21, 6, 22, 7, 23);
        *high = SHUFFLE(a, b, 8, 24, 9, 25, 10, 26, 11, 27, 12, 28, 13, 29, 14, 30, 15, 31);
    } else if (size == 2) {
        *low = SHUFFLE(a, b, 0, 1, 16, 17, 2, 3, 18, 19, 4, 5, 20, 21, 6, 7, 22, 23);
        *high = SHUFFLE(a, b, 8, 9, 24, 25, 10, 11, 26, 27, 12, 13, 28, 29, 14, 15, 30, 31);
    } else if (size == 4) {
        *low = SHUFFLE(a, b, 0, 1, 2, 3, 16, 17, 18, 19, 4, 5, 6, 7, 20, 21, 22, 23);
        *high = SHUFFLE(a, b, 8, 9, 10, 11, 24, 25, 26, 27, 12, 13, 14, 15, 28, 29, 30, 31);
    } else {
        *low = SHUFFLE(a, b, 0, 1, 2, 3, 4, 5, 6, 7, 16, 17, 18, 19, 20, 21, 22, 23);
        *high = SHUFFLE(a, b, 8, 9, 10, 11, 12, 13, 14, 15, 24, 25, 26, 27, 28, 29, 30, 31);
    }
}

/* Transposes the square at (row, col), and writes its first `count` rows. */
INLINE void transpose_square(int64_t size, matrix m, int64_t row, int64_t col, int64_t count) {
    const int64_t lanes = VECTOR_BYTES / size;
    vector v[VECTOR_BYTES], next[VECTOR_BYTES];
#pragma GCC unroll 16
    for (int64_t i = 0; i < lanes; i++) memcpy(&v[i], m.from + (row + (col + i) * m.col_stride) * size, VECTOR_BYTES);
#pragma GCC unroll 4
    for (int round = 0; round < __builtin_ctzll((uint64_t)lanes); round++) {
#pragma GCC unroll 8
        for (int64_t i = 0; i < lanes / 2; i++) interleave(size, v[i], v[i + lanes / 2], &next[2 * i], &next[2 * i + 1]);
#pragma GCC unroll 16
        for (int64_t i = 0; i < lanes; i++) v[i] = next[i];
    }
#pragma GCC unroll 16
    for (int64_t i = 0; i < lanes; i++)
        if (i < count) memcpy(m.to + ((row + i) * m.cols + col) * size, &v[i], VECTOR_BYTES);
}

/* Copies the first `cols` columns, at least a vector's worth. Squares at the edges overlap their neighbors. */
INLINE void transpose(int64_t size, matrix m, int64_t cols) {
    const int64_t lanes = VECTOR_BYTES / size, tile_cols = TILE_COLUMN_BYTES / size, height = smaller(m.rows, lanes);
    for (int64_t top = 0; top < m.rows; top += TILE_ROWS)
        for (int64_t left = 0; left < cols; left += tile_cols)
            for (int64_t row = top; row < smaller(top + TILE_ROWS, m.rows); row += lanes)
                for (int64_t col = left; col < smaller(left + tile_cols, cols); col += lanes)
                    transpose_square(size, m, smaller(row, m.rows - height), smaller(col, cols - lanes), height);
}

INLINE void copy_line(int64_t size, int64_t count, const char *restrict from, int64_t from_stride, char *restrict to, int64_t to_stride) {
#pragma GCC unroll 4
    for (int64_t i = 0; i < count; i++) memcpy(to + i * to_stride * size, from + i * from_stride * size, (size_t)size);
}

/* Copies the columns from `left` on. The inner loop follows the smaller input stride, unless there are too few rows to repay it. */
INLINE void copy_elements(int64_t size, matrix m, int64_t left) {
    enum { MIN_ROWS = 8 };
    if (llabs(m.row_stride) >= llabs(m.col_stride) || m.rows < MIN_ROWS) {
        for (int64_t row = 0; row < m.rows; row++)
            copy_line(size, m.cols - left, m.from + (row * m.row_stride + left * m.col_stride) * size, m.col_stride,
                      m.to + (row * m.cols + left) * size, 1);
        return;
    }
    for (int64_t top = 0; top < m.rows; top += TILE_ROWS)
        for (int64_t col = left; col < m.cols; col++)
            copy_line(size, smaller(TILE_ROWS, m.rows - top), m.from + (top * m.row_stride + col * m.col_stride) * size, m.row_stride,
                      m.to + (top * m.cols + col) * size, m.cols);
}

/* How many leading columns can be transposed with vectors. */
INLINE int64_t vector_columns(int64_t lanes, matrix m) {
    if (m.row_stride != 1 || m.rows < 2) return 0;
    /* With fewer rows than lanes, a load reaches into the next columns, so these must follow without gaps. */
    const int64_t cols = m.rows >= lanes ? m.cols : m.col_stride == m.rows ? m.cols - (lanes - 1) / m.rows : 0;
    return cols >= lanes ? cols : 0;
}

INLINE void pack(int64_t size, matrix m) {
    const int64_t cols = vector_columns(VECTOR_BYTES / size, m);
    if (cols > 0) transpose(size, m, cols);
    if (cols < m.cols) copy_elements(size, m, cols);
}

void st_py_pack_rows(st_dtype dtype, int64_t rows, int64_t cols, int64_t row_stride, int64_t col_stride, const char *from, char *to) {
    const matrix m = {rows, cols, row_stride, col_stride, from, to};
    switch (st_dtype_size(dtype)) {
        case 1: pack(1, m); break;
        case 2: pack(2, m); break;
        case 4: pack(4, m); break;
        default: pack(8, m);
    }
}
