/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * transposed_convolution.c - transposed convolution, which upsamples by the stride. It is the input gradient of an ordinary convolution: x
 * acts as that convolution's output gradient, and the result has the shape of its input.
 */
#include <string.h>

#include "autograd/convolution.h"
#include "autograd/device/placement.h"
#include "autograd/higher_order.h"
#include "base/fp_env.h"

static void back_conv_transpose2d(st_value *value) {
    const st_real_kernels *kernels = value->tape->kernels;
    st_convolution c = st_convolution_of(value->tape, value, value->inputs[1], value->inputs[0], value->params.convolution);
    int add;
    c.x = value->gradient.elements;
    c.dy = value->inputs[0]->tensor.elements;
    char *dw = st_gradient_of(value, 1, &add);
    st_convolve_for_weights(value->tape, &c, dw, add, NULL, 0);
    char *db = st_gradient_of(value, 2, &add);
    const size_t plane = c.height * c.width;
    for (size_t channel = 0; db != NULL && channel < c.channels; channel++) {
        double sum = 0;
        for (size_t image = 0; image < c.images; image++) sum += kernels->sum(plane, c.x + (image * c.channels + channel) * plane * c.size);
        kernels->fill(1, sum, db + channel * c.size, add);
    }
    char *dx = st_gradient_of(value, 0, &add);
    if (dx != NULL) st_convolve_into(value->tape, &c, dx, add);
}

static const st_operation conv_transpose2d_operation = {
    .name = "conv_transpose2d", .back = back_conv_transpose2d, .rule = st_conv_transpose2d_rule};

st_value *st_value_grouped_conv_transpose2d(st_value *x, st_value *weight, st_value *bias, int64_t stride, int64_t padding, int64_t more,
                                            int64_t groups) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result, *const inputs[] = {x, weight, bias};
    if (!st_inputs_fused("conv_transpose2d", 2, 3, inputs, 0, &tape, &result)) return result;
    const int64_t *in = x->tensor.shape, *by = weight->tensor.shape;
    if (x->tensor.axes != 4 || weight->tensor.axes != 4 || in[1] != by[0] || by[2] < 1 || by[3] < 1 || in[2] < 1 || in[3] < 1)
        return st_tape_set_error(
            tape, "conv_transpose2d", ST_E_ARGUMENT,
            "x is %s and weight %s; expected images x channels x height x width, and channels x outputs x rows x columns",
            ST_SHAPE_OF(&x->tensor), ST_SHAPE_OF(&weight->tensor));
    if (groups < 1 || in[1] % groups != 0 || by[1] > INT64_MAX / groups)
        return st_tape_set_error(tape, "conv_transpose2d", ST_E_ARGUMENT, "%lld groups; their number must divide the %lld channels",
                                 (long long)groups, (long long)in[1]);
    const int64_t outputs = by[1] * groups;
    if (bias != NULL && (bias->tensor.axes != 1 || bias->tensor.shape[0] != outputs))
        return st_tape_set_error(tape, "conv_transpose2d", ST_E_ARGUMENT, "bias is %s; weight has %lld outputs", ST_SHAPE_OF(&bias->tensor),
                                 (long long)outputs);
    if (stride < 1 || padding < 0 || stride > INT32_MAX || padding > INT32_MAX || more < 0 || more >= stride)
        return st_tape_set_error(
            tape, "conv_transpose2d", ST_E_ARGUMENT,
            "stride %lld, padding %lld, output padding %lld; they are at least 1, at least 0, and from 0 to the stride - 1",
            (long long)stride, (long long)padding, (long long)more);
    const int64_t shape[] = {in[0], outputs, (in[2] - 1) * stride - 2 * padding + by[2] + more,
                             (in[3] - 1) * stride - 2 * padding + by[3] + more};
    if (shape[2] < 1 || shape[3] < 1)
        return st_tape_set_error(tape, "conv_transpose2d", ST_E_ARGUMENT, "a padding of %lld leaves nothing of the result",
                                 (long long)padding);
    result = st_record(tape, &conv_transpose2d_operation, 3, inputs, 0, 4, shape);
    result->reads = ST_READS_FACTORS;
    if (st_is_error_value(result) || st_count_of(result) == 0) return result;
    result->params.convolution = (struct st_convolution_params){stride, padding, groups};
    if (result->device != NULL && st_run_on_device(&st_device_conv_transpose2d, result, 3, inputs)) return st_result_or_error(result);
    st_convolution c = st_convolution_of(tape, result, weight, x, result->params.convolution);
    char *y = result->tensor.elements;
    const size_t plane = c.height * c.width;
    for (size_t i = 0; bias != NULL && i < c.images * c.channels; i++)
        for (size_t place = 0; place < plane; place++)
            memcpy(y + (i * plane + place) * c.size, (const char *)bias->tensor.elements + i % c.channels * c.size, c.size);
    c.dy = x->tensor.elements;
    st_convolve_back(tape, &c, y, bias != NULL);
    return !st_tape_failed(tape) ? st_finish(result) : st_abandon_result(result);
}

st_value *st_value_conv_transpose2d(st_value *x, st_value *weight, st_value *bias, int64_t stride, int64_t padding, int64_t more) {
    return st_value_grouped_conv_transpose2d(x, weight, bias, stride, padding, more, 1);
}
