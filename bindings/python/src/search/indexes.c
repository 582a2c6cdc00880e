/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* indexes.c - see indexes.h. Calls release the GIL, so threads can search an index while another modifies it. */
#include "search/indexes.h"

#include <stdlib.h>
#include <string.h>

#include "arrays/index_filter.h"
#include "arrays/outcomes.h"
#include "common/arguments.h"
#include "common/failing.h"
#include "common/handles.h"
#include "search/index_files.h"
#include "search/nearest_neighbors.h"
#include "search/vector_dtypes.h"

static const char filter_type[] = "spiraltorch._engine.index_filter", gpu_type[] = "spiraltorch._engine.gpu_index";

/* An index's copy on a GPU, with the context that owns the device. The GIL guards the counts. */
typedef struct gpu_copy {
    st_gpu_index *copy;
    st_py_context *context;
    int64_t queries, proved;
} gpu_copy;

static void close_filter(void *filter) { st_index_filter_close(filter); }

static void close_gpu_copy(void *object) {
    gpu_copy *gpu = object;
    st_gpu_index_close(gpu->copy);
    if (gpu->context != NULL && st_py_context_leave(gpu->context) < 0) PyErr_WriteUnraisable(NULL);
    PyMem_Free(gpu);
}

/* ---- ids -------------------------------------------------------------------------------------------------------------------------- */

/* Ids as a call takes them; text holds the names. */
typedef struct id_list {
    const int64_t *ids;
    const char **names;
    int64_t count;
    Py_buffer buffer;
    PyObject *text; /* a tuple, which nobody changes */
} id_list;

static void drop_ids(id_list *list) {
    if (list->ids != NULL) PyBuffer_Release(&list->buffer);
    free(list->names);
    Py_XDECREF(list->text);
}

static int read_names(id_list *list) {
    list->count = PyTuple_Size(list->text);
    list->names = malloc((size_t)(list->count + 1) * sizeof *list->names);
    if (list->names == NULL) return st_py_no_memory();
    for (int64_t i = 0; i < list->count; i++) {
        Py_ssize_t length;
        list->names[i] = PyUnicode_AsUTF8AndSize(PyTuple_GetItem(list->text, i), &length);
        if (list->names[i] == NULL) return -1;
        if (strlen(list->names[i]) == (size_t)length) continue;
        PyErr_Format(PyExc_ValueError, "ids: %R contains a NUL character", PyTuple_GetItem(list->text, i));
        return -1;
    }
    return 0;
}

/* None, a list of str, or int64 numbers in a buffer. What it holds is for drop_ids, after a failure too. */
static int read_ids(PyObject *given, id_list *list) {
    static const int64_t nothing[1];
    *list = (id_list){.ids = NULL};
    if (given == Py_None) return 0;
    if (PyList_Check(given)) {
        list->text = PySequence_Tuple(given);
        return list->text == NULL ? -1 : read_names(list);
    }
    if (PyObject_GetBuffer(given, &list->buffer, PyBUF_C_CONTIGUOUS) < 0) return -1;
    list->count = (int64_t)(list->buffer.len / (Py_ssize_t)sizeof *list->ids);
    list->ids = list->count > 0 ? list->buffer.buf : nothing;
    return 0;
}

/* Raises ValueError and returns -1 if the integer ids that a user gave look like a mask. ends is NULL for one list. */
static int refuse_mask(st_index *index, const char *name, const int64_t *ids, int64_t count, const int64_t *ends, int64_t lists) {
    st_index_info info = {.struct_size = sizeof info};
    if (ids == NULL || st_index_get_info(index, &info) != ST_OK || info.has_names) return 0;
    return st_py_refuse_mask_as_ids(name, ids, count, ends, ends != NULL ? lists : 1, info.count);
}

/* Parses the arguments (handle, ids). Returns NULL with an exception on failure. Call drop_ids in either case. */
static st_index *read_index_and_ids(PyObject *arguments, PyObject **handle, id_list *list) {
    PyObject *ids;
    *list = (id_list){.ids = NULL};
    if (!PyArg_ParseTuple(arguments, "OO", handle, &ids)) return NULL;
    st_index *index = st_py_handle_object(*handle, st_py_index_type);
    if (index == NULL || read_ids(ids, list) < 0) return NULL;
    return refuse_mask(index, "ids", list->ids, list->count, NULL, 1) == 0 ? index : NULL;
}

