/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* reduce_operation.c - reductions over any set of axes. */
#include "autograd/primitive_support.h"
#include "base/fp_env.h"
#include "spiraltorch/value_views.h"

/* The input's shape with the reduced axes set to 1. Returns the number of elements per result. */
static int64_t kept_shape(const st_value *y, int64_t *shape) {
    const st_tensor *x = &y->inputs[0]->tensor;
    int64_t terms = 1;
    for (int32_t axis = 0; axis < x->axes; axis++) {
        shape[axis] = y->params.reduce.axes >> axis & 1 ? 1 : x->shape[axis];
        if (y->params.reduce.axes >> axis & 1) terms *= x->shape[axis];
    }
    return terms;
}

/* Reshapes a value like y so that it broadcasts against y's input. */
static st_value *with_kept_axes(const st_value *y, st_value *value) {
    int64_t shape[ST_TENSOR_AXES];
    kept_shape(y, shape);
    return st_value_reshape(value, y->inputs[0]->tensor.axes, shape);
}

/* Lists the input's axes, the reduced ones last. Returns the number of the others. */
static int32_t order_axes(const st_value *y, int32_t *order) {
    int32_t count = 0, kept = 0;
    for (int64_t is_reduced = 0; is_reduced < 2; is_reduced++) {
        kept = count;
        for (int32_t axis = 0; axis < y->inputs[0]->tensor.axes; axis++)
            if ((y->params.reduce.axes >> axis & 1) == is_reduced) order[count++] = axis;
    }
    return kept;
}

/* ---- sums and means ---- */

void st_spread_gradient(st_value *value, int64_t axes, int64_t divisor) {
    const st_tensor *x = &value->inputs[0]->tensor;
    int64_t shape[ST_TENSOR_AXES];
    for (int32_t axis = 0; axis < x->axes; axis++) shape[axis] = axes >> axis & 1 ? 1 : x->shape[axis];
    st_ndarray gradient, by;
    st_block_reshaped(value, value->gradient.elements, x->dtype, x->axes, shape, &gradient);
    st_strided_contiguous(&by, &divisor, ST_I64, 0, NULL);
    /* With respect to their first operand, these operators have the derivatives g and g / b. */
    st_map_call call = {
        .op = divisor == 1 ? ST_MAP_COPY : ST_MAP_DIV, .type = st_compute_type(x->dtype), .axes = x->axes, .shape = x->shape};
    call.operands[1] = divisor == 1 ? NULL : &by;
    call.operands[ST_OPERAND_G] = &gradient;
    st_map_gradient(value, 0, &call);
}

static void back_sum(st_value *value) {
    int64_t shape[ST_TENSOR_AXES];
    st_spread_gradient(value, value->params.reduce.axes, value->params.reduce.kind == ST_REDUCE_MEAN ? kept_shape(value, shape) : 1);
}

static st_value *sum_rule(st_value *y, st_value *dy, int32_t input) {
    const st_tensor *x = &y->inputs[input]->tensor;
    int64_t shape[ST_TENSOR_AXES];
    if (y->params.reduce.kind == ST_REDUCE_MEAN)
        dy = st_value_map(y->tape, ST_MAP_DIV, 2, (st_operand[]){{.value = dy}, st_real_operand((double)kept_shape(y, shape))}, 0);
    return st_value_expand(with_kept_axes(y, dy), x->axes, x->shape);
}

/* ---- products ---- */

/* For each element, the product of the others in its group, without dividing. */
static st_value *product_of_others(const st_value *y, st_value *x) {
    const int32_t axes = y->inputs[0]->tensor.axes;
    int32_t order[ST_TENSOR_AXES] = {0}, inverse[ST_TENSOR_AXES];
    int64_t shape[ST_TENSOR_AXES];
    order_axes(y, order);
    for (int32_t axis = 0; axis < axes; axis++) inverse[order[axis]] = axis;
    st_value *permuted = st_value_permute(x, axes, order);
    st_value *rows = st_as_rows(permuted, st_count_of(y), (size_t)kept_shape(y, shape));
    st_value *before = st_exclusive_product(rows, 1, 0), *after = st_exclusive_product(rows, 1, 1);
    return st_value_permute(st_shaped_like(st_map2(ST_MAP_MUL, before, after), permuted), axes, inverse);
}

static st_value *product_rule(st_value *y, st_value *dy, int32_t input) {
    st_value *x = st_input_of(y, input);
    double has_no_zero = 0;
    if (st_count_of(x) == 0) return NULL;
    /* Looking for a zero on a GPU would wait for it. */
    if (x->device == NULL && st_value_number(st_value_reduce(y, ST_REDUCE_ALL, 0, NULL, 0), &has_no_zero) != ST_OK) return NULL;
    st_value *others = has_no_zero != 0 ? st_map2(ST_MAP_DIV, with_kept_axes(y, y), x) : product_of_others(y, x);
    return st_map2(ST_MAP_MUL, st_conjugate(others), with_kept_axes(y, dy));
}

/* ---- maxima and minima ---- */

