/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* view_operations.c - views with arbitrary strides or another dtype. Their gradients are those of regions (region.h). */
#include "autograd/region.h"
#include "autograd/storage.h"
#include "base/struct_size.h"
#include "spiraltorch/value_views.h"

static const st_operation view_operation = {
    .name = "view", .back = st_region_back, .rule = st_region_rule, .is_placed = 1, .keeps = ST_KEEPS_REGION};

/* Makes a view the result of an operation that selects `region` from x. A NULL region means that memory ran out. */
static st_value *select_from(st_value *view, st_value *x, st_region *region) {
    view->kept = region;
    view->is_lasting = 1;
    return region != NULL && st_connect(view, &view_operation, 1, &x, 1) ? view : st_abandon_result(view);
}

static int records(const st_value *view, const st_value *x) {
    return !st_is_error_value(view) && x->wants_gradient && st_call_of(x->tape)->mode.recording;
}

/* ---- views that rearrange axes ---------------------------------------------------------------------------------------- */

/* Each of these operations edits two layouts alike: that of the elements of x, and that of its contiguous gradient. */
typedef struct layouts {
    st_tape *tape;
    st_layout of[2];
} layouts;

static int open_layouts(const char *name, st_value *x, layouts *both, st_value **result) {
    if (!st_inputs_placed(name, 1, 1, &x, &both->tape, result)) return 0;
    both->of[0] = st_layout_of(x);
    both->of[1] = st_dense_layout_of(x);
    return 1;
}

static st_value *view_by(const char *name, st_value *x, const layouts *both) {
    const st_layout *layout = &both->of[0];
    int64_t count;
    if (st_shape_check("result", layout->axes, layout->shape, (int64_t)st_size_of(x), &count) != ST_OK)
        return st_tape_adopt_error(both->tape, name, ST_E_ARGUMENT);
    st_value *view = st_alias(name, x, x->tensor.dtype, layout->axes, layout->shape, layout->strides, count > 0 ? layout->first : 0);
    return records(view, x) ? select_from(view, x, st_region_create(both->tape, x->tensor.dtype, &both->of[1])) : view;
}

st_value *st_value_expand(st_value *x, int32_t axes, const int64_t *shape) {
    layouts both;
    st_value *result;
    if (!open_layouts("expand", x, &both, &result)) return result;
    const int32_t added = axes - x->tensor.axes;
    if (added < 0 || axes > ST_TENSOR_AXES || (shape == NULL && axes != 0))
        return st_tape_set_error(both.tape, "expand", ST_E_ARGUMENT, "%d sizes; give %d to %d", axes, x->tensor.axes, ST_TENSOR_AXES);
    for (int32_t axis = axes - 1; axis >= 0; axis--) {
        const int64_t own = axis >= added ? x->tensor.shape[axis - added] : 1,
                      size = shape[axis] == -1 && axis >= added ? own : shape[axis];
        char wanted[ST_SHAPE_TEXT];
        if (size < 0 || (size != own && own != 1))
            return st_tape_set_error(both.tape, "expand", ST_E_ARGUMENT, "%s cannot be broadcast to %s; only axes of size 1 can grow",
                                     ST_SHAPE_OF(&x->tensor), st_shape_text(axes, shape, wanted));
        for (st_layout *layout = both.of; layout < both.of + 2; layout++) {
            layout->strides[axis] = axis >= added && size == own ? layout->strides[axis - added] : 0;
            layout->shape[axis] = size;
        }
    }
    both.of[0].axes = both.of[1].axes = axes;
    return view_by("expand", x, &both);
}

st_value *st_value_flip(st_value *x, int32_t count, const int32_t *axes) {
    layouts both;
    st_value *result;
    uint32_t seen = 0;
    if (!open_layouts("flip", x, &both, &result)) return result;
    if (count < 0 || (axes == NULL && count > 0)) return st_tape_set_error(both.tape, "flip", ST_E_ARGUMENT, "%d axes, or NULL", count);
    for (int32_t i = 0; i < count; i++) {
        const int32_t axis = st_axis_of(both.tape, "flip", x, axes[i]);
        if (axis < 0) return result;
        if (seen >> axis & 1) return st_tape_set_error(both.tape, "flip", ST_E_ARGUMENT, "axis %d is given twice", axes[i]);
        seen |= 1U << axis;
        for (st_layout *layout = both.of; layout < both.of + 2; layout++) {
            layout->first += (layout->shape[axis] - 1) * layout->strides[axis];
            layout->strides[axis] = -layout->strides[axis];
        }
    }
    return view_by("flip", x, &both);
}

