/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* adapter.c - see adapter.h. */
#include "arrays/adapter.h"

#include "arrays/arrow.h"
#include "arrays/layout.h"
#include "arrays/numpy_arrays.h"
#include "arrays/table_reader.h"
#include "common/callbacks.h"

static const char entry[] = "spiraltorch._inputs.entry";

/* The cache keeps its types alive, so it is emptied when a program has created this many. */
enum { MAX_ROUTES = 256 };

/*
 * Returns how objects of this type are read, as a new reference to the cached result of entry.route. True: C reads it. None: C reads it if
 * it is a buffer or on a GPU. False: Python must read it. A function: its view. A tuple: the two views of a data frame.
 */
static PyObject *route_of(st_py_state *state, PyObject *object) {
    PyObject *type = (PyObject *)Py_TYPE(object);
    if (state->routes == NULL && (state->routes = PyDict_New()) == NULL) return NULL;

    PyObject *route = PyDict_GetItemWithError(state->routes, type);
    if (route != NULL || PyErr_Occurred()) return Py_XNewRef(route);

    route = st_py_forward(entry, "route", &type, 1, NULL);
    if (PyDict_Size(state->routes) >= MAX_ROUTES) PyDict_Clear(state->routes);
    if (route != NULL && PyDict_SetItem(state->routes, type, route) < 0) Py_CLEAR(route);
    return route;
}

static int has_times(PyObject *array) { return st_py_is_time_kind(st_py_ndarray_of(array).kind); }

/* Like st_py_is_plain. If it returns 0, *view is a new reference to the type's view, or NULL. */
static int classify(st_py_state *state, PyObject *object, PyObject **view) {
    *view = NULL;
    if (object == NULL || object == Py_None) return 1;

    /* An exact ndarray, the most common input, needs no lookup. */
    const int is_numpy = st_py_numpy_is_array(state, object);
    if (is_numpy && Py_TYPE(object) == state->numpy.type) return !has_times(object);

    PyObject *route = route_of(state, object);
    if (route == NULL) return -1;

    /* Any other route is a view, or the pair of views of a data frame. */
    if (route != Py_True && route != Py_False && route != Py_None) {
        *view = Py_NewRef(PyTuple_Check(route) ? PyTuple_GetItem(route, 0) : route);
        Py_DECREF(route);
        return 0;
    }

    int is_plain = route == Py_True;
    if (route == Py_None)
        is_plain = PyObject_CheckBuffer(object) || PyObject_HasAttr(object, ST_PY_INTERNED(state, __cuda_array_interface__));
    Py_DECREF(route);
    return is_plain && !(is_numpy && has_times(object));
}

int st_py_is_plain(st_py_state *state, PyObject *object) {
    PyObject *view;
    const int is_plain = classify(state, object, &view);
    Py_XDECREF(view);
    return is_plain;
}

int st_py_are_plain(st_py_state *state, PyObject *items) {
    if (!PyList_Check(items) && !PyTuple_Check(items)) return 0;

    const Py_ssize_t count = PySequence_Size(items);
    int is_plain = count < 0 ? -1 : 1;
    for (Py_ssize_t i = 0; i < count && is_plain == 1; i++) {
        PyObject *item = PySequence_GetItem(items, i);
        is_plain = item == NULL ? -1 : st_py_is_plain(state, item);
        Py_XDECREF(item);
    }
    return is_plain;
}

/* Imports an array that the reader or the adapter made, and takes it over. It may be NULL with an exception. Returns 1 or -1. */
static int import_converted(st_py_state *state, PyObject *converted, const char *name, int takes_times, st_py_array *array) {
    if (converted == NULL) return -1;

    const int found =
        takes_times ? st_py_import_with_times(state, converted, name, array) : st_py_plain_import(state, converted, name, 0, array);
    if (found == 0) st_py_refuse_object(name, converted);

    if (found == 1 && array->view == NULL)
        array->view = converted;
    else
        Py_XDECREF(converted);
    return found == 1 ? 1 : -1;
}

static int convert(st_py_state *state, PyObject *object, const char *name, st_py_array *array) {
    PyObject *converted = st_py_call_with(entry, "as_array", "(Os)", object, name);
    return import_converted(state, converted, name, 0, array);
}

PyObject *st_py_storage_of(st_py_state *state, PyObject *object) {
    PyObject *view;
    if (classify(state, object, &view) < 0) return NULL;

    if (view == NULL) return Py_NewRef(Py_TYPE(object) == state->numpy.type ? object : Py_None);

    PyObject *storage = PyObject_CallFunctionObjArgs(view, object, NULL);
    Py_DECREF(view);
    return storage;
}

