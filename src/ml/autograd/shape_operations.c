/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* shape_operations.c - autograd operations that only rearrange or select elements: reshape, permute, slice, concatenate and row lookup. */
#include <string.h>

#include "autograd/primitive_support.h"
#include "autograd/region.h"
#include "autograd/storage.h"
#include "base/fp_env.h"
#include "spiraltorch/shared_values.h"

/* ---- copies ------------------------------------------------------------------------------------------------------------ */

/* Fills a new value on a device with the elements of x, which has gaps. */
static st_value *copy_on_device(st_value *result, const st_value *x) {
    st_ndarray from, to;
    st_strided_of(x, &from);
    st_block_reshaped(result, result->tensor.elements, from.dtype, from.axes, from.shape, &to);
    st_placed_copy(result->tape, result->operation->name, &from, &to);
    return st_result_or_error(result);
}

/* ---- another shape ---------------------------------------------------------------------------------------------------- */

static void back_reshape(st_value *value) { st_gradient_pass(value, value->inputs[0]); }
static const st_operation reshape_operation = {.name = "reshape", .back = back_reshape, .rule = st_reshape_rule, .is_placed = 1};

st_value *st_value_reshape(st_value *x, int32_t axes, const int64_t *given) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result;
    if (!st_inputs_placed("reshape", 1, 1, &x, &tape, &result)) return result;
    if (axes < 0 || axes > ST_TENSOR_AXES || (given == NULL && axes > 0))
        return st_tape_set_error(tape, "reshape", ST_E_ARGUMENT, "%d axes; tensors have 0 to %d, with a size for each", axes,
                                 ST_TENSOR_AXES);
    int64_t shape[ST_TENSOR_AXES], known = 1;
    int32_t open = -1;
    const int64_t count = (int64_t)st_count_of(x);
    for (int32_t axis = 0; axis < axes; axis++) {
        shape[axis] = given[axis];
        if (given[axis] == -1 && open < 0)
            open = axis;
        else if (given[axis] < 0 || (given[axis] > 0 && known > count && known > INT64_MAX / given[axis]))
            return st_tape_set_error(tape, "reshape", ST_E_ARGUMENT, "axis %d has size %lld; only one size may be -1", axis,
                                     (long long)given[axis]);
        else
            known *= given[axis];
    }
    if (open >= 0 && known > 0 && count % known == 0) {
        shape[open] = count / known;
        known = count;
    }
    char wanted[ST_SHAPE_TEXT];
    if (known != count || (open >= 0 && shape[open] < 0))
        return st_tape_set_error(tape, "reshape", ST_E_ARGUMENT, "%s has %lld elements, and cannot be reshaped to %s",
                                 ST_SHAPE_OF(&x->tensor), (long long)count, st_shape_text(axes, shape, wanted));
    int64_t strides[ST_TENSOR_AXES];
    st_dense_strides(axes, shape, strides);
    if (x->gaps == NULL || st_strides_fit(x, axes, shape, strides)) return st_record_view(&reshape_operation, x, axes, shape, strides, 0);
    result = st_record(tape, &reshape_operation, 1, &x, x->tensor.dtype, axes, shape);
    result->reads = ST_READS_INDICES;
    if (st_is_error_value(result)) return result;
    result->is_lasting = 1; /* as if the strides had allowed a view */
    if (x->device != NULL) return copy_on_device(result, x);
    st_copy_strided(tape, st_size_of(x), x->tensor.axes, x->tensor.shape, x->gaps->strides, x->gaps->elements, result->tensor.elements);
    return result;
}

/* ---- another order of axes -------------------------------------------------------------------------------------------- */

