/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* matmul_operations.c - matrix products and linear layers. */
#include <string.h>

#include "autograd/device/placement.h"
#include "autograd/higher_order.h"
#include "autograd/matrix.h"
#include "base/fp_env.h"

/* ---- inputs ----------------------------------------------------------------------------------------------------------- */

/* Whether input 1 is a weight of bf16 or f16 that the f32 kernels can widen as they read it. The backward pass cannot. */
static int has_narrow_weight(int32_t count, st_value *const *inputs) {
    const st_value *x = inputs[0];
    const st_value *weight = inputs[1];
    if (x == NULL || weight == NULL || x->tape == NULL || x->tensor.dtype != ST_F32) return 0;
    for (int32_t i = 0; i < count && st_call_of(x->tape)->mode.recording; i++)
        if (inputs[i] != NULL && inputs[i]->wants_gradient) return 0;
    return weight->tensor.dtype == ST_BF16 || weight->tensor.dtype == ST_F16;
}

/* Like st_inputs_fused, but accepts a narrow weight if `allows_narrow` is set. *narrow is its dtype, or 0. */
static int check_factors(const char *name, int32_t count, st_value *const *inputs, int allows_narrow, st_dtype *narrow, st_tape **tape,
                         st_value **result) {
    *narrow = allows_narrow && has_narrow_weight(count, inputs) ? inputs[1]->tensor.dtype : 0;
    if (*narrow == 0) return st_inputs_fused(name, 2, count, inputs, 0, tape, result);

    /* The dtype check skips the weight, so make that contiguous separately. */
    st_value *const others[] = {inputs[0], NULL, count > 2 ? inputs[2] : NULL};
    return st_inputs_placed(name, 2, count, inputs, tape, result) && st_inputs_fused(name, 1, count, others, 0, tape, result) &&
           (st_device_of(count, inputs) != NULL || st_make_dense(inputs[1]));
}

/* ---- matmul ----------------------------------------------------------------------------------------------------------- */

/* A value as a batch of matrices, optionally transposed. A single matrix is broadcast over the batch. */
static st_matrix matrices(const st_tensor *tensor, int transposed) {
    st_matrix x = st_matrix_at(tensor->elements, (size_t)tensor->shape[tensor->axes - 2], tensor->cols);
    if (tensor->axes > 2) x.at.batch = x.rows * x.cols;
    return transposed ? st_transposed(x) : x;
}

static void back_matmul(st_value *value) {
    st_tape *tape = value->tape;
    const int transposed[2] = {value->params.matmul.is_transposed[0], value->params.matmul.is_transposed[1]};
    const st_matrix dy = matrices(&value->gradient, 0);
    const size_t batches = dy.rows * dy.cols > 0 ? st_count_of(value) / (dy.rows * dy.cols) : 0;

    /* d op(a) = dy op(b)^T and d op(b) = op(a)^T dy. For a transposed input, the product is transposed too. */
    for (int side = 0; side < 2; side++) {
        const st_value *input = value->inputs[side];
        int add;
        char *to = st_gradient_of(value, side, &add);
        if (to == NULL) continue;

        /* A single matrix that was broadcast over the batch gets the sum of the gradients, which takes one product per batch entry. */
        const int is_broadcast = input->tensor.axes == 2 && batches > 1;
        const st_matrix other = matrices(&value->inputs[1 - side]->tensor, !transposed[1 - side]);
        const st_matrix left = side == 0 ? dy : other;
        const st_matrix right = side == 0 ? other : dy;
        const st_product product = transposed[side] ? st_product_of(tape, st_transposed(right), st_transposed(left), to, add)
                                                    : st_product_of(tape, left, right, to, add);

        for (size_t i = 0; i < (is_broadcast ? batches : 1); i++) {
            st_product part = product;
            part.add = add || i > 0;
            part.batches = is_broadcast ? 1 : batches;
            if (is_broadcast) {
                part.a.numbers = (const char *)product.a.numbers + i * product.a.batch * tape->size;
                part.b.numbers = (const char *)product.b.numbers + i * product.b.batch * tape->size;
            }
            if (!st_multiply(tape, "matmul", &part)) return;
        }
        if (batches == 0 && !add) memset(to, 0, st_count_of(input) * tape->size); /* the result is empty, so no product wrote `to` */
    }
}

