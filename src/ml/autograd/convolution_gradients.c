/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * convolution_gradients.c - differentiable backward rules for convolutions.
 *
 * The sum of dy * conv2d(image, weight) is linear in each of its three arguments. Its gradient with respect to one is an operation on the
 * other two: conv2d, conv_transpose2d, or the weight gradient defined here. These three operations are thus closed under differentiation.
 */
#include "autograd/convolution.h"
#include "autograd/higher_order.h"

/* The input gradient. The output padding may differ between rows and columns, so the larger is used and the result is cropped. */
static st_value *by_image(st_value *dy, st_value *weight, const st_value *image, struct st_convolution_params params) {
    int64_t more = 0;
    for (int32_t axis = 2; axis < 4; axis++) {
        const int64_t left = (image->tensor.shape[axis] + 2 * params.padding - weight->tensor.shape[axis]) % params.stride;
        more = left > more ? left : more;
    }
    st_value *made = st_value_grouped_conv_transpose2d(dy, weight, NULL, params.stride, params.padding, more, params.groups);
    for (int32_t axis = 2; axis < 4; axis++)
        if (made->tensor.shape[axis] != image->tensor.shape[axis]) made = st_value_slice(made, axis, 0, image->tensor.shape[axis]);
    return made;
}

static st_value *convolved(st_value *image, st_value *weight, struct st_convolution_params params) {
    return st_value_grouped_conv2d(image, weight, NULL, params.stride, params.padding, params.groups);
}

static st_value *by_bias(st_value *dy) { return st_value_sum(st_value_sum(st_value_sum(dy, 0), 2), 1); }

st_value *st_conv2d_rule(st_value *y, st_value *dy, int32_t input) {
    if (input == 0) return by_image(dy, st_input_of(y, 1), y->inputs[0], y->params.convolution);
    return input == 1 ? st_convolution_by_weight(st_input_of(y, 0), dy, y->inputs[1], y->params.convolution) : by_bias(dy);
}

st_value *st_conv_transpose2d_rule(st_value *y, st_value *dy, int32_t input) {
    if (input == 0) return convolved(dy, st_input_of(y, 1), y->params.convolution);
    return input == 1 ? st_convolution_by_weight(dy, st_input_of(y, 0), y->inputs[1], y->params.convolution) : by_bias(dy);
}

/* ---- the weight gradient: its inputs are the image and dy ---- */

static st_convolution convolution_behind(const st_value *image, const st_value *dy, const st_value *weight) {
    st_convolution c = st_convolution_of(weight->tape, image, weight, dy, weight->params.convolution);
    c.dy = dy->tensor.elements;
    return c;
}

static void back_by_weight(st_value *value) {
    st_convolution c = convolution_behind(value->inputs[0], value->inputs[1], value);
    int add;
    c.weight = value->gradient.elements;
    char *to = st_gradient_of(value, 0, &add);
    if (to != NULL) st_convolve_back(value->tape, &c, to, add);
    to = st_gradient_of(value, 1, &add);
    if (to != NULL) st_convolve_into(value->tape, &c, to, add);
}

static st_value *by_weight_rule(st_value *y, st_value *dy, int32_t input) {
    if (input == 0) return by_image(st_input_of(y, 1), dy, y->inputs[0], y->params.convolution);
    return convolved(st_input_of(y, 0), dy, y->params.convolution);
}

static const st_operation by_weight_operation = {.name = "conv2d's gradient", .back = back_by_weight, .rule = by_weight_rule};

st_value *st_convolution_by_weight(st_value *image, st_value *dy, const st_value *weight, struct st_convolution_params params) {
    st_tape *tape;
    st_value *result, *const inputs[] = {image, dy};
    if (!st_inputs_ready(by_weight_operation.name, 2, 2, inputs, 0, &tape, &result)) return result;
    if (st_count_of(image) == 0 || st_count_of(dy) == 0) return st_zeros(tape, 0, 4, weight->tensor.shape);
    result = st_record(tape, &by_weight_operation, 2, inputs, 0, 4, weight->tensor.shape);
    result->reads = ST_READS_FACTORS;
    if (st_is_error_value(result)) return result;
    result->params.convolution = params;
    const st_convolution c = convolution_behind(image, dy, result);
    st_convolve_for_weights(tape, &c, result->tensor.elements, 0, NULL, 0);
    return !st_tape_failed(tape) ? result : st_abandon_result(result);
}
