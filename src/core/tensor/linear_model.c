/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* linear_model.c - a linear model and its gradient steps. */
#include "spiraltorch/linear_model.h"

#include <math.h>
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "tensor/operands.h"

struct st_linear_model {
    const st_resources *resources;
    st_tensor *weights, *bias;
};

st_status st_linear_model_create(st_context *context, int64_t inputs, int64_t outputs, st_linear_model **model) {
    ST_PLAIN_FLOATS;
    if (model == NULL) return st_fail(ST_E_ARGUMENT, "model is NULL; give the address of a pointer");
    *model = NULL;
    if (inputs < 1) return st_fail(ST_E_ARGUMENT, "inputs: %lld; a model has at least 1", (long long)inputs);
    if (outputs < 1) return st_fail(ST_E_ARGUMENT, "outputs: %lld; a model has at least 1", (long long)outputs);
    const st_resources *resources = st_resources_of(context);
    st_linear_model *made = st_allocate_zeroed(&resources->host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a model");
    made->resources = resources;
    st_status status = st_tensor_create(context, inputs, outputs, &made->weights);
    if (status == ST_OK) status = st_tensor_create(context, 1, outputs, &made->bias);
    if (status == ST_OK)
        *model = made;
    else
        st_linear_model_destroy(made);
    return status;
}

void st_linear_model_destroy(st_linear_model *model) {
    if (model == NULL) return;
    st_tensor_destroy(model->weights);
    st_tensor_destroy(model->bias);
    st_release(&model->resources->host, model, sizeof *model);
}

st_tensor *st_linear_model_weights(const st_linear_model *model) { return model == NULL ? NULL : model->weights; }
st_tensor *st_linear_model_bias(const st_linear_model *model) { return model == NULL ? NULL : model->bias; }

static st_status missing_model(void) { return st_fail(ST_E_ARGUMENT, "model is NULL; give one of st_linear_model_create"); }

/* Leaves x W + b, in a tensor of its own: a sum that is refused must not have written the product to `out`. */
static st_status predict(const st_linear_model *model, const st_tensor *x, st_tensor **prediction) {
    st_status status = st_tensor_make(model->resources, (int64_t)x->rows, (int64_t)model->weights->cols, prediction);
    if (status == ST_OK) status = st_tensor_matmul(x, model->weights, *prediction);
    if (status == ST_OK) status = st_tensor_add_row(*prediction, model->bias, *prediction);
    return status;
}

st_status st_linear_model_forward(const st_linear_model *model, const st_tensor *x, st_tensor *out) {
    ST_PLAIN_FLOATS;
    if (model == NULL) return missing_model();
    if (!st_operand_has_floats(x)) return st_operand_refused("x", x);
    st_status status = st_operand_check("x", x, x->rows, model->weights->rows);
    if (status == ST_OK) status = st_operand_check("out", out, x->rows, model->weights->cols);
    if (status == ST_OK) status = st_operand_apart("x", x, out, 0);
    if (status == ST_OK) status = st_operand_apart("the model's weights", model->weights, out, 0);
    if (status == ST_OK) status = st_operand_apart("the model's bias", model->bias, out, 0);
    st_tensor *prediction = NULL;
    if (status == ST_OK) status = predict(model, x, &prediction);
    if (status == ST_OK) status = st_tensor_scale(prediction, 1, out);
    st_tensor_destroy(prediction);
    return status;
}

/*
 * Why a step has no finite result: numbers that came in, or steps that grow. What tensors say of it speaks of an output that the
 * caller of a step never gave.
 */
static st_status refuse_step(const st_tensor *x, const st_tensor *y) {
    const st_tensor *const given[] = {x, y};
    for (int i = 0; i < 2; i++)
        for (size_t row = 0; row < given[i]->rows; row++)
            for (size_t col = 0; col < given[i]->cols; col++) {
                const float element = given[i]->data[row * given[i]->row_stride + col];
                if (!isfinite(element))
                    return st_fail(ST_E_RANGE, "row %zu, column %zu of %s is %g; weights and bias are unchanged", row, col,
                                   i == 0 ? "x" : "y", (double)element);
            }
    return st_fail(ST_E_RANGE, "the model diverges: this step would make numbers that are not finite. Make rate smaller, or scale x "
                               "and y; weights and bias are unchanged");
}

st_status st_linear_model_train_batch(st_linear_model *model, const st_tensor *x, const st_tensor *y, float rate) {
    ST_PLAIN_FLOATS;
    if (model == NULL) return missing_model();
    if (!st_operand_has_floats(x)) return st_operand_refused("x", x);
    if (!isfinite(rate)) return st_fail(ST_E_ARGUMENT, "rate is %g; it must be finite", (double)rate);
    if (x->rows == 0) return st_fail(ST_E_ARGUMENT, "x has no rows; a step needs at least 1");
    const size_t inputs = model->weights->rows, outputs = model->weights->cols;
    st_status status = st_operand_check("x", x, x->rows, inputs);
    if (status == ST_OK) status = st_operand_check("y", y, x->rows, outputs);
    if (status != ST_OK) return status;

    const float step = (float)(-2 * (double)rate / ((double)x->rows * (double)outputs));
    const int64_t rows = (int64_t)x->rows, in = (int64_t)inputs, out = (int64_t)outputs;
    st_tensor *error = NULL, *error_turned = NULL, *gradient_turned = NULL, *weights = NULL, *bias = NULL;
    status = predict(model, x, &error);
    if (status == ST_OK) status = st_tensor_subtract(error, y, error);
    /* (error^T x)^T is x^T error without turning x, which is the larger one as a rule. */
    if (status == ST_OK) status = st_tensor_make(model->resources, out, rows, &error_turned);
    if (status == ST_OK) status = st_tensor_transpose(error, error_turned);
    if (status == ST_OK) status = st_tensor_make(model->resources, out, in, &gradient_turned);
    if (status == ST_OK) status = st_tensor_matmul(error_turned, x, gradient_turned);
    if (status == ST_OK) status = st_tensor_make(model->resources, in, out, &weights);
    if (status == ST_OK) status = st_tensor_transpose(gradient_turned, weights);
    if (status == ST_OK) status = st_tensor_add_scaled(model->weights, weights, step, weights);
    if (status == ST_OK) status = st_tensor_make(model->resources, 1, out, &bias);
    if (status == ST_OK) status = st_tensor_sum_axis0(error, bias);
    if (status == ST_OK) status = st_tensor_add_scaled(model->bias, bias, step, bias);
    if (status == ST_OK) {
        memcpy(model->weights->data, weights->data, model->weights->owned);
        memcpy(model->bias->data, bias->data, model->bias->owned);
    }
    if (status == ST_E_RANGE) status = refuse_step(x, y);
    st_tensor_destroy(error);
    st_tensor_destroy(error_turned);
    st_tensor_destroy(gradient_turned);
    st_tensor_destroy(weights);
    st_tensor_destroy(bias);
    return status;
}