int st_py_has_view(st_py_state *state, PyObject *object) {
    PyObject *view;
    if (classify(state, object, &view) < 0) return -1;
    const int has_view = view != NULL;
    Py_XDECREF(view);
    return has_view;
}

int st_py_is_frame(st_py_state *state, PyObject *object) {
    if (Py_TYPE(object) == state->numpy.type) return 0;
    PyObject *route = route_of(state, object);
    const int is_frame = route == NULL ? -1 : PyTuple_Check(route);
    Py_XDECREF(route);
    return is_frame;
}

PyObject *st_py_columns_of(st_py_state *state, PyObject *frame) {
    PyObject *route = route_of(state, frame);
    if (route == NULL) return NULL;
    PyObject *columns = PyTuple_Check(route) ? PyObject_CallFunctionObjArgs(PyTuple_GetItem(route, 1), frame, NULL) : Py_NewRef(Py_None);
    Py_DECREF(route);
    return columns;
}

static PyObject *read_object(st_py_state *state, PyObject *object, const char *name, st_py_reading how) {
    PyObject *storage = st_py_storage_of(state, object);
    if (storage == NULL) return NULL;

    /* The storage of a data frame is a list of columns, which must not be taken for a nested list of rows. */
    const int has_columns = PyList_Check(storage) && storage != object ? st_py_is_frame(state, object) : 0;
    PyObject *values = NULL;
    if (has_columns >= 0) values = has_columns ? st_py_join_columns(state, storage) : st_py_read_storage(state, storage, name, how);
    if (values == storage && values != object && values != Py_None) st_trace_note_path("reader/container");

    Py_DECREF(storage);
    return values;
}

/*
 * Opens a CPU tensor in place. Returns 1, -1, or 0 to leave it to Python, which converts the tensor or raises a better error. bfloat16 is
 * always left to Python, which computes it as float32.
 */
static int open_tensor(st_py_state *state, PyObject *tensor, const char *name, st_py_array *array) {
    const int found = st_py_is_gpu_tensor(state, tensor) ? 0 : st_py_plain_import(state, tensor, name, 0, array);
    if (found == 1 && array->dtype != ST_BF16) return 1;

    /* KeyboardInterrupt and SystemExit must propagate. */
    if (found < 0 && !PyErr_ExceptionMatches(PyExc_Exception)) return -1;
    PyErr_Clear();
    st_py_array_release(array);
    return 0;
}

int st_py_common_open(st_py_state *state, PyObject *object, const char *name, st_py_reading how, st_py_array *array) {
    st_py_array_start(object, array);
    const int is_tensor = Py_TYPE(object) == state->torch.type || Py_TYPE(object) == state->tensor;
    if (is_tensor && how.takes_tensors) return open_tensor(state, object, name, array);

    PyObject *values = read_object(state, object, name, how);
    if (values != Py_None) return import_converted(state, values, name, how.takes_times, array);
    Py_DECREF(values);
    return 0;
}

int st_py_forget_error_if(PyObject *error, const char *predicate, PyObject *object) {
    PyObject *type, *value, *trace;
    if (!PyErr_ExceptionMatches(error)) return 0;

    PyErr_Fetch(&type, &value, &trace);
    PyObject *answer = st_py_forward("spiraltorch._inputs.kinds", predicate, &object, 1, NULL);
    const int holds = answer == Py_True;
    Py_XDECREF(answer);

    PyErr_Restore(type, value, trace);
    if (holds) PyErr_Clear();
    return holds;
}

/* Imports a host copy of an array that is sharded over several devices. The results are still arrays of the original's library. */
static int open_sharded(st_py_state *state, PyObject *object, const char *name, st_py_reading how, st_py_array *array) {
    if (how.keeps_shards) return 0;
    if (import_converted(state, PyObject_CallMethod(object, "__array__", NULL), name, 0, array) < 0) return -1;

    array->object = object;
    array->library = ST_PY_DLPACK;
    return 1;
}

int st_py_input_open(st_py_state *state, PyObject *object, const char *name, st_py_reading how, st_py_array *array) {
    const int is_plain = st_py_is_plain(state, object);
    st_py_array_start(object, array);
    if (is_plain != 1) return is_plain < 0 ? -1 : st_py_common_open(state, object, name, how, array);

    /* Exporting a JAX array that is sharded over several devices raises BufferError. */
    const int found = st_py_plain_import(state, object, name, 0, array);
    if (found < 0 && st_py_forget_error_if(PyExc_BufferError, "is_sharded", object)) return open_sharded(state, object, name, how, array);
    return found != 0 ? found : convert(state, object, name, array); /* by __array__, if DLPack has failed */
}

