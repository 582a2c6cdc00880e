/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* indexes.c - see indexes.h. Calls release the GIL, so threads can search an index while another modifies it. */
#include "search/indexes.h"

#include <stdlib.h>
#include <string.h>

#include "arrays/outcomes.h"
#include "common/arguments.h"
#include "common/handles.h"
#include "search/index_filter.h"
#include "search/nearest_neighbors.h"

static const char type[] = "spiraltorch._engine.index";

static void close_index(void *index) { st_index_close(index); }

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
    if (list->names == NULL) {
        PyErr_NoMemory();
        return -1;
    }
    for (int64_t i = 0; i < list->count; i++) {
        Py_ssize_t length;
        list->names[i] = PyUnicode_AsUTF8AndSize(PyTuple_GetItem(list->text, i), &length);
        if (list->names[i] == NULL) return -1;
        if (strlen(list->names[i]) == (size_t)length) continue;
        PyErr_Format(PyExc_ValueError, "ids: %R has a NUL in it, which ends a text", PyTuple_GetItem(list->text, i));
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

/* ---- changes ---------------------------------------------------------------------------------------------------------------------- */

static PyObject *open_index(PyObject *module, PyObject *arguments) {
    st_index_options options = {.struct_size = sizeof options};
    st_index *index;
    PyObject *metric;
    int first_pass;
    if (!PyArg_ParseTuple(arguments, "Op", &metric, &first_pass) || st_py_read_metric(metric, &options.metric) < 0) return NULL;
    options.no_first_pass = !first_pass;
    const st_status status = st_index_open(NULL, &options, &index);
    return status == ST_OK ? st_py_handle_new(type, index, close_index, NULL) : st_py_raise(st_py_state_of(module), status);
}

static PyObject *load(PyObject *module, PyObject *arguments) {
    st_index_options options = {.struct_size = sizeof options};
    PyObject *path;
    st_index *index;
    int checks, first_pass;
    st_status status;
    if (!PyArg_ParseTuple(arguments, "O&pp", PyUnicode_FSConverter, &path, &checks, &first_pass)) return NULL;
    options.path = PyBytes_AsString(path);
    options.checks = checks;
    options.no_first_pass = !first_pass;
    Py_BEGIN_ALLOW_THREADS status = st_index_open(NULL, &options, &index);
    Py_END_ALLOW_THREADS Py_DECREF(path);
    return status == ST_OK ? st_py_handle_new(type, index, close_index, NULL) : st_py_raise(st_py_state_of(module), status);
}

static PyObject *save(PyObject *module, PyObject *arguments) {
    PyObject *handle, *given, *path = NULL;
    st_status status;
    if (!PyArg_ParseTuple(arguments, "OO", &handle, &given)) return NULL;
    st_index *index = st_py_handle_object(handle, type);
    if (index == NULL || (given != Py_None && !PyUnicode_FSConverter(given, &path))) return NULL;
    const char *name = path == NULL ? NULL : PyBytes_AsString(path);
    Py_BEGIN_ALLOW_THREADS status = st_index_save(index, name);
    Py_END_ALLOW_THREADS Py_XDECREF(path);
    return status == ST_OK ? Py_NewRef(Py_None) : st_py_raise(st_py_state_of(module), status);
}

static PyObject *snapshot(PyObject *module, PyObject *handle) {
    st_index *index = st_py_handle_object(handle, type), *taken;
    if (index == NULL) return NULL;
    const st_status status = st_index_snapshot(index, &taken);
    return status == ST_OK ? st_py_handle_new(type, taken, close_index, NULL) : st_py_raise(st_py_state_of(module), status);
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
    st_status status;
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
    Py_BEGIN_ALLOW_THREADS status = st_index_add(index, &vectors, to);
    Py_END_ALLOW_THREADS if (status == ST_OK) return st_py_outcome_finish(state, array, &ids);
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
    st_index *index = st_py_handle_object(handle, type);
    if (index == NULL) return NULL;
    if (read_ids(ids, &list) == 0 && st_py_array_import(state, vectors, "vectors", 0, &array) == 0) {
        if (st_py_check_vectors(&array, "vectors", 1) == 0) result = add_vectors(state, index, &array, &list, replaces);
        st_py_array_release(&array);
    }
    drop_ids(&list);
    return result;
}

static PyObject *remove_ids(PyObject *module, PyObject *arguments) {
    PyObject *handle, *ids, *result = NULL;
    id_list list;
    if (!PyArg_ParseTuple(arguments, "OO", &handle, &ids)) return NULL;
    st_index *index = st_py_handle_object(handle, type);
    if (index == NULL) return NULL;
    if (read_ids(ids, &list) == 0) {
        int64_t removed = 0;
        st_status status;
        Py_BEGIN_ALLOW_THREADS status = st_index_remove(index, list.ids, list.count, &removed);
        Py_END_ALLOW_THREADS result = status == ST_OK ? PyLong_FromLongLong(removed) : st_py_raise(st_py_state_of(module), status);
    }
    drop_ids(&list);
    return result;
}

/* ---- searches --------------------------------------------------------------------------------------------------------------------- */

static int run(st_py_state *state, st_index *index, const st_nearest_request *request, const st_py_array *queries, int64_t *ids,
               double *values) {
    if (st_py_array_check_same(state, queries, "queries") < 0) return -1;
    st_py_context *context = st_py_context_enter_here(state);
    st_status status;
    if (context == NULL) return -1;
    Py_BEGIN_ALLOW_THREADS status = st_index_search(st_py_context_engine(context), index, request, queries->data, ids, values);
    Py_END_ALLOW_THREADS if (status != ST_OK) st_py_raise(state, status);
    return st_py_context_leave(context) < 0 || status != ST_OK ? -1 : 0;
}

static PyObject *search_index(st_py_state *state, st_index *index, const st_py_array *queries, int64_t k, const id_list *search,
                              const id_list *leave_out) {
    const int32_t last = queries->dims - 1;
    const int64_t shape[] = {last == 0 ? 1 : queries->shape[0], k};
    st_nearest_request request;
    st_py_outcome values = {.object = NULL}, ids = {.object = NULL};
    PyObject *result = NULL;
    st_nearest_request_init(&request, shape[0], 0, queries->shape[last], k);
    request.dtype = queries->dtype;
    request.query_stride = last == 0 ? 0 : queries->strides[0];
    request.query_col_stride = queries->strides[last];
    request.search = search->ids;
    request.search_count = search->count;
    request.leave_out = leave_out->ids;
    request.leave_out_count = leave_out->count;
    if (st_py_outcome_make(state, queries, ST_F64, queries->dims, shape + 1 - last, &values) == 0 &&
        st_py_outcome_make(state, queries, ST_I64, queries->dims, shape + 1 - last, &ids) == 0 &&
        run(state, index, &request, queries, (int64_t *)(void *)ids.array.data, (double *)(void *)values.array.data) == 0) {
        PyObject *first = st_py_outcome_finish(state, queries, &values);
        PyObject *second = first == NULL ? NULL : st_py_outcome_finish(state, queries, &ids);
        if (second != NULL) result = PyTuple_Pack(2, first, second);
        Py_XDECREF(second);
        Py_XDECREF(first);
    }
    st_py_outcome_drop(&ids);
    st_py_outcome_drop(&values);
    return result;
}

static PyObject *search(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *handle, *queries, *wanted, *only, *without, *result = NULL;
    st_py_array array;
    id_list lists[2];
    int64_t k;
    if (!PyArg_ParseTuple(arguments, "OOOOO", &handle, &queries, &wanted, &only, &without)) return NULL;
    st_index *index = st_py_handle_object(handle, type);
    if (index == NULL || st_py_read_integer(wanted, "k", &k) < 0) return NULL;
    if (k < 0) return PyErr_Format(PyExc_ValueError, "k: %lld is negative", (long long)k);
    const int first = read_ids(only, &lists[0]), second = read_ids(without, &lists[1]);
    if (first == 0 && second == 0 && st_py_array_import(state, queries, "queries", 0, &array) == 0) {
        if (st_py_check_vectors(&array, "queries", 1) == 0) result = search_index(state, index, &array, k, &lists[0], &lists[1]);
        st_py_array_release(&array);
    }
    drop_ids(&lists[0]);
    drop_ids(&lists[1]);
    return result;
}

/* ---- names, and what is there ----------------------------------------------------------------------------------------------------- */

/* Map string ids to integer ids; -1 if unknown. */
static PyObject *numbers(PyObject *module, PyObject *arguments) {
    PyObject *handle, *names, *result = NULL;
    char *data = NULL;
    id_list list;
    if (!PyArg_ParseTuple(arguments, "OO!", &handle, &PyList_Type, &names)) return NULL;
    st_index *index = st_py_handle_object(handle, type);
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
    st_index *index = st_py_handle_object(handle, type);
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
    st_index *index = st_py_handle_object(handle, type);
    if (index == NULL) return NULL;
    if (st_index_get_info(index, &info) != ST_OK || info.dtype == 0 || !st_index_get(index, id, NULL)) return Py_NewRef(Py_None);
    PyObject *vector = st_py_own_make(state, info.dtype, 1, &info.cols, &data);
    if (vector != NULL && !st_index_get(index, id, data)) { /* another thread has removed it */
        Py_DECREF(vector);
        return Py_NewRef(Py_None);
    }
    return vector;
}

/* (metric, dtype or None, whether ids are text, vectors, their elements). */
static PyObject *describe_index(PyObject *module, PyObject *handle) {
    st_index_info info = {.struct_size = sizeof info};
    st_index *index = st_py_handle_object(handle, type);
    if (index == NULL) return NULL;
    const st_status status = st_index_get_info(index, &info);
    if (status != ST_OK) return st_py_raise(st_py_state_of(module), status);
    return Py_BuildValue("szNLL", st_nearest_metric_name(info.metric), info.dtype == 0 ? NULL : st_py_dtype_name(info.dtype),
                         PyBool_FromLong(info.has_names), (long long)info.count, (long long)info.cols);
}

PyMethodDef st_py_index_functions[] = {
    {"index_open", open_index, METH_VARARGS, "A handle of a new index for a metric."},
    {"index_load", load, METH_VARARGS, "Load an index from a file, optionally verifying all of it."},
    {"index_save", save, METH_VARARGS, "Saves to a path, or where the index was saved before."},
    {"index_snapshot", snapshot, METH_O, "Return an immutable snapshot of an index."},
    {"index_add", add, METH_VARARGS, "Add vectors with ids (None, int64 or a list of str), and return their integer ids."},
    {"index_remove", remove_ids, METH_VARARGS, "Remove integer ids, and return how many were present."},
    {"index_search", search, METH_VARARGS, "Return the values and ids of each query's k nearest vectors, with optional id filters."},
    {"index_numbers", numbers, METH_VARARGS, "Map string ids to integer ids; -1 if unknown."},
    {"index_names", names, METH_VARARGS, "Map integer ids to string ids; None if unknown."},
    {"index_get", get, METH_VARARGS, "Return the vector of an integer id, or None."},
    {"index_info", describe_index, METH_O, "Return (metric, dtype or None, whether ids are strings, count, dimension)."},
    {NULL, NULL, 0, NULL}};
