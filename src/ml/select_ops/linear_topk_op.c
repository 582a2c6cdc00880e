/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* linear_topk_op.c - linear_topk: a linear layer fused with top-k, which never stores the full output. */
#include <string.h>

#include "autograd/higher_order.h"
#include "autograd/inverse_index.h"
#include "autograd/matrix.h"
#include "base/fp_env.h"
#include "nearest/nearest_request.h"
#include "select_ops/topk_op.h"
#include "spiraltorch/selection.h"

/* ---- finding the top k ------------------------------------------------------------------------------------------------ */

/* An st_host allocator that uses the tape's arena, so that a repeated training step reuses that memory instead of allocating more. */
static void *reallocate(void *user, void *pointer, uint64_t old_size, uint64_t new_size) {
    st_tape *tape = user;
    void *made = new_size > 0 ? st_tape_try_alloc(tape, (size_t)new_size) : NULL;
    if (new_size > 0 && made == NULL) return NULL;
    if (pointer != NULL && made != NULL) memcpy(made, pointer, (size_t)(old_size < new_size ? old_size : new_size));
    st_tape_free(tape, pointer);
    return made;
}

static int find_f32(st_tape *tape, const st_value *x, const st_value *weight, const st_value *bias, int64_t k, float *values,
                    int64_t *indices) {
    const size_t count = x->tensor.rows * (size_t)k;
    st_resources resources = *st_tape_workers(tape);
    st_nearest_request request;
    resources.host.user = tape;
    resources.host.reallocate = reallocate;
    double *sums = st_tape_alloc(tape, "linear_topk", count * sizeof *sums);
    if (sums == NULL) return 0;
    st_nearest_request_init(&request, (int64_t)x->tensor.rows, (int64_t)weight->tensor.rows, (int64_t)x->tensor.cols, k);
    const st_status status = st_product_topk_by(&resources, &request, x->tensor.elements, weight->tensor.elements,
                                                bias == NULL ? NULL : bias->tensor.elements, indices, sums);
    for (size_t i = 0; i < count && status == ST_OK; i++) values[i] = (float)sums[i];
    st_tape_free(tape, sums);
    if (status == ST_OK) return 1;
    st_tape_adopt_error(tape, "linear_topk", status);
    return 0;
}

enum { BLOCK_NUMBERS = 1 << 19 }; /* the f64 path computes the product in blocks of rows with about this many elements */

/*
 * Computes `rows` rows of the layer's output into `block`, starting at row `first`, and writes the top k values and indices of each.
 * Returns 0 after an error.
 */
static int find_block(st_tape *tape, const st_value *x, const st_value *weight, const st_value *bias, size_t first, size_t rows,
                      double *block, const st_rank_request *asked, double *values, int64_t *indices) {
    const size_t outputs = weight->tensor.rows, inputs = x->tensor.cols, k = (size_t)asked->k;
    for (size_t row = 0; bias != NULL && row < rows; row++) memcpy(block + row * outputs, bias->tensor.elements, outputs * sizeof *block);
    const st_matrix part = st_matrix_at((const double *)x->tensor.elements + first * inputs, rows, inputs);
    const st_product product = st_product_of(tape, part, st_transposed(st_matrix_of(weight)), block, bias != NULL);
    if (!st_multiply(tape, "linear_topk", &product)) return 0;
    if (!st_selection_run(tape, "linear_topk", asked, block, NULL, indices)) return 0;
    for (size_t i = 0; i < rows * k; i++) values[i] = block[i / k * outputs + (size_t)indices[i]];
    return 1;
}

static int find_f64(st_tape *tape, const st_value *x, const st_value *weight, const st_value *bias, int64_t k, double *values,
                    int64_t *indices) {
    const size_t rows = x->tensor.rows, outputs = weight->tensor.rows;
    size_t most = BLOCK_NUMBERS / outputs + 1;
    int is_done = 1;
    if (most > rows) most = rows;
    double *block = st_tape_alloc(tape, "linear_topk", most * outputs * sizeof *block);
    if (block == NULL) return 0;
    for (size_t first = 0; first < rows && is_done; first += most) {
        const size_t here = rows - first < most ? rows - first : most;
        st_rank_request asked;
        st_rank_request_init(&asked, ST_TOPK, (int64_t)here, (int64_t)outputs, k);
        asked.dtype = ST_F64;
        asked.nan_rule = ST_NAN_LAST;
        asked.outputs = ST_OUT_INDICES;
        is_done = find_block(tape, x, weight, bias, first, here, block, &asked, values + first * (size_t)k, indices + first * (size_t)k);
    }
    st_tape_free(tape, block);
    return is_done;
}

/* ---- the operation ---------------------------------------------------------------------------------------------------- */