static void back_permute(st_value *value) {
    st_tape *tape = value->tape;
    const int32_t axes = value->tensor.axes;
    st_ndarray dy, gradient;
    int add;
    if (!st_gradient_array(value, 0, &gradient, &add)) return;
    st_block_like(value, value->gradient.elements, &dy);
    st_ndarray from = dy; /* with its axes in the order of the input */
    for (int32_t axis = 0; axis < axes; axis++) {
        from.shape[value->params.permute.order[axis]] = dy.shape[axis];
        from.strides[value->params.permute.order[axis]] = dy.strides[axis];
    }
    if (st_either_is_placed(&from, &gradient) && st_device_copy(tape, "permute", &from, &gradient, add)) return;
    void *to = gradient.data, *permuted = add ? st_tape_alloc(tape, "permute", st_bytes_of(value)) : to;
    if (permuted == NULL) return;
    st_copy_strided(tape, st_size_of(value), axes, from.shape, from.strides, from.data, permuted);
    if (!add) return;
    st_accumulate(tape, value->tensor.dtype, st_count_of(value), permuted, to, 1);
    st_tape_free(tape, permuted);
}

static const st_operation permute_operation = {.name = "permute", .back = back_permute, .rule = st_permute_rule, .is_placed = 1};

st_value *st_value_permute(st_value *x, int32_t axes, const int32_t *order) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result;
    if (!st_inputs_placed("permute", 1, 1, &x, &tape, &result)) return result;
    if (axes != x->tensor.axes || (order == NULL && axes > 0))
        return st_tape_set_error(tape, "permute", ST_E_ARGUMENT, "an order of %d axes; the value has %d", axes, x->tensor.axes);
    int64_t shape[ST_TENSOR_AXES], old[ST_TENSOR_AXES], strides[ST_TENSOR_AXES];
    int32_t counted[ST_TENSOR_AXES];
    uint32_t seen = 0;
    st_strides_of(x, old);
    for (int32_t axis = 0; axis < axes; axis++) {
        counted[axis] = st_axis_of(tape, "permute", x, order[axis]);
        if (counted[axis] < 0) return st_error_value(tape);
        if (seen >> counted[axis] & 1)
            return st_tape_set_error(tape, "permute", ST_E_ARGUMENT, "axis %d comes twice in the order", order[axis]);
        seen |= 1U << counted[axis];
        shape[axis] = x->tensor.shape[counted[axis]];
        strides[axis] = old[counted[axis]];
    }
    result = st_record_view(&permute_operation, x, x->tensor.axes, shape, strides, 0);
    for (int32_t axis = 0; axis < axes && !st_is_error_value(result); axis++) result->params.permute.order[axis] = counted[axis];
    return result;
}

/* ---- parts ------------------------------------------------------------------------------------------------------------ */

/*
 * Copies or adds a slice along one axis between two contiguous tensors, each seen as outer x size x inner. The slice has `length` positions
 * on the middle axis. It starts at from_first in the source, and at to_first in the destination.
 */
static void move_pieces(const st_value *like, st_axis_cut from_cut, size_t from_first, const char *from, st_axis_cut to_cut,
                        size_t to_first, char *to, size_t length, int add) {
    const size_t size = st_size_of(like);
    for (size_t i = 0; i < from_cut.outer; i++) {
        const char *source = from + (i * from_cut.size + from_first) * from_cut.inner * size;
        char *target = to + (i * to_cut.size + to_first) * to_cut.inner * size;
        st_accumulate(like->tape, like->tensor.dtype, length * to_cut.inner, source, target, add);
    }
}

static st_layout sliced_layout(const st_value *value) {
    const int32_t axis = value->params.slice.axis;
    st_layout layout = st_dense_layout_of(value->inputs[0]);
    layout.first = value->params.slice.first * layout.strides[axis];
    layout.shape[axis] = value->tensor.shape[axis];
    layout.strides[axis] *= value->params.slice.step;
    return layout;
}

static void back_slice(st_value *value) {
    st_region_back_to(value, &(st_region){.dtype = value->tensor.dtype, .layout = sliced_layout(value)});
}

static st_value *slice_rule(st_value *y, st_value *dy, int32_t input) {
    const st_region region = {.dtype = y->tensor.dtype, .layout = sliced_layout(y)};
    return st_spread(dy, &region, y->inputs[input]);
}

static const st_operation slice_operation = {.name = "slice", .back = back_slice, .rule = slice_rule, .is_placed = 1};