static st_value *extreme_rule(st_value *y, st_value *dy, int32_t input) {
    st_value *x = st_input_of(y, input);
    int32_t order[ST_TENSOR_AXES] = {0};
    const int32_t kept = order_axes(y, order);
    st_value *is_equal = st_map2(ST_MAP_EQ, x, with_kept_axes(y, y));
    st_value *is_extreme = st_map2(ST_MAP_LOGICAL_OR, is_equal, st_map1(ST_MAP_ISNAN, x));
    st_value *ties = st_value_reduce(is_extreme, ST_REDUCE_SUM, x->tensor.axes - kept, order + kept, 1);
    return st_masked(is_extreme, st_map2(ST_MAP_DIV, with_kept_axes(y, dy), ties));
}

/* ---- the operation ---- */

static const st_operation operations[] = {
    [ST_REDUCE_SUM] = {.name = "sum", .back = back_sum, .rule = sum_rule, .is_placed = 1},
    [ST_REDUCE_MEAN] = {.name = "mean", .back = back_sum, .rule = sum_rule, .is_placed = 1},
    [ST_REDUCE_PROD] = {.name = "prod", .rule = product_rule},
    [ST_REDUCE_MAX] = {.name = "max", .rule = extreme_rule},
    [ST_REDUCE_MIN] = {.name = "min", .rule = extreme_rule},
    [ST_REDUCE_ARGMAX] = {.name = "argmax"},
    [ST_REDUCE_ARGMIN] = {.name = "argmin"},
    [ST_REDUCE_ANY] = {.name = "any"},
    [ST_REDUCE_ALL] = {.name = "all"},
};

/* Returns 0 if a kind does not support the dtype. */
static st_dtype reduced_dtype(int32_t kind, st_dtype dtype) {
    if (kind == ST_REDUCE_ANY || kind == ST_REDUCE_ALL) return ST_BOOL;
    if (st_is_storage_only(dtype)) return 0;
    if (kind == ST_REDUCE_MEAN) return st_has_gradient(dtype) ? dtype : 0;
    if (kind == ST_REDUCE_SUM || kind == ST_REDUCE_PROD) return st_has_gradient(dtype) ? dtype : ST_I64;
    return st_is_complex_dtype(dtype) ? 0 : kind == ST_REDUCE_MAX || kind == ST_REDUCE_MIN ? dtype : ST_I64;
}

/* Returns a bit per axis, or -1 after storing an error. */
static int32_t axis_bits(st_tape *tape, const char *name, const st_value *x, int32_t count, const int32_t *axes) {
    int32_t bits = axes == NULL ? (1 << x->tensor.axes) - 1 : 0;
    for (int32_t i = 0; axes != NULL && i < count; i++) {
        const int32_t axis = st_axis_of(tape, name, x, axes[i]);
        if (axis < 0) return -1;
        if (bits >> axis & 1) return st_tape_set_error(tape, name, ST_E_ARGUMENT, "axis %d is given twice", axis), -1;
        bits |= 1 << axis;
    }
    return bits;
}

st_value *st_value_reduce(st_value *x, int32_t kind, int32_t count, const int32_t *axes, int32_t keep) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result;
    if (!st_inputs_placed("reduce", 1, 1, &x, &tape, &result)) return result;
    if (kind < 0 || kind > ST_REDUCE_ALL) return st_tape_set_error(tape, "reduce", ST_E_ARGUMENT, "kind %d is not a reduction", kind);
    const char *name = operations[kind].name;
    const st_dtype dtype = reduced_dtype(kind, x->tensor.dtype);
    if (dtype == 0)
        return st_tape_set_error(tape, name, ST_E_ARGUMENT, "dtype %s is not supported; convert it", st_tensor_dtype_name(x->tensor.dtype));
    const int32_t bits = axis_bits(tape, name, x, count, axes);
    if (bits < 0) return result;

    int64_t shape[ST_TENSOR_AXES];
    int32_t result_axes = 0;
    for (int32_t axis = 0; axis < x->tensor.axes; axis++) {
        const int is_reduced = bits >> axis & 1;
        if (is_reduced && x->tensor.shape[axis] == 0 && kind >= ST_REDUCE_MAX && kind <= ST_REDUCE_ARGMIN)
            return st_tape_set_error(tape, name, ST_E_ARGUMENT, "axis %d is empty, so it has no extreme", axis);
        if (!is_reduced || keep) shape[result_axes++] = is_reduced ? 1 : x->tensor.shape[axis];
    }
    result = st_record(tape, &operations[kind], 1, &x, dtype, result_axes, shape);
    if (st_is_error_value(result)) return result;
    result->reads = operations[kind].back != NULL ? ST_READS_SOME : ST_READS_ALL;
    result->params.reduce.kind = kind;
    result->params.reduce.axes = bits;
    st_ndarray array, out;
    st_strided_of(x, &array);
    if (x->device != NULL) {
        st_strided_of(result, &out);
        if (st_device_reduce(tape, name, kind, &array, (uint32_t)bits, &out)) return st_result_or_error(result);
    }
    st_strided_reduce(st_tape_workers(tape), kind, &array, (uint32_t)bits, dtype, result->tensor.elements);
    return st_finish(result);
}
