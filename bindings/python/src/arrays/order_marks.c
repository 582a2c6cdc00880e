/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* order_marks.c - sets and reads the attributes by which a result remembers its order. */
#include "arrays/order_marks.h"

#include <string.h>

#include "common/arguments.h"

PyObject *st_py_mark_order(const st_py_state *state, PyObject *result, int is_descending, PyObject *nan) {
    if (result == NULL || (PyObject *)Py_TYPE(result) != state->topk) return result;
    PyObject *mark = ST_PY_INTERNED(state, _ascends);
    if (is_descending) {
        if (nan == NULL || nan == Py_None) return result;
        const char *word = st_py_word_text(nan);
        if (strcmp(word, "last") != 0 && strcmp(word, "least") != 0) return result;
        mark = ST_PY_INTERNED(state, _has_nan_last);
    }
    if (PyObject_SetAttr(result, mark, Py_True) < 0) Py_CLEAR(result);
    return result;
}

/* Returns the number of axes of any library's array, or 0 if it does not tell. May set an exception. */
static long count_axes(const st_py_state *state, PyObject *array) {
    PyObject *ndim = PyObject_GetAttr(array, ST_PY_INTERNED(state, ndim));
    if (ndim != nullptr) {
        const long count = PyLong_Check(ndim) ? PyLong_AsLong(ndim) : 0;
        Py_DECREF(ndim);
        return count;
    }

    PyErr_Clear(); /* our own Array has only a shape */
    PyObject *shape = PyObject_GetAttr(array, ST_PY_INTERNED(state, shape));
    const long count = shape != nullptr && PyTuple_Check(shape) ? (long)PyTuple_Size(shape) : 0;
    Py_XDECREF(shape);
    return count;
}

PyObject *st_py_mark_axis(const st_py_state *state, PyObject *result, PyObject *dim) {
    if (result == nullptr || (PyObject *)Py_TYPE(result) != state->topk || dim == nullptr || dim == Py_None) return result;
    const long axis = PyLong_AsLong(dim);
    const bool is_other = axis < -1 || (axis >= 0 && axis < count_axes(state, PyTuple_GetItem(result, 0)) - 1);
    PyErr_Clear(); /* an axis or an array that has no number gets no mark */

    if (is_other && PyObject_SetAttr(result, ST_PY_INTERNED(state, _is_along_other_axis), Py_True) < 0) Py_CLEAR(result);
    return result;
}

PyObject *st_py_mark_order_of_result(PyObject *module, PyObject *arguments) {
    const st_py_state *state = st_py_state_of(module);
    PyObject *result, *nan, *dim = nullptr;
    int is_descending;
    if (!PyArg_ParseTuple(arguments, "OpO|O:mark_order", &result, &is_descending, &nan, &dim)) return NULL;
    return st_py_mark_order(state, st_py_mark_axis(state, Py_NewRef(result), dim), is_descending, nan);
}

int st_py_has_order_mark(PyObject *pair, PyObject *mark) {
    if (PyTuple_CheckExact(pair) || !PyTuple_Check(pair)) return 0;
    PyObject *value = PyObject_GetAttr(pair, mark);
    const int is_set = value == Py_True;
    if (value == NULL) PyErr_Clear();
    Py_XDECREF(value);
    return is_set;
}
