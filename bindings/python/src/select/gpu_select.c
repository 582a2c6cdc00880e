/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_select.c - prepares a plan once, which compiles its kernels, and then launches it any number of times on the caller's stream. */
#include "select/gpu_select.h"

#include <stdlib.h>
#include <string.h>

#include "arrays/arrays.h"
#include "arrays/dlpack.h"
#include "common/arguments.h"
#include "select/bounds.h"
#include "select/explain.h"
#include "select/statistics.h"
#include "spiraltorch/gpu.h"

static const char capsule_name[] = "spiraltorch.prepared", memory_name[] = "spiraltorch.memory";

static void drop_memory(PyObject *capsule) { st_memory_destroy(PyCapsule_GetPointer(capsule, memory_name)); }

/* (device, bytes, data or None) -> (capsule, address) */
PyObject *st_py_gpu_memory(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    const char *device, *data;
    unsigned long long bytes;
    Py_ssize_t length;
    if (!PyArg_ParseTuple(arguments, "sKz#", &device, &bytes, &data, &length)) return NULL;
    st_py_context *context = st_py_context_enter(state);
    if (context == NULL) return NULL;
    st_memory *memory = NULL;
    st_status status = st_memory_create(st_py_context_engine(context), device, bytes, &memory);
    if (status == ST_OK && data != NULL) status = st_memory_upload(memory, 0, data, (uint64_t)length);
    if (status != ST_OK) st_py_raise(state, status);
    const int is_left = st_py_context_leave(context) == 0;
    PyObject *capsule = status == ST_OK && is_left ? PyCapsule_New(memory, memory_name, drop_memory) : NULL;
    if (capsule == NULL) {
        st_memory_destroy(memory);
        return NULL;
    }
    return Py_BuildValue("(NK)", capsule, (unsigned long long)st_gpu_address(memory));
}

static st_dtype dtype_named(const char *name) {
    st_dtype dtype = ST_U64;
    while (dtype > 0 && strcmp(st_py_dtype_name(dtype), name) != 0) dtype--;
    return dtype;
}

/* The integers of a tuple; -1 with an exception. */
static int read_numbers(PyObject *tuple, const char *name, int64_t *numbers) {
    for (Py_ssize_t i = 0; i < PyTuple_Size(tuple); i++)
        if (st_py_read_integer(PyTuple_GetItem(tuple, i), name, &numbers[i]) < 0) return -1;
    return 0;
}

typedef struct exported {
    st_dl_managed managed;
    int64_t shape[ST_PY_MOST_DIMS], strides[ST_PY_MOST_DIMS];
} exported;

/* On any thread of the taker's. */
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
    if (PyTuple_Size(shape) > ST_PY_MOST_DIMS) return PyErr_Format(PyExc_BufferError, "it has over %d axes", ST_PY_MOST_DIMS);
    const int32_t dims = (int32_t)PyTuple_Size(shape);
    exported *made = calloc(1, sizeof *made);
    if (made == NULL) return PyErr_NoMemory();
    PyObject *capsule = read_numbers(shape, "shape", made->shape) < 0 ? NULL : PyCapsule_New(made, "dltensor", st_dl_drop_capsule);
    if (capsule == NULL) {
        free(made);
        return NULL;
    }
    st_py_packed_strides(dims, made->shape, made->strides);
    made->managed = (st_dl_managed){st_dl_tensor_of(dtype_named(dtype), dims, made->shape, made->strides, (char *)(uintptr_t)address),
                                    Py_NewRef(owner), delete_exported};
    made->managed.tensor.device.type = type;
    made->managed.tensor.device.id = id;
    return capsule;
}

/* What a capsule holds. */
typedef struct prepared {
    st_py_context *context;
    st_plan plan;
    st_gpu_prepared *ready; /* NULL with the NaN rule `error`, whose answer is waited for */
    st_gpu_merge *merge;    /* in place of a plan */
    char device[32];
} prepared;

/* Keeps an exception that is set. */
static void drop(prepared *made) {
    PyObject *type, *value, *trace;
    PyErr_Fetch(&type, &value, &trace);
    if (!st_py_context_is_gone(made->context)) { /* else they are the parent's */
        st_gpu_prepared_destroy(made->ready);
        st_gpu_merge_destroy(made->merge);
    }
    if (st_py_context_leave(made->context) < 0) PyErr_Clear();
    PyMem_Free(made);
    PyErr_Restore(type, value, trace);
}

static void drop_capsule(PyObject *capsule) { drop(PyCapsule_GetPointer(capsule, capsule_name)); }

