/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * stream_in_place.c - see stream_in_place.h. The filter of st_column_quantiles keeps little of a column, but what replaces it for many
 * quantiles or a misleading sample may copy all. So a long column gets a context of its own, whose allocator refuses to exceed the bound.
 */
#include "select/stream_in_place.h"

#include <stdlib.h>

#include "arrays/numpy_arrays.h"
#include "arrays/outcomes.h"
#include "common/signals.h"
#include "spiraltorch/columns.h"

/* The stream keeps 2^20 elements at up to 24 bytes each. The filter also has buffers for each thread. */
enum { STREAM_ROWS = 1 << 20, STREAM_BYTES = 24 * STREAM_ROWS, THREAD_BYTES = 1 << 18 };

/* The filter keeps about 5 n^(2/3) of n elements, so beyond MAX_ROWS its sample would be read in vain. */
enum { MAX_ROWS = 1 << 28, MAX_CHUNKS = 1 << 14 };

typedef struct column {
    st_py_array *arrays;
    st_chunk *chunks;
    int64_t count, rows; /* count: the arrays that are open */
} column;

/* ---- The chunks ---- */

/* Describes all elements of an array in C order. Returns 0 unless they are evenly spaced. */
static int describe_chunk(const st_py_array *array, st_chunk *chunk) {
    *chunk = (st_chunk){.data = array->data, .length = 1, .stride = 1};
    for (int32_t axis = array->dims - 1; axis >= 0; axis--) {
        if (array->shape[axis] == 1) continue;
        if (chunk->length == 1) chunk->stride = array->strides[axis];
        if (chunk->length > 0 && array->strides[axis] != chunk->stride * chunk->length) return 0;
        if (__builtin_mul_overflow(chunk->length, array->shape[axis], &chunk->length) || chunk->length > MAX_ROWS) return 0;
    }
    return 1;
}

/* Returns 1, 0 if it declines, or -1. */
static int add_chunk(st_py_state *state, PyObject *object, column *all) {
    if (st_py_numpy_is_array(state, object) && st_py_ndarray_of(object).is_swapped) return 0; /* which the import would copy */
    st_py_array *array = &all->arrays[all->count];
    st_chunk *chunk = &all->chunks[all->count];
    if (st_py_array_import(state, object, "chunks", 0, array) < 0) return -1;
    all->count++;
    if (array->copy != NULL || array->view != NULL || array->dtype != all->arrays->dtype || !describe_chunk(array, chunk)) return 0;
    all->rows += chunk->length;
    return all->rows <= MAX_ROWS;
}

static int open_column(st_py_state *state, PyObject *tuple, column *all) {
    const Py_ssize_t count = PyTuple_Size(tuple);
    if (count == 0 || count > MAX_CHUNKS) return 0;
    all->arrays = malloc((size_t)count * sizeof *all->arrays);
    all->chunks = malloc((size_t)count * sizeof *all->chunks);
    int status = all->arrays != NULL && all->chunks != NULL;
    for (Py_ssize_t i = 0; i < count && status == 1; i++) status = add_chunk(state, PyTuple_GetItem(tuple, i), all);
    for (Py_ssize_t i = 0; i < count && status == 1; i++)
        if (st_py_array_check_same(state, &all->arrays[i], "chunks") < 0) status = -1;
    return status == 1 ? all->rows > 0 : status;
}

static void close_column(const column *all) {
    for (int64_t i = 0; i < all->count; i++) st_py_array_release(&all->arrays[i]);
    free(all->arrays);
    free(all->chunks);
}

/* ---- The bound on memory ---- */

/* user points to the bytes that are left. */
static void *reallocate_within(void *user, void *pointer, uint64_t old_size, uint64_t new_size) {
    _Atomic int64_t *left = user;
    const int64_t growth = (int64_t)new_size - (int64_t)old_size;
    const int fits = atomic_fetch_sub(left, growth) >= growth || growth <= 0;
    if (new_size == 0) {
        free(pointer);
        return NULL;
    }
    void *memory = fits ? realloc(pointer, (size_t)new_size) : NULL;
    if (memory == NULL) atomic_fetch_add(left, growth);
    return memory;
}

static st_status compute(st_context *shared, const column *all, const st_quantile_stream_options *asked, st_dtype result, void *values) {
    st_quantile_request request;
    st_quantile_request_init(&request, 1, all->rows, asked->count);
    request.dtype = all->arrays->dtype;
    request.method = asked->method;
    request.nan = asked->nan;
    if (all->rows <= STREAM_ROWS) return st_column_quantiles(shared, &request, all->chunks, all->count, asked->q, result, values, NULL);
    const int32_t threads = st_context_threads(shared);
    _Atomic int64_t left = STREAM_BYTES + (int64_t)threads * THREAD_BYTES;
    const st_host host = {.struct_size = sizeof host, .user = (void *)&left, .reallocate = reallocate_within};
    const st_context_options options = {.struct_size = sizeof options,
                                        .threads = threads,
                                        .host = &host,
                                        .heuristics = ST_HEURISTICS_NONE,
                                        .wgpu_library = "none",
                                        .cuda_library = "none",
                                        .hip_library = "none",
                                        .stops = st_py_hear_signals};
    st_context *bounded = NULL;
    st_status status = st_context_create_with_parser(&options, NULL, &bounded);
    if (status == ST_OK) status = st_column_quantiles(bounded, &request, all->chunks, all->count, asked->q, result, values, NULL);
    st_context_destroy(bounded);
    return status;
}

/* ---- The call ---- */

static PyObject *answer(st_py_state *state, st_py_context *context, const column *all, const st_quantile_stream_options *options,
                        int32_t dims) {
    const st_dtype dtype = st_quantile_dtype(all->arrays->dtype, options->method);
    st_py_outcome outcome = {.object = NULL};
    if (st_py_outcome_make(state, all->arrays, dtype, dims, &options->count, &outcome) < 0) return NULL;
    PyThreadState *thread = PyEval_SaveThread();
    const st_status status = compute(st_py_context_engine(context), all, options, dtype, outcome.array.data);
    PyEval_RestoreThread(thread);
    if (status == ST_OK) return st_py_outcome_finish(state, all->arrays, &outcome);
    st_py_outcome_drop(&outcome);
    const int is_for_stream = (status == ST_E_MEMORY || status == ST_E_NAN) && !PyErr_Occurred();
    return is_for_stream ? Py_NewRef(Py_None) : st_py_raise(state, status);
}

PyObject *st_py_stream_in_place(st_py_state *state, st_py_context *context, PyObject *chunks, const st_quantile_stream_options *options,
                                int32_t dims) {
    if ((!PyList_CheckExact(chunks) && !PyTuple_CheckExact(chunks)) || options->count == 0) Py_RETURN_NONE;
    PyObject *tuple = PySequence_Tuple(chunks); /* which no other thread can change */
    column all = {.arrays = NULL};
    const int found = tuple == NULL ? -1 : open_column(state, tuple, &all);
    PyObject *result = found == 0 ? Py_NewRef(Py_None) : NULL;
    if (found == 1) result = answer(state, context, &all, options, dims);
    close_column(&all);
    Py_XDECREF(tuple);
    return result;
}
