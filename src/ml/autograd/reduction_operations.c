/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* reduction_operations.c - sums, means and maxima over one axis or all. */
#include "autograd/primitive_support.h"
#include "base/fp_env.h"

/* The result of x without an axis, not filled yet, dtype being as st_record has it. */
static st_value *begin(const st_operation *operation, st_value *x, int32_t axis, st_dtype dtype, st_tape **tape, st_axis_cut *by) {
    st_value *result;
    int64_t shape[ST_TENSOR_AXES], kept = axis;
    int32_t axes = 0;
    if (!st_inputs_ready(operation->name, 1, 1, &x, dtype == ST_I64, tape, &result)) return result;
    if (axis != ST_ALL_AXES) {
        if ((kept = st_axis_of(*tape, operation->name, x, axis)) < 0) return result;
        for (int32_t i = 0; i < x->tensor.axes; i++)
            if (i != kept) shape[axes++] = x->tensor.shape[i];
    }
    *by = st_cut_at_axis(x, kept);
    result = st_record(*tape, operation, 1, &x, dtype, axes, shape);
    result->reads = ST_READS_INDICES;
    if (!st_is_error_value(result)) result->params.axis_reduce.axis = (int32_t)kept;
    return result;
}

/* On a device, the primitive takes over. */
static int is_on_device(const st_value *x) { return x != NULL && x->device != NULL && x->tensor.dtype == ST_F32; }
static st_value *reduce(st_value *x, int32_t kind, int32_t axis) {
    return st_value_reduce(x, kind, 1, axis == ST_ALL_AXES ? NULL : &axis, 0);
}

/* ---- sums ------------------------------------------------------------------------------------------------------------- */

static void back_sum(st_value *value) {
    st_spread_gradient(value, value->params.axis_reduce.axis == ST_ALL_AXES ? -1 : 1 << value->params.axis_reduce.axis,
                       (int64_t)value->params.axis_reduce.divisor);
}

static const st_operation sum_operation = {.name = "sum", .back = back_sum, .rule = st_sum_rule, .is_placed = 1},
                          mean_operation = {.name = "mean", .back = back_sum, .rule = st_sum_rule, .is_placed = 1};

static st_value *sum(const st_operation *operation, st_value *x, int32_t axis) {
    ST_PLAIN_FLOATS;
    if (is_on_device(x)) return reduce(x, operation == &mean_operation ? ST_REDUCE_MEAN : ST_REDUCE_SUM, axis);
    st_tape *tape;
    st_axis_cut by;
    st_value *result = begin(operation, x, axis, 0, &tape, &by);
    if (result == NULL || st_is_error_value(result)) return result;
    const double divisor = operation == &mean_operation ? (double)by.size : 1;
    const size_t size = tape->size;
    const char *from = x->tensor.elements;
    char *to = result->tensor.elements;
    result->params.axis_reduce.divisor = divisor;
    for (size_t i = 0; i < by.outer; i++, from += by.size * by.inner * size, to += by.inner * size)
        if (by.inner == 1)
            tape->kernels->fill(1, tape->kernels->sum(by.size, from) / divisor, to, 0);
        else if (divisor != 1)
            tape->kernels->column_means(by.size, by.inner, from, to);
        else if (by.size == 0)
            tape->kernels->fill(by.inner, 0, to, 0);
        else
            for (size_t piece = 0; piece < by.size; piece++)
                tape->kernels->add_scaled(by.inner, 1, from + piece * by.inner * size, to, piece > 0);
    return st_finish(result);
}

st_value *st_value_sum(st_value *x, int32_t axis) { return sum(&sum_operation, x, axis); }
st_value *st_value_mean(st_value *x, int32_t axis) { return sum(&mean_operation, x, axis); }

/* ---- maxima ----------------------------------------------------------------------------------------------------------- */