static st_status prepare(prepared *made, const st_rank_request *request, uint64_t *scratch_bytes) {
    st_context *engine = st_py_context_engine(made->context);
    const st_status status = st_plan_request(engine, request, made->device, NULL, &made->plan);
    if (status != ST_OK || request->nan_rule == ST_NAN_ERROR) return status;
    return st_gpu_prepare(engine, &made->plan, &made->ready, scratch_bytes);
}

/* (device, kind, dtype, rows, cols, row_stride, col_stride, k, lo, hi, descending, sorted, nan); -1 with an exception. */
static int read_request(PyObject *arguments, const char **device, st_rank_request *request) {
    long long rows, cols, row_stride, col_stride, k, lo, hi;
    int kind, is_descending, is_sorted;
    const char *dtype;
    PyObject *nan;
    if (!PyArg_ParseTuple(arguments, "sisLLLLLLLppO", device, &kind, &dtype, &rows, &cols, &row_stride, &col_stride, &k, &lo, &hi,
                          &is_descending, &is_sorted, &nan))
        return -1;
    st_rank_request_init(request, kind, rows, cols, k);
    request->dtype = dtype_named(dtype);
    request->row_stride = row_stride;
    request->col_stride = col_stride;
    request->lo = lo;
    request->hi = hi;
    request->descending = is_descending;
    request->order = is_sorted ? ST_SORTED : ST_UNSORTED;
    request->index_dtype = ST_I64;
    return st_py_read_word(nan, "nan", st_py_nan_words, &request->nan_rule);
}

/* What read_request takes, of one call and its rows in all -> what explain.h says of it. */
PyObject *st_py_gpu_explain(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    const char *device;
    st_rank_request request;
    PyObject *asked;
    long long rows;
    if (!PyArg_ParseTuple(arguments, "O!L", &PyTuple_Type, &asked, &rows) || read_request(asked, &device, &request) < 0) return NULL;
    st_py_context *context = st_py_context_enter(state);
    if (context == NULL) return NULL;
    PyObject *found = st_py_explain_rows(state, st_py_context_engine(context), &request, device, rows, NULL);
    if (st_py_context_leave(context) < 0) Py_CLEAR(found);
    return found;
}

/* NULL with an exception. */
static prepared *begin(st_py_state *state, const char *device) {
    prepared *made = PyMem_Calloc(1, sizeof *made);
    if (made == NULL) return (prepared *)PyErr_NoMemory();
    made->context = st_py_context_enter(state);
    strncpy(made->device, device, sizeof made->device - 1);
    if (made->context != NULL) return made;
    PyMem_Free(made);
    return NULL;
}

static PyObject *hand_over(st_py_state *state, prepared *made, st_status status) {
    PyObject *capsule = status == ST_OK ? PyCapsule_New(made, capsule_name, drop_capsule) : st_py_raise(state, status);
    if (capsule == NULL) drop(made);
    return capsule;
}

/* What read_request takes -> (capsule, bytes of scratch) */
PyObject *st_py_gpu_prepare(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    const char *device;
    st_rank_request request;
    prepared *made = read_request(arguments, &device, &request) < 0 ? NULL : begin(state, device);
    if (made == NULL) return NULL;
    uint64_t scratch_bytes = 0;
    PyThreadState *thread = PyEval_SaveThread(); /* compiling takes seconds */
    const st_status status = prepare(made, &request, &scratch_bytes);
    PyEval_RestoreThread(thread);
    PyObject *capsule = hand_over(state, made, status);
    return capsule == NULL ? NULL : Py_BuildValue("(NK)", capsule, (unsigned long long)scratch_bytes);
}

/* (device, dtype, rows, cols, row_stride, col_stride, value_stride, q, method, nan) -> (capsule, bytes of scratch, dtype of the results) */
PyObject *st_py_gpu_prepare_quantiles(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    const char *device, *dtype;
    long long rows, cols, row_stride, col_stride, value_stride;
    PyObject *levels, *method, *nan;
    if (!PyArg_ParseTuple(arguments, "ssLLLLLO!OO", &device, &dtype, &rows, &cols, &row_stride, &col_stride, &value_stride, &PyTuple_Type,
                          &levels, &method, &nan))
        return NULL;
    st_quantile_request request;
    st_quantile_request_init(&request, rows, cols, 0);
    request.dtype = dtype_named(dtype);
    request.row_stride = row_stride;
    request.col_stride = col_stride;
    request.value_row_stride = 1;
    request.value_stride = value_stride;
    request.device = device;
    double *q = NULL;
    const int is_read = st_py_read_method(method, &request.method) == 0 && st_py_read_nan_use(nan, &request.nan) == 0 &&
                        st_py_read_quantiles(levels, &q, &request.count) == 0;
    prepared *made = is_read ? begin(state, device) : NULL;
    uint64_t scratch_bytes = 0;
    PyThreadState *thread = PyEval_SaveThread();
    const st_status status =
        made != NULL ? st_gpu_prepare_quantiles(st_py_context_engine(made->context), &request, q, &made->ready, &scratch_bytes) : ST_OK;
    PyEval_RestoreThread(thread);
    free(q);
    PyObject *capsule = made != NULL ? hand_over(state, made, status) : NULL;
    if (capsule == NULL) return NULL;
    const char *result = st_py_dtype_name(st_quantile_dtype(request.dtype, request.method));
    return Py_BuildValue("(NKs)", capsule, (unsigned long long)scratch_bytes, result);
}

