/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* ball_operations.c - differentiable Poincare ball operations. The forward pass uses poincare.h, and the backward pass ball_gradients.h. */
#include "autograd/tape.h"
#include "base/fp_env.h"
#include "spiraltorch/hyperbolic.h"
#include "spiraltorch/poincare.h"
#include "zspace/ball_decompositions.h"
#include "zspace/ball_gradients.h"
#include "zspace/ball_maps.h"

#define REAL float
#define F(name) name##_f32
#include "zspace/ball_backward.inc"
#undef REAL
#undef F
#define REAL double
#define F(name) name##_f64
#include "zspace/ball_backward.inc"

void st_ball_back(st_ball_map map, const st_ball *ball, st_dtype dtype, size_t cols, const void *x, const void *y, const void *g, void *dx,
                  void *dy) {
    if (dtype == ST_F32)
        back_row_f32(map, ball, cols, x, y, g, dx, dy);
    else
        back_row_f64(map, ball, cols, x, y, g, dx, dy);
}

static st_status run(st_ball_map map, st_dtype dtype, int64_t rows, int64_t cols, double curvature, const void *x, const void *y,
                     void *out) {
    const int single = dtype == ST_F32;
    switch (map) {
        case ST_BALL_ADD:
            return single ? st_poincare_add_f32(rows, cols, curvature, x, y, out) : st_poincare_add_f64(rows, cols, curvature, x, y, out);
        case ST_BALL_EXP:
            return single ? st_poincare_exp_f32(rows, cols, curvature, x, y, out) : st_poincare_exp_f64(rows, cols, curvature, x, y, out);
        case ST_BALL_LOG:
            return single ? st_poincare_log_f32(rows, cols, curvature, x, y, out) : st_poincare_log_f64(rows, cols, curvature, x, y, out);
        default:
            return single ? st_poincare_distance_f32(rows, cols, curvature, x, y, out)
                          : st_poincare_distance_f64(rows, cols, curvature, x, y, out);
    }
}

/* ---- the operations: inputs are y, then x, which may be the origin ------------------------------------------------------ */

/* Returns the offset, in elements, of a row of an input. An input with one axis is a single point, which is broadcast to all rows. */
static size_t row_of(const st_value *value, size_t row) { return value->tensor.axes == 1 ? 0 : row * value->tensor.cols; }

static void back_map(st_value *value) {
    const st_value *y = value->inputs[0], *x = value->input_count > 1 ? value->inputs[1] : NULL;
    const size_t size = value->tape->size, cols = y->tensor.cols, rows = cols > 0 ? value->params.ball.rows : 0;
    const st_ball_map map = (st_ball_map)value->params.ball.map;
    char *to[2];
    st_ball ball;
    for (int i = 0; i < 2; i++) to[i] = st_gradient_to_add_to(value, i);
    if (st_tape_failed(value->tape) ||
        st_ball_of(value->params.ball.curvature, size == 4 ? ST_BALL_MARGIN_F32 : ST_BALL_MARGIN_F64(cols), &ball) != ST_OK)
        return;
    for (size_t row = 0; row < rows; row++) {
        const size_t at_y = row_of(y, row) * size, at_x = x == NULL ? 0 : row_of(x, row) * size;
        st_ball_back(map, &ball, value->tensor.dtype, cols, x == NULL ? NULL : (const char *)x->tensor.elements + at_x,
                     (const char *)y->tensor.elements + at_y,
                     (const char *)value->gradient.elements + row * (map == ST_BALL_DISTANCE ? 1 : cols) * size,
                     to[1] == NULL ? NULL : to[1] + at_x, to[0] == NULL ? NULL : to[0] + at_y);
    }
}

static const st_operation operations[] = {{.name = "poincare_add", .back = back_map, .formula = st_ball_formula},
                                          {.name = "poincare_exp", .back = back_map, .formula = st_ball_formula},
                                          {.name = "poincare_log", .back = back_map, .formula = st_ball_formula},
                                          {.name = "poincare_distance", .back = back_map, .formula = st_ball_formula}};

static st_value *apply(st_ball_map map, int32_t required, st_value *x, st_value *y, double curvature) {
    ST_PLAIN_FLOATS;
    const st_operation *operation = &operations[map];
    st_tape *tape;
    st_value *result, *const inputs[] = {y, x};
    if (!st_inputs_ready(operation->name, required, 2, inputs, 0, &tape, &result)) return result;
    const st_value *larger = x != NULL && x->tensor.axes > y->tensor.axes ? x : y;
    const int is_one = x == NULL || ((x->tensor.axes == 1 || y->tensor.axes == 1) && x->tensor.cols == y->tensor.cols);
    if (larger->tensor.axes < 1 || (!is_one && !st_same_shape(x, y)))
        return st_tape_set_error(tape, operation->name, ST_E_ARGUMENT,
                                 "%s and %s cannot be broadcast: the shapes must be equal, or one must be a single point",
                                 x == NULL ? "the origin" : ST_SHAPE_OF(&x->tensor), ST_SHAPE_OF(&y->tensor));
    result = st_record(tape, operation, 2, inputs, 0, larger->tensor.axes - (map == ST_BALL_DISTANCE), larger->tensor.shape);
    if (st_is_error_value(result)) return result;
    const size_t size = tape->size, cols = y->tensor.cols, rows = larger->tensor.rows, out_cols = map == ST_BALL_DISTANCE ? 1 : cols;
    result->params.ball.map = (int32_t)map;
    result->params.ball.rows = rows;
    result->params.ball.curvature = curvature;
    /* If no input is broadcast, one call handles all rows. Otherwise each row needs its own call. */
    const int together = x == NULL || x->tensor.axes == y->tensor.axes;
    st_status status = ST_OK;
    for (size_t row = 0; row < (together ? 1 : rows) && status == ST_OK; row++)
        status = run(map, result->tensor.dtype, together ? (int64_t)rows : 1, (int64_t)cols, curvature,
                     x == NULL ? NULL : (const char *)x->tensor.elements + row_of(x, row) * size,
                     (const char *)y->tensor.elements + row_of(y, row) * size, (char *)result->tensor.elements + row * out_cols * size);
    if (status == ST_OK) return st_finish(result);
    st_tape_adopt_error(tape, operation->name, status);
    return st_abandon_result(result);
}

st_value *st_value_poincare_add(st_value *x, st_value *y, double curvature) { return apply(ST_BALL_ADD, 2, x, y, curvature); }
st_value *st_value_poincare_exp(st_value *x, st_value *v, double curvature) { return apply(ST_BALL_EXP, 1, x, v, curvature); }
st_value *st_value_poincare_log(st_value *x, st_value *y, double curvature) { return apply(ST_BALL_LOG, 1, x, y, curvature); }
st_value *st_value_poincare_distance(st_value *x, st_value *y, double curvature) { return apply(ST_BALL_DISTANCE, 2, x, y, curvature); }

st_value *st_value_poincare_linear(st_value *x, st_value *weight, st_value *bias, double curvature) {
    ST_PLAIN_FLOATS;
    st_value *const plain = st_value_poincare_log(NULL, x, curvature), *const transformed = st_value_linear(plain, weight, NULL);
    st_value *const there = st_value_poincare_exp(NULL, transformed, curvature);
    st_value *const moved = bias == NULL ? there : st_value_poincare_add(there, bias, curvature);
    if (moved != NULL && moved->tape->options.held) { /* values are reference-counted, so release the intermediates */
        st_value_release(plain);
        st_value_release(transformed);
        if (bias != NULL) st_value_release(there);
    }
    return moved;
}
