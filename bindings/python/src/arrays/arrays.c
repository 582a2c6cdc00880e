/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* arrays.c - which kind of array an object is, what all kinds are checked for, and what comes back for each. */
#include "arrays/arrays.h"

#include <stdlib.h>
#include <string.h>

#include "arrays/layout.h"
#include "common/arguments.h"
#include "common/callbacks.h"
#include "common/failing.h"
#include "common/grad_mode.h"

void st_py_packed_strides(int32_t dims, const int64_t *shape, int64_t *strides) {
    int64_t stride = 1;
    for (int32_t i = dims - 1; i >= 0; i--) {
        strides[i] = stride;
        stride = (int64_t)((uint64_t)stride * (uint64_t)shape[i]); /* a shape that overflows is refused elsewhere */
    }
}

int st_py_is_packed(int32_t dims, const int64_t *shape, const int64_t *strides) {
    int64_t packed[ST_PY_MOST_DIMS];
    st_py_packed_strides(dims, shape, packed);
    for (int32_t i = 0; i < dims; i++)
        if (shape[i] > 1 && strides[i] != packed[i]) return 0;
    return 1;
}

int st_py_has_shape(const st_py_array *array, int32_t dims, const int64_t *shape) {
    return array->dims == dims && memcmp(array->shape, shape, (size_t)dims * sizeof *shape) == 0;
}

int64_t st_py_array_elements(const st_py_array *array, const char *name) {
    int64_t elements = 1;
    int is_empty = 0;
    for (int32_t i = 0; i < array->dims; i++) {
        const int64_t size = array->shape[i];
        if (size < 0) {
            PyErr_Format(PyExc_ValueError, "%s: has an axis of %lld elements", name, (long long)size);
            return -1;
        }
        is_empty = is_empty || size == 0;
        /* Axes of nothing count as one, because the others alone are counted as well. */
        if (__builtin_mul_overflow(elements, size > 0 ? size : 1, &elements) || elements >= (int64_t)1 << 59) {
            PyErr_Format(PyExc_ValueError, "%s: has a shape of too many elements", name);
            return -1;
        }
    }
    return is_empty ? 0 : elements;
}

void st_py_array_extent(const st_py_array *array, uintptr_t *first, uintptr_t *last) {
    const int64_t size = st_dtype_size(array->dtype);
    int64_t low = 0, high = 1;
    for (int32_t i = 0; i < array->dims; i++) {
        if (array->shape[i] == 0) {
            *first = *last = (uintptr_t)array->data;
            return;
        }
        const int64_t reach = (array->shape[i] - 1) * array->strides[i];
        if (reach < 0) low += reach;
        else high += reach;
    }
    *first = (uintptr_t)array->data + (uintptr_t)(low * size);
    *last = (uintptr_t)array->data + (uintptr_t)(high * size);
}

int st_py_refuse_dtype(const char *name, PyObject *dtype) {
    PyObject *text = PyObject_Str(dtype);
    const char *words = text == NULL ? NULL : PyUnicode_AsUTF8AndSize(text, NULL);
    if (words != NULL && (strncmp(words, "datetime64", 10) == 0 || strncmp(words, "timedelta64", 11) == 0))
        PyErr_Format(PyExc_TypeError,
                     "%s: elements of %U are not supported by this function; convert them to seconds, which turns NaT into "
                     "NaN: %s%s%s / np.timedelta64(1, 's')",
                     name, text, words[0] == 'd' ? "(" : "", name, words[0] == 'd' ? " - np.datetime64(0, 's'))" : "");
    else if (words != NULL)
        PyErr_Format(PyExc_TypeError,
                     "%s: elements of %U cannot be ranked; give float16, bfloat16, float32, float64, or an integer of 8 to 64 bits%s", name,
                     text, strstr(words, "bool") != NULL ? ": cast booleans to uint8" : "");
    Py_XDECREF(text);
    return -1;
}