/* (device, largest, dtype, index dtype, nan, rows, k, row_stride, values_block, indices_block, widths, first columns) -> capsule */
PyObject *st_py_gpu_prepare_merge(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    const char *device, *dtype, *index_dtype;
    int is_largest;
    long long rows, k, row_stride, values_block, indices_block;
    PyObject *nan, *widths, *firsts;
    if (!PyArg_ParseTuple(arguments, "spssOLLLLLO!O!", &device, &is_largest, &dtype, &index_dtype, &nan, &rows, &k, &row_stride,
                          &values_block, &indices_block, &PyTuple_Type, &widths, &PyTuple_Type, &firsts))
        return NULL;
    const size_t parts = (size_t)PyTuple_Size(widths);
    int64_t *numbers = PyMem_Calloc(2 * parts + (size_t)PyTuple_Size(firsts), sizeof *numbers);
    if (numbers == NULL) return PyErr_NoMemory();
    st_gpu_merge_request request = {.struct_size = sizeof request,
                                    .kind = is_largest ? ST_TOPK : ST_BOTTOMK,
                                    .dtype = dtype_named(dtype),
                                    .index_dtype = dtype_named(index_dtype),
                                    .parts = (int32_t)parts,
                                    .rows = rows,
                                    .k = k,
                                    .widths = numbers,
                                    .first_columns = numbers + parts,
                                    .row_stride = row_stride,
                                    .values_block = values_block,
                                    .indices_block = indices_block};
    const int is_read = st_py_read_word(nan, "nan", st_py_nan_words, &request.nan_rule) == 0 &&
                        read_numbers(widths, "widths", numbers) == 0 && read_numbers(firsts, "offsets", numbers + parts) == 0;
    prepared *made = is_read ? begin(state, device) : NULL;
    PyThreadState *thread = PyEval_SaveThread();
    const st_status status =
        made != NULL ? st_gpu_prepare_merge(st_py_context_engine(made->context), device, &request, &made->merge) : ST_OK;
    PyEval_RestoreThread(thread);
    PyMem_Free(numbers);
    return made != NULL ? hand_over(state, made, status) : NULL;
}

/*
 * What is given for an array, (memory, bytes, offset), as a place: memory is an address, or what _gpu_memory made. bytes 0: there is none.
 * *wrapped is to be destroyed behind the run.
 */
static st_status place(const prepared *made, PyObject *given, st_memory_place *target, st_memory **wrapped) {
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
    const st_status status = st_gpu_wrap(st_py_context_engine(made->context), made->device, (void *)(uintptr_t)address, bytes, wrapped);
    target->memory = *wrapped;
    return status;
}

/*
 * (capsule, stream, input, lengths, values, indices, scratch); a merge has the parts' values and indices for the first two. Waits for
 * nothing but the answer of the NaN rule `error`.
 */