static void take_diagonal(st_layout *layout, int64_t offset, int32_t rows, int32_t cols) {
    const int32_t shifted = offset >= 0 ? cols : rows, other = offset >= 0 ? rows : cols;
    const uint64_t distance = offset >= 0 ? (uint64_t)offset : -(uint64_t)offset;
    const int64_t skipped = distance < (uint64_t)layout->shape[shifted] ? (int64_t)distance : layout->shape[shifted];
    const int64_t rest = layout->shape[shifted] - skipped, length = rest < layout->shape[other] ? rest : layout->shape[other];
    const int64_t stride = layout->strides[rows] + layout->strides[cols];
    int32_t kept = 0;
    layout->first += skipped * layout->strides[shifted];
    for (int32_t axis = 0; axis < layout->axes; axis++) {
        if (axis == rows || axis == cols) continue;
        layout->shape[kept] = layout->shape[axis];
        layout->strides[kept++] = layout->strides[axis];
    }
    layout->shape[kept] = length;
    layout->strides[kept] = stride;
    layout->axes = kept + 1;
}

st_value *st_value_diagonal(st_value *x, int64_t offset, int32_t row_axis, int32_t column_axis) {
    layouts both;
    st_value *result;
    if (!open_layouts("diagonal", x, &both, &result)) return result;
    const int32_t rows = st_axis_of(both.tape, "diagonal", x, row_axis), cols = st_axis_of(both.tape, "diagonal", x, column_axis);
    if (rows < 0 || cols < 0 || rows == cols)
        return st_tape_set_error(both.tape, "diagonal", ST_E_ARGUMENT, "both axes are %d; give two different ones", rows);
    for (int i = 0; i < 2; i++) take_diagonal(&both.of[i], offset, rows, cols);
    return view_by("diagonal", x, &both);
}

st_value *st_value_unfold(st_value *x, int32_t axis, int64_t size, int64_t step) {
    layouts both;
    st_value *result;
    if (!open_layouts("unfold", x, &both, &result) || (axis = st_axis_of(both.tape, "unfold", x, axis)) < 0) return result;
    const int64_t length = x->tensor.shape[axis];
    if (size < 0 || size > length || step < 1)
        return st_tape_set_error(both.tape, "unfold", ST_E_ARGUMENT, "size %lld, step %lld; size must be 0 to %lld, and step at least 1",
                                 (long long)size, (long long)step, (long long)length);
    for (st_layout *layout = both.of; layout < both.of + 2; layout++) {
        layout->shape[layout->axes] = size;
        layout->strides[layout->axes++] = layout->strides[axis];
        layout->shape[axis] = (length - size) / step + 1;
        layout->strides[axis] *= step < length ? step : length;
    }
    return view_by("unfold", x, &both);
}

/* ---- views of the storage --------------------------------------------------------------------------------------------- */

st_value *st_value_as_strided(st_value *x, const st_view *view) {
    st_tape *tape;
    st_value *result;
    int64_t count, span[2];
    if (!st_inputs_placed("as_strided", 1, 1, &x, &tape, &result)) return result;
    if (ST_CHECK_INITIALIZED(st_view, view, "view") != ST_OK) return st_tape_adopt_error(tape, "as_strided", ST_E_ARGUMENT);
    const int64_t size = (int64_t)st_size_of(x);
    if (st_shape_check("view", view->dimensions, view->extents, size, &count) != ST_OK)
        return st_tape_adopt_error(tape, "as_strided", ST_E_ARGUMENT);
    const st_storage *storage = st_storage_of(x);
    if (storage == NULL) return result;
    const int64_t stored = (int64_t)storage->bytes / size;
    st_layout layout = {.axes = view->dimensions, .first = view->base};
    for (int32_t axis = 0; axis < layout.axes; axis++) {
        layout.shape[axis] = view->extents[axis];
        layout.strides[axis] =
            view->extents[axis] > 1 || (view->strides[axis] >= 0 && view->strides[axis] <= stored) ? view->strides[axis] : 0;
    }
    if (count > 0 && (!st_layout_span(&layout, span) || span[0] < 0 || span[1] >= stored))
        return st_tape_set_error(tape, "as_strided", ST_E_ARGUMENT, "the view reaches outside the %lld elements of the storage",
                                 (long long)stored);
    const int64_t first = count > 0 ? layout.first - (st_elements_of(x) - storage->first) / size : 0;
    result = st_alias("as_strided", x, x->tensor.dtype, layout.axes, layout.shape, layout.strides, first);
    return records(result, x) ? select_from(result, x, st_region_between(x, result, NULL, 0, 0)) : result;
}

