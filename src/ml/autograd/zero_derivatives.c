/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * zero_derivatives.c - the second derivatives of piecewise linear operations, such as ReLU and max pooling.
 *
 * The gradient of such an operation depends on its input only through a mask or indices, which have no graph. So the input would look
 * unused to a second backward pass, although its derivative exists and is 0. A recorded pass therefore links the gradient to the operation:
 *
 *     y = relu(x)        dx = link(where(y > 0, dy, 0), y)
 *
 * A link is a view of its first input, and its derivative with respect to the second is 0. No pass computes with that zero. It only notes
 * which values lie behind a link (pass.c), and gives zeros to the inputs and leaves among them (pass_steps.c).
 */
#include "autograd/higher_order.h"
#include "autograd/pass.h"
#include "autograd/storage.h"
#include "base/fp_env.h"
#include "spiraltorch/shared_values.h"

static void back_view(st_value *value) { st_gradient_pass(value, value->inputs[0]); }

static st_value *link_rule(st_value *y, st_value *dy, int32_t input) { return (void)y, input == 0 ? dy : NULL; }
static const st_operation link_operation = {.name = "zero derivative", .back = back_view, .rule = link_rule, .is_placed = 1};

st_value *st_link_by_zero(st_value *gradient, st_value *source) {
    if (gradient == NULL || st_is_error_value(gradient)) return gradient;

    st_value *link = st_same_elements(link_operation.name, gradient);
    if (st_is_error_value(link)) return link;

    link->reads = ST_READS_SOME;
    st_connect(link, &link_operation, 2, (st_value *[]){gradient, source}, st_call_of(link->tape)->mode.recording);
    return link;
}

int st_is_zero_link(const st_value *value, int32_t input) { return input == 1 && value->operation == &link_operation; }

static st_value *marker_rule(st_value *y, st_value *dy, int32_t input) { return (void)input, st_link_by_zero(dy, y); }
static const st_operation marker_operation = {.name = "piecewise_linear", .back = back_view, .rule = marker_rule, .is_placed = 1};

st_value *st_value_piecewise_linear(st_value *x) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result;
    if (!st_inputs_placed(marker_operation.name, 1, 1, &x, &tape, &result)) return result;
    result = st_same_elements(marker_operation.name, x);
    if (st_is_error_value(result)) return result;

    result->reads = ST_READS_SOME;
    st_connect(result, &marker_operation, 1, &x, st_call_of(tape)->mode.recording);
    return result;
}