static void back_linear_topk(st_value *value) {
    st_tape *tape = value->tape;
    const st_value *x = value->inputs[0], *indices = value->inputs[3];
    st_value *weight = value->inputs[1];
    const int64_t *outputs = indices->tensor.elements;
    const size_t rows = value->tensor.rows, k = value->tensor.cols, inputs = x->tensor.cols;
    int add;
    char *to = st_gradient_of(value, 0, &add);
    if (to != NULL) st_rows_combine(tape, rows, k, outputs, value->gradient.elements, &weight->tensor, to, add);
    to = st_gradient_to_add_to(value, 2);
    for (size_t i = 0; to != NULL && i < rows * k; i++)
        if ((uint64_t)outputs[i] < weight->tensor.rows)
            tape->kernels->fill(1, st_number_at(tape, value->gradient.elements, i), to + (size_t)outputs[i] * tape->size, 1);
    to = st_gradient_rows(tape, weight);
    st_inverse_index users;
    if (to == NULL || !st_inverse_index_find(tape, "linear_topk", rows * k, outputs, weight->tensor.rows, &users)) return;
    st_inverse_index_add(value, &users, inputs, value->gradient.elements, x->tensor.elements, k, weight, to);
    st_tape_free(tape, users.memory);
}

/* x: rows, weight, bias, and the outputs that were chosen. */
static st_value *linear_topk_formula(const st_value *y, st_value *const *x) {
    const int64_t rows = (int64_t)y->tensor.rows, k = (int64_t)y->tensor.cols, inputs = (int64_t)x[0]->tensor.cols;
    st_value *chosen = st_value_reshape(st_rows_or_zeros(x[1], y->inputs[3]), 3, (int64_t[]){rows, k, inputs});
    st_value *products = st_shaped_like(st_value_matmul(chosen, st_value_reshape(x[0], 3, (int64_t[]){rows, inputs, 1})), y);
    if (x[2] == NULL) return products;
    return st_value_add(products, st_shaped_like(st_rows_or_zeros(st_as_rows(x[2], st_count_of(x[2]), 1), y->inputs[3]), y));
}

static const st_operation linear_topk_operation = {.name = "linear_topk", .back = back_linear_topk, .formula = linear_topk_formula};
static const st_operation places_operation = {.name = "linear_topk"};

static int fits(st_tape *tape, const st_value *x, const st_value *weight, const st_value *bias, int64_t k) {
    if (x->tensor.axes < 1 || weight->tensor.axes != 2 || x->tensor.cols != weight->tensor.cols || x->tensor.cols == 0)
        st_tape_set_error(tape, "linear_topk", ST_E_ARGUMENT,
                          "x is %s and weight %s; weight is outputs x inputs, with as many inputs as x's last axis, at least 1",
                          ST_SHAPE_OF(&x->tensor), ST_SHAPE_OF(&weight->tensor));
    else if (bias != NULL && (bias->tensor.axes != 1 || bias->tensor.cols != weight->tensor.rows))
        st_tape_set_error(tape, "linear_topk", ST_E_ARGUMENT, "bias is %s; weight has %zu outputs", ST_SHAPE_OF(&bias->tensor),
                          weight->tensor.rows);
    else if (k < 0 || k > (int64_t)weight->tensor.rows)
        st_tape_set_error(tape, "linear_topk", ST_E_ARGUMENT, "k is %lld; weight has %zu outputs", (long long)k, weight->tensor.rows);
    return !st_tape_failed(tape);
}

st_value *st_value_linear_topk(st_value *x, st_value *weight, st_value *bias, int64_t k, st_value **indices) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result, *inputs[] = {x, weight, bias, NULL};
    int64_t shape[ST_TENSOR_AXES];
    const int is_ready = st_inputs_ready("linear_topk", 2, 3, inputs, 0, &tape, &result);
    if (indices != NULL) *indices = result;
    if (!is_ready || !fits(tape, x, weight, bias, k)) return result;
    memcpy(shape, x->tensor.shape, sizeof shape);
    shape[x->tensor.axes - 1] = k;
    st_value *places = inputs[3] = st_record(tape, &places_operation, 1, &x, ST_I64, x->tensor.axes, shape);
    if (st_is_error_value(places)) return result;
    result = st_record(tape, &linear_topk_operation, 4, inputs, 0, x->tensor.axes, shape);
    int is_done = !st_is_error_value(result);
    if (is_done && st_count_of(result) > 0)
        is_done = tape->size == sizeof(float) ? find_f32(tape, x, weight, bias, k, result->tensor.elements, places->tensor.elements)
                                              : find_f64(tape, x, weight, bias, k, result->tensor.elements, places->tensor.elements);
    if (!is_done && !st_is_error_value(result)) result = st_abandon_result(result);
    if (indices != NULL && is_done)
        *indices = places;
    else if (tape->options.held)
        st_value_release(places); /* the indices are not returned; the result has its own reference if its backward pass needs them */
    return is_done ? st_finish(result) : result;
}