/* Raises Error with a text that it takes over, which may be NULL with an exception. Returns -1. */
static int raise_text(const st_py_state *state, st_status status, PyObject *text) {
    const char *message = text == NULL ? NULL : PyUnicode_AsUTF8AndSize(text, NULL);
    if (message != NULL) st_py_raise_error(state, status, message, NULL);
    Py_XDECREF(text);
    return -1;
}

int st_py_refuse_device(const st_py_state *state, const char *name, const char *device, const char *fix) {
    PyObject *text = PyUnicode_FromFormat("%s: is on %s, where this call cannot run; device= selects where kernels run, and data is "
                                          "never copied implicitly: give a copy on the host, such as %s%s", name, device, name, fix);
    return raise_text(state, ST_E_DEVICE, text);
}

/* What every kind must fulfil: strides that stay in the address space, and elements where the processor can read them. */
int st_py_array_check(st_py_array *array, const char *name) {
    const int64_t size = st_dtype_size(array->dtype), elements = st_py_array_elements(array, name);
    int64_t span = 0;
    if (elements < 0) return -1;
    for (int32_t i = 0; i < array->dims; i++) {
        int64_t reach;
        if (elements == 0 || array->shape[i] == 1) {
            array->strides[i] = 0; /* leads nowhere, and may hold anything */
            continue;
        }
        if (array->strides[i] == INT64_MIN || __builtin_mul_overflow(array->shape[i] - 1, array->strides[i], &reach) ||
            __builtin_add_overflow(span, reach < 0 ? -reach : reach, &span) || span >= (int64_t)1 << 59) {
            PyErr_Format(PyExc_ValueError, "%s: has strides that leave the address space", name);
            return -1;
        }
    }
    if (elements > 0 && array->data == NULL) {
        PyErr_Format(PyExc_ValueError, "%s: has elements, but no memory", name);
        return -1;
    }
    if (elements > 0 && (uintptr_t)array->data % (uintptr_t)size != 0) {
        PyErr_Format(PyExc_ValueError, "%s: is not aligned to its elements of %lld bytes; give a copy of it", name, (long long)size);
        return -1;
    }
    return 0;
}

int st_py_array_align(st_py_array *array, const char *name, int writable, const Py_ssize_t *steps) {
    const int64_t size = st_dtype_size(array->dtype), elements = st_py_array_elements(array, name);
    int64_t from[ST_PY_MOST_DIMS], to[ST_PY_MOST_DIMS];
    if (elements <= 0) return elements < 0 ? -1 : 1;
    if (writable) {
        PyErr_Format(PyExc_ValueError, "%s: is not aligned to its elements of %lld bytes, and cannot be written to; give another array", name,
                     (long long)size);
        return -1;
    }
    array->copy = malloc((size_t)(elements * size));
    if (array->copy == NULL) return st_py_no_memory();
    st_py_packed_strides(array->dims, array->shape, array->strides);
    for (int32_t i = 0; i < array->dims; i++) {
        from[i] = steps[i];
        to[i] = array->strides[i] * size;
    }
    st_py_copy_bytes(array->dims, array->shape, size, array->data, from, array->copy, to);
    array->data = array->copy;
    return 1;
}

int st_py_refuse_object(const char *name, PyObject *object) {
    if (PyObject_HasAttrString((PyObject *)Py_TYPE(object), "sink_parquet")) { /* the lazy frames of polars and narwhals */
        PyErr_Format(PyExc_TypeError, "%s: is a lazy frame, which has no data yet; call its collect() first", name);
        return -1;
    }
    PyErr_Format(PyExc_TypeError, "%s: expected an array (of NumPy, torch or another library with DLPack, a buffer such as array.array, or "
                 "what NumPy can view), got %R", name, Py_TYPE(object));
    return -1;
}

/* One of our own tensors whose gradient would end here unseen. */
static int refuse_followed(st_py_state *state, PyObject *object, const char *name) {
    if (!st_py_is_tensor(state, object) || !st_py_records()) return 0;
    PyObject *wanted = PyObject_GetAttr(object, ST_PY_INTERNED(state, requires_grad));
    const int is_followed = wanted == NULL ? -1 : PyObject_IsTrue(wanted);
    Py_XDECREF(wanted);
    if (is_followed > 0)
        PyErr_Format(PyExc_ValueError, "%s: requires a gradient, which this function does not propagate; give %s.detach()", name, name);
    return is_followed == 0 ? 0 : -1;
}

