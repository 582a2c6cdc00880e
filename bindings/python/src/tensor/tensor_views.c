/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * tensor_views.c - strided views, and in-place writes through them (value_views.h).
 *
 * A recorded write gives the base tensor a new value. Its views are not visited. Each notices at its next use that the base has a new
 * generation, and is then derived from it again.
 */
#include <stdlib.h>

#include "arrays/arrays.h"
#include "common/grad_mode.h"
#include "tensor/tensor_errors.h"
#include "tensor/value_object.h"

/* ---- keeping views current -------------------------------------------------------------------------------------------- */

st_storage_info st_py_storage_info(const st_value *value) {
    st_storage_info info = {.struct_size = sizeof info};
    st_value_storage(value, &info);
    return info;
}

void st_py_rebind(st_py_value *object, st_value *value) {
    st_value *before = object->value;
    object->value = value;
    object->hooks = NULL;
    object->generation = object->base != NULL ? object->base->generation : object->generation + 1;
    st_value_release(before);
}

st_value *st_py_refresh(st_py_value *object) {
    if (object->is_graph_node) return object->value;
    if (object->is_meta) {
        st_py_raise_error(object->state, ST_E_DEVICE, "a tensor on the meta device has no elements; load or allocate them first", NULL);
        return NULL;
    }
    if (object->link != NULL && st_py_follow_source(object) < 0) return NULL;
    st_value *base = object->base != NULL ? st_py_current(object->base) : object->value;
    if (base == NULL) return NULL;
    if ((object->base != NULL && object->generation != object->base->generation) || st_py_storage_info(object->value).is_superseded) {
        st_value *derived = st_value_rebase(object->value, base);
        if (st_py_check(object->state, st_tape_status(object->state->tape)) < 0) return NULL;
        st_py_rebind(object, derived);
    }
    if (!object->is_on_gpu) st_value_view(object->value, NULL, &object->elements, NULL); /* the storage may have moved */
    if (object->link == NULL) object->checked = object->state->writes;
    return object->value;
}

st_value *st_py_value_argument(const st_py_state *state, PyObject *object, const char *name) {
    st_value *value = st_py_value_of(state, object);
    if (value == NULL && !PyErr_Occurred()) PyErr_Format(PyExc_TypeError, "%s: expected a tensor, got %R", name, Py_TYPE(object));
    return value;
}

int st_py_share_storage(const st_py_value *a, const st_py_value *b) {
    const void *first = st_py_storage_info(a->value).first;
    return first != NULL && first == st_py_storage_info(b->value).first;
}

PyObject *st_py_link_view(PyObject *result, PyObject *source) {
    st_py_value *view = st_py_own(result), *parent = st_py_own(source), *base = parent->base != NULL ? parent->base : parent;
    if (result != NULL && parent->link != NULL && st_py_share_storage(view, parent)) st_py_share_link(view, parent);
    /* A view made under no_grad is like a detached tensor, unless there is no graph to detach it from. */
    if (result == NULL || (!st_py_records() && st_value_wants_gradient(parent->value)) || !st_py_share_storage(view, base)) return result;
    view->base = st_py_own(Py_NewRef((PyObject *)base));
    view->generation = base->generation;
    return result;
}

/* ---- views ------------------------------------------------------------------------------------------------------------ */

static st_value *begin_view(st_py_call *call, PyObject *self) {
    st_value *x = st_py_current(st_py_own(self));
    return x == NULL || st_py_begin(call, st_py_own(self)->state, 0, NULL, 0) < 0 ? NULL : x;
}

PyObject *st_py_value_expand(PyObject *self, PyObject *shape) {
    st_py_call call;
    int32_t axes;
    int64_t sizes[ST_TENSOR_AXES];
    st_value *x = st_py_read_sizes(shape, "size", &axes, sizes) < 0 ? NULL : begin_view(&call, self);
    return x == NULL ? NULL : st_py_link_view(st_py_finish(&call, st_value_expand(x, axes, sizes)), self);
}