st_value *st_value_rebase(st_value *view, st_value *base) {
    st_tape *tape;
    st_value *result;
    if (!st_inputs_anywhere("rebase", 2, 2, (st_value *[]){view, base}, &tape, &result)) return result;
    if (view->tape == NULL || base->tape == NULL) return st_tape_set_error(tape, "rebase", ST_E_ARGUMENT, "parameters have no views");
    st_value *part = view->successor != NULL ? view->successor : view, *whole = base->successor != NULL ? base->successor : base;
    result = st_same_elements("rebase", part);
    if (st_is_error_value(result)) return result;
    if (whole->storage != part->storage || st_real_dtype(whole->tensor.dtype) != st_real_dtype(part->tensor.dtype)) {
        base = view;
        whole = part;
    }
    if (!base->wants_gradient) return result;
    const st_layout all = st_dense_layout_of(base);
    return select_from(result, base,
                       whole == part ? st_region_create(tape, base->tensor.dtype, &all) : st_region_between(whole, part, NULL, 0, 0));
}

/* ---- other dtypes ----------------------------------------------------------------------------------------------------- */

/* Converts a layout to elements of another size, by resizing its last axis. Returns 0 if the strides do not allow that. */
static int resize_elements(st_layout *layout, int64_t from, int64_t to) {
    const int32_t last = layout->axes - 1;
    if (from == to) return 1;
    if (last < 0 || (layout->strides[last] != 1 && layout->shape[last] > 1) || layout->shape[last] * from % to != 0) return 0;
    for (int32_t axis = 0; axis < last; axis++) {
        if (layout->shape[axis] > 1 && layout->strides[axis] * from % to != 0) return 0;
        layout->strides[axis] = layout->strides[axis] * from / to;
    }
    layout->shape[last] = layout->shape[last] * from / to;
    layout->strides[last] = 1;
    return 1;
}

static void back_reinterpret(st_value *value) { st_gradient_pass(value, value->inputs[0]); }

static st_value *reinterpret_rule(st_value *y, st_value *dy, int32_t input) {
    const st_region all = {.dtype = y->tensor.dtype, .layout = st_dense_layout_of(y)};
    return st_spread(dy, &all, y->inputs[input]);
}

static const st_operation reinterpret_operation = {
    .name = "reinterpret", .back = back_reinterpret, .rule = reinterpret_rule, .is_placed = 1};

st_value *st_value_reinterpret(st_value *x, st_dtype dtype) {
    const char *name = reinterpret_operation.name;
    st_tape *tape;
    st_value *result;
    if (!st_inputs_placed(name, 1, 1, &x, &tape, &result)) return result;
    const st_dtype own = x->tensor.dtype;
    const int64_t from = (int64_t)st_size_of(x), to = st_tensor_dtype_size(dtype);
    if (to == 0) return st_tape_set_error(tape, name, ST_E_ARGUMENT, "dtype %d is not a dtype of tensors", dtype);
    const int has_same_parts = st_real_dtype(own) == st_real_dtype(dtype);
    st_layout layout = st_layout_of(x);
    if (has_same_parts && to < from) layout.shape[layout.axes++] = 1;
    if (layout.axes > ST_TENSOR_AXES) return st_tape_set_error(tape, name, ST_E_ARGUMENT, "the result would have too many axes");
    if (has_same_parts && to > from && (layout.axes == 0 || layout.shape[layout.axes - 1] != 2))
        return st_tape_set_error(tape, name, ST_E_ARGUMENT, "the last axis must have size 2, for the real and the imaginary part");
    if (!resize_elements(&layout, from, to) || (uintptr_t)st_elements_of(x) % (uintptr_t)to != 0)
        return st_tape_set_error(tape, name, ST_E_ARGUMENT,
                                 "%s cannot be viewed as %s: the last axis must be contiguous, and its length, the other strides and the "
                                 "offset must be multiples of %lld bytes",
                                 st_tensor_dtype_name(own), st_tensor_dtype_name(dtype), (long long)to);
    result = st_alias(name, x, dtype, layout.axes - (has_same_parts && to > from), layout.shape, layout.strides, 0);
    if (has_same_parts && records(result, x)) result->is_lasting = (int8_t)st_connect(result, &reinterpret_operation, 1, &x, 1);
    return result;
}
