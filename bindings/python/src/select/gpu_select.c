/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_select.c - see gpu_select.h. */
#include "select/gpu_select.h"

#include <stdlib.h>
#include <string.h>

#include "arrays/arrays.h"
#include "arrays/dlpack.h"
#include "arrays/gpu_arrays.h"
#include "common/arguments.h"
#include "select/bounds.h"
#include "spiraltorch/gpu.h"

static const char fence_name[] = "spiraltorch.fence", memory_name[] = ST_PY_GPU_MEMORY;

static void drop_memory(PyObject *capsule) { st_memory_destroy(PyCapsule_GetPointer(capsule, memory_name)); }

static void drop_fence(PyObject *capsule) { st_fence_destroy(PyCapsule_GetPointer(capsule, fence_name)); }

/* Raises what a status means, and leaves the context. -1 with any exception. */
static int leave(const st_py_state *state, st_py_context *context, st_status status) {
    if (status != ST_OK) st_py_raise(state, status);
    return st_py_context_leave(context) < 0 || PyErr_Occurred() ? -1 : 0;
}

PyObject *st_py_gpu_cache(PyObject *module, PyObject *unused) {
    (void)unused;
    st_py_context *context = st_py_context_enter_resident(st_py_state_of(module));
    if (context == NULL) return NULL;
    PyObject *cache = Py_NewRef(st_py_context_cache(context));
    st_py_context_drop(context);
    return cache;
}

/* address -> the id of the CUDA device that has this memory, or None if the engine can use no CUDA device */
PyObject *st_py_gpu_owner(PyObject *module, PyObject *address) {
    st_py_state *state = st_py_state_of(module);
    void *pointer = PyLong_AsVoidPtr(address);
    st_py_context *context = PyErr_Occurred() ? NULL : st_py_context_enter_resident(state);
    if (context == NULL) return NULL;
    st_context *engine = st_py_context_engine(context);
    st_device_info info = {.struct_size = sizeof info};
    st_memory *memory = NULL;
    st_status status = ST_OK;
    for (int32_t i = 0; memory == NULL && status != ST_E_MEMORY && i < st_device_count(engine); i++)
        if (st_device_at(engine, i, &info) == ST_OK && info.available && info.caps.backend == ST_BACKEND_CUDA)
            status = st_gpu_wrap(engine, info.id, pointer, 1, &memory);
    if (status == ST_E_ARGUMENT) (void)st_gpu_wrap(engine, NULL, pointer, 1, &memory); /* words the error for the owner, if there is one */
    st_memory_destroy(memory);
    if (leave(state, context, status) < 0) return NULL;
    return Py_BuildValue("z", memory == NULL ? NULL : info.id);
}

/* (device, stream) -> a fence behind the stream's work, or None if it captures a graph */
PyObject *st_py_gpu_fence(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    const char *device;
    unsigned long long stream;
    st_fence *fence;
    st_py_context *context = PyArg_ParseTuple(arguments, "sK", &device, &stream) ? st_py_context_enter_resident(state) : NULL;
    if (context == NULL) return NULL;
    const st_status status = st_gpu_record_fence(st_py_context_engine(context), device, (void *)(uintptr_t)stream, &fence);
    st_py_context_drop(context);
    if (status != ST_OK) return status == ST_E_STATE ? Py_NewRef(Py_None) : st_py_raise(state, status);
    PyObject *capsule = PyCapsule_New(fence, fence_name, drop_fence);
    if (capsule == NULL) st_fence_destroy(fence);
    return capsule;
}

/* (fence, stream) -> whether the stream waits for it, which it cannot while it captures a graph */
PyObject *st_py_gpu_await(PyObject *module, PyObject *arguments) {
    PyObject *capsule;
    unsigned long long stream;
    const st_fence *fence = PyArg_ParseTuple(arguments, "OK", &capsule, &stream) ? PyCapsule_GetPointer(capsule, fence_name) : NULL;
    if (fence == NULL) return NULL;
    const st_status status = st_gpu_await_fence(fence, (void *)(uintptr_t)stream);
    return status == ST_OK || status == ST_E_STATE ? PyBool_FromLong(status == ST_OK) : st_py_raise(st_py_state_of(module), status);
}

/* (fence, blocks) -> whether it is done. Only a call that blocks raises the device's errors. */
PyObject *st_py_gpu_wait(PyObject *module, PyObject *arguments) {
    PyObject *capsule;
    int blocks;
    int32_t is_done = 0;
    st_fence *fence = PyArg_ParseTuple(arguments, "Op", &capsule, &blocks) ? PyCapsule_GetPointer(capsule, fence_name) : NULL;
    if (fence == NULL) return NULL;
    PyThreadState *thread = blocks ? PyEval_SaveThread() : NULL;
    const st_status status = st_fence_wait(fence, blocks ? UINT64_MAX : 0, &is_done);
    if (blocks) PyEval_RestoreThread(thread);
    return status != ST_OK && blocks ? st_py_raise(st_py_state_of(module), status) : PyBool_FromLong(is_done);
}

