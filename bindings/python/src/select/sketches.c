/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * sketches.c - see sketches.h. A sketch is used only under the GIL, so it needs no lock. A long array is added to a temporary sketch with
 * the GIL released, and then merged. So threads can add in parallel, and Ctrl-C leaves no partial update.
 */
#include "select/sketches.h"

#include <stdlib.h>

#include "arrays/layout.h"
#include "common/arguments.h"
#include "common/handles.h"
#include "select/statistics.h"

/* Elements that are counted under the GIL at most, in 0.1 ms; and those between two looks at signals, in 30 ms. */
enum { FEW = 1 << 15, STRETCH = 1 << 23 };

static const char type[] = "spiraltorch._engine.sketch";

typedef st_status add_function(st_sketch *sketch, st_dtype dtype, const void *elements, int64_t count, int64_t stride);

static void close_sketch(void *sketch) { st_sketch_close(sketch); }

static PyObject *handle_of(PyObject *module, st_status status, st_sketch *sketch) {
    return status == ST_OK ? st_py_handle_new(type, sketch, close_sketch, NULL) : st_py_raise(st_py_state_of(module), status);
}

static PyObject *none_if_ok(st_py_state *state, st_status status) {
    return status == ST_OK ? Py_NewRef(Py_None) : st_py_raise(state, status);
}

static PyObject *open_sketch(PyObject *module, PyObject *given) {
    st_sketch *sketch;
    double error;
    if (st_py_read_number(given, "error", &error) < 0) return NULL;
    const st_status status = st_sketch_open(NULL, error, &sketch);
    return handle_of(module, status, sketch);
}

static PyObject *add_many(st_py_state *state, st_sketch *sketch, add_function *add_elements, const st_py_array *array,
                          const st_py_rows *row) {
    st_sketch_info info = {.struct_size = sizeof info};
    st_py_context *context = st_py_context_enter_here(state); /* for its threads */
    if (context == NULL) return NULL;
    st_sketch *part = NULL;
    st_status status = st_sketch_get_info(sketch, &info);
    int is_stopped = 0;
    if (status == ST_OK) status = st_sketch_open(st_py_context_engine(context), info.error, &part);
    for (int64_t done = 0; done < row->cols && status == ST_OK && !is_stopped; done += STRETCH) {
        const char *first = row->data + done * row->col_stride * st_dtype_size(array->dtype);
        const int64_t count = row->cols - done < STRETCH ? row->cols - done : STRETCH;
        PyThreadState *saved = PyEval_SaveThread();
        status = add_elements(part, array->dtype, first, count, row->col_stride);
        PyEval_RestoreThread(saved);
        is_stopped = status == ST_OK && (PyErr_CheckSignals() < 0 || st_py_array_check_same(state, array, "x") < 0);
    }
    if (status == ST_OK && !is_stopped) status = st_sketch_merge(sketch, part);
    st_sketch_close(part);
    PyObject *result = is_stopped ? NULL : none_if_ok(state, status);
    if (st_py_context_leave(context) < 0) Py_CLEAR(result);
    return result;
}

static PyObject *add(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *handle, *x, *result;
    st_py_array array;
    st_py_rows row = {.gathered = NULL};
    int omits_nan;
    if (!PyArg_ParseTuple(arguments, "OOp", &handle, &x, &omits_nan)) return NULL;
    add_function *add_elements = omits_nan ? st_sketch_add_omitting_nan : st_sketch_add;
    st_sketch *sketch = st_py_handle_object(handle, type);
    if (sketch == NULL) return NULL;
    if (PyFloat_Check(x) || PyLong_Check(x)) {
        double number;
        return st_py_read_number(x, "x", &number) < 0 ? NULL : none_if_ok(state, add_elements(sketch, ST_F64, &number, 1, 1));
    }
    if (st_py_array_import(state, x, "x", 0, &array) < 0) return NULL;
    const st_status status = st_py_rows_open(&array, ST_PY_FLAT, &row);
    if (status == ST_OK && row.cols > FEW)
        result = add_many(state, sketch, add_elements, &array, &row);
    else
        result = none_if_ok(state, status == ST_OK ? add_elements(sketch, array.dtype, row.data, row.cols, row.col_stride) : status);
    st_py_rows_close(&row);
    st_py_array_release(&array);
    return result;
}