/* Returns the slice of `count` positions of an axis, starting at `first` and `step` apart. */
static st_value *cut_out(st_value *x, int32_t axis, int64_t first, int64_t count, int64_t step) {
    int64_t shape[ST_TENSOR_AXES], strides[ST_TENSOR_AXES];
    memcpy(shape, x->tensor.shape, sizeof shape);
    st_strides_of(x, strides);
    const int64_t start = count > 0 ? first * strides[axis] : 0;
    shape[axis] = count;
    strides[axis] *= step;
    st_value *result = st_record_view(&slice_operation, x, x->tensor.axes, shape, strides, start);
    if (st_is_error_value(result)) return result;
    result->params.slice.axis = axis;
    result->params.slice.first = first;
    result->params.slice.step = step;
    return result;
}

st_value *st_value_slice(st_value *x, int32_t axis, int64_t first, int64_t last) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result;
    if (!st_inputs_placed("slice", 1, 1, &x, &tape, &result)) return result;
    if ((axis = st_axis_of(tape, "slice", x, axis)) < 0) return result;
    const int64_t size = x->tensor.shape[axis];
    if (first >= 0 && first <= last && last <= size) return cut_out(x, axis, first, last - first, 1);
    return st_tape_set_error(tape, "slice", ST_E_ARGUMENT, "elements %lld to %lld of an axis of %lld", (long long)first,
                             (long long)last - 1, (long long)size);
}

st_value *st_value_every(st_value *x, int32_t axis, int64_t step) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result;
    if (!st_inputs_placed("every", 1, 1, &x, &tape, &result)) return result;
    if ((axis = st_axis_of(tape, "every", x, axis)) < 0) return result;
    if (step < 1) return st_tape_set_error(tape, "every", ST_E_ARGUMENT, "step is %lld; it must be at least 1", (long long)step);
    const int64_t size = x->tensor.shape[axis];
    if (step > size) step = size > 0 ? size : 1; /* the first alone */
    return cut_out(x, axis, 0, (size + step - 1) / step, step);
}

static void back_concatenate(st_value *value) {
    const int32_t axis = value->params.concatenate.axis;
    size_t first = 0;
    for (int32_t i = 0; i < value->input_count; i++) {
        const st_axis_cut part = st_cut_at_axis(value->inputs[i], axis);
        int add;
        char *to = st_gradient_of(value, i, &add);
        if (to != NULL) move_pieces(value, st_cut_at_axis(value, axis), first, value->gradient.elements, part, 0, to, part.size, add);
        first += part.size;
    }
}

static const st_operation concatenate_operation = {.name = "concatenate", .back = back_concatenate, .rule = st_concatenate_rule};

st_value *st_value_concatenate(int32_t count, st_value *const *values, int32_t axis) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result;
    if (count < 1 || values == NULL) {
        st_fail(ST_E_ARGUMENT, "concatenate: %d values; give at least one", count);
        return NULL;
    }
    if (!st_inputs_placed("concatenate", count, count, values, &tape, &result)) return result;
    if ((axis = st_axis_of(tape, "concatenate", values[0], axis)) < 0) return result;
    int64_t shape[ST_TENSOR_AXES];
    memcpy(shape, values[0]->tensor.shape, sizeof shape);
    shape[axis] = 0;
    const int is_on_device = st_device_of(count, values) != NULL;
    for (int32_t i = 0; i < count; i++) {
        int same = values[i]->tensor.axes == values[0]->tensor.axes && values[i]->tensor.dtype == values[0]->tensor.dtype;
        for (int32_t other = 0; same && other < values[0]->tensor.axes; other++)
            same = other == axis || values[i]->tensor.shape[other] == shape[other];
        if (!same)
            return st_tape_set_error(tape, "concatenate", ST_E_ARGUMENT,
                                     "value %d is %s, and the first %s; all axes but number %d, and the dtypes, must be the same", i,
                                     ST_SHAPE_OF(&values[i]->tensor), ST_SHAPE_OF(&values[0]->tensor), axis);
        if (!is_on_device && !st_make_dense(values[i])) return result;
        shape[axis] += values[i]->tensor.shape[axis];
    }
    if (is_on_device) return st_value_join(count, values, axis);
    result = st_record(tape, &concatenate_operation, count, values, values[0]->tensor.dtype, values[0]->tensor.axes, shape);
    result->reads = ST_READS_INDICES;
    if (st_is_error_value(result)) return result;
    result->params.concatenate.axis = axis;
    size_t first = 0;
    for (int32_t i = 0; i < count; i++) {
        const st_axis_cut part = st_cut_at_axis(values[i], axis);
        if (st_count_of(values[i]) > 0)
            move_pieces(result, part, 0, values[i]->tensor.elements, st_cut_at_axis(result, axis), first, result->tensor.elements,
                        part.size, 0);
        first += part.size;
    }
    return result;
}