/*
 * _gpu_memory(device, bytes, data): allocates GPU memory, and uploads `data` to it unless that is None. Returns the capsule that owns the
 * memory, and its device address.
 */
PyObject *st_py_gpu_memory(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    const char *device, *data;
    unsigned long long bytes;
    Py_ssize_t length;
    if (!PyArg_ParseTuple(arguments, "sKz#", &device, &bytes, &data, &length)) return NULL;
    st_py_context *context = st_py_context_enter_resident(state);
    if (context == NULL) return NULL;
    st_memory *memory = NULL;
    st_status status = st_memory_create(st_py_context_engine(context), device, bytes, &memory);
    if (status == ST_OK && data != NULL) status = st_memory_upload(memory, 0, data, (uint64_t)length);
    PyObject *capsule = leave(state, context, status) == 0 ? PyCapsule_New(memory, memory_name, drop_memory) : NULL;
    if (capsule == NULL) {
        st_memory_destroy(memory);
        return NULL;
    }
    return Py_BuildValue("(NK)", capsule, (unsigned long long)st_gpu_address(memory));
}

typedef struct exported {
    st_dl_managed managed;
    int64_t shape[]; /* and then the strides */
} exported;

/* The DLPack deleter. The consumer may call it on any thread. */
static void delete_exported(st_dl_managed *self) {
    if (Py_IsInitialized()) {
        const PyGILState_STATE before = PyGILState_Ensure();
        Py_DECREF((PyObject *)self->manager);
        PyGILState_Release(before);
    }
    free(self);
}

/* (owner, address, device as DLPack has it, dtype, shape) -> a capsule that keeps the owner */
PyObject *st_py_gpu_export(PyObject *module, PyObject *arguments) {
    PyObject *owner, *shape;
    unsigned long long address;
    int type, id;
    const char *dtype;
    (void)module;
    if (!PyArg_ParseTuple(arguments, "OK(ii)sO!", &owner, &address, &type, &id, &dtype, &PyTuple_Type, &shape)) return NULL;
    const int32_t dims = (int32_t)PyTuple_Size(shape);
    exported *made = calloc(1, sizeof *made + 2 * (size_t)dims * sizeof *made->shape);
    if (made == NULL) return PyErr_NoMemory();
    int64_t *strides = made->shape + dims;
    PyObject *capsule = st_py_read_integers(shape, "shape", made->shape) < 0 ? NULL : PyCapsule_New(made, "dltensor", st_dl_drop_capsule);
    if (capsule == NULL) {
        free(made);
        return NULL;
    }
    st_py_packed_strides(dims, made->shape, strides);
    made->managed = (st_dl_managed){st_dl_tensor_of(st_dtype_from_name(dtype), dims, made->shape, strides, (char *)(uintptr_t)address),
                                    Py_NewRef(owner), delete_exported};
    made->managed.tensor.device.type = type;
    made->managed.tensor.device.id = id;
    return capsule;
}

/*
 * What is given for an array, (memory, bytes, offset), as a place: memory is an address, or what _gpu_memory made. bytes 0: there is none.
 * *wrapped is to be destroyed behind the run.
 */
static st_status place(st_context *engine, const char *device, PyObject *given, st_memory_place *target, st_memory **wrapped) {
    unsigned long long bytes, offset;
    PyObject *memory;
    if (!PyArg_ParseTuple(given, "OKK", &memory, &bytes, &offset)) return ST_E_ARGUMENT;
    *target = (st_memory_place){NULL, offset};
    if (bytes == 0) return ST_OK;
    if (PyCapsule_IsValid(memory, memory_name)) {
        target->memory = PyCapsule_GetPointer(memory, memory_name);
        return ST_OK;
    }
    const unsigned long long address = PyLong_AsUnsignedLongLong(memory);
    if (PyErr_Occurred()) return ST_E_ARGUMENT;
    const st_status status = st_gpu_wrap_unchecked(engine, device, (void *)(uintptr_t)address, bytes, wrapped);
    target->memory = *wrapped;
    return status;
}

/* (device, (memory, bytes, offset)) -> all those bytes, which must be ready */
PyObject *st_py_gpu_download(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    const char *device;
    PyObject *given;
    st_memory_place source = {NULL, 0};
    st_memory *wrapped = NULL;
    st_py_context *context =
        PyArg_ParseTuple(arguments, "sO!", &device, &PyTuple_Type, &given) ? st_py_context_enter_resident(state) : NULL;
    if (context == NULL) return NULL;
    st_status status = place(st_py_context_engine(context), device, given, &source, &wrapped);
    const uint64_t bytes = st_memory_bytes(source.memory);
    PyObject *copy = status == ST_OK ? PyBytes_FromStringAndSize(NULL, (Py_ssize_t)bytes) : NULL;
    if (copy != NULL) status = st_memory_download(source.memory, 0, PyBytes_AsString(copy), bytes);
    st_memory_destroy(wrapped);
    if (leave(state, context, status) < 0) Py_CLEAR(copy);
    return copy;
}