/* ---- changes ---------------------------------------------------------------------------------------------------------------------- */

static PyObject *snapshot(PyObject *module, PyObject *handle) {
    st_index *index = st_py_handle_object(handle, st_py_index_type), *taken;
    if (index == NULL) return NULL;
    const st_status status = st_index_snapshot(index, &taken);
    return status == ST_OK ? st_py_handle_new(st_py_index_type, taken, st_py_index_close, NULL)
                           : st_py_raise(st_py_state_of(module), status);
}

static int prepare_vectors(const st_py_state *state, st_index *index, st_py_array *array, const char *name) {
    st_index_info info = {.struct_size = sizeof info};
    (void)st_index_get_info(index, &info);
    return st_py_prepare_vectors(state, array, name, 1, info.metric);
}

/* One vector may have one axis. */
static st_index_vectors describe(const st_py_array *array) {
    const int32_t last = array->dims - 1;
    return (st_index_vectors){.struct_size = sizeof(st_index_vectors),
                              .dtype = array->dtype,
                              .count = last == 0 ? 1 : array->shape[0],
                              .cols = array->shape[last],
                              .stride = last == 0 ? array->shape[0] : array->strides[0],
                              .col_stride = array->strides[last],
                              .elements = array->data};
}

static PyObject *add_vectors(st_py_state *state, st_index *index, const st_py_array *array, const id_list *list, int replaces) {
    st_index_vectors vectors = describe(array);
    st_py_outcome ids = {.object = NULL};
    if ((list->ids != NULL || list->names != NULL) && list->count != vectors.count)
        return PyErr_Format(PyExc_ValueError, "ids: there are %lld, and %lld vectors", (long long)list->count, (long long)vectors.count);
    vectors.ids = list->ids;
    vectors.names = list->names;
    vectors.replaces = replaces;
    if (st_py_outcome_make(state, array, ST_I64, 1, &vectors.count, &ids) < 0 || st_py_array_check_same(state, array, "vectors") < 0) {
        st_py_outcome_drop(&ids);
        return NULL;
    }
    int64_t *to = (int64_t *)(void *)ids.array.data;
    PyThreadState *thread = st_py_index_begin_change(index);
    const st_status status = st_index_add(index, &vectors, to);
    st_py_index_end_change(index, thread);
    if (status == ST_OK) return st_py_outcome_finish(state, array, &ids);
    st_py_outcome_drop(&ids);
    return st_py_raise(state, status);
}

static PyObject *add(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *handle, *vectors, *ids, *result = NULL;
    int replaces;
    st_py_array array;
    id_list list;
    if (!PyArg_ParseTuple(arguments, "OOOp", &handle, &vectors, &ids, &replaces)) return NULL;
    st_index *index = st_py_handle_object(handle, st_py_index_type);
    if (index == NULL) return NULL;
    if (read_ids(ids, &list) == 0 && st_py_array_import(state, vectors, "vectors", 0, &array) == 0) {
        if (prepare_vectors(state, index, &array, "vectors") == 0) result = add_vectors(state, index, &array, &list, replaces);
        st_py_array_release(&array);
    }
    drop_ids(&list);
    return result;
}

static PyObject *remove_ids(PyObject *module, PyObject *arguments) {
    PyObject *handle, *result = NULL;
    id_list list;
    st_index *index = read_index_and_ids(arguments, &handle, &list);
    if (index != NULL) {
        int64_t removed = 0;
        PyThreadState *thread = st_py_index_begin_change(index);
        const st_status status = list.names != NULL ? st_index_remove_names(index, list.names, list.count, &removed)
                                                    : st_index_remove(index, list.ids, list.count, &removed);
        st_py_index_end_change(index, thread);
        result = status == ST_OK ? PyLong_FromLongLong(removed) : st_py_raise(st_py_state_of(module), status);
    }
    drop_ids(&list);
    return result;
}

/* ---- searches --------------------------------------------------------------------------------------------------------------------- */

/* A `search` or `leave_out` argument: a filter, one list of ids, or one list per query. */
typedef struct restriction {
    st_index_filter *filter;
    id_list list;
    st_py_picked per_query;
} restriction;

typedef struct index_search {
    st_index *index;
    gpu_copy *gpu; /* NULL for the CPU */
    st_py_array queries;
    st_nearest_request request;
    st_index_search_options options;
    const double *radius; /* NULL for the k nearest */
} index_search;