PyObject *st_py_value_flip(PyObject *self, PyObject *axes) {
    st_py_call call;
    int32_t count, numbers[ST_TENSOR_AXES];
    int64_t given[ST_TENSOR_AXES];
    st_value *x = st_py_read_sizes(axes, "dims", &count, given) < 0 ? NULL : begin_view(&call, self);
    if (x == NULL) return NULL;
    for (int32_t i = 0; i < count; i++) numbers[i] = given[i] < INT32_MIN || given[i] > INT32_MAX ? INT32_MAX : (int32_t)given[i];
    return st_py_link_view(st_py_finish(&call, st_value_flip(x, count, numbers)), self);
}

PyObject *st_py_value_diagonal(PyObject *self, PyObject *arguments) {
    st_py_call call;
    long long offset;
    int rows, cols;
    st_value *x = PyArg_ParseTuple(arguments, "Lii:diagonal", &offset, &rows, &cols) ? begin_view(&call, self) : NULL;
    return x == NULL ? NULL : st_py_link_view(st_py_finish(&call, st_value_diagonal(x, offset, rows, cols)), self);
}

PyObject *st_py_value_unfold(PyObject *self, PyObject *arguments) {
    st_py_call call;
    long long size, step;
    int axis;
    st_value *x = PyArg_ParseTuple(arguments, "iLL:unfold", &axis, &size, &step) ? begin_view(&call, self) : NULL;
    return x == NULL ? NULL : st_py_link_view(st_py_finish(&call, st_value_unfold(x, axis, size, step)), self);
}

PyObject *st_py_value_as_strided(PyObject *self, PyObject *arguments) {
    st_py_call call;
    PyObject *shape, *strides;
    long long offset;
    int32_t count;
    st_view view = {.struct_size = sizeof view};
    if (!PyArg_ParseTuple(arguments, "OOL:as_strided", &shape, &strides, &offset) ||
        st_py_read_sizes(shape, "size", &view.dimensions, view.extents) < 0 ||
        st_py_read_sizes(strides, "stride", &count, view.strides) < 0)
        return NULL;
    if (count != view.dimensions)
        return st_py_tensor_error("ArgumentError", "stride: has %d items, but size has %d", count, view.dimensions);
    view.base = offset;
    st_value *x = begin_view(&call, self);
    return x == NULL ? NULL : st_py_link_view(st_py_finish(&call, st_value_as_strided(x, &view)), self);
}

static st_dtype real_part_of(st_dtype dtype) { return dtype == ST_C64 ? ST_F32 : dtype == ST_C128 ? ST_F64 : dtype; }

PyObject *st_py_value_reinterpret(PyObject *self, PyObject *kind) {
    st_py_call call;
    const st_dtype dtype = st_py_dtype_of(kind);
    st_value *x = dtype != 0 ? begin_view(&call, self) : NULL;
    PyObject *result = x != NULL ? st_py_finish(&call, st_value_reinterpret(x, dtype)) : NULL;
    if (result != NULL) st_py_share_link(st_py_own(result), st_py_own(self));
    return real_part_of(dtype) == real_part_of(st_py_own(self)->dtype) ? st_py_link_view(result, self) : result;
}

/* ---- the order of axes in memory -------------------------------------------------------------------------------------- */

/* Whether an axis belongs outside of one that precedes it. Of two with one stride, the longer does, as in PyTorch. */
static int is_outer(const st_py_value *x, int64_t axis, int64_t other) {
    const long long step = llabs(x->steps[axis]), other_step = llabs(x->steps[other]);
    return step > other_step || (step == other_step && x->sizes[axis] > x->sizes[other]);
}

/* Expanded axes have no position in memory, so they stay where they are, and the others are sorted around them. */
PyObject *st_py_value_order(PyObject *self, void *unused) {
    const st_py_value *x = st_py_own(self);
    int64_t order[ST_TENSOR_AXES];
    (void)unused;
    for (int32_t axis = 0; axis < x->axes; axis++) {
        int32_t at = axis;
        for (int32_t before = axis - 1; before >= 0 && x->steps[axis] != 0; before--) {
            if (x->steps[before] == 0) continue;
            if (!is_outer(x, axis, order[before])) break;
            order[at] = order[before];
            at = before;
        }
        order[at] = axis;
    }

    int64_t previous = -1;
    for (int32_t i = 0; i < x->axes && x->count > 0; i++) {
        if (x->sizes[order[i]] == 1) continue;
        if (order[i] < previous) return st_py_shape_tuple(x->axes, order);
        previous = order[i];
    }
    Py_RETURN_NONE;
}

