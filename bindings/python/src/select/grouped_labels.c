/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* grouped_labels.c - see grouped_labels.h. */
#include "select/grouped_labels.h"

#include <stdlib.h>

#include "common/callbacks.h"
#include "select/statistics.h"

static int is_given(const PyObject *argument) { return argument != NULL && argument != Py_None && argument != Py_Ellipsis; }

/* Returns None, a float, or a new list of floats, which the caller cannot change later. */
static PyObject *copy_of_quantiles(PyObject *given) {
    if (given == NULL || PyFloat_CheckExact(given)) return Py_NewRef(given == NULL ? Py_None : given);
    double *q = NULL;
    int64_t count;
    PyObject *copy = NULL;
    if (st_py_read_quantiles(given, &q, &count) == 0) copy = count < 0 ? PyFloat_FromDouble(*q) : PyList_New((Py_ssize_t)count);
    for (Py_ssize_t i = 0; copy != NULL && i < count; i++) {
        PyObject *item = PyFloat_FromDouble(q[i]);
        if (item == NULL || PyList_SetItem(copy, i, item) < 0) Py_CLEAR(copy);
    }
    free(q);
    return copy;
}

PyObject *st_py_with_labels(const st_py_state *state, PyObject *result, st_py_labels labels) {
    if (result == NULL || !is_given(labels.by)) return result;
    PyObject *is_ranks = labels.is_ranks ? Py_True : Py_False, *q = copy_of_quantiles(labels.q), *labeled = NULL;
    PyObject *axis = is_given(labels.dim) ? labels.dim : Py_None;
    if (is_given(labels.axis)) axis = labels.axis;
    if (q != NULL && Py_TYPE(labels.x) == state->numpy.type && Py_TYPE(labels.by) == state->numpy.type) { /* which have no labels to read */
        PyObject *fields = PyTuple_Pack(5, is_ranks, q, axis, Py_None, Py_None);
        if (fields != NULL && PyObject_SetAttrString(result, "_st_labels", fields) == 0) labeled = Py_NewRef(result);
        Py_XDECREF(fields);
    } else if (q != NULL) {
        labeled =
            st_py_forward("spiraltorch._results.labels", "attach", (PyObject *[]){result, is_ranks, q, axis, labels.x, labels.by}, 6, NULL);
    }
    Py_XDECREF(q);
    Py_DECREF(result);
    return labeled;
}