static int read_restriction(st_py_state *state, PyObject *given, const char *name, int64_t queries, restriction *read) {
    const st_py_pickable rows = {.name = name, .each = "query", .batch = queries, .length = -1};
    if (PyCapsule_CheckExact(given)) return (read->filter = st_py_handle_object(given, filter_type)) == NULL ? -1 : 0;
    const int is_per_query = PyList_Check(given) || (given != Py_None && st_py_is_sparse(state, given));
    return is_per_query ? st_py_pick(state, given, &rows, &read->per_query) : read_ids(given, &read->list);
}

static void use_restriction(const restriction *read, const int64_t **ids, int64_t *count, const int64_t **ends, st_index_filter **filter) {
    *ids = read->per_query.is_given ? read->per_query.numbers : read->list.ids;
    *count = read->per_query.is_given ? read->per_query.count : read->list.count;
    *ends = read->per_query.ends;
    *filter = read->filter;
}

static int refuse_masks(const index_search *of) {
    const st_nearest_request *request = &of->request;
    const int64_t *search_ends = of->options.search_ends, *leave_out_ends = of->options.leave_out_ends;
    if (refuse_mask(of->index, "search", request->search, request->search_count, search_ends, request->queries) < 0) return -1;
    return refuse_mask(of->index, "leave_out", request->leave_out, request->leave_out_count, leave_out_ends, request->queries);
}

static int run(st_py_state *state, const index_search *of, int64_t *ids, double *values) {
    if (st_py_array_check_same(state, &of->queries, "queries") < 0) return -1;
    st_py_context *context = st_py_context_enter_here(state);
    if (context == NULL) return -1;
    st_context *engine = st_py_context_engine(context);
    int64_t proved = 0;
    PyThreadState *thread = PyEval_SaveThread();
    const st_status status =
        of->gpu != NULL
            ? st_gpu_index_search(engine, of->gpu->copy, of->index, &of->request, &of->options, of->queries.data, ids, values, &proved)
            : st_index_search_with(engine, of->index, &of->request, &of->options, of->queries.data, ids, values);
    PyEval_RestoreThread(thread);
    if (status == ST_OK && of->gpu != NULL) {
        of->gpu->queries += of->request.queries;
        of->gpu->proved += proved;
    }
    return st_py_end_call(state, context, NULL, status);
}

static PyObject *answer(st_py_state *state, const index_search *of) {
    const st_py_array *queries = &of->queries;
    const int64_t shape[] = {of->request.queries, of->request.k};
    st_py_outcome values = {.object = NULL}, ids = {.object = NULL};
    const int are_filled = st_py_outcome_make(state, queries, ST_F64, queries->dims, shape + 2 - queries->dims, &values) == 0 &&
                           st_py_outcome_make(state, queries, ST_I64, queries->dims, shape + 2 - queries->dims, &ids) == 0 &&
                           run(state, of, (int64_t *)(void *)ids.array.data, (double *)(void *)values.array.data) == 0;
    return st_py_outcomes_close(state, queries, state->topk, are_filled, (st_py_outcome *[]){&values, &ids, NULL});
}

static PyObject *answer_within(st_py_state *state, const index_search *of) {
    const st_py_array *queries = &of->queries;
    st_py_outcome counts = {.object = NULL};
    PyObject *result = NULL;
    if (st_py_outcome_make(state, queries, ST_I64, queries->dims - 1, queries->shape, &counts) < 0) return NULL;
    st_py_context *context = st_py_array_check_same(state, queries, "queries") == 0 ? st_py_context_enter_here(state) : NULL;
    if (context != NULL) {
        st_within *within;
        PyThreadState *thread = PyEval_SaveThread();
        const st_status status = st_index_within_open(st_py_context_engine(context), of->index, &of->request, &of->options, queries->data,
                                                      *of->radius, (int64_t *)(void *)counts.array.data, &within);
        PyEval_RestoreThread(thread);
        result = status == ST_OK ? st_py_take_within(state, queries, of->request.queries, within, &counts) : st_py_raise(state, status);
        if (status == ST_OK) st_within_close(within);
        if (st_py_context_leave(context) < 0) Py_CLEAR(result);
    }
    st_py_outcome_drop(&counts);
    return result;
}