PyObject *st_py_gpu_run(PyObject *module, PyObject *arguments) {
    enum { INPUT, LENGTHS, VALUES, INDICES, SCRATCH, PLACES };
    PyObject *capsule, *given[PLACES];
    unsigned long long stream;
    if (!PyArg_ParseTuple(arguments, "OKO!O!O!O!O!", &capsule, &stream, &PyTuple_Type, &given[INPUT], &PyTuple_Type, &given[LENGTHS],
                          &PyTuple_Type, &given[VALUES], &PyTuple_Type, &given[INDICES], &PyTuple_Type, &given[SCRATCH]))
        return NULL;
    const prepared *made = PyCapsule_GetPointer(capsule, capsule_name);
    if (made == NULL) return NULL;
    st_memory_place places[PLACES] = {{NULL, 0}};
    st_memory *wrapped[PLACES] = {NULL};
    st_status status = ST_OK;
    for (int i = 0; i < PLACES && status == ST_OK; i++) status = place(made, given[i], &places[i], &wrapped[i]);
    if (status == ST_OK && made->merge != NULL) {
        const st_gpu_merge_buffers buffers = {sizeof buffers, places[INPUT], places[LENGTHS], places[VALUES], places[INDICES]};
        PyThreadState *thread = PyEval_SaveThread();
        status = st_gpu_run_merge(made->merge, &buffers, (void *)(uintptr_t)stream);
        PyEval_RestoreThread(thread);
    } else if (status == ST_OK) {
        const st_memory_buffers buffers = {.struct_size = sizeof buffers,
                                           .input = places[INPUT],
                                           .lengths = places[LENGTHS],
                                           .values = places[VALUES],
                                           .indices = places[INDICES]};
        void *const there = (void *)(uintptr_t)stream;
        Py_BEGIN_ALLOW_THREADS status = made->ready != NULL
                                            ? st_gpu_run_prepared(made->ready, &buffers, &places[SCRATCH], there)
                                            : st_gpu_rank_on(st_py_context_engine(made->context), &made->plan, &buffers, there);
        Py_END_ALLOW_THREADS
    }
    for (int i = 0; i < PLACES; i++) st_memory_destroy(wrapped[i]);
    if (PyErr_Occurred()) return NULL;
    if (status != ST_OK) return st_py_raise(st_py_state_of(module), status);
    Py_RETURN_NONE;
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

static st_status run_band(const prepared *made, const st_band_request *request, st_band_places *band, const st_memory_place *counts,
                          int64_t *sizes, uint32_t *found) {
    st_context *engine = st_py_context_engine(made->context);
    const uint64_t last_start = (uint64_t)request->rows * sizeof *found;
    st_status status = st_memory_create(engine, made->device, last_start + sizeof *found, &band->starts.memory);
    if (status == ST_OK) status = st_band_compact_on(engine, request, band);
    if (status == ST_OK) status = st_memory_download(band->starts.memory, last_start, found, sizeof *found);
    if (status == ST_OK && counts->memory != NULL) status = write_counts(band->starts.memory, (size_t)request->rows, sizes, counts);
    st_memory_destroy(band->starts.memory);
    return status;
}

/*
 * (device, dtype, lower, upper, rows, cols, row_stride, col_stride, input, counts, values, indices, capacity) -> the elements in the band.
 * To gather, capacity is their number. Any output may be absent. The input must be ready, and the call waits for the results.
 */
PyObject *st_py_gpu_band(PyObject *module, PyObject *arguments) {
    enum { INPUT, COUNTS, VALUES, INDICES, PLACES };
    st_py_state *state = st_py_state_of(module);
    const char *device, *dtype;
    long long rows, cols, row_stride, col_stride, capacity;
    PyObject *lower, *upper, *given[PLACES];
    uint64_t bounds[2];
    if (!PyArg_ParseTuple(arguments, "ssOOLLLLO!O!O!O!L", &device, &dtype, &lower, &upper, &rows, &cols, &row_stride, &col_stride,
                          &PyTuple_Type, &given[INPUT], &PyTuple_Type, &given[COUNTS], &PyTuple_Type, &given[VALUES], &PyTuple_Type,
                          &given[INDICES], &capacity) ||
        st_py_read_bounds(lower, upper, dtype_named(dtype), &bounds[0], &bounds[1]) < 0)
        return NULL;
    if (rows == 0) return PyLong_FromLong(0);
    prepared *made = begin(state, device);
    if (made == NULL) return NULL;
    int64_t *sizes = PyMem_Malloc(((size_t)rows + 1) * (sizeof *sizes + sizeof(uint32_t)));
    st_band_request request;
    st_band_request_init(&request, dtype_named(dtype), rows, cols, &bounds[0], &bounds[1]);
    request.row_stride = row_stride;
    request.col_stride = col_stride;
    st_memory_place places[PLACES] = {{NULL, 0}};
    st_memory *wrapped[PLACES] = {NULL};
    st_status status = sizes != NULL ? ST_OK : ST_E_MEMORY;
    uint32_t found = 0;
    if (sizes == NULL) PyErr_NoMemory();
    for (int i = 0; i < PLACES && status == ST_OK; i++) status = place(made, given[i], &places[i], &wrapped[i]);
    if (status == ST_OK) {
        st_band_places band = {sizeof band, places[INPUT], .values = places[VALUES], .indices = places[INDICES], .capacity = capacity};
        PyThreadState *thread = PyEval_SaveThread();
        status = run_band(made, &request, &band, &places[COUNTS], sizes, &found);
        PyEval_RestoreThread(thread);
    }
    for (int i = 0; i < PLACES; i++) st_memory_destroy(wrapped[i]);
    if (status == ST_E_CAPACITY || (status == ST_OK && capacity > 0 && found != capacity))
        st_py_raise_error(state, ST_E_STATE, "x: was changed while it was read", NULL);
    else if (status != ST_OK && !PyErr_Occurred())
        st_py_raise(state, status);
    PyMem_Free(sizes);
    drop(made);
    return PyErr_Occurred() ? NULL : PyLong_FromUnsignedLong(found);
}