static const st_operation matmul_operation = {.name = "matmul", .back = back_matmul, .rule = st_matmul_rule};

st_value *st_value_matmul_turned(st_value *a, int32_t turn_a, st_value *b, int32_t turn_b) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result;
    st_value *const inputs[] = {a, b};
    st_dtype narrow;
    if (!check_factors("matmul", 2, inputs, !turn_a, &narrow, &tape, &result)) return result;

    const st_tensor *left = &a->tensor;
    const st_tensor *right = &b->tensor;
    const st_tensor *batch = left->axes >= right->axes ? left : right; /* the input that gives the result its batch axes */
    int fit = left->axes >= 2 && right->axes >= 2 && st_tensor_size(left, turn_a ? -2 : -1) == st_tensor_size(right, turn_b ? -1 : -2);
    for (int32_t axis = 0; fit && left->axes > 2 && right->axes > 2 && axis < batch->axes - 2; axis++)
        fit = left->axes == right->axes && left->shape[axis] == right->shape[axis];
    if (!fit)
        return st_tape_set_error(tape, "matmul", ST_E_ARGUMENT,
                                 "%s%s by %s%s: the inner dimensions must match, and batch axes must be equal or absent", ST_SHAPE_OF(left),
                                 turn_a ? " turned" : "", ST_SHAPE_OF(right), turn_b ? " turned" : "");

    int64_t shape[ST_TENSOR_AXES];
    memcpy(shape, batch->shape, sizeof shape);
    const int64_t rows = shape[batch->axes - 2] = st_tensor_size(left, turn_a ? -1 : -2);
    const int64_t cols = shape[batch->axes - 1] = st_tensor_size(right, turn_b ? -2 : -1);
    result = st_record(tape, &matmul_operation, 2, inputs, 0, batch->axes, shape);
    result->reads = ST_READS_FACTORS;
    if (st_is_error_value(result)) return result;
    result->params.matmul.is_transposed[0] = turn_a != 0;
    result->params.matmul.is_transposed[1] = turn_b != 0;
    if (result->device != NULL && st_run_on_device(&st_device_matmul, result, 2, inputs)) return st_result_or_error(result);

    st_product product = st_product_of(tape, matrices(left, turn_a), matrices(right, turn_b), result->tensor.elements, 0);
    product.b_dtype = narrow;
    product.batches = rows * cols > 0 ? st_count_of(result) / (size_t)(rows * cols) : 0;
    /* If a whole batch is multiplied by the same matrix, treat the batch as one tall matrix, so that a single product suffices. */
    if (product.batches > 1 && right->axes == 2 && !turn_a) {
        product.rows *= product.batches;
        product.batches = 1;
    }
    return st_multiply(tape, "matmul", &product) ? st_finish(result) : st_abandon_result(result);
}

st_value *st_value_matmul(st_value *a, st_value *b) { return st_value_matmul_turned(a, 0, b, 0); }

/* ---- linear ----------------------------------------------------------------------------------------------------------- */

