/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* table_defaults.c - see table_defaults.h. */
#include "select/table_defaults.h"

#include <math.h>
#include <string.h>

#include "arrays/numpy_arrays.h"
#include "common/callbacks.h"
#include "common/narrow.h"

static const char home[] = "spiraltorch._inputs.table_defaults";

enum { NO_TABLE, COLUMN, FRAME }; /* as in that module */

/* The cache keeps its types alive, so it is emptied when a program has created this many. */
enum { MAX_TYPES = 256 };

/* Returns the kind of an object, or -1. */
static int kind_of(st_py_state *state, PyObject *x) {
    if (Py_TYPE(x) == state->numpy.type || Py_TYPE(x) == state->torch.type || Py_TYPE(x) == state->tensor) return NO_TABLE;
    PyObject *type = (PyObject *)Py_TYPE(x), *kind = PyDict_GetItemWithError(state->table_kinds, type);
    if (kind != NULL) return (int)PyLong_AsLong(kind);
    if (PyErr_Occurred() || (kind = st_py_forward(home, "table_kind", &type, 1, NULL)) == NULL) return -1;
    if (PyDict_Size(state->table_kinds) >= MAX_TYPES) PyDict_Clear(state->table_kinds);
    const int number = PyDict_SetItem(state->table_kinds, type, kind) < 0 ? -1 : (int)PyLong_AsLong(kind);
    Py_DECREF(kind);
    return number;
}

int st_py_is_table_with_defaults(st_py_state *state, PyObject *x, st_py_left_out left_out) {
    const int kind = kind_of(state, x);
    if (kind <= NO_TABLE) return kind;
    return left_out.method || left_out.nan || (left_out.dim && kind == FRAME);
}

static int is_missing(const st_py_ndarray *array, const char *element) {
    if (array->kind == 'f') return isnan(st_py_load(array->dtype, element));

    int64_t ticks;
    memcpy(&ticks, element, sizeof ticks);
    return ticks == INT64_MIN; /* NaT */
}

/* Looks for NaN and NaT in a small result, since Python would take longer for that than the call has. Returns 1 for any other. */
static int may_have_nan(const st_py_state *state, PyObject *result) {
    enum { SMALL = 1024 };
    PyObject *values = PyTuple_Check(result) && PyTuple_Size(result) >= 2 ? PyTuple_GetItem(result, PyTuple_Size(result) - 2) : result;
    if (PyFloat_Check(values)) return isnan(PyFloat_AsDouble(values));
    if (Py_TYPE(values) != state->numpy.type) return 1;
    const st_py_ndarray array = st_py_ndarray_of(values);
    if (array.kind == 'i' || array.kind == 'u') return 0;
    const int may_be_missing = array.kind == 'f' || array.kind == 'm' || array.kind == 'M';
    if (!may_be_missing || array.dtype == 0 || array.is_swapped || array.dims < 1 || array.dims > 2) return 1;
    const Py_ssize_t rows = array.shape[0], cols = array.dims == 2 ? array.shape[1] : 1, col_step = array.steps[array.dims - 1];
    if (rows * cols > SMALL) return 1;
    for (Py_ssize_t row = 0; row < rows; row++)
        for (Py_ssize_t col = 0; col < cols; col++)
            if (is_missing(&array, array.data + row * array.steps[0] + col * col_step)) return 1;
    return 0;
}

/* As st_py_may_warn, once there is a result. */
static int may_warn_of_result(st_py_state *state, PyObject *x, PyObject *result, st_py_left_out left_out) {
    const int may_warn = st_py_may_warn(state, x, left_out);
    if (may_warn != 1 || !left_out.nan || may_have_nan(state, result)) return may_warn;
    left_out.nan = 0;
    return st_py_may_warn(state, x, left_out);
}

PyObject *st_py_warn_of_defaults(st_py_state *state, const char *function, PyObject *x, PyObject *result, st_py_left_out left_out) {
    enum { CALLER = 1 }; /* the level of its frame, since this function has none */
    const int may_warn = result == NULL ? 0 : may_warn_of_result(state, x, result, left_out);
    if (may_warn == 0) return result;
    PyObject *checked = NULL;
    if (may_warn == 1)
        checked = st_py_call_with(home, "warn_of_defaults", "(sOOiiii)", function, x, result, left_out.method, left_out.dim, left_out.nan,
                                  CALLER);
    Py_DECREF(result);
    return checked;
}

static PyObject *is_table(PyObject *module, PyObject *x) {
    const int kind = kind_of(st_py_state_of(module), x);
    return kind < 0 ? NULL : PyBool_FromLong(kind != NO_TABLE);
}

static PyObject *may_warn(PyObject *module, PyObject *arguments) {
    PyObject *x, *result;
    st_py_left_out left_out;
    if (!PyArg_ParseTuple(arguments, "OObbb:may_warn", &x, &result, &left_out.method, &left_out.dim, &left_out.nan)) return NULL;
    const int answer = may_warn_of_result(st_py_state_of(module), x, result, left_out);
    return answer < 0 ? NULL : PyBool_FromLong(answer);
}

int st_py_add_table_defaults(PyObject *module) {
    static PyMethodDef functions[] = {
        {"is_table", is_table, METH_O, "Return whether an object is a column or table of pandas, polars, Arrow or xarray."},
        {"may_warn", may_warn, METH_VARARGS, "Return False if warn_of_defaults would not warn of these arguments; it is faster."},
        {NULL, NULL, 0, NULL}};
    st_py_state *state = st_py_state_of(module);
    PyObject *defaults = PyImport_ImportModule(home);
    const int failed = defaults == NULL || (state->table_kinds = PyDict_New()) == NULL ||
                       (state->default_method = PyObject_GetAttrString(defaults, "LOWER")) == NULL ||
                       (state->default_dim = PyObject_GetAttrString(defaults, "ALL_AXES")) == NULL ||
                       (state->default_nan = PyObject_GetAttrString(defaults, "PROPAGATE")) == NULL;
    Py_XDECREF(defaults);
    return failed ? -1 : PyModule_AddFunctions(module, functions);
}