/* The argmax of each column, scanning the rows in memory order. */
/* NOLINTBEGIN(bugprone-macro-parentheses): a type cannot stand in parentheses. */
#define DEFINE_LARGEST(NAME, NUMBER)                                                                                                       \
    static void largest_##NAME(size_t rows, size_t cols, const NUMBER *x, int64_t *places) {                                               \
        for (size_t col = 0; col < cols; col++) places[col] = (int64_t)col;                                                                \
        for (size_t row = 1, at = cols; row < rows; row++)                                                                                 \
            for (size_t col = 0; col < cols; col++, at++) {                                                                                \
                const NUMBER best = x[places[col]];                                                                                        \
                if (x[at] > best || (x[at] != x[at] && best == best)) places[col] = (int64_t)at;                                           \
            }                                                                                                                              \
    }
/* NOLINTEND(bugprone-macro-parentheses) */
DEFINE_LARGEST(i64, int64_t)
DEFINE_LARGEST(f32, float)
DEFINE_LARGEST(f64, double)

enum { LONG_ROW = 64 }; /* from here on vectors are worth their begin */

/* The place in x of each result. */
static void find_largest(const st_tape *tape, const st_axis_cut *by, const st_tensor *x, int64_t *places) {
    const size_t run = by->size * by->inner;
    for (size_t i = 0; i < by->outer; i++, places += by->inner) {
        const void *from = (const char *)x->elements + i * run * (size_t)st_dtype_size(x->dtype);
        if (x->dtype == ST_I64)
            largest_i64(by->size, by->inner, from, places);
        else if (by->inner == 1 && by->size >= LONG_ROW)
            *places = (int64_t)tape->kernels->first_largest(by->size, from);
        else if (x->dtype == ST_F32)
            largest_f32(by->size, by->inner, from, places);
        else
            largest_f64(by->size, by->inner, from, places);
        for (size_t inner = 0; inner < by->inner; inner++) places[inner] += (int64_t)(i * run);
    }
}

static void back_max(st_value *value) { st_gather_back(value, 1, st_count_of(value->inputs[0]), st_count_of(value), value->kept); }

static const st_operation max_operation = {.name = "max", .back = back_max, .rule = st_max_rule, .keeps = ST_KEEPS_POSITIONS};
static const st_operation argmax_operation = {.name = "argmax"};

static st_value *refuse_empty(st_value *result) {
    st_tape_set_error(result->tape, result->operation->name, ST_E_ARGUMENT, "the axis is empty, and has no largest element");
    return st_abandon_result(result);
}

st_value *st_value_max(st_value *x, int32_t axis) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_axis_cut by = {0, 0, 0};
    st_value *result = begin(&max_operation, x, axis, 0, &tape, &by);
    if (result == NULL || st_is_error_value(result) || st_count_of(result) == 0) return result;
    if (by.size == 0) return refuse_empty(result);
    result->kept = st_tape_alloc(tape, "max", st_count_of(result) * sizeof(int64_t));
    if (result->kept == NULL) return st_abandon_result(result);
    find_largest(tape, &by, &x->tensor, result->kept);
    st_gather_elements(result, x, 1, st_count_of(x), st_count_of(result), result->kept);
    return st_finish(result);
}

st_value *st_value_argmax(st_value *x, int32_t axis) {
    ST_PLAIN_FLOATS;
    if (is_on_device(x)) return reduce(x, ST_REDUCE_ARGMAX, axis);
    st_tape *tape;
    st_axis_cut by = {0, 0, 0};
    st_value *result = begin(&argmax_operation, x, axis, ST_I64, &tape, &by);
    if (result == NULL || st_is_error_value(result) || st_count_of(result) == 0) return result;
    if (by.size == 0) return refuse_empty(result);
    int64_t *places = result->tensor.elements;
    find_largest(tape, &by, &x->tensor, places);
    for (size_t i = 0; i < st_count_of(result); i++) places[i] = (int64_t)((size_t)places[i] / by.inner % by.size);
    return result;
}
