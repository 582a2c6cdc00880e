/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * elementwise.c - sums, differences and multiples, element by element.
 *
 * The result is computed twice, to look at it and to write it, since nothing may be written before all of it is known to be finite. The
 * second time goes backwards: what was read last is still in a cache.
 */
#include <math.h>
#include <stdatomic.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "tensor/operands.h"
#include "tensor/pieces.h"
#include "tensor/row_kernels.h"

typedef struct elementwise {
    const st_row_kernels *kernels;
    st_elementwise operation;
    const float *a, *b;
    float *out;
    size_t a_stride, b_stride, out_stride;
    float factor;
    st_pieces pieces;
    atomic_int refused;
} elementwise;

static void look_at_piece(void *argument, int64_t piece, int32_t worker) {
    elementwise *e = argument;
    (void)worker;
    int refused = 0;
    for (size_t row = (size_t)piece * e->pieces.rows_each; row < st_piece_end(&e->pieces, (size_t)piece); row++)
        refused |= e->kernels->refuses[e->operation](st_piece_cols(&e->pieces, row), e->a + row * e->a_stride,
                                                     e->b + row * e->b_stride, e->factor);
    if (refused) atomic_store_explicit(&e->refused, 1, memory_order_relaxed);
}

static void write_piece(void *argument, int64_t item, int32_t worker) {
    const elementwise *e = argument;
    (void)worker;
    const size_t piece = e->pieces.count - 1 - (size_t)item;
    for (size_t row = piece * e->pieces.rows_each; row < st_piece_end(&e->pieces, piece); row++)
        e->kernels->write[e->operation](st_piece_cols(&e->pieces, row), e->a + row * e->a_stride, e->b + row * e->b_stride,
                                        e->factor, e->out + row * e->out_stride);
}

static st_status name_refused(const elementwise *e, size_t rows, size_t cols, size_t a_stride, size_t b_stride) {
    for (size_t row = 0; row < rows; row++)
        for (size_t col = 0; col < cols; col++) {
            float made;
            e->kernels->write[e->operation](1, e->a + row * a_stride + col, e->b + row * b_stride + col, e->factor, &made);
            if (!isfinite(made)) return st_operand_not_finite(row, col, (double)made);
        }
    return st_fail(ST_E_RANGE, "an element of the result would not be finite; out is unchanged"); /* a or b has changed since */
}

static st_status run(st_elementwise operation, const st_tensor *a, const st_tensor *b, size_t b_stride, float factor, st_tensor *out) {
    if (out->data == NULL) return ST_OK;
    const int without_gaps =
        out->rows == 1 || (a->row_stride == out->cols && b_stride == out->cols && out->row_stride == out->cols);
    elementwise e = {.kernels = st_row_kernels_for(out->resources->isa), .operation = operation, .a = a->data, .b = b->data, .out = out->data, .a_stride = a->row_stride,
                     .b_stride = b_stride, .out_stride = out->row_stride, .factor = factor,
                     .pieces = st_pieces_of(out->rows, out->cols, without_gaps)};
    if (without_gaps) e.a_stride = e.b_stride = e.out_stride = e.pieces.cols;
    st_resources_run(out->resources, (int64_t)e.pieces.count, look_at_piece, &e);
    if (atomic_load_explicit(&e.refused, memory_order_relaxed))
        return name_refused(&e, out->rows, out->cols, a->row_stride, b_stride);
    st_resources_run(out->resources, (int64_t)e.pieces.count, write_piece, &e);
    return ST_OK;
}

static st_status same_shape(st_elementwise operation, const st_tensor *a, const st_tensor *b, float factor, st_tensor *out) {
    ST_PLAIN_FLOATS;
    if (!st_operand_has_floats(a)) return st_operand_refused("a", a);
    st_status status = st_operand_check("b", b, a->rows, a->cols);
    if (status == ST_OK) status = st_operand_check("out", out, a->rows, a->cols);
    if (status == ST_OK) status = st_operand_apart("a", a, out, 1);
    if (status == ST_OK) status = st_operand_apart("b", b, out, 1);
    return status == ST_OK ? run(operation, a, b, b->row_stride, factor, out) : status;
}

st_status st_tensor_add(const st_tensor *a, const st_tensor *b, st_tensor *out) { return same_shape(ST_ADD, a, b, 1, out); }

st_status st_tensor_subtract(const st_tensor *a, const st_tensor *b, st_tensor *out) {
    return same_shape(ST_SUBTRACT, a, b, 1, out);
}

st_status st_tensor_scale(const st_tensor *a, float factor, st_tensor *out) { return same_shape(ST_SCALE, a, a, factor, out); }

st_status st_tensor_add_scaled(const st_tensor *a, const st_tensor *b, float factor, st_tensor *out) {
    return same_shape(ST_ADD_SCALED, a, b, factor, out);
}

st_status st_tensor_add_row(const st_tensor *a, const st_tensor *row, st_tensor *out) {
    ST_PLAIN_FLOATS;
    if (!st_operand_has_floats(a)) return st_operand_refused("a", a);
    st_status status = st_operand_check("row", row, 1, a->cols);
    if (status == ST_OK) status = st_operand_check("out", out, a->rows, a->cols);
    if (status == ST_OK) status = st_operand_apart("a", a, out, 1);
    if (status == ST_OK) status = st_operand_apart("row", row, out, out->rows == 1);
    return status == ST_OK ? run(ST_ADD, a, row, 0, 1, out) : status;
}