/* ---- rows of a table -------------------------------------------------------------------------------------------------- */

static void back_rows(st_value *value) {
    st_value *table = value->inputs[0];
    const size_t cols = table->tensor.cols, size = value->tape->size;
    const int64_t *rows = value->inputs[1]->tensor.elements;
    char *to = st_gradient_rows(value->tape, table);
    const char *dy = value->gradient.elements;
    for (size_t i = 0; to != NULL && i < st_count_of(value->inputs[1]); i++, dy += cols * size) {
        /* The forward pass validated the indices, but the caller may have overwritten them since. */
        if ((uint64_t)rows[i] >= table->tensor.rows) continue;
        st_touch(table, rows[i]);
        value->tape->kernels->add_scaled(cols, 1, dy, to + (size_t)rows[i] * cols * size, 1);
    }
}

static const st_operation rows_operation = {.name = "rows", .back = back_rows, .rule = st_rows_rule};

static st_value *rows_on_device(st_tape *tape, st_value *table, st_value *indices) {
    const st_scope scope = st_scope_open(tape);
    indices = st_invalid_below(tape, indices, 0, table->tensor.shape[0]);
    const st_indexing indexing = {.struct_size = sizeof indexing, .count = 1, .indices = &indices};
    return st_scope_return(tape, scope, st_value_take(st_tape_use(tape, table), &indexing));
}

st_value *st_value_rows(st_value *table, st_value *indices) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result, *const inputs[] = {table, indices};
    if (!st_inputs_placed("rows", 2, 2, inputs, &tape, &result)) return result;
    const int is_half = table->device != NULL && (table->tensor.dtype == ST_F16 || table->tensor.dtype == ST_BF16);
    if (!is_half && !st_inputs_fused("rows", 2, 2, inputs, 2, &tape, &result)) return result;
    const int32_t axes = indices->tensor.axes;
    if (table->tensor.axes != 2 || indices->tensor.dtype != ST_I64 || axes == ST_TENSOR_AXES)
        return st_tape_set_error(tape, "rows", ST_E_ARGUMENT,
                                 "a table has 2 axes, and this one %d; indices are i64 of up to %d axes, and these %s of %d",
                                 table->tensor.axes, ST_TENSOR_AXES - 1, st_dtype_name(indices->tensor.dtype), axes);
    const size_t count = st_value_is_on_host(indices) ? st_count_of(indices) : 0, bytes = table->tensor.cols * tape->size;
    if (count > 0 && !st_make_dense(indices)) return result;
    const int64_t *rows = indices->tensor.elements;
    for (size_t i = 0; i < count; i++)
        if (rows[i] < 0 || rows[i] >= table->tensor.shape[0])
            return st_tape_set_error(tape, "rows", ST_E_ARGUMENT, "index %zu is %lld; the table has %lld rows", i, (long long)rows[i],
                                     (long long)table->tensor.shape[0]);
    if (st_device_of(2, inputs) != NULL) return rows_on_device(tape, table, indices);
    int64_t shape[ST_TENSOR_AXES];
    memcpy(shape, indices->tensor.shape, sizeof shape);
    shape[axes] = table->tensor.shape[1];
    result = st_record(tape, &rows_operation, 2, inputs, 0, axes + 1, shape);
    result->reads = ST_READS_INDICES;
    if (st_is_error_value(result) || bytes == 0) return result;
    for (size_t i = 0; i < count; i++)
        memcpy((char *)result->tensor.elements + i * bytes, (const char *)table->tensor.elements + (size_t)rows[i] * bytes, bytes);
    return result;
}