static PyObject *search_index(st_py_state *state, index_search *of, int64_t k, PyObject *only, PyObject *without) {
    const int32_t last = of->queries.dims - 1;
    st_nearest_request *request = &of->request;
    restriction lists[2] = {{.filter = NULL}, {.filter = NULL}};
    PyObject *result = NULL;
    st_nearest_request_init(request, last == 0 ? 1 : of->queries.shape[0], 0, of->queries.shape[last], k);
    request->dtype = of->queries.dtype;
    request->query_stride = last == 0 ? 0 : of->queries.strides[0];
    request->query_col_stride = of->queries.strides[last];
    st_index_search_options *options = &of->options;
    if (read_restriction(state, only, "search", request->queries, &lists[0]) == 0 &&
        read_restriction(state, without, "leave_out", request->queries, &lists[1]) == 0) {
        use_restriction(&lists[0], &request->search, &request->search_count, &options->search_ends, &options->search);
        use_restriction(&lists[1], &request->leave_out, &request->leave_out_count, &options->leave_out_ends, &options->leave_out);
        if (refuse_masks(of) == 0) result = of->radius != NULL ? answer_within(state, of) : answer(state, of);
    }
    for (int i = 0; i < 2; i++) {
        drop_ids(&lists[i].list);
        st_py_picked_free(&lists[i].per_query);
    }
    return result;
}

static PyObject *search_for(st_py_state *state, index_search *of, PyObject *queries, int64_t k, PyObject *only, PyObject *without) {
    if (st_py_array_import(state, queries, "queries", 0, &of->queries) < 0) return NULL;
    PyObject *result = prepare_vectors(state, of->index, &of->queries, "queries") == 0 ? search_index(state, of, k, only, without) : NULL;
    st_py_array_release(&of->queries);
    return result;
}

static PyObject *search(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *handle, *queries, *wanted, *only, *without, *gpu;
    index_search of = {.options = {.struct_size = sizeof of.options}};
    int64_t k;
    if (!PyArg_ParseTuple(arguments, "OOOOOO", &handle, &queries, &wanted, &only, &without, &gpu)) return NULL;
    of.index = st_py_handle_object(handle, st_py_index_type);
    if (of.index == NULL || st_py_read_integer(wanted, "k", &k) < 0) return NULL;
    if (k < 0) return PyErr_Format(PyExc_ValueError, "k: %lld is negative", (long long)k);
    if (gpu != Py_None && (of.gpu = st_py_handle_object(gpu, gpu_type)) == NULL) return NULL;
    return search_for(state, &of, queries, k, only, without);
}

static PyObject *search_within(PyObject *module, PyObject *arguments) {
    PyObject *handle, *queries, *given, *only, *without;
    double radius;
    index_search of = {.options = {.struct_size = sizeof of.options}, .radius = &radius};
    if (!PyArg_ParseTuple(arguments, "OOOOO", &handle, &queries, &given, &only, &without)) return NULL;
    of.index = st_py_handle_object(handle, st_py_index_type);
    if (of.index == NULL || st_py_read_number(given, "radius", &radius) < 0) return NULL;
    return search_for(st_py_state_of(module), &of, queries, 0, only, without);
}

static PyObject *make_filter(PyObject *module, PyObject *arguments) {
    PyObject *handle, *result = NULL;
    id_list list;
    st_index *index = read_index_and_ids(arguments, &handle, &list);
    if (index != NULL) {
        st_index_filter *filter;
        const st_status status = st_index_filter_open(index, list.ids, list.names, list.count, &filter);
        result =
            status == ST_OK ? st_py_handle_new(filter_type, filter, close_filter, handle) : st_py_raise(st_py_state_of(module), status);
    }
    drop_ids(&list);
    return result;
}

static PyObject *upload(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *handle, *given;
    const char *device;
    if (!PyArg_ParseTuple(arguments, "OO", &handle, &given) || st_py_read_gpu(given, &device) < 0) return NULL;
    if (device == NULL) Py_RETURN_NONE;
    st_index *index = st_py_handle_object(handle, st_py_index_type);
    if (index == NULL) return NULL;
    gpu_copy *gpu = PyMem_Calloc(1, sizeof *gpu);
    if (gpu == NULL) return PyErr_NoMemory();
    gpu->context = st_py_context_enter(state);
    if (gpu->context != NULL) {
        PyThreadState *thread = PyEval_SaveThread();
        const st_status status = st_gpu_index_open(st_py_context_engine(gpu->context), device, index, &gpu->copy);
        PyEval_RestoreThread(thread);
        if (status == ST_OK) return st_py_handle_new(gpu_type, gpu, close_gpu_copy, handle);
        st_py_raise(state, status);
    }
    close_gpu_copy(gpu);
    return NULL;
}

