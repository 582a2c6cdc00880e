/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* matrix.h - describes a product by its factors, from which its sizes and strides follow. */
#ifndef ST_AUTOGRAD_MATRIX_H
#define ST_AUTOGRAD_MATRIX_H

#include "autograd/tape.h"

typedef struct st_matrix {
    size_t rows, cols;
    st_strided at;
} st_matrix;

/* A contiguous matrix, and a dense value as one. */
static inline st_matrix st_matrix_at(const void *numbers, size_t rows, size_t cols) {
    return (st_matrix){rows, cols, {numbers, cols, 1, 0}};
}
static inline st_matrix st_matrix_of(const st_value *x) { return st_matrix_at(x->tensor.elements, x->tensor.rows, x->tensor.cols); }

static inline st_matrix st_transposed(st_matrix x) { return (st_matrix){x.cols, x.rows, {x.at.numbers, x.at.col, x.at.row, x.at.batch}}; }

/* out (+)= a b in the tape's dtype, for one batch and a contiguous `out`. */
static inline st_product st_product_of(const st_tape *tape, st_matrix a, st_matrix b, void *out, int add) {
    return (st_product){.dtype = tape->options.dtype,
                        .add = add,
                        .batches = 1,
                        .rows = a.rows,
                        .cols = b.cols,
                        .terms = a.cols,
                        .a = a.at,
                        .b = b.at,
                        .out = out,
                        .out_row = b.cols,
                        .out_batch = a.rows * b.cols};
}

#endif
