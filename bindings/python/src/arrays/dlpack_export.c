/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* dlpack_export.c - exports arrays through DLPack: wraps existing memory, or allocates the data and its descriptor as one block. */
#include <stdlib.h>
#include <string.h>

#include "arrays/arrays.h"
#include "arrays/dlpack.h"
#include "common/narrow.h"

char *st_dl_aligned(void *allocation) {
    return (char *)(((uintptr_t)allocation + ST_DL_ALIGNMENT - 1) & ~(uintptr_t)(ST_DL_ALIGNMENT - 1));
}

st_dl_tensor st_dl_tensor_of(st_dtype dtype, int32_t dims, int64_t *shape, int64_t *strides, char *data) {
    const int code = dtype == ST_BF16 ? ST_DL_BFLOAT : st_py_is_float(dtype) ? ST_DL_FLOAT : (dtype - ST_I8) % 2;
    st_dl_tensor tensor = {.data = data, .device = {ST_DL_CPU, 0}, .dims = dims, .shape = shape, .strides = strides};
    tensor.dtype.code = (uint8_t)code;
    tensor.dtype.bits = (uint8_t)(8 * st_dtype_size(dtype));
    tensor.dtype.lanes = 1;
    return tensor;
}

void st_dl_drop_capsule(PyObject *capsule) {
    if (PyCapsule_IsValid(capsule, "dltensor")) {
        st_dl_managed *managed = PyCapsule_GetPointer(capsule, "dltensor");
        managed->deleter(managed);
    } else if (PyCapsule_IsValid(capsule, "dltensor_versioned")) {
        st_dl_versioned *managed = PyCapsule_GetPointer(capsule, "dltensor_versioned");
        managed->deleter(managed);
    }
}

/*
 * The DLPack descriptor of a newly allocated array. The elements follow it in the same malloc block, so the deleter is a single free(),
 * which is safe on any thread and without the GIL.
 */
typedef struct new_array {
    union {
        st_dl_managed plain;
        st_dl_versioned versioned;
    } managed; /* must be the first member, because the deleter receives its address and passes it to free() */
    int64_t shape[ST_PY_MOST_DIMS], strides[ST_PY_MOST_DIMS];
} new_array;

static void delete_plain(st_dl_managed *self) { free(self); }
static void delete_versioned(st_dl_versioned *self) { free(self); }

static new_array *allocate(st_dtype dtype, int32_t dims, const int64_t *shape, st_dl_tensor *tensor) {
    int64_t bytes = st_dtype_size(dtype);
    for (int32_t i = 0; i < dims; i++) bytes *= shape[i];
    new_array *array = malloc(sizeof *array + ST_DL_ALIGNMENT + (size_t)bytes);
    if (array == NULL) {
        PyErr_NoMemory();
        return NULL;
    }
    memcpy(array->shape, shape, (size_t)dims * sizeof *shape);
    st_py_packed_strides(dims, shape, array->strides);
    *tensor = st_dl_tensor_of(dtype, dims, array->shape, array->strides, st_dl_aligned(array + 1));
    return array;
}

PyObject *st_py_dlpack_new(st_dtype dtype, int32_t dims, const int64_t *shape, char **data) {
    st_dl_tensor tensor;
    new_array *array = allocate(dtype, dims, shape, &tensor);
    if (array == NULL) return NULL;
    *data = tensor.data;
    array->managed.plain = (st_dl_managed){tensor, array, delete_plain};
    PyObject *capsule = PyCapsule_New(&array->managed, "dltensor", st_dl_drop_capsule);
    if (capsule == NULL) free(array);
    return capsule;
}

PyObject *st_py_dlpack_adopted(const st_dl_exchange *exchange, st_dtype dtype, int32_t dims, const int64_t *shape, char **data) {
    st_dl_tensor tensor;
    void *made = NULL;
    new_array *array = allocate(dtype, dims, shape, &tensor);
    if (array == NULL) return NULL;
    *data = tensor.data;
    array->managed.versioned = (st_dl_versioned){.version = {1, 0}, .manager = array, .deleter = delete_versioned, .tensor = tensor};
    return exchange->adopt(&array->managed.versioned, &made) == 0 ? made : NULL;
}

PyObject *st_py_relabel_capsule(PyObject *module, PyObject *arguments) {
    PyObject *capsule;
    unsigned char from, to;
    st_dl_tensor *tensor;
    (void)module;
    if (!PyArg_ParseTuple(arguments, "Obb:relabel_capsule", &capsule, &from, &to)) return NULL;
    if (PyCapsule_IsValid(capsule, "dltensor")) {
        tensor = &((st_dl_managed *)PyCapsule_GetPointer(capsule, "dltensor"))->tensor;
    } else if (PyCapsule_IsValid(capsule, "dltensor_versioned")) {
        st_dl_versioned *managed = PyCapsule_GetPointer(capsule, "dltensor_versioned");
        if (managed->version.major != 1) Py_RETURN_FALSE; /* its layout is unknown */
        tensor = &managed->tensor;
    } else {
        return PyErr_Format(PyExc_TypeError, "expected an unused DLPack capsule, got %R", Py_TYPE(capsule));
    }
    if (tensor->dtype.code != from) Py_RETURN_FALSE;
    tensor->dtype.code = to;
    Py_RETURN_TRUE;
}
