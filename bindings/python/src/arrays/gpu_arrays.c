/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_arrays.c - see gpu_arrays.h. */
#include "arrays/gpu_arrays.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "arrays/dlpack.h"
#include "arrays/lengths.h"
#include "common/arguments.h"
#include "common/callbacks.h"

enum { SHAPE_FIELD = 5, MEMORY_FIELD = 7 }; /* of a view */

int st_py_read_integers(PyObject *tuple, const char *name, int64_t *numbers) {
    for (Py_ssize_t i = 0; i < PyTuple_Size(tuple); i++)
        if (st_py_read_integer(PyTuple_GetItem(tuple, i), name, &numbers[i]) < 0) return -1;
    return 0;
}

/* Calls a function of the Python side. The arguments are taken over, and may be NULL with an exception. */
static PyObject *ask(const char *function, PyObject *arguments) {
    PyObject *answer = arguments == NULL ? NULL : st_py_call_in("spiraltorch._gpu.views", function, arguments, NULL);
    Py_XDECREF(arguments);
    return answer;
}

static PyObject *view_or_tensor(const st_py_array *array) { return array->held != NULL ? array->held : array->object; }

/* Takes over a view, which may be NULL with an exception. name NULL: its shape and strides are not read. */
static int read_view(PyObject *view, const char *name, st_py_array *array) {
    PyObject *object, *shape, *strides, *unused;
    const char *device, *dtype;
    unsigned long long address, stream;
    int failed = view == NULL || !PyArg_ParseTuple(view, "OKsKsO!O!OOO", &object, &address, &device, &stream, &dtype, &PyTuple_Type, &shape,
                                                   &PyTuple_Type, &strides, &unused, &unused, &unused);
    if (!failed && name != NULL && (PyTuple_Size(shape) > ST_PY_MOST_DIMS || PyTuple_Size(strides) != PyTuple_Size(shape))) {
        PyErr_Format(PyExc_ValueError, "%s: has %zd axes and %zd strides; at most %d are ranked", name, PyTuple_Size(shape),
                     PyTuple_Size(strides), ST_PY_MOST_DIMS);
        failed = 1;
    }
    if (!failed) {
        st_py_array_start(object, array);
        array->held = view;
        array->is_on_gpu = 1;
        array->library = ST_PY_DLPACK;
        array->data = (char *)(uintptr_t)address;
        array->dtype = st_dtype_from_name(dtype);
        array->dims = (int32_t)PyTuple_Size(shape);
        array->stream = (void *)(uintptr_t)stream;
        array->gpu_type = device[0] == 'c' ? ST_DL_CUDA : ST_DL_ROCM;
        array->gpu_number = (int32_t)strtol(device + strcspn(device, "-0123456789"), NULL, 10);
        failed = name != NULL && (st_py_read_integers(shape, name, array->shape) < 0 ||
                                  st_py_read_integers(strides, name, array->strides) < 0 || st_py_array_check(array, name) < 0);
    }
    if (!failed) return 0;
    array->held = NULL;
    Py_XDECREF(view);
    return -1;
}

typedef struct input {
    PyObject *object;
    const char *name;
} input;

static PyObject *view_of_input(const void *argument) {
    const input *given = argument;
    return ask("_read_input", Py_BuildValue("(Os)", given->object, given->name));
}

int st_py_gpu_open_refused(PyObject *object, const char *name, st_py_array *array) {
    PyObject *view = st_py_answer_on_gpu(view_of_input, &(input){object, name});
    if (view == NULL || PyTuple_Size(PyTuple_GetItem(view, SHAPE_FIELD)) <= ST_PY_MOST_DIMS)
        return read_view(view, name, array) < 0 ? -1 : 1;
    Py_DECREF(view);
    return 0;
}

/* Whether both are plain tensors on one GPU, and so have one stream. */
static int open_beside_tensor(st_py_state *state, const st_py_array *like, PyObject *given, st_py_array *array) {
    return like->held == NULL && st_py_torch_open_on_gpu(state, given, array) && array->gpu_number == like->gpu_number;
}

int st_py_gpu_open_output(st_py_state *state, const st_py_array *like, PyObject *given, const char *name, st_py_array *array) {
    if (open_beside_tensor(state, like, given, array)) return 0;
    return read_view(ask("_read_output", Py_BuildValue("(OOs)", view_or_tensor(like), given, name)), name, array);
}

int st_py_gpu_open_part(st_py_state *state, const st_py_array *like, PyObject *given, const char *name, st_py_array *array) {
    if (open_beside_tensor(state, like, given, array)) return 0;
    return read_view(ask("_read_part", Py_BuildValue("(OOs)", view_or_tensor(like), given, name)), name, array);
}

static int upload_lengths(st_py_state *state, const st_py_array *like, PyObject *list, int64_t rows, int64_t cols, st_py_array *array) {
    const st_py_rows flat = {.cols = cols, .dims = 1, .shape = {rows}};
    int64_t *lengths = NULL;
    int status = st_py_lengths_read(state, list, &flat, &lengths);
    for (int64_t i = 0; i < rows && status == 0; i++) { /* narrowed in place, which saves the GPU a launch */
        const uint32_t length = (uint32_t)lengths[i];
        memcpy((char *)lengths + i * (int64_t)sizeof length, &length, sizeof length);
    }
    if (status == 0) status = st_py_gpu_make(state, like, (st_py_gpu_order){ST_I32, 1, &rows, .data = lengths}, array);
    free(lengths);
    return status;
}

