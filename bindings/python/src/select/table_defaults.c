/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* table_defaults.c - see table_defaults.h. */
#include "select/table_defaults.h"

#include "arrays/arrays.h"
#include "common/callbacks.h"

static const char home[] = "spiraltorch._inputs.table_defaults";

enum { METHOD = ST_PY_MIDDLE + 1, MAY_BE_FRAME }; /* the fields of defaults_of that follow `nan` for each use */

/* The cache keeps its types alive, so it is emptied when a program has created this many. */
enum { MAX_TYPES = 256 };

/* Returns the cached result of defaults_of, borrowed. Its strings are constants of that module, so they outlive the cache. */
static PyObject *defaults_of(st_py_state *state, PyObject *x) {
    PyObject *type = (PyObject *)Py_TYPE(x), *defaults = PyDict_GetItemWithError(state->table_kinds, type);
    if (defaults != NULL || PyErr_Occurred()) return defaults;
    if ((defaults = st_py_forward(home, "defaults_of", &type, 1, NULL)) == NULL) return NULL;
    if (PyDict_Size(state->table_kinds) >= MAX_TYPES) PyDict_Clear(state->table_kinds);
    const int failed = PyDict_SetItem(state->table_kinds, type, defaults) < 0;
    Py_DECREF(defaults);
    return failed ? NULL : defaults;
}

/* test is the last field of defaults_of. Returns 1 if x may be a frame, 0 if not, and -1 with an exception. */
static int may_be_frame(PyObject *x, PyObject *test) {
    if (PyBool_Check(test)) return test == Py_True;
    Py_INCREF(test); /* reading the attribute runs Python code, during which the cache may be emptied */
    PyObject *dtype = PyObject_GetAttr(x, PyTuple_GetItem(test, 0));
    const int has_structs = dtype == NULL ? -1 : (PyObject *)Py_TYPE(dtype) == PyTuple_GetItem(test, 1);
    Py_XDECREF(dtype);
    Py_DECREF(test);
    return has_structs;
}

static PyObject *apply(st_py_state *state, PyObject *x, st_py_use use, int lacks_dim, PyObject **nan) {
    PyObject *defaults = defaults_of(state, x);
    if (defaults == NULL) return NULL;
    if (*nan == NULL) *nan = PyTuple_GetItem(defaults, use);
    const int needs_check = lacks_dim ? may_be_frame(x, PyTuple_GetItem(defaults, MAY_BE_FRAME)) : 0;
    if (needs_check <= 0) return needs_check < 0 ? NULL : Py_NewRef(x);
    return st_py_call_with(home, "checked_frame", "(Oi)", x, (int)use);
}

PyObject *st_py_apply_defaults(st_py_state *state, PyObject *x, st_py_use use, int lacks_dim, PyObject **nan) {
    const int is_array = Py_TYPE(x) == state->numpy.type || Py_TYPE(x) == state->torch.type || Py_TYPE(x) == state->tensor;
    if (*nan == Py_None) *nan = NULL;
    return is_array || (*nan != NULL && !lacks_dim) ? Py_NewRef(x) : apply(state, x, use, lacks_dim, nan);
}

/* A list has the method of its items if they agree. `depth` ends the descent into a list that contains itself. */
static int find_method(st_py_state *state, PyObject *x, int depth, PyObject **method) {
    *method = NULL;
    if (Py_TYPE(x) == state->numpy.type || PyFloat_CheckExact(x) || PyLong_CheckExact(x) || depth > ST_PY_MOST_DIMS) return 0;
    PyObject *defaults = defaults_of(state, x);
    if (defaults == NULL) return -1;
    PyObject *own = PyTuple_GetItem(defaults, METHOD);
    if (own != Py_None) {
        if (PyUnicode_CompareWithASCIIString(own, "linear") != 0) *method = own;
        return 0;
    }
    const Py_ssize_t count = PySequence_Size(x);
    for (Py_ssize_t i = 0; i < count; i++) {
        PyObject *item = PySequence_GetItem(x, i);
        const int status = item == NULL ? -1 : find_method(state, item, depth + 1, method);
        Py_XDECREF(item);
        if (status < 0 || *method == NULL) return status;
    }
    return count < 0 ? -1 : 0;
}

int st_py_median_method(st_py_state *state, PyObject *x, PyObject **method) { return find_method(state, x, 0, method); }

static PyObject *apply_defaults(PyObject *module, PyObject *const *arguments, Py_ssize_t count) {
    enum { X, USE, LACKS_DIM, NAN_USE, COUNT };
    const long use = count == COUNT ? PyLong_AsLong(arguments[USE]) : -1;
    if (use < ST_PY_SELECTION || use > ST_PY_MIDDLE) return PyErr_Format(PyExc_TypeError, "expected x, use, lacks_dim and nan");
    PyObject *nan = arguments[NAN_USE] == Py_None ? NULL : arguments[NAN_USE];
    PyObject *x = apply(st_py_state_of(module), arguments[X], (st_py_use)use, arguments[LACKS_DIM] == Py_True, &nan);
    PyObject *result = x == NULL ? NULL : PyTuple_Pack(2, x, nan);
    Py_XDECREF(x);
    return result;
}

int st_py_add_table_defaults(PyObject *module) {
    static PyMethodDef functions[] = {{"apply_defaults", (PyCFunction)(void (*)(void))apply_defaults, METH_FASTCALL,
                                       "Return x, or its Input if that had to be read, and nan, or its default for x if it is None."},
                                      {NULL, NULL, 0, NULL}};
    st_py_state *state = st_py_state_of(module);
    return (state->table_kinds = PyDict_New()) == NULL ? -1 : PyModule_AddFunctions(module, functions);
}