/* Imports a CPU copy of one of our own tensors on a GPU, which counts as a fallback. Returns 1, or -1 with an exception. */
static int import_gpu_tensor(st_py_state *state, PyObject *object, const char *name, int writable, st_py_array *array) {
    if (writable) {
        PyObject *text = PyUnicode_FromFormat("%s: is on a GPU, but this function writes on the CPU; pass a CPU tensor", name);
        return raise_text(state, ST_E_DEVICE, text);
    }
    PyObject *copy = st_py_call_with(ST_PY_TENSOR_SELECTION, "_download", "(O)", object);
    const int found = copy == NULL ? -1 : st_py_dlpack_import(state, copy, name, 0, array); /* the capsule keeps the memory alive */
    if (found == 0) PyErr_Format(PyExc_TypeError, "%s: has a dtype that cannot be ranked", name);
    Py_XDECREF(copy);
    return found == 1 ? 1 : -1;
}

void st_py_array_start(PyObject *object, st_py_array *array) {
    array->object = object;
    array->view = array->held = NULL;
    array->copy = NULL;
    array->has_buffer = 0;
    array->is_on_gpu = 0;
    array->torch_view = ST_PY_UNSEEN;
}

int st_py_plain_import(st_py_state *state, PyObject *object, const char *name, int writable, st_py_array *array) {
    st_py_array_start(object, array);
    int found = refuse_followed(state, object, name);
    if (found == 0 && st_py_is_gpu_tensor(state, object)) found = import_gpu_tensor(state, object, name, writable, array);
    if (found == 0) found = st_py_numpy_import(state, object, name, writable, array);
    if (found == 0) found = st_py_torch_import(state, object, name, array);
    if (found == 0) found = st_py_dlpack_import(state, object, name, writable, array);
    if (found == 0) found = st_py_buffer_import(object, name, writable, array);
    if (found == 0) found = st_py_torch_refuse_stand_in(state, object, name, array);
    if (found == 0) found = st_py_cuda_refuse(state, object, name, array);
    if (found == 1 && st_py_array_check(array, name) == 0) return 1;
    st_py_array_release(array);
    return found == 0 ? 0 : -1;
}

void st_py_array_release(st_py_array *array) {
    if (array->has_buffer) PyBuffer_Release(&array->buffer);
    array->has_buffer = 0;
    free(array->copy);
    array->copy = NULL;
    Py_CLEAR(array->held);
    Py_CLEAR(array->view);
}

int st_py_array_check_same(const st_py_state *state, const st_py_array *array, const char *name) {
    if (array->copy != NULL) return 0;
    const int same = array->library == ST_PY_NUMPY ? st_py_numpy_is_same(array) : array->library == ST_PY_TORCH ? st_py_torch_is_same(state, array) : 1;
    if (same != 0) return same < 0 ? -1 : 0;
    PyObject *text = PyUnicode_FromFormat("%s: was changed while the call read its arguments", name);
    return raise_text(state, ST_E_STATE, text);
}

PyObject *st_py_array_make(st_py_state *state, const st_py_array *like, st_dtype dtype, int32_t dims, const int64_t *shape, char **data) {
    if (like->library == ST_PY_NUMPY) return st_py_numpy_make(state, like, dtype, dims, shape, data);
    if (like->library == ST_PY_TORCH) return st_py_torch_make(state, like, dtype, dims, shape, data);
    return st_py_own_make(state, dtype, dims, shape, data);
}