/* Converts a band's starts to int64 counts on the host, and uploads those. `sizes` has room for the counts, and then the starts. */
static st_status write_counts(const st_memory *starts, size_t rows, int64_t *sizes, const st_memory_place *counts) {
    uint32_t *places = (uint32_t *)(void *)(sizes + rows);
    st_status status = st_memory_download(starts, 0, places, (rows + 1) * sizeof *places);
    for (size_t row = 0; row < rows && status == ST_OK; row++) sizes[row] = places[row + 1] - places[row];
    if (status == ST_OK) status = st_memory_upload(counts->memory, counts->offset, sizes, rows * sizeof *sizes);
    if (status == ST_OK) (void)st_gpu_address(counts->memory); /* waits for the upload */
    return status;
}

static st_status run_band(st_context *engine, const st_band_request *request, const st_band_places *band, const st_memory_place *counts,
                          int64_t *sizes, uint32_t *found) {
    const uint64_t last_start = (uint64_t)request->rows * sizeof *found;
    st_status status = st_band_compact_on(engine, request, band);
    if (status == ST_OK) status = st_memory_download(band->starts.memory, last_start, found, sizeof *found);
    if (status == ST_OK && counts->memory != NULL) status = write_counts(band->starts.memory, (size_t)request->rows, sizes, counts);
    return status;
}

/*
 * (device, dtype, lower, upper, rows, cols, row_stride, col_stride, starts, input, counts, values, indices, capacity) -> the elements in
 * the band. To gather, capacity is their number. starts is scratch for rows + 1 words, at offset 0. Any output may be absent. All memory
 * must be ready, and the call waits for the results.
 */
PyObject *st_py_gpu_band(PyObject *module, PyObject *arguments) {
    enum { STARTS, INPUT, COUNTS, VALUES, INDICES, PLACES };
    st_py_state *state = st_py_state_of(module);
    const char *device, *dtype;
    long long rows, cols, row_stride, col_stride, capacity;
    PyObject *lower, *upper, *given[PLACES];
    uint64_t bounds[2];
    if (!PyArg_ParseTuple(arguments, "ssOOLLLLO!O!O!O!O!L", &device, &dtype, &lower, &upper, &rows, &cols, &row_stride, &col_stride,
                          &PyTuple_Type, &given[STARTS], &PyTuple_Type, &given[INPUT], &PyTuple_Type, &given[COUNTS], &PyTuple_Type,
                          &given[VALUES], &PyTuple_Type, &given[INDICES], &capacity) ||
        st_py_read_bounds(lower, upper, st_dtype_from_name(dtype), &bounds[0], &bounds[1]) < 0)
        return NULL;
    if (rows == 0) return PyLong_FromLong(0);
    st_py_context *context = st_py_context_enter_resident(state);
    if (context == NULL) return NULL;
    st_context *engine = st_py_context_engine(context);
    int64_t *sizes = PyMem_Malloc(((size_t)rows + 1) * (sizeof *sizes + sizeof(uint32_t)));
    st_band_request request;
    st_band_request_init(&request, st_dtype_from_name(dtype), rows, cols, &bounds[0], &bounds[1]);
    request.row_stride = row_stride;
    request.col_stride = col_stride;
    st_memory_place places[PLACES] = {{NULL, 0}};
    st_memory *wrapped[PLACES] = {NULL};
    st_status status = sizes != NULL ? ST_OK : ST_E_MEMORY;
    uint32_t found = 0;
    if (sizes == NULL) PyErr_NoMemory();
    for (int i = 0; i < PLACES && status == ST_OK; i++) status = place(engine, device, given[i], &places[i], &wrapped[i]);
    if (status == ST_OK) {
        const st_band_places band = {
            sizeof band,         places[INPUT], .starts = places[STARTS], .values = places[VALUES], .indices = places[INDICES],
            .capacity = capacity};
        PyThreadState *thread = PyEval_SaveThread();
        status = run_band(engine, &request, &band, &places[COUNTS], sizes, &found);
        PyEval_RestoreThread(thread);
    }
    for (int i = 0; i < PLACES; i++) st_memory_destroy(wrapped[i]);
    if (status == ST_E_CAPACITY || (status == ST_OK && capacity > 0 && found != capacity))
        st_py_raise_error(state, ST_E_STATE, "x: was changed while it was read", NULL);
    PyMem_Free(sizes);
    return leave(state, context, status) < 0 ? NULL : PyLong_FromUnsignedLong(found);
}