void st_column_sums(st_tape *tape, const char *name, size_t rows, size_t cols, const char *dy, char *to, int add) {
    double *sums = st_tape_alloc(tape, name, cols * sizeof *sums);
    if (sums == NULL) return;
    memset(sums, 0, cols * sizeof *sums);

    if (tape->size == sizeof(float)) {
        for (size_t row = 0; row < rows; row++)
            for (size_t col = 0; col < cols; col++) sums[col] += (double)((const float *)(const void *)dy)[row * cols + col];
        for (size_t col = 0; col < cols; col++) ((float *)(void *)to)[col] = (add ? ((float *)(void *)to)[col] : 0) + (float)sums[col];
    } else {
        for (size_t row = 0; row < rows; row++)
            for (size_t col = 0; col < cols; col++) sums[col] += ((const double *)(const void *)dy)[row * cols + col];
        for (size_t col = 0; col < cols; col++) ((double *)(void *)to)[col] = (add ? ((double *)(void *)to)[col] : 0) + sums[col];
    }

    st_tape_free(tape, sums);
}

static void back_linear(st_value *value) {
    st_tape *tape = value->tape;
    const st_value *x = value->inputs[0];
    const st_value *weight = value->inputs[1];
    const size_t rows = value->tensor.rows;
    const size_t outputs = value->tensor.cols;
    int add;
    void *to = st_gradient_of(value, 0, &add);

    const st_matrix dy = st_matrix_at(value->gradient.elements, rows, outputs);
    if (to != NULL) {
        const st_product by_x = st_product_of(tape, dy, st_matrix_of(weight), to, add);
        if (!st_multiply(tape, "linear", &by_x)) return;
    }

    to = st_gradient_of(value, 1, &add);
    if (to != NULL) {
        const st_product by_weight = st_product_of(tape, st_transposed(dy), st_matrix_of(x), to, add);
        if (!st_multiply(tape, "linear", &by_weight)) return;
    }

    to = st_gradient_of(value, 2, &add);
    if (to != NULL) st_column_sums(tape, "linear", rows, outputs, value->gradient.elements, to, add);
}

static const st_operation linear_operation = {.name = "linear", .back = back_linear, .rule = st_linear_rule};

st_value *st_value_linear(st_value *x, st_value *weight, st_value *bias) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result;
    st_value *const inputs[] = {x, weight, bias};
    st_dtype narrow;
    if (!check_factors("linear", 3, inputs, 1, &narrow, &tape, &result)) return result;

    if (x->tensor.axes < 1 || weight->tensor.axes != 2 || x->tensor.cols != weight->tensor.cols)
        return st_tape_set_error(tape, "linear", ST_E_ARGUMENT,
                                 "x is %s and weight %s; weight is outputs x inputs, with as many inputs as x's last axis",
                                 ST_SHAPE_OF(&x->tensor), ST_SHAPE_OF(&weight->tensor));
    const size_t outputs = weight->tensor.rows;
    if (bias != NULL && (bias->tensor.axes != 1 || bias->tensor.cols != outputs))
        return st_tape_set_error(tape, "linear", ST_E_ARGUMENT, "bias is %s; weight has %zu outputs", ST_SHAPE_OF(&bias->tensor), outputs);

    int64_t shape[ST_TENSOR_AXES];
    memcpy(shape, x->tensor.shape, sizeof shape);
    shape[x->tensor.axes - 1] = (int64_t)outputs;
    result = st_record(tape, &linear_operation, 3, inputs, 0, x->tensor.axes, shape);
    result->reads = ST_READS_FACTORS;
    if (st_is_error_value(result)) return result;

    /* The gradient of x needs the weight. PyTorch saves a view of the weight, which keeps the old elements after set_data. */
    if (result->has_history && x->wants_gradient && weight->tape != NULL) {
        result->keeps_weight = 1;
        weight->keepers++;
    }

    if (result->device != NULL && st_run_on_device(&st_device_linear, result, 3, inputs)) return st_result_or_error(result);

    st_product product = st_product_of(tape, st_matrix_of(x), st_transposed(st_matrix_of(weight)), result->tensor.elements, bias != NULL);
    product.b_dtype = narrow;
    product.bias = bias != NULL ? bias->tensor.elements : NULL;
    return st_multiply(tape, "linear", &product) ? st_finish(result) : st_abandon_result(result);
}
