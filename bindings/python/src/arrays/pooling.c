/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* pooling.c - see pooling.h. */
#include "arrays/pooling.h"

#include <stdlib.h>

#include "arrays/conversion.h"
#include "arrays/numpy_arrays.h"
#include "common/arguments.h"

static int read_several(PyObject *given, const char *name, int32_t dims, st_py_axes *axes) {
    const Py_ssize_t count = PySequence_Size(given);
    if (count < 0) return -1;
    *axes = 0;
    for (Py_ssize_t i = 0; i < count; i++) {
        int64_t axis;
        PyObject *item = PySequence_GetItem(given, i);
        const int failed = item == NULL || st_py_read_integer(item, name, &axis) < 0;
        Py_XDECREF(item);
        if (failed && PyErr_ExceptionMatches(PyExc_TypeError)) {
            PyErr_Clear();
            PyErr_Format(PyExc_TypeError, "%s: expected an integer or a tuple of integers, got %R", name, given);
        }
        if (failed) return -1;
        if (axis < 0) axis += dims;
        if (axis >= 0 && axis < dims) *axes |= 1U << axis;
    }
    if (count > 0 && __builtin_popcount(*axes) == count) return 0;
    PyErr_Format(PyExc_ValueError, "%s: %S; it names one or more of the axes %d to %d, each once", name, given, -dims, dims - 1);
    return -1;
}

int st_py_read_axes(PyObject *given, const char *name, int32_t dims, st_py_axes *axes) {
    int32_t axis;
    *axes = (1U << dims) - 1;
    if (given == NULL || given == Py_None) return 0;
    if (PyTuple_Check(given) || PyList_Check(given)) return read_several(given, name, dims, axes);
    if (st_py_read_axis(given, name, dims, &axis) < 0) return -1;
    *axes = 1U << axis;
    return 0;
}

int32_t st_py_reduced_shape(const st_py_array *array, st_py_axes axes, int keeps_axes, int64_t *shape) {
    int32_t dims = 0;
    for (int32_t i = 0; i < array->dims; i++) {
        if (!st_py_has_axis(axes, i))
            shape[dims++] = array->shape[i];
        else if (keeps_axes)
            shape[dims++] = 1;
    }
    return dims;
}

static void swap(int64_t *numbers, int32_t a, int32_t b) {
    const int64_t moved = numbers[a];
    numbers[a] = numbers[b];
    numbers[b] = moved;
}

int st_py_sort_axes(st_py_array *array, st_py_axes axes) {
    int has_changed = 0;
    for (int32_t i = 0; i < array->dims; i++) {
        if (!st_py_has_axis(axes, i) || array->shape[i] <= 1) continue;
        for (int32_t j = i + 1; j < array->dims; j++) {
            if (!st_py_has_axis(axes, j) || llabs(array->strides[j]) <= llabs(array->strides[i])) continue;
            swap(array->shape, i, j);
            swap(array->strides, i, j);
            has_changed = 1;
        }
        if (array->strides[i] >= 0) continue;
        array->data += (array->shape[i] - 1) * array->strides[i] * st_dtype_size(array->dtype);
        array->strides[i] = -array->strides[i];
        has_changed = 1;
    }
    return has_changed;
}

/* Sets the number of elements along some axes, and returns whether one stride leads through them in C order. */
static int merge_axes(const st_py_array *array, st_py_axes axes, int64_t *length, int64_t *stride) {
    int is_regular = 1;
    *length = *stride = 1;
    for (int32_t i = array->dims - 1; i >= 0; i--) {
        if (!st_py_has_axis(axes, i) || array->shape[i] == 1) continue;
        if (*length == 1) *stride = array->strides[i];
        is_regular = is_regular && array->strides[i] == *stride * *length;
        *length *= array->shape[i];
    }
    return is_regular;
}

/* Replaces the rows, whose shape is set, by a contiguous copy. NumPy allocates it, because it asks for huge pages. */
static PyObject *gather(st_py_state *state, const st_py_array *array, st_py_axes axes, st_dtype dtype, st_py_rows *rows) {
    int64_t strides[ST_PY_MOST_DIMS], within_row = 1, between_rows = rows->cols;
    for (int32_t i = array->dims - 1; i >= 0; i--) {
        int64_t *next = st_py_has_axis(axes, i) ? &within_row : &between_rows;
        strides[i] = *next;
        *next *= array->shape[i];
    }
    st_py_array bytes = {.dtype = ST_U8, .dims = 1, .shape = {between_rows * st_dtype_size(dtype)}, .strides = {1}};
    PyObject *owner = st_py_new_numbers(state, &bytes);
    if (owner == NULL) return NULL;
    rows->data = bytes.data;
    rows->col_stride = 1;
    st_py_packed_strides(rows->dims, rows->shape, rows->strides);
    for (int32_t i = 0; i < rows->dims; i++) rows->strides[i] *= rows->cols;
    const st_py_conversion copy = st_py_conversion_of(array, dtype, bytes.data, strides);
    if (st_py_convert(state, &copy, 1) < 0) Py_CLEAR(owner);
    return owner;
}

PyObject *st_py_pool(st_py_state *state, const st_py_array *array, st_py_axes axes, st_py_rows *rows) {
    rows->data = array->data;
    rows->gathered = NULL;
    rows->dims = 0;
    for (int32_t i = 0; i < array->dims; i++) {
        if (st_py_has_axis(axes, i)) continue;
        rows->shape[rows->dims] = array->shape[i];
        rows->strides[rows->dims++] = array->strides[i];
    }
    return merge_axes(array, axes, &rows->cols, &rows->col_stride) ? Py_NewRef(Py_None) : gather(state, array, axes, array->dtype, rows);
}

PyObject *st_py_pool_matrix(st_py_state *state, const st_py_array *array, st_py_axes axes, st_dtype dtype, st_py_rows *rows) {
    *rows = (st_py_rows){.data = array->data, .dims = 1};
    const int has_col_stride = merge_axes(array, axes, &rows->cols, &rows->col_stride);
    const int has_row_stride = merge_axes(array, ~axes, &rows->shape[0], &rows->strides[0]);
    return has_col_stride && has_row_stride && dtype == array->dtype ? Py_NewRef(Py_None) : gather(state, array, axes, dtype, rows);
}