static PyObject *gpu_counts(PyObject *module, PyObject *handle) {
    const gpu_copy *gpu = st_py_handle_object(handle, gpu_type);
    (void)module;
    return gpu == NULL ? NULL : Py_BuildValue("LL", (long long)gpu->queries, (long long)gpu->proved);
}

/* ---- names, and what is there ----------------------------------------------------------------------------------------------------- */

/* Map string ids to integer ids; -1 if unknown. */
static PyObject *numbers(PyObject *module, PyObject *arguments) {
    PyObject *handle, *names, *result = NULL;
    char *data = NULL;
    id_list list;
    if (!PyArg_ParseTuple(arguments, "OO!", &handle, &PyList_Type, &names)) return NULL;
    st_index *index = st_py_handle_object(handle, st_py_index_type);
    if (index == NULL) return NULL;
    if (read_ids(names, &list) == 0) result = st_py_own_make(st_py_state_of(module), ST_I64, 1, &list.count, &data);
    for (int64_t i = 0; result != NULL && i < list.count; i++) ((int64_t *)(void *)data)[i] = st_index_find(index, list.names[i]);
    drop_ids(&list);
    return result;
}

/* The names of the numbers that a search gave, as an array of any library; None where there is none. */
static PyObject *names(PyObject *module, PyObject *arguments) {
    PyObject *handle, *given;
    st_py_picked ids;
    int32_t dims;
    int64_t shape[ST_PY_MOST_DIMS];
    if (!PyArg_ParseTuple(arguments, "OO", &handle, &given)) return NULL;
    st_index *index = st_py_handle_object(handle, st_py_index_type);
    if (index == NULL) return NULL;
    PyObject *result = st_py_pick_shaped(st_py_state_of(module), given, "ids", &ids, &dims, shape) < 0 ? NULL : PyList_New(ids.count);
    for (int64_t i = 0; result != NULL && i < ids.count; i++) {
        const char *name = st_index_name(index, ids.numbers[i]);
        PyObject *text = name == NULL ? Py_NewRef(Py_None) : PyUnicode_FromString(name);
        if (text == NULL || PyList_SetItem(result, i, text) < 0) Py_CLEAR(result);
    }
    st_py_picked_free(&ids);
    return result;
}

/* Return the vector of an integer id, or None. */
static PyObject *get(PyObject *module, PyObject *arguments) {
    const st_py_state *state = st_py_state_of(module);
    st_index_info info = {.struct_size = sizeof info};
    PyObject *handle;
    long long id;
    char *data = NULL;
    if (!PyArg_ParseTuple(arguments, "OL", &handle, &id)) return NULL;
    st_index *index = st_py_handle_object(handle, st_py_index_type);
    if (index == NULL) return NULL;
    if (st_index_get_info(index, &info) != ST_OK || info.dtype == 0 || !st_index_get(index, id, NULL)) return Py_NewRef(Py_None);
    PyObject *vector = st_py_own_make(state, info.dtype, 1, &info.cols, &data);
    if (vector != NULL && !st_index_get(index, id, data)) { /* another thread has removed it */
        Py_DECREF(vector);
        return Py_NewRef(Py_None);
    }
    return vector;
}

/* Returns (vectors, found) for ids in a snapshot. vectors is None unless the caller wants them. */
static PyObject *look_up(const st_py_state *state, st_index *index, const id_list *list, int wants_vectors) {
    st_index_info info = {.struct_size = sizeof info};
    char *elements = NULL, *flags = NULL;
    st_status status = st_index_get_info(index, &info);
    if (status != ST_OK) return st_py_raise(state, status);
    const int64_t shape[] = {list->count, info.cols};
    PyObject *vectors =
        wants_vectors ? st_py_own_make(state, info.dtype == 0 ? ST_F32 : info.dtype, 2, shape, &elements) : Py_NewRef(Py_None);
    PyObject *found = vectors == NULL ? NULL : st_py_own_make(state, ST_U8, 1, shape, &flags), *result = NULL;
    if (found != NULL) {
        PyThreadState *thread = PyEval_SaveThread();
        status = st_index_get_many(index, list->ids, list->count, elements, (uint8_t *)flags);
        PyEval_RestoreThread(thread);
        result = status == ST_OK ? PyTuple_Pack(2, vectors, found) : st_py_raise(state, status);
    }
    Py_XDECREF(found);
    Py_XDECREF(vectors);
    return result;
}

