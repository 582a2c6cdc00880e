/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* table_defaults.c - see table_defaults.h. */
#include "select/table_defaults.h"

#include "arrays/arrays.h"
#include "common/callbacks.h"

static const char home[] = "spiraltorch._inputs.table_defaults";

enum { METHOD = ST_PY_MIDDLE + 1, IS_LIST, MAY_BE_FRAME }; /* the fields of defaults_of that follow `nan` for each use */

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

/* Whether x has the defaults of arrays, by a test that needs no look-up. */
static int is_plain(const st_py_state *state, PyObject *x) {
    return Py_TYPE(x) == state->numpy.type || PyFloat_CheckExact(x) || PyLong_CheckExact(x);
}

/*
 * Returns a field of defaults_of, borrowed, or NULL with an exception. A list has the default of its items if they agree, and otherwise
 * that of arrays. There is only one other. `depth` ends the descent into a list that contains itself.
 */
static PyObject *find_default(st_py_state *state, PyObject *x, int field, int depth) {
    PyObject *defaults = defaults_of(state, x);
    if (defaults == NULL) return NULL;
    PyObject *const own = PyTuple_GetItem(defaults, field), *found = own;
    if (PyTuple_GetItem(defaults, IS_LIST) != Py_True || depth > ST_PY_MOST_DIMS) return own;

    const Py_ssize_t count = PySequence_Size(x);
    for (Py_ssize_t i = 0; i < count; i++) {
        PyObject *item = PySequence_GetItem(x, i);
        if (item == NULL) return NULL;
        found = is_plain(state, item) ? own : find_default(state, item, field, depth + 1);
        Py_DECREF(item);
        if (found == NULL || PyUnicode_Compare(found, own) == 0) return found;
    }
    return count < 0 ? NULL : found;
}

static PyObject *apply(st_py_state *state, PyObject *x, st_py_use use, int lacks_dim, PyObject **nan) {
    if (*nan == NULL && (*nan = find_default(state, x, (int)use, 0)) == NULL) return NULL;
    if (!lacks_dim) return Py_NewRef(x);

    PyObject *defaults = defaults_of(state, x);
    const int needs_check = defaults == NULL ? -1 : may_be_frame(x, PyTuple_GetItem(defaults, MAY_BE_FRAME));
    if (needs_check <= 0) return needs_check < 0 ? NULL : Py_NewRef(x);
    return st_py_call_with(home, "checked_frame", "(Oi)", x, (int)use);
}

PyObject *st_py_apply_defaults(st_py_state *state, PyObject *x, st_py_use use, int lacks_dim, PyObject **nan) {
    const int is_array = Py_TYPE(x) == state->numpy.type || Py_TYPE(x) == state->torch.type || Py_TYPE(x) == state->tensor;
    if (*nan == Py_None) *nan = NULL;
    return is_array || (*nan != NULL && !lacks_dim) ? Py_NewRef(x) : apply(state, x, use, lacks_dim, nan);
}

int st_py_median_method(st_py_state *state, PyObject *x, PyObject **method) {
    *method = NULL;
    if (is_plain(state, x)) return 0;
    PyObject *found = find_default(state, x, METHOD, 0);
    if (found != NULL && PyUnicode_CompareWithASCIIString(found, "linear") != 0) *method = found;
    return found == NULL ? -1 : 0;
}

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
