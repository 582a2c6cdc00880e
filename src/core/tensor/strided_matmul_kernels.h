/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* strided_matmul_kernels.h - SIMD kernels for strided_matmul.c: transposes and double-precision tiles. */
#ifndef ST_TENSOR_STRIDED_MATMUL_KERNELS_H
#define ST_TENSOR_STRIDED_MATMUL_KERNELS_H

#include <stddef.h>

#include "base/processor.h"

/* The rows and columns of a tile of the result in double precision. They are the same for all instruction sets. */
enum { ST_DOUBLE_ROWS = 8, ST_DOUBLE_COLS = 16 };

typedef struct st_product_kernels {
    /* These transpose a rows x cols matrix: to[col * to_stride + row] = from[row * stride + col]. */
    void (*transpose_f32)(size_t rows, size_t cols, const float *from, size_t stride, float *to, size_t to_stride);
    void (*transpose_f64)(size_t rows, size_t cols, const double *from, size_t stride, double *to, size_t to_stride);
    /*
     * Multiplies packed operands into one tile of doubles, with up to ST_DOUBLE_ROWS rows and ST_DOUBLE_COLS columns. It adds to `out` if
     * `add` is set. This is the double-precision version of st_matmul_kernel's `tile`.
     */
    void (*tile_f64)(size_t rows, size_t depth, const double *left, const double *right, double *out, size_t out_stride, int add);
    /* Matrix-vector products, added to out: for a row-major and a column-major matrix, with leading dimension `stride`. */
    void (*by_rows_f32)(size_t rows, size_t terms, const float *a, size_t stride, const float *x, float *out);
    void (*by_rows_f64)(size_t rows, size_t terms, const double *a, size_t stride, const double *x, double *out);
    void (*by_columns_f64)(size_t rows, size_t terms, const double *a, size_t stride, const double *x, double *out);
} st_product_kernels;

const st_product_kernels *st_product_kernels_for(st_isa isa);

/* Transposes a matrix of `size`-byte elements. */
static inline void st_transpose_matrix(const st_product_kernels *kernels, size_t size, size_t rows, size_t cols, const void *from,
                                       size_t stride, void *to, size_t to_stride) {
    if (size == sizeof(float))
        kernels->transpose_f32(rows, cols, from, stride, to, to_stride);
    else
        kernels->transpose_f64(rows, cols, from, stride, to, to_stride);
}

extern const st_product_kernels st_product_kernels_portable, st_product_kernels_avx2, st_product_kernels_avx512;

#endif
