/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* higher_order_parts.c - building blocks for differentiable backward rules: constants, reshapes and index lists. */
#include <string.h>

#include "autograd/primitive_support.h"

st_value *st_input_of(const st_value *y, int32_t input) {
    st_value *x = input < y->input_count ? y->inputs[input] : NULL;
    return x == NULL || x->tape != NULL ? x : st_tape_use(y->tape, x);
}

st_value *st_zeros(st_tape *tape, st_dtype dtype, int32_t axes, const int64_t *shape) {
    st_value *zeros = st_tape_space(tape, dtype, axes, shape, 0);
    if (!st_is_error_value(zeros) && st_count_of(zeros) > 0) memset(zeros->tensor.elements, 0, st_bytes_of(zeros));
    return zeros;
}

st_value *st_zeros_like(st_tape *tape, const st_value *like) {
    st_value *zeros = st_space_on(like->device, tape, like->tensor.dtype, like->tensor.axes, like->tensor.shape);
    st_ndarray array;
    if (st_is_error_value(zeros)) return zeros;
    st_strided_of(zeros, &array);
    st_placed_clear(tape, "zeros", &array);
    return st_result_or_error(zeros);
}

void st_set_number(st_value *constant, size_t place, double number) {
    if (st_is_error_value(constant)) return;
    if (constant->tensor.dtype == ST_F32)
        constant->tensor.data[place] = (float)number;
    else
        ((double *)constant->tensor.elements)[place] = number;
}

st_value *st_shaped_like(st_value *x, const st_value *other) { return st_value_reshape(x, other->tensor.axes, other->tensor.shape); }
st_value *st_flattened(st_value *x) { return st_value_reshape(x, 1, (int64_t[]){(int64_t)st_count_of(x)}); }
st_value *st_as_rows(st_value *x, size_t rows, size_t cols) { return st_value_reshape(x, 2, (int64_t[]){(int64_t)rows, (int64_t)cols}); }

st_value *st_sum_keeping(st_value *x, int32_t axis) {
    int64_t shape[ST_TENSOR_AXES];
    if (x->tensor.axes == 0) return x;
    memcpy(shape, x->tensor.shape, sizeof shape);
    shape[axis < 0 ? axis + x->tensor.axes : axis] = 1;
    return st_value_reshape(st_value_sum(x, axis), x->tensor.axes, shape);
}

static void split_by_halves(st_value *x, int64_t count, st_value **parts) {
    if (count == 1) parts[0] = x;
    if (count <= 1) return;
    split_by_halves(st_value_slice(x, 0, 0, count / 2), count / 2, parts);
    split_by_halves(st_value_slice(x, 0, count / 2, count), count - count / 2, parts + count / 2);
}

void st_split(st_value *x, st_value **parts) { split_by_halves(x, x->tensor.shape[0], parts); }

st_value *st_places_of_rows(const st_value *indices, const st_value *table) {
    const size_t count = st_count_of(indices), cols = table->tensor.cols;
    st_value *places = st_zeros(indices->tape, ST_I64, 1, (int64_t[]){(int64_t)(count * cols)});
    for (size_t i = 0; i < count && !st_is_error_value(places); i++) {
        const int64_t row = st_integers_of(indices)[i];
        for (size_t j = 0; j < cols; j++)
            st_integers_of(places)[i * cols + j] = (uint64_t)row < table->tensor.rows ? row * (int64_t)cols + (int64_t)j : -1;
    }
    return places;
}

st_value *st_rows_or_zeros(st_value *table, const st_value *indices) {
    return st_as_rows(st_value_gather(st_flattened(table), st_places_of_rows(indices, table)), st_count_of(indices), table->tensor.cols);
}

/* ---- put ------------------------------------------------------------------------------------------------------------------ */

/* Adds each of `few` to its place among `many`, or each place's number to it. */
static void add_at_places(const st_value *places, size_t size, void *few, void *many, int is_back) {
    const int64_t *at = st_integers_of(places);
    for (int64_t i = 0; i < (int64_t)st_count_of(places); i++) {
        const int64_t to = is_back ? i : at[i], from = is_back ? at[i] : i;
        if (at[i] < 0) continue;
        if (size == sizeof(float))
            ((float *)(is_back ? few : many))[to] += ((const float *)(is_back ? many : few))[from];
        else
            ((double *)(is_back ? few : many))[to] += ((const double *)(is_back ? many : few))[from];
    }
}

static void back_put(st_value *value) {
    void *to = st_gradient_to_add_to(value, 0);
    if (to == NULL) return;
    add_at_places(value->inputs[1], value->tape->size, to, value->gradient.elements, 1);
}

static st_value *put_rule(st_value *y, st_value *dy, int32_t input) {
    return st_shaped_like(st_value_gather(st_flattened(dy), y->inputs[1]), y->inputs[input]);
}

static const st_operation put_operation = {.name = "put", .back = back_put, .rule = put_rule};

st_value *st_scatter_add(st_value *x, st_value *places, const st_value *like) {
    st_tape *tape;
    st_value *result, *const inputs[] = {x, places};
    if (!st_inputs_ready("put", 2, 2, inputs, 2, &tape, &result)) return result;
    result = st_record(tape, &put_operation, 2, inputs, 0, like->tensor.axes, like->tensor.shape);
    result->reads = ST_READS_INDICES;
    if (st_is_error_value(result) || st_count_of(result) == 0) return result;
    memset(result->tensor.elements, 0, st_count_of(result) * tape->size);
    add_at_places(places, tape->size, x->tensor.elements, result->tensor.elements, 0);
    return result;
}
