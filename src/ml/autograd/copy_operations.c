/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* copy_operations.c - the primitives that only move numbers: dtype conversion, concatenation and ranges. */
#include <string.h>

#include "autograd/primitive_support.h"
#include "base/fp_env.h"

/* ---- conversion ---- */

static st_value *convert_rule(st_value *y, st_value *dy, int32_t input) { return st_as_dtype(dy, y->inputs[input]->tensor.dtype); }
static int32_t convert_passes_to(const st_value *y) { return y->tensor.dtype == y->inputs[0]->tensor.dtype ? 0 : -1; }
static const st_operation convert_operation = {.name = "convert", .rule = convert_rule, .passes_to = convert_passes_to};

st_value *st_value_convert(st_value *x, st_dtype dtype) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result;
    st_ndarray from, to;
    if (!st_inputs_placed("convert", 1, 1, &x, &tape, &result)) return result;
    result = st_record_typed(tape, &convert_operation, 1, &x, dtype, x->tensor.axes, x->tensor.shape);
    if (st_is_error_value(result)) return result;
    result->reads = ST_READS_SOME;
    st_strided_of(x, &from);
    st_strided_of(result, &to);
    st_placed_copy(tape, convert_operation.name, &from, &to);
    return result->device != NULL ? st_result_or_error(result) : st_finish(result);
}

/* ---- concatenation: `kept` has each input's position on the axis ---- */

/* The part of a contiguous array like `whole` that belongs to one input. */
static void part_of(const st_value *whole, void *elements, const st_value *input, int64_t start, st_ndarray *part) {
    const int32_t axis = whole->params.concatenate.axis;
    st_block_like(whole, elements, part);
    part->data += start * part->strides[axis] * (int64_t)st_size_of(whole);
    part->shape[axis] = input->tensor.shape[axis];
}

static void back_join(st_value *value) {
    const int64_t *starts = value->kept;
    for (int32_t i = 0; i < value->input_count; i++) {
        if (st_count_of(value->inputs[i]) == 0) continue;
        st_ndarray part;
        part_of(value, value->gradient.elements, value->inputs[i], starts[i], &part);
        st_map_call call = {.op = ST_MAP_COPY, .type = st_compute_type(part.dtype), .axes = part.axes, .shape = part.shape};
        call.operands[ST_OPERAND_G] = &part;
        st_map_gradient(value, i, &call);
    }
}

static st_value *join_rule(st_value *y, st_value *dy, int32_t input) {
    const int32_t axis = y->params.concatenate.axis;
    const int64_t start = ((const int64_t *)y->kept)[input];
    const st_tensor *part = &y->inputs[input]->tensor;
    return st_as_dtype(st_value_slice(dy, axis, start, start + part->shape[axis]), part->dtype);
}

static const st_operation join_operation = {.name = "concatenate", .back = back_join, .rule = join_rule, .is_placed = 1};

/* Computes the shape of the result. Returns 0 after storing an error. */
static int joined_shape(st_tape *tape, int32_t count, st_value *const *values, int32_t axis, int64_t *shape) {
    const st_tensor *first = &values[0]->tensor;
    memcpy(shape, first->shape, sizeof first->shape);
    for (int32_t i = 1; i < count; i++) {
        const st_tensor *other = &values[i]->tensor;
        int fits = other->axes == first->axes;
        for (int32_t each = 0; fits && each < first->axes; each++) fits = each == axis || other->shape[each] == first->shape[each];
        if (fits && !__builtin_add_overflow(shape[axis], other->shape[axis], &shape[axis])) continue;
        st_tape_set_error(tape, join_operation.name, ST_E_ARGUMENT, "input %d has shape %s, and input 0 has %s; only axis %d may differ", i,
                          ST_SHAPE_OF(other), ST_SHAPE_OF(first), axis);
        return 0;
    }
    return 1;
}

st_value *st_value_join(int32_t count, st_value *const *values, int32_t axis) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result;
    int64_t shape[ST_TENSOR_AXES], start = 0;
    st_dtype dtype = 0;
    if (values == NULL || count < 1) return st_fail(ST_E_ARGUMENT, "concatenate: values is empty; give at least one"), NULL;
    if (!st_inputs_placed(join_operation.name, count, count, values, &tape, &result)) return result;
    if ((axis = st_axis_of(tape, join_operation.name, values[0], axis)) < 0 || !joined_shape(tape, count, values, axis, shape))
        return result;
    for (int32_t i = 0; i < count; i++) dtype = st_promote_types(dtype, values[i]->tensor.dtype);
    result = st_record_typed(tape, &join_operation, count, values, dtype, values[0]->tensor.axes, shape);
    if (st_is_error_value(result)) return result;
    result->reads = ST_READS_SOME;
    result->params.concatenate.axis = axis;
    if (result->wants_gradient && (result->kept = st_tape_alloc(tape, join_operation.name, (size_t)count * sizeof start)) == NULL)
        return st_abandon_result(result);
    if (result->device != NULL) {
        st_ndarray whole;
        st_strided_of(result, &whole);
        st_device_reserve(tape, join_operation.name, &whole);
    }
    for (int32_t i = 0; i < count; start += values[i++]->tensor.shape[axis]) {
        if (result->kept != NULL) ((int64_t *)result->kept)[i] = start;
        if (st_count_of(values[i]) == 0) continue;
        st_ndarray from, to;
        st_strided_of(values[i], &from);
        part_of(result, result->tensor.elements, values[i], start, &to);
        st_placed_copy(tape, join_operation.name, &from, &to);
    }
    return result->device != NULL ? st_result_or_error(result) : st_finish(result);
}

/* ---- ranges ---- */

static int is_real_number(const st_operand *operand) {
    return operand != NULL && operand->value == NULL && (operand->dtype == ST_F64 || operand->dtype == ST_I64 || operand->dtype == ST_BOOL);
}

static double real_of(const st_operand *number) { return number->dtype == ST_F64 ? number->real : (double)number->integer; }

st_value *st_tape_arange(st_tape *tape, st_dtype dtype, int64_t count, const st_operand *start, const st_operand *step) {
    ST_PLAIN_FLOATS;
    if (tape == NULL) return st_fail(ST_E_ARGUMENT, "arange: tape is NULL; create one with st_tape_create"), NULL;
    if (!is_real_number(start) || !is_real_number(step))
        return st_tape_set_error(tape, "arange", ST_E_ARGUMENT, "start and step must be real numbers");
    st_value *result = st_tape_space(tape, dtype, 1, &count, 0);
    if (st_is_error_value(result)) return result;
    const double reals[] = {real_of(start), real_of(step)};
    st_ndarray out;
    st_strided_of(result, &out);
    if (start->dtype == ST_F64 || step->dtype == ST_F64)
        st_strided_arange(st_tape_workers(tape), ST_F64, &reals[0], &reals[1], &out);
    else
        st_strided_arange(st_tape_workers(tape), ST_I64, &start->integer, &step->integer, &out);
    return result;
}