/* The result is not linked to this temporary tensor, so it is the base of its own views. */
PyObject *st_py_value_unpermuted(PyObject *self, PyObject *given) {
    st_py_call call;
    int32_t axes, inverse[ST_TENSOR_AXES] = {0};
    int64_t order[ST_TENSOR_AXES];
    if (st_py_read_sizes(given, "order", &axes, order) < 0) return NULL;
    for (int32_t i = 0; i < axes; i++) {
        if (order[i] < 0 || order[i] >= axes) return st_py_tensor_error("ArgumentError", "order: is not a permutation of the axes");
        inverse[order[i]] = i;
    }
    st_value *x = begin_view(&call, self);
    return x == NULL ? NULL : st_py_finish(&call, st_value_permute(x, axes, inverse));
}

/* ---- writes ----------------------------------------------------------------------------------------------------------- */

/* Gives a tensor a value in other memory, and takes the caller's reference to it. The tensor is no view afterward. */
static void become(st_py_value *object, st_value *value) {
    PyObject *base = (PyObject *)object->base, *keeper = object->keeper;
    object->base = NULL;
    object->keeper = NULL;
    st_py_rebind(object, value);
    st_py_describe(object);
    Py_XDECREF(base);
    Py_XDECREF(keeper);
}

st_py_value *st_py_root_of(st_py_value *target) {
    if (target->base != NULL && !st_py_share_storage(target, target->base)) Py_CLEAR(target->base);
    return target->base != NULL ? target->base : target;
}

static int overlaps(const st_py_value *object) {
    for (int32_t axis = 0; axis < object->axes; axis++)
        if (object->steps[axis] == 0 && object->sizes[axis] > 1) return object->count > 0;
    return 0;
}

/* Returns whether a write is recorded, or -1 with an exception. */
static int check_write(st_py_value *target, int source_requires_grad) {
    st_py_value *root = st_py_root_of(target);
    if (st_py_current(root) == NULL || st_py_current(target) == NULL) return -1;
    if (target->link != NULL && st_py_prepare_write(target) < 0) return -1;
    if (!st_py_records()) return 0;
    if (!st_value_wants_gradient(root->value)) return source_requires_grad;
    if (!st_value_is_leaf(root->value)) return 1;
    PyErr_Format(PyExc_RuntimeError, "changing %s that requires a gradient in place; do it under no_grad()",
                 root == target ? "a tensor" : "a view of a tensor");
    return -1;
}

int st_py_write_is_recorded(st_py_state *state, PyObject *target, int source_requires_grad) {
    if (st_py_value_argument(state, target, "out") == NULL) return -1;
    if (!overlaps(st_py_own(target))) return check_write(st_py_own(target), source_requires_grad);
    st_py_tensor_error("OverlapError", "more than one element of the written-to tensor refers to a single memory location, as after "
                                       "expand; clone() the tensor first");
    return -1;
}

/* Hooks stay with the value from before a write, but retain_grad applies to the tensor, which must therefore register it again. */
static int renew_retention(st_py_value *object) {
    PyObject *result = PyObject_CallMethod((PyObject *)object, "_renew_retention", NULL);
    Py_XDECREF(result);
    return result != NULL ? 0 : -1;
}