static PyObject *get_many(PyObject *module, PyObject *arguments) {
    PyObject *handle, *ids;
    int wants_vectors;
    id_list list;
    if (!PyArg_ParseTuple(arguments, "OOp", &handle, &ids, &wants_vectors)) return NULL;
    st_index *index = st_py_handle_object(handle, st_py_index_type);
    if (index == NULL) return NULL;
    PyObject *result = read_ids(ids, &list) == 0 ? look_up(st_py_state_of(module), index, &list, wants_vectors) : NULL;
    drop_ids(&list);
    return result;
}

/* The integer ids of a snapshot. */
static PyObject *list_ids(PyObject *module, PyObject *handle) {
    const st_py_state *state = st_py_state_of(module);
    st_index *index = st_py_handle_object(handle, st_py_index_type);
    int64_t count;
    char *data = NULL;
    if (index == NULL) return NULL;
    st_status status = st_index_ids(index, NULL, 0, &count);
    if (status != ST_OK) return st_py_raise(state, status);
    PyObject *ids = st_py_own_make(state, ST_I64, 1, &count, &data);
    if (ids == NULL || (status = st_index_ids(index, (int64_t *)(void *)data, count, &count)) == ST_OK) return ids;
    Py_DECREF(ids);
    return st_py_raise(state, status);
}

/* (metric, dtype or None, whether ids are text, vectors, their elements). */
static PyObject *describe_index(PyObject *module, PyObject *handle) {
    st_index_info info = {.struct_size = sizeof info};
    st_index *index = st_py_handle_object(handle, st_py_index_type);
    if (index == NULL) return NULL;
    const st_status status = st_index_get_info(index, &info);
    if (status != ST_OK) return st_py_raise(st_py_state_of(module), status);
    return Py_BuildValue("szNLL", st_nearest_metric_name(info.metric), info.dtype == 0 ? NULL : st_py_dtype_name(info.dtype),
                         PyBool_FromLong(info.has_names), (long long)info.count, (long long)info.cols);
}

PyMethodDef st_py_index_functions[] = {
    {"index_snapshot", snapshot, METH_O, "Return an immutable snapshot of an index."},
    {"index_add", add, METH_VARARGS, "Add vectors with ids (None, int64 or a list of str), and return their integer ids."},
    {"is_moved_by_float32", st_py_is_moved_by_float32, METH_VARARGS, "Return whether float32 rounds a number by more than a tolerance."},
    {"narrow_vectors", st_py_narrow_vectors, METH_VARARGS, "Round those vectors to float32 that it moves by at most a tolerance."},
    {"has_huge_numbers", st_py_has_huge_numbers, METH_O, "Return whether a buffer of doubles has a magnitude of 2**53 or more."},
    {"index_remove", remove_ids, METH_VARARGS, "Remove ids (int64 or a list of str), and return how many were present."},
    {"index_search", search, METH_VARARGS, "Return the values and ids of each query's k nearest vectors, with optional id filters."},
    {"index_within", search_within, METH_VARARGS, "Return the values, ids and counts of the vectors within a radius of each query."},
    {"index_filter", make_filter, METH_VARARGS, "Return a handle of a reusable filter of ids (int64 or a list of str)."},
    {"index_upload", upload, METH_VARARGS, "Return a handle of an index's copy on a GPU, or None if the device is the CPU."},
    {"index_gpu_counts", gpu_counts, METH_O, "Return how many queries a copy on a GPU has searched, and how many it has proved."},
    {"index_numbers", numbers, METH_VARARGS, "Map string ids to integer ids; -1 if unknown."},
    {"index_names", names, METH_VARARGS, "Map integer ids to string ids; None if unknown."},
    {"index_get", get, METH_VARARGS, "Return the vector of an integer id, or None."},
    {"index_get_many", get_many, METH_VARARGS, "Return a snapshot's vectors for integer ids if wanted, and whether each id exists."},
    {"index_ids", list_ids, METH_O, "Return the integer ids of a snapshot, in the order in which they were added."},
    {"index_info", describe_index, METH_O, "Return (metric, dtype or None, whether ids are strings, count, dimension)."},
    {NULL, NULL, 0, NULL}};