/* The module whose from_dlpack makes arrays like x: its array namespace, or the package of its type. NULL: none, or an exception. */
static PyObject *namespace_of(const st_py_state *state, PyObject *x) {
    PyObject *found = PyObject_CallMethodObjArgs(x, ST_PY_INTERNED(state, __array_namespace__), NULL);
    if (found != NULL || !PyErr_ExceptionMatches(PyExc_AttributeError)) return found;
    PyErr_Clear();
    PyObject *name = PyObject_GetAttr((PyObject *)Py_TYPE(x), ST_PY_INTERNED(state, __module__));
    const Py_ssize_t dot = name == NULL ? -1 : PyUnicode_FindChar(name, '.', 0, PyUnicode_GetLength(name), 1);
    PyObject *package = name == NULL ? NULL : PyUnicode_Substring(name, 0, dot < 0 ? PY_SSIZE_T_MAX : dot);
    if (package != NULL) found = PyImport_GetModule(package);
    Py_XDECREF(package);
    Py_XDECREF(name);
    return found;
}

static int is_named(PyObject *library, const char *wanted) {
    const char *name = PyModule_Check(library) ? PyModule_GetName(library) : "";
    return name != NULL && strcmp(name, wanted) == 0;
}

/* MLX's from_dlpack rounds doubles to floats, and says nothing. NULL without an exception: this is another library, or another dtype. */
static PyObject *as_doubles_of_mlx(PyObject *library, PyObject *made) {
    if (!is_named(library, "mlx.core")) return NULL;
    PyObject *own = PyObject_GetAttrString(made, "dtype");
    PyObject *doubles = own != NULL && PyUnicode_CompareWithASCIIString(own, "float64") == 0 ? PyObject_GetAttrString(library, "float64") : NULL;
    PyObject *given = doubles == NULL ? NULL : PyObject_CallMethod(library, "array", "OO", made, doubles);
    Py_XDECREF(doubles);
    Py_XDECREF(own);
    return given;
}

/* Where the library of x takes no DLPack, the array stays one of ours. */
static PyObject *hand_over(const st_py_state *state, PyObject *x, PyObject *made) {
    PyObject *library = namespace_of(state, x);
    const int is_jax = library != NULL && is_named(library, "jax.numpy");
    PyObject *doubles = library == NULL ? NULL : as_doubles_of_mlx(library, made);
    PyObject *take = library == NULL || doubles != NULL || PyErr_Occurred() ? NULL : PyObject_GetAttr(library, ST_PY_INTERNED(state, from_dlpack));
    Py_XDECREF(library);
    if (doubles != NULL) {
        Py_DECREF(made);
        return doubles;
    }
    if (take == NULL && (PyErr_Occurred() == NULL || PyErr_ExceptionMatches(PyExc_AttributeError))) {
        PyErr_Clear();
        return made;
    }
    PyObject *given = take == NULL ? NULL : PyObject_CallFunctionObjArgs(take, made, NULL);
    Py_XDECREF(take);
    Py_DECREF(made);
    if (given == NULL || !is_jax) return given;
    PyObject *placed = st_py_forward("spiraltorch._jax_devices", "placed_like", (PyObject *[]){given, x}, 2, NULL);
    Py_DECREF(given);
    return placed;
}

/* An array without axes as the scalar that its library would give. */
static PyObject *scalar(const st_py_state *state, PyObject *made, int32_t library) {
    PyObject *key = library == ST_PY_NUMPY ? PyTuple_New(0) : NULL;
    PyObject *value = NULL;
    if (library == ST_PY_BUFFER) value = PyObject_CallMethodObjArgs(made, ST_PY_INTERNED(state, tolist), NULL);
    else if (key != NULL) value = PyObject_GetItem(made, key);
    Py_XDECREF(key);
    Py_DECREF(made);
    return value;
}

PyObject *st_py_array_finish(const st_py_state *state, const st_py_array *like, PyObject *made, int32_t dims) {
    if (like->library == ST_PY_DLPACK && st_py_is_gpu_tensor(state, like->object)) {
        PyObject *on_cpu = hand_over(state, like->object, made);
        PyObject *uploaded = on_cpu == NULL ? NULL : st_py_call_with(ST_PY_TENSOR_SELECTION, "_upload", "(OO)", on_cpu, like->object);
        Py_XDECREF(on_cpu);
        return uploaded;
    }
    if (like->library == ST_PY_DLPACK) return hand_over(state, like->object, made);
    if (dims == 0 && like->library != ST_PY_TORCH) return scalar(state, made, like->library);
    return made;
}