int st_py_array_import(st_py_state *state, PyObject *object, const char *name, int writable, st_py_array *array) {
    int found =
        writable ? st_py_plain_import(state, object, name, 1, array) : st_py_input_open(state, object, name, (st_py_reading){0}, array);
    if (found == 0) found = writable ? st_py_refuse_object(name, object) : convert(state, object, name, array);
    return found == 1 ? 0 : -1;
}

PyObject *st_py_hand_over(const char *function, PyObject *arguments, PyObject *words) {
    return st_py_call_with(entry, "call", "(sOO)", function, arguments, words != NULL ? words : Py_None);
}

PyObject *st_py_hand_over_vector(const char *function, PyObject *const *arguments, Py_ssize_t count, PyObject *keywords) {
    PyObject *positional, *words;
    if (st_py_unpack_vector(arguments, count, keywords, &positional, &words) < 0) return NULL;
    PyObject *result = st_py_hand_over(function, positional, words);
    Py_DECREF(words);
    Py_DECREF(positional);
    return result;
}

/* ---- what the adapter calls ---------------------------------------------------------------------------------------------- */

static PyObject *is_plain(PyObject *module, PyObject *object) {
    const int answer = st_py_is_plain(st_py_state_of(module), object);
    return answer < 0 ? NULL : PyBool_FromLong(answer);
}

/* read_values(x, keeps_integers, max_copied) */
static PyObject *read_values(PyObject *module, PyObject *arguments) {
    PyObject *given;
    st_py_reading how = {.takes_times = 1};
    st_py_array x;
    long long max_copied = 0;
    if (!PyArg_ParseTuple(arguments, "O|pL:read_values", &given, &how.keeps_integers, &max_copied)) return NULL;

    how.max_copied = max_copied;
    const int found = st_py_common_open(st_py_state_of(module), given, "x", how, &x);
    if (found <= 0) return found < 0 ? NULL : Py_NewRef(Py_None);

    PyObject *values = Py_NewRef(x.object);
    st_py_array_release(&x);
    return values;
}

static PyObject *as_numpy(PyObject *module, PyObject *arguments) {
    PyObject *given;
    const char *name = "x";
    st_py_array x;
    if (!PyArg_ParseTuple(arguments, "O|s:as_numpy", &given, &name) || st_py_array_import(st_py_state_of(module), given, name, 0, &x) < 0)
        return NULL;

    PyObject *found = st_py_call_with("numpy", "asarray", "(O)", x.object);
    st_py_array_release(&x);
    return found;
}

static PyObject *array_like(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *model, *given, *result = NULL;
    st_py_array like, from;
    if (!PyArg_ParseTuple(arguments, "OO:array_like", &model, &given) || st_py_array_import(state, model, "x", 0, &like) < 0) return NULL;

    if (st_py_array_import(state, given, "result", 0, &from) == 0) {
        int64_t strides[ST_PY_MOST_DIMS];
        char *data;
        PyObject *made = st_py_array_make(state, &like, from.dtype, from.dims, from.shape, &data);

        st_py_packed_strides(from.dims, from.shape, strides);
        if (made != NULL && st_py_array_elements(&from, "result") > 0)
            st_py_copy(from.dims, from.shape, st_dtype_size(from.dtype), from.data, from.strides, data, strides);
        if (made != NULL) result = st_py_array_finish(state, &like, made, from.dims);
        st_py_array_release(&from);
    }

    st_py_array_release(&like);
    return result;
}

int st_py_add_adapter_functions(PyObject *module) {
    static PyMethodDef functions[] = {
        {"is_plain", is_plain, METH_O, "Return whether the engine reads an object without the input adapter."},
        {"as_numpy", as_numpy, METH_VARARGS, "Return what a call would rank as a NumPy array, given an object and its argument's name."},
        {"array_like", array_like, METH_VARARGS, "Return a copy of the second array in the library of the first."},
        {"arrow_import", st_py_arrow_import, METH_VARARGS, "Return the owner and the chunks of an Arrow array or stream."},
        {"arrow_bytes", st_py_arrow_bytes, METH_VARARGS, "Return a view of a part of an imported Arrow buffer."},
        {"read_values", read_values, METH_VARARGS, "Return a common container as a NumPy array in native byte order, and otherwise None."},
        {"packed", st_py_packed, METH_O, "Return a copy of an array in C order."},
        {"filled", st_py_filled, METH_VARARGS, "Return a copy of an array with NaN, NaT or the given bits in place of masked elements."},
        {NULL, NULL, 0, NULL}};
    return PyModule_AddFunctions(module, functions);
}