int st_py_write_elements(st_py_value *target, st_value *source, st_value *places, int64_t count) {
    st_py_call call;
    const int is_recorded = check_write(target, st_value_wants_gradient(source));
    if (is_recorded < 0) return -1;
    st_py_value *root = target->base != NULL ? target->base : target;
    st_value *const values[] = {root->value, target->value};
    /* A recorded write keeps the GIL, so that other threads never see a superseded value. So does one to a copy that `view` made. */
    if (st_py_begin(&call, target->state, 2, values, is_recorded || target->link != NULL ? 0 : count) < 0) return -1;
    st_value *result = st_value_write(values[0], values[1], source, places);
    const st_status status = st_tape_status(call.tape);
    const int loses_hooks = is_recorded && root->hooks != NULL;
    if (is_recorded) target->state->writes++;
    if (is_recorded && status == ST_OK)
        st_py_rebind(root, result);
    else
        st_value_release(result);
    Py_INCREF((PyObject *)root);
    int outcome = st_py_end_with(&call, status);
    if (outcome == 0) outcome = is_recorded ? st_py_write_back(root, 1) : st_py_note_write(target);
    if (outcome == 0 && loses_hooks) outcome = renew_retention(root);
    Py_DECREF((PyObject *)root);
    return outcome;
}

/* Whether a result can simply take the place of a tensor's value, because nothing else has the memory of either. */
static int can_replace(const st_py_value *target, const st_value *result) {
    st_view view;
    st_dtype dtype;
    if (target->base != NULL || result == target->value || st_value_is_leaf(result)) return 0;
    st_value_view(result, &dtype, NULL, &view);
    if (dtype != target->dtype || view.dimensions != target->axes) return 0;
    for (int32_t axis = 0; axis < target->axes; axis++)
        if (view.extents[axis] != target->sizes[axis] || view.strides[axis] * st_tensor_dtype_size(dtype) != target->steps[axis]) return 0;
    return !st_py_storage_info(target->value).is_shared && !st_py_storage_info(result).is_shared;
}

int st_py_assign(st_py_state *state, PyObject *target, st_value *result) {
    st_py_value *object = st_py_own(target);
    int outcome = st_py_write_is_recorded(state, target, st_value_wants_gradient(result));
    if (outcome > 0 && can_replace(object, result)) {
        const int loses_hooks = object->hooks != NULL;
        become(object, result);
        return loses_hooks ? renew_retention(object) : 0;
    }
    if (outcome >= 0) outcome = st_py_write_elements(object, result, NULL, object->count);
    st_value_release(result);
    return outcome;
}

PyObject *st_py_value_assign(PyObject *self, PyObject *result) {
    st_py_state *state = st_py_own(self)->state;
    st_value *value = st_py_value_argument(state, result, "result");
    st_value_hold(value);
    if (value == NULL || st_py_assign(state, self, value) < 0) return NULL;
    return Py_NewRef(self);
}

PyObject *st_py_value_store(PyObject *self, PyObject *const *arguments, Py_ssize_t count) {
    st_py_value *target = st_py_own(self);
    if (count != 2) return PyErr_Format(PyExc_TypeError, "_store: expected a source, and places or None");
    st_value *source = st_py_value_argument(target->state, arguments[0], "value"), *places = NULL;
    if (source == NULL || (arguments[1] != Py_None && (places = st_py_value_argument(target->state, arguments[1], "places")) == NULL))
        return NULL;
    st_value_hold(source);
    st_value_hold(places);
    const int outcome = st_py_write_elements(target, source, places, places != NULL ? st_py_own(arguments[1])->count : target->count);
    st_value_release(source);
    st_value_release(places);
    return outcome < 0 ? NULL : Py_NewRef(Py_None);
}

PyObject *st_py_value_become(PyObject *self, PyObject *other) {
    st_value *value = st_py_value_argument(st_py_own(self)->state, other, "other");
    if (value == NULL) return NULL;
    if (other == self) Py_RETURN_NONE;
    st_py_value *object = st_py_own(self), *base = st_py_own(other)->base;
    const uint64_t generation = st_py_own(other)->generation;
    st_value_hold(value);
    become(object, value);
    if (base != NULL && base != object && object->base == NULL) { /* as for row.t_(): it stays a view of the same tensor */
        object->base = st_py_own(Py_NewRef((PyObject *)base));
        object->generation = generation;
    }
    st_py_take_link(object, st_py_own(other));
    Py_RETURN_NONE;
}

PyObject *st_py_value_overlaps(PyObject *self, void *unused) {
    (void)unused;
    return PyBool_FromLong(overlaps(st_py_own(self)));
}