static PyObject *merge(PyObject *module, PyObject *arguments) {
    PyObject *handle, *other_handle;
    if (!PyArg_ParseTuple(arguments, "OO", &handle, &other_handle)) return NULL;
    st_sketch *sketch = st_py_handle_object(handle, type);
    const st_sketch *other = sketch == NULL ? NULL : st_py_handle_object(other_handle, type);
    return other == NULL ? NULL : none_if_ok(st_py_state_of(module), st_sketch_merge(sketch, other));
}

/* A float for one quantile, an Array for a sequence. */
static PyObject *quantiles(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *handle, *wanted, *method_name, *nan_name, *result = NULL;
    int32_t method, nan;
    int64_t lead;
    double *q = NULL, one = 0;
    char *values = (char *)&one;
    if (!PyArg_ParseTuple(arguments, "OOOO", &handle, &wanted, &method_name, &nan_name)) return NULL;
    const st_sketch *sketch = st_py_handle_object(handle, type);
    if (sketch == NULL || st_py_read_method(method_name, &method) < 0 || st_py_read_nan_use(nan_name, &nan) < 0) return NULL;
    if (st_py_read_quantiles(wanted, &q, &lead) == 0 && (lead < 0 || (result = st_py_own_make(state, ST_F64, 1, &lead, &values)) != NULL)) {
        const st_status status = st_sketch_quantiles(sketch, method, nan, q, lead < 0 ? 1 : lead, (double *)(void *)values);
        if (status != ST_OK) {
            Py_XDECREF(result);
            result = st_py_raise(state, status);
        } else if (lead < 0) {
            result = PyFloat_FromDouble(one);
        }
    }
    free(q);
    return result;
}

static PyObject *describe_sketch(PyObject *module, PyObject *handle) {
    st_sketch_info info = {.struct_size = sizeof info};
    const st_sketch *sketch = st_py_handle_object(handle, type);
    if (sketch == NULL) return NULL;
    const st_status status = st_sketch_get_info(sketch, &info);
    return status == ST_OK ? Py_BuildValue("dL", info.error, (long long)info.count) : st_py_raise(st_py_state_of(module), status);
}

static PyObject *to_bytes(PyObject *module, PyObject *handle) {
    const st_sketch *sketch = st_py_handle_object(handle, type);
    int64_t size;
    if (sketch == NULL) return NULL;
    st_status status = st_sketch_to_bytes(sketch, NULL, 0, &size);
    if (status != ST_OK) return st_py_raise(st_py_state_of(module), status);
    PyObject *bytes = PyBytes_FromStringAndSize(NULL, (Py_ssize_t)size);
    if (bytes == NULL) return NULL;
    status = st_sketch_to_bytes(sketch, PyBytes_AsString(bytes), size, &size);
    if (status == ST_OK) return bytes;
    Py_DECREF(bytes);
    return st_py_raise(st_py_state_of(module), status);
}

static PyObject *from_bytes(PyObject *module, PyObject *data) {
    Py_buffer view;
    st_sketch *sketch;
    if (!PyObject_CheckBuffer(data)) return PyErr_Format(PyExc_TypeError, "data: is of %R; give the bytes of a sketch", Py_TYPE(data));
    if (PyObject_GetBuffer(data, &view, PyBUF_SIMPLE) < 0) return NULL;
    const st_status status = st_sketch_from_bytes(NULL, view.buf, view.len, &sketch);
    PyBuffer_Release(&view);
    return handle_of(module, status, sketch);
}

PyMethodDef st_py_sketch_functions[] = {
    {"sketch_open", open_sketch, METH_O, "A handle of an empty sketch with this relative error."},
    {"sketch_add", add, METH_VARARGS, "Counts a number, or all elements of an array. The third argument skips NaN."},
    {"sketch_merge", merge, METH_VARARGS, "Adds the counts of the second sketch to the first."},
    {"sketch_quantiles", quantiles, METH_VARARGS, "Return one or several quantiles, given a method and a NaN policy."},
    {"sketch_info", describe_sketch, METH_O, "The error, and the number of elements."},
    {"sketch_to_bytes", to_bytes, METH_O, "A sketch as bytes."},
    {"sketch_from_bytes", from_bytes, METH_O, "Deserialize a sketch, and return its handle."},
    {NULL, NULL, 0, NULL}};
