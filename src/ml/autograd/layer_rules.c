/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* layer_rules.c - differentiable backward rules for matrix products, softmax and losses. */
#include <math.h>

#include "autograd/device/placement.h"
#include "autograd/higher_order.h"

/* Of y = op(a) op(b), as back_matmul has it. One matrix that went with many gets the sum of theirs from the caller. */
st_value *st_matmul_rule(st_value *y, st_value *dy, int32_t input) {
    const int32_t turn_a = y->params.matmul.is_transposed[0], turn_b = y->params.matmul.is_transposed[1];
    st_value *other = st_input_of(y, 1 - input);
    if (input == 0) return turn_a ? st_value_matmul_turned(other, turn_b, dy, 1) : st_value_matmul_turned(dy, 0, other, !turn_b);
    if (y->inputs[1]->tensor.axes == 2 && !turn_a) { /* a stack by one matrix is one tall product */
        other = st_as_rows(other, other->tensor.rows, other->tensor.cols);
        dy = st_as_rows(dy, y->tensor.rows, y->tensor.cols);
    }
    return turn_b ? st_value_matmul_turned(dy, 1, other, turn_a) : st_value_matmul_turned(other, !turn_a, dy, 0);
}

st_value *st_linear_rule(st_value *y, st_value *dy, int32_t input) {
    const st_value *x = y->inputs[0];
    st_value *rows = st_as_rows(dy, y->tensor.rows, y->tensor.cols);
    if (input == 0) return st_shaped_like(st_value_matmul(rows, st_input_of(y, 1)), x);
    return input == 1 ? st_value_matmul_turned(rows, 1, st_as_rows(st_input_of(y, 0), x->tensor.rows, x->tensor.cols), 0) : rows;
}

st_value *st_softmax_rule(st_value *y, st_value *dy, int32_t input) {
    (void)input;
    const int32_t axis = y->params.softmax.axis;
    if (y->params.softmax.is_log) return st_value_subtract(dy, st_value_multiply(st_value_exp(y), st_sum_keeping(dy, axis)));
    return st_value_multiply(y, st_value_subtract(dy, st_sum_keeping(st_value_multiply(dy, y), axis)));
}

/* softmax - 1 at the label, in the rows that count, which have equal shares. */
st_value *st_cross_entropy_rule(st_value *y, st_value *dy, int32_t input) {
    const size_t rows = y->inputs[0]->tensor.rows, cols = y->inputs[0]->tensor.cols;
    if (!st_fall_back(y->tape, "cross_entropy", 1, &y->inputs[1], 1)) return st_error_value(y->tape);
    const int64_t *labels = st_integers_of(y->inputs[1]);
    size_t counted = 0;
    for (size_t row = 0; row < rows; row++) counted += (uint64_t)labels[row] < cols;
    st_value *scores = st_as_rows(st_input_of(y, input), rows, cols);
    st_value *right = st_zeros(y->tape, 0, 2, (int64_t[]){(int64_t)rows, (int64_t)cols});
    st_value *shares = st_zeros(y->tape, 0, 2, (int64_t[]){(int64_t)rows, 1});
    for (size_t row = 0; row < rows; row++) {
        if ((uint64_t)labels[row] >= cols) continue;
        st_set_number(right, row * cols + (size_t)labels[row], 1);
        st_set_number(shares, row, 1 / (double)counted);
    }
    st_value *each = st_value_multiply(shares, dy);
    return st_shaped_like(st_value_multiply(st_value_subtract(st_value_softmax(scores), right), each), y->inputs[0]);
}

/* Of a mean over the elements, whose terms have these slopes. */
static st_value *of_mean(const st_value *y, st_value *dy, st_value *slopes) {
    return st_value_multiply(slopes, st_value_divide(dy, st_number_like(y, (double)st_count_of(y->inputs[0]))));
}

st_value *st_entropy_rule(st_value *y, st_value *dy, int32_t input) {
    st_value *scores = st_input_of(y, 0);
    return of_mean(y, dy, input == 0 ? st_value_subtract(st_value_sigmoid(scores), st_input_of(y, 1)) : st_value_scale(scores, -1));
}

/* With the bounds of losses.c. */
st_value *st_likelihood_rule(st_value *y, st_value *dy, int32_t input) {
    st_value *x = st_input_of(y, 0), *rest = st_one_less(x);
    if (input == 0) { /* in two parts, so that the curvature is right at a prediction of exactly 0 or 1 */
        st_value *target = st_input_of(y, 1), *down = st_value_divide(target, st_value_clamp(x, 1e-12, INFINITY));
        return of_mean(y, dy, st_value_subtract(st_value_divide(st_one_less(target), st_value_clamp(rest, 1e-12, INFINITY)), down));
    }
    st_value *against = st_value_log(st_value_clamp(rest, exp(-100), INFINITY));
    return of_mean(y, dy, st_value_subtract(against, st_value_log(st_value_clamp(x, exp(-100), INFINITY))));
}

st_value *st_squared_error_rule(st_value *y, st_value *dy, int32_t input) {
    st_value *own = st_input_of(y, input);
    return of_mean(y, st_value_scale(dy, 2), st_value_subtract(own, st_input_of(y, 1 - input)));
}