static int has_lengths_dtype(const st_py_array *array) { return array->dtype >= ST_I32 && array->dtype <= ST_U64; }

int st_py_gpu_open_lengths(st_py_state *state, const st_py_array *like, PyObject *given, int64_t rows, int64_t cols, st_py_array *array) {
    if (!open_beside_tensor(state, like, given, array) || !has_lengths_dtype(array)) {
        PyObject *found = ask("_read_lengths", PyTuple_Pack(2, view_or_tensor(like), given));
        const int is_on_host = found != NULL && PyList_Check(found);
        const int status = is_on_host ? upload_lengths(state, like, found, rows, cols, array) : read_view(found, "lengths", array);
        if (is_on_host) Py_DECREF(found);
        if (status < 0) return -1;
    }
    if (!has_lengths_dtype(array))
        PyErr_Format(PyExc_TypeError, "lengths: has dtype %s; on a device, give int32 or int64", st_py_dtype_name(array->dtype));
    else if (st_py_array_elements(array, "lengths") != rows)
        PyErr_Format(PyExc_ValueError, "lengths: expected one for each row, %lld in all", (long long)rows);
    else
        return 0;
    st_py_array_release(array);
    return -1;
}

int st_py_gpu_make(const st_py_state *state, const st_py_array *like, st_py_gpu_order order, st_py_array *array) {
    const int is_flat = order.dims > ST_PY_MOST_DIMS, is_made_here = like->held == NULL && order.data == NULL && !is_flat;
    int64_t elements = 1;
    for (int32_t i = 0; i < order.dims; i++) elements *= order.shape[i];
    if (is_made_here) {
        *array = *like;
    } else {
        PyObject *arguments =
            Py_BuildValue("(ONsy#i)", view_or_tensor(like), st_py_shape_tuple(order.dims, order.shape), st_py_dtype_name(order.dtype),
                          order.data, (Py_ssize_t)(elements * st_dtype_size(order.dtype)), order.is_result);
        if (read_view(ask("_make", arguments), NULL, array) < 0) return -1;
    }
    array->dtype = order.dtype;
    array->dims = is_flat ? 1 : order.dims;
    memcpy(array->shape, is_flat ? &elements : order.shape, (size_t)array->dims * sizeof elements);
    st_py_packed_strides(array->dims, array->shape, array->strides);
    if (is_made_here) array->object = array->view = st_py_torch_make_on_gpu(state, order.is_result, array);
    return array->object == NULL ? -1 : 0;
}

int st_py_gpu_retain(const st_py_array *like, const st_py_array *const *arrays, int count) {
    PyObject *type, *value, *trace;
    int views = 0;
    for (int i = 0; i < count; i++) views += arrays[i] != NULL && arrays[i]->held != NULL;
    if (views == 0) return 0; /* PyTorch's allocator follows the stream by itself */
    PyErr_Fetch(&type, &value, &trace);
    PyObject *arguments = PyTuple_New(views + 1);
    if (arguments != NULL) PyTuple_SetItem(arguments, 0, Py_NewRef(view_or_tensor(like)));
    for (int i = 0; i < count && arguments != NULL; i++)
        if (arrays[i] != NULL && arrays[i]->held != NULL) PyTuple_SetItem(arguments, views--, Py_NewRef(arrays[i]->held));
    Py_XDECREF(ask("_retain", arguments));
    if (type != NULL) PyErr_Restore(type, value, trace);
    return PyErr_Occurred() ? -1 : 0;
}

st_status st_py_gpu_place(st_context *engine, const char *device, const st_py_array *array, st_memory_place *place, st_memory **wrapped) {
    PyObject *own = array->held == NULL ? Py_None : PyTuple_GetItem(array->held, MEMORY_FIELD);
    if (own != Py_None) { /* unlike wrapped memory, a graph keeps the engine's own alive */
        *place = (st_memory_place){PyCapsule_GetPointer(own, ST_PY_GPU_MEMORY), 0};
        return ST_OK;
    }

    uintptr_t first, last;
    st_py_array_extent(array, &first, &last);
    const st_status status = first == last ? ST_OK : st_gpu_wrap_unchecked(engine, device, (void *)first, last - first, wrapped);
    *place = (st_memory_place){*wrapped, (uintptr_t)array->data - first};
    return status;
}

int st_py_join_axes(int32_t dims, const int64_t *shape, const int64_t *strides, int64_t *count, int64_t *stride) {
    int is_regular = 1;
    *count = 1;
    for (int32_t axis = dims; axis-- > 0;) {
        if (shape[axis] == 1) continue;
        if (*count == 1) *stride = strides[axis];
        is_regular = is_regular && strides[axis] == *stride * *count;
        *count *= shape[axis];
    }
    return is_regular;
}

st_py_gpu_id st_py_gpu_id_of(const st_py_array *array) {
    st_py_gpu_id id = {{0}};
    snprintf(id.text, sizeof id.text, "%s:%u", array->gpu_type == ST_DL_CUDA ? "cuda" : "hip", (unsigned)array->gpu_number);
    return id;
}

int st_py_gpu_check_device(const st_py_array *x, const char *device) {
    if (device == NULL || strcmp(device, "auto") == 0) return 0;
    const st_py_gpu_id id = st_py_gpu_id_of(x);
    const size_t length = strlen(device);
    if (strncmp(id.text, device, length) == 0 && (id.text[length] == '\0' || strcmp(id.text + length, ":0") == 0)) return 0;
    PyErr_Format(PyExc_ValueError, "device: x is on %s, and is ranked there; leave it out", id.text);
    return -1;
}
