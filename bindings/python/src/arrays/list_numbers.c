/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * list_numbers.c - the reader of lists. It tries int64, and starts again with float64 at the first item that is no integer. Only exact
 * types are taken, so no Python code runs that could change a list meanwhile.
 */
#include <math.h>

#include "arrays/numpy_arrays.h"
#include "arrays/reader.h"

typedef struct list_copy {
    st_py_array array;
    int64_t count; /* of elements so far */
    int has_floats;
} list_copy;

/* Returns -1 unless the object is a list or a tuple. */
static Py_ssize_t length_of(PyObject *items) {
    if (PyList_CheckExact(items)) return PyList_Size(items);
    return PyTuple_CheckExact(items) ? PyTuple_Size(items) : -1;
}

static PyObject *item_of(PyObject *items, Py_ssize_t i) {
    return PyList_CheckExact(items) ? PyList_GetItem(items, i) : PyTuple_GetItem(items, i);
}

static int read_integer(PyObject *item, int64_t *value) {
    int overflows = 1;
    if (PyLong_CheckExact(item)) *value = PyLong_AsLongLongAndOverflow(item, &overflows);
    return !overflows;
}

/* Returns whether the array's dtype holds the item exactly. */
static int append(list_copy *copy, PyObject *item) {
    void *to = copy->array.data + copy->count++ * (int64_t)sizeof(double);
    int64_t integer = 0;
    if (copy->array.dtype == ST_I64) return read_integer(item, to);
    if (PyFloat_CheckExact(item)) {
        *(double *)to = PyFloat_AsDouble(item);
        copy->has_floats = 1;
    } else if (item == Py_None) {
        *(double *)to = NAN;
    } else if (read_integer(item, &integer) && fabs((double)integer) < 0x1p53) {
        *(double *)to = (double)integer;
    } else {
        return 0;
    }
    return 1;
}

static int append_all(list_copy *copy, PyObject *items, int32_t axis) {
    const Py_ssize_t length = length_of(items);
    const int is_last = axis == copy->array.dims - 1;
    int fits = length == copy->array.shape[axis];
    for (Py_ssize_t i = 0; i < length && fits; i++)
        fits = is_last ? append(copy, item_of(items, i)) : append_all(copy, item_of(items, i), axis + 1);
    return fits;
}

/* The first items alone give the shape, which for ragged lists may have far more elements than memory holds. */
static int has_shape(PyObject *items, const int64_t *shape, int32_t dims) {
    int fits = length_of(items) == shape[0];
    for (Py_ssize_t i = 0; dims > 1 && i < shape[0] && fits; i++) {
        PyObject *item = item_of(items, i);
        const int is_repeated = i > 0 && item == item_of(items, i - 1);
        fits = is_repeated || has_shape(item, shape + 1, dims - 1);
    }
    return fits;
}

static PyObject *copy_as(st_py_state *state, PyObject *list, list_copy copy, st_dtype dtype, st_py_reading how) {
    copy.array.dtype = dtype;
    PyObject *made = st_py_new_numbers(state, &copy.array);
    if (made == NULL) return NULL;
    if (append_all(&copy, list, 0) && (dtype == ST_I64 || copy.has_floats || !how.keeps_integers)) {
        st_trace_note_path("reader/list");
        return made;
    }
    Py_DECREF(made);
    Py_RETURN_NONE;
}

PyObject *st_py_read_list(st_py_state *state, PyObject *list, st_py_reading how) {
    list_copy copy = {.count = 0};
    PyObject *first = list;
    while (length_of(first) >= 0) {
        if (copy.array.dims == ST_PY_MOST_DIMS) Py_RETURN_NONE;
        copy.array.shape[copy.array.dims++] = length_of(first);
        first = length_of(first) > 0 ? item_of(first, 0) : Py_None;
    }
    if (!PyLong_CheckExact(first) && !PyFloat_CheckExact(first) && first != Py_None) Py_RETURN_NONE;
    if (!has_shape(list, copy.array.shape, copy.array.dims)) Py_RETURN_NONE;
    if (st_py_array_elements(&copy.array, "x") < 0) return NULL;
    st_py_packed_strides(copy.array.dims, copy.array.shape, copy.array.strides);
    if (PyLong_CheckExact(first)) {
        PyObject *integers = copy_as(state, list, copy, ST_I64, how);
        if (integers != Py_None) return integers;
        Py_DECREF(integers);
    }
    return copy_as(state, list, copy, ST_F64, how);
}
