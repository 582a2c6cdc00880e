/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gather_operation.c - gather along the last axis. */
#include "autograd/primitive_support.h"
#include "base/fp_env.h"
#include "spiraltorch/selection.h"

/* The indices may have been modified since the forward pass, so the backward pass checks them again. The range check also rejects -1. */
/* NOLINTBEGIN(bugprone-macro-parentheses): a type cannot stand in parentheses. */
#define DEFINE_GATHER(NAME, ELEMENT)                                                                                                       \
    static void gather_##NAME(size_t rows, size_t cols, size_t picked, const ELEMENT *x, const int64_t *indices, ELEMENT *y) {             \
        for (size_t row = 0; row < rows; row++, x += cols, indices += picked, y += picked)                                                 \
            for (size_t i = 0; i < picked; i++) y[i] = indices[i] < 0 ? 0 : x[indices[i]];                                                 \
    }
#define DEFINE_SCATTER(NAME, REAL)                                                                                                         \
    static void scatter_##NAME(size_t rows, size_t cols, size_t picked, const REAL *dy, const int64_t *indices, REAL *dx) {                \
        for (size_t row = 0; row < rows; row++, dy += picked, indices += picked, dx += cols)                                               \
            for (size_t i = 0; i < picked; i++)                                                                                            \
                if ((uint64_t)indices[i] < cols) dx[indices[i]] += dy[i];                                                                  \
    }
/* NOLINTEND(bugprone-macro-parentheses) */
DEFINE_GATHER(narrow, uint32_t)
DEFINE_GATHER(wide, uint64_t)
DEFINE_SCATTER(f32, float)
DEFINE_SCATTER(f64, double)

void st_gather_elements(st_value *result, const st_value *x, size_t rows, size_t cols, size_t picked, const int64_t *indices) {
    if (st_dtype_size(x->tensor.dtype) == sizeof(uint32_t))
        gather_narrow(rows, cols, picked, x->tensor.elements, indices, result->tensor.elements);
    else
        gather_wide(rows, cols, picked, x->tensor.elements, indices, result->tensor.elements);
}

void st_gather_back(st_value *value, size_t rows, size_t cols, size_t picked, const int64_t *indices) {
    void *to = st_gradient_to_add_to(value, 0);
    if (to == NULL) return;
    if (value->tape->size == sizeof(float))
        scatter_f32(rows, cols, picked, value->gradient.elements, indices, to);
    else
        scatter_f64(rows, cols, picked, value->gradient.elements, indices, to);
}

static void back_gather(st_value *value) {
    st_gather_back(value, value->tensor.rows, value->inputs[0]->tensor.cols, value->tensor.cols, value->inputs[1]->tensor.elements);
}

static const st_operation gather_operation = {.name = "gather", .back = back_gather, .rule = st_gather_rule};

static st_value *gather_on_device(st_tape *tape, st_value *x, st_value *indices) {
    const st_scope scope = st_scope_open(tape);
    const st_operand index = {.value = st_invalid_below(tape, indices, -1, (int64_t)x->tensor.cols)}, zero = {.dtype = ST_I64};
    st_value *inside = st_value_map(tape, ST_MAP_CLAMP_MIN, 2, (st_operand[]){index, zero}, 0);
    const st_indexing along = {.struct_size = sizeof along, .axis = -1, .count = 1, .along = 1, .indices = &inside};
    const st_operand is_there = {.value = st_value_map(tape, ST_MAP_GE, 2, (st_operand[]){index, zero}, 0)};
    const st_operand taken = {.value = st_value_take(st_tape_use(tape, x), &along)};
    return st_scope_return(tape, scope, st_value_map(tape, ST_MAP_WHERE, 3, (st_operand[]){is_there, taken, zero}, 0));
}

st_value *st_value_gather(st_value *x, st_value *indices) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result, *const inputs[] = {x, indices};
    if (!st_inputs_fused("gather", 2, 2, inputs, 3, &tape, &result)) return result;
    const int32_t axes = x->tensor.axes;
    if (indices->tensor.dtype != ST_I64)
        return st_tape_set_error(tape, "gather", ST_E_ARGUMENT, "indices are %s; they must be i64", st_dtype_name(indices->tensor.dtype));
    int fits = axes >= 1 && indices->tensor.axes == axes;
    for (int32_t axis = 0; fits && axis < axes - 1; axis++) fits = x->tensor.shape[axis] == indices->tensor.shape[axis];
    if (!fits)
        return st_tape_set_error(tape, "gather", ST_E_ARGUMENT, "x is %s and indices %s; their shapes must match except on the last axis",
                                 ST_SHAPE_OF(&x->tensor), ST_SHAPE_OF(&indices->tensor));
    const size_t known = st_value_is_on_host(indices) ? st_count_of(indices) : 0;
    if (known > 0 && !st_make_dense(indices)) return result;
    const int64_t *columns = indices->tensor.elements;
    for (size_t i = 0; i < known; i++)
        if (columns[i] < -1 || columns[i] >= x->tensor.shape[axes - 1])
            return st_tape_set_error(tape, "gather", ST_E_ARGUMENT, "index %zu is %lld; the rows have %zu elements", i,
                                     (long long)columns[i], x->tensor.cols);
    if (st_device_of(2, inputs) != NULL && x->tensor.cols > 0) return gather_on_device(tape, x, indices);
    if (!st_fall_back(tape, "gather", 2, inputs, 1)) return result;
    result = st_record(tape, &gather_operation, 2, inputs, x->tensor.dtype, axes, indices->tensor.shape);
    result->reads = ST_READS_INDICES;
    if (st_is_error_value(result)) return result;
    st_gather_elements(result, x, indices->tensor.rows, x->tensor.cols, indices->tensor.cols, columns);
    return result;
}
