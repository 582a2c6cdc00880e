/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* row_operations.c - weighted sums of table rows (embedding bag). */
#include <string.h>

#include "autograd/higher_order.h"
#include "autograd/inverse_index.h"
#include "base/fp_env.h"
#include "spiraltorch/selection.h"

typedef struct weighing {
    const st_value *value, *table, *indices;
    char *to;
    int add;
} weighing;

/* A weight's gradient is the dot product of its row and the output gradient. */
static void weigh_rows(void *argument, size_t first, size_t end) {
    const weighing *w = argument;
    const st_tape *tape = w->value->tape;
    const size_t k = w->indices->tensor.cols, cols = w->table->tensor.cols, bytes = cols * tape->size;
    const int64_t *indices = w->indices->tensor.elements;
    for (size_t at = first; at < end; at++) {
        const int is_there = (uint64_t)indices[at] < w->table->tensor.rows;
        const char *row = (const char *)w->table->tensor.elements + (is_there ? (size_t)indices[at] * bytes : 0);
        const double dot = is_there ? tape->kernels->dot(cols, row, (const char *)w->value->gradient.elements + at / k * bytes) : 0;
        tape->kernels->fill(1, dot, w->to + at * tape->size, w->add);
    }
}

static void back_weighted_rows(st_value *value) {
    st_tape *tape = value->tape;
    st_value *table = value->inputs[0];
    const st_value *indices = value->inputs[1], *weights = value->input_count > 2 ? value->inputs[2] : NULL;
    const size_t places = st_count_of(indices), cols = table->tensor.cols;
    weighing w = {.value = value, .table = table, .indices = indices};
    w.to = st_gradient_of(value, 2, &w.add);
    if (w.to != NULL) st_tape_parallel_for(tape, places, (double)cols / 8 + 8, weigh_rows, &w);
    void *to = st_gradient_rows(tape, table);
    st_inverse_index users;
    if (to == NULL || !st_inverse_index_find(tape, "weighted_rows", places, indices->tensor.elements, table->tensor.rows, &users)) return;
    st_inverse_index_add(value, &users, cols, weights == NULL ? NULL : weights->tensor.elements, value->gradient.elements,
                         indices->tensor.cols, table, to);
    st_tape_free(tape, users.memory);
}

static const st_operation weighted_rows_operation = {
    .name = "weighted_rows", .back = back_weighted_rows, .formula = st_weighted_rows_formula};

st_value *st_value_weighted_rows(st_value *table, st_value *indices, st_value *weights) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result, *const inputs[] = {table, indices, weights};
    if (!st_inputs_ready("weighted_rows", 2, 3, inputs, 2, &tape, &result)) return result;
    if (table->tensor.axes != 2 || indices->tensor.dtype != ST_I64 || indices->tensor.axes < 1)
        return st_tape_set_error(tape, "weighted_rows", ST_E_ARGUMENT,
                                 "table is %s and indices %s; a table has 2 axes, and indices must be i64 with at least 1 axis",
                                 ST_SHAPE_OF(&table->tensor), st_dtype_name(indices->tensor.dtype));
    if (weights != NULL && !st_same_shape(indices, weights))
        return st_tape_set_error(tape, "weighted_rows", ST_E_ARGUMENT, "indices are %s and weights %s; their shapes must match",
                                 ST_SHAPE_OF(&indices->tensor), ST_SHAPE_OF(&weights->tensor));
    const int64_t *rows = indices->tensor.elements;
    for (size_t i = 0; i < st_count_of(indices); i++)
        if (rows[i] < -1 || rows[i] >= table->tensor.shape[0])
            return st_tape_set_error(tape, "weighted_rows", ST_E_ARGUMENT, "index %zu is %lld; the table has %lld rows", i,
                                     (long long)rows[i], (long long)table->tensor.shape[0]);
    int64_t shape[ST_TENSOR_AXES];
    memcpy(shape, indices->tensor.shape, sizeof shape);
    shape[indices->tensor.axes - 1] = table->tensor.shape[1];
    result = st_record(tape, &weighted_rows_operation, 3, inputs, 0, indices->tensor.axes, shape);
    if (st_is_error_value(result) || st_count_of(result) == 0) return result;
    st_rows_combine(tape, indices->tensor.rows, indices->tensor.cols, rows, weights == NULL ? NULL : weights->tensor.elements,
                    &table->tensor, result->tensor.elements, 0);
    return st_finish(result);
}
