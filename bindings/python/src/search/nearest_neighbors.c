/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* nearest_neighbors.c - exact nearest-neighbor search between the rows of two matrices. */
#include "search/nearest_neighbors.h"

#include <string.h>

#include "arrays/adapter.h"
#include "arrays/index_filter.h"
#include "arrays/numpy_arrays.h"
#include "arrays/order_marks.h"
#include "arrays/outcomes.h"
#include "common/arguments.h"
#include "common/callbacks.h"
#include "common/failing.h"
#include "search/vector_dtypes.h"

/* The arguments of one search. `queries` may be a single 1-D vector, and the result then has no query axis. */
typedef struct search {
    st_py_array queries, database, bias;
    const char *queries_name, *database_name;
    st_dtype given_queries_dtype; /* before any conversion, for messages */
    int has_bias;
    st_nearest_request request;
    st_nearest_options options;
    st_py_picked search, leave_out;
    double radius;
    const char *device; /* NULL for the CPU */
} search;

static int is_product(const search *made) { return made->queries_name[0] == 'x'; }

static int check_axes(const st_py_array *array, const char *name, int least_dims) {
    if (array->dims >= least_dims && array->dims <= 2) return 0;
    PyErr_Format(PyExc_ValueError, "%s: has %d axes; expected %s", name, array->dims, least_dims == 1 ? "1 or 2" : "2: rows and columns");
    return -1;
}

int st_py_prepare_vectors(const st_py_state *state, st_py_array *array, const char *name, int least_dims, int32_t metric) {
    return check_axes(array, name, least_dims) < 0 ? -1 : st_py_convert_wide_integers(state, array, name, metric);
}

static int prepare_matrices(const st_py_state *state, search *made, int32_t metric) {
    st_py_array *queries = &made->queries, *database = &made->database;
    const st_dtype given_database_dtype = database->dtype;
    made->given_queries_dtype = queries->dtype;
    if (st_py_prepare_vectors(state, queries, made->queries_name, 1, metric) < 0 ||
        st_py_prepare_vectors(state, database, made->database_name, 2, metric) < 0)
        return -1;

    if (queries->dtype != database->dtype && is_product(made)) {
        PyErr_Format(PyExc_TypeError, "%s has dtype %s, and %s %s; give both the same", made->queries_name,
                     st_py_dtype_name(made->given_queries_dtype), made->database_name, st_py_dtype_name(given_database_dtype));
        return -1;
    }
    if (queries->shape[queries->dims - 1] == database->shape[1]) return 0;
    PyErr_Format(PyExc_ValueError, "%s has rows of %lld elements, and %s of %lld", made->queries_name,
                 (long long)queries->shape[queries->dims - 1], made->database_name, (long long)database->shape[1]);
    return -1;
}

static void describe(search *made, int64_t k) {
    const st_py_array *queries = &made->queries, *database = &made->database;
    const int32_t last = queries->dims - 1;
    st_nearest_request *request = &made->request;
    st_nearest_request_init(request, last == 0 ? 1 : queries->shape[0], database->shape[0], database->shape[1], k);
    request->dtype = database->dtype;
    request->query_stride = last == 0 ? 0 : queries->strides[0];
    request->query_col_stride = queries->strides[last];
    request->row_stride = database->strides[0];
    request->col_stride = database->strides[1];
    made->options = (st_nearest_options){.struct_size = sizeof made->options, .query_dtype = queries->dtype};
}

/* What was picked, as a request has it: one list, or one for each query where these are several. */
static void describe_list(const search *made, const st_py_picked *picked, const int64_t **rows, int64_t *count, const int64_t **ends) {
    if (!picked->is_given || picked->mask != NULL) return;
    *rows = picked->numbers;
    *count = picked->count;
    if (picked->is_for_each && made->request.queries > 1) *ends = picked->ends;
}

static st_status run(st_context *engine, const search *made, int64_t *indices, double *values) {
    if (made->device != NULL)
        return st_gpu_nearest(engine, made->device, &made->request, &made->options, made->queries.data, made->database.data, indices,
                              values, NULL);
    return st_nearest_with(engine, &made->request, &made->options, made->queries.data, made->database.data, indices, values);
}

/* Returns 1 with an exception if an array has got other memory since it was imported. */
static int has_moved(const st_py_state *state, const search *made) {
    return st_py_array_check_same(state, &made->queries, made->queries_name) < 0 ||
           st_py_array_check_same(state, &made->database, made->database_name) < 0 ||
           (made->has_bias && st_py_array_check_same(state, &made->bias, "bias") < 0) ||
           st_py_picked_has_moved(state, &made->search, "search") || st_py_picked_has_moved(state, &made->leave_out, "leave_out");
}

static int run_released(st_py_state *state, const search *made, int64_t *indices, double *values) {
    if (has_moved(state, made)) return -1;
    st_py_context *context = made->device != NULL ? st_py_context_enter(state) : st_py_context_enter_here(state);
    if (context == NULL) return -1;
    PyThreadState *thread = PyEval_SaveThread();
    const st_status status = run(st_py_context_engine(context), made, indices, values);
    return st_py_end_call(state, context, thread, status);
}

static PyObject *answer(st_py_state *state, const search *made) {
    const int64_t shape[] = {made->request.queries, made->request.k};
    const int32_t dims = made->queries.dims;
    st_py_outcome values = {.object = NULL}, indices = {.object = NULL};
    const st_py_array *like = &made->queries;
    if (made->request.k < 0) return PyErr_Format(PyExc_ValueError, "k: %lld is negative", (long long)made->request.k);
    const int are_filled = st_py_outcome_make(state, like, ST_F64, dims, shape + 2 - dims, &values) == 0 &&
                           st_py_outcome_make(state, like, ST_I64, dims, shape + 2 - dims, &indices) == 0 &&
                           run_released(state, made, (int64_t *)(void *)indices.array.data, (double *)(void *)values.array.data) == 0;
    return st_py_outcomes_close(state, like, state->topk, are_filled, (st_py_outcome *[]){&values, &indices, NULL});
}

int st_py_read_metric(PyObject *given, int32_t *metric) {
    const char *names[8]; /* a NULL ends them */
    int32_t count = 0;
    do names[count] = st_nearest_metric_name(count);
    while (names[count++] != NULL);
    return st_py_read_word(given, "metric", names, metric);
}

int st_py_read_gpu(PyObject *given, const char **device) {
    if (st_py_read_device(given, device) < 0) return -1;
    if (*device == NULL) return 0;
    if (strcmp(*device, "cpu") == 0 || strcmp(*device, "cpu:0") == 0 || strcmp(*device, "auto") == 0) *device = NULL;
    return 0;
}

/* The arrays that all searches share, and after them a product's bias. A filter or a bias that is not given is None. */
enum { QUERIES, DATABASE, SEARCH, LEAVE_OUT, ARRAYS, BIAS = ARRAYS };

static int is_list_of_integers(PyObject *object) {
    if (!PyList_CheckExact(object)) return 0;
    for (Py_ssize_t i = 0; i < PyList_Size(object); i++)
        if (!PyLong_CheckExact(PyList_GetItem(object, i))) return 0;
    return 1;
}

/* Returns 1 if the engine reads all of these objects by itself, 0 if not, or -1. An array of Python objects may hold vectors. */
static int are_plain(st_py_state *state, PyObject *const *objects, int count) {
    int is_plain = 1;
    for (int i = 0; i < count && is_plain == 1; i++) {
        const int is_filter = i == SEARCH || i == LEAVE_OUT;
        is_plain = is_filter && is_list_of_integers(objects[i]) ? 1 : st_py_is_plain(state, objects[i]);
        if (is_plain == 1 && Py_TYPE(objects[i]) == state->numpy.type) is_plain = st_py_ndarray_of(objects[i]).kind != 'O';
    }
    return is_plain;
}

/*
 * Replaces `count` borrowed objects by what the adapter's `function` makes of them and of `word`, unless that is NULL. Returns a new
 * reference that keeps them alive, or NULL with an exception.
 */
static PyObject *convert(st_py_state *state, const char *function, PyObject **objects, int count, const char *word) {
    const int is_plain = are_plain(state, objects, count);
    if (is_plain != 0) return is_plain < 0 ? NULL : Py_NewRef(Py_None);
    PyObject *arguments = PyTuple_New(count + (word != NULL));
    for (int i = 0; arguments != NULL && i < count + (word != NULL); i++) {
        PyObject *item = i < count ? Py_NewRef(objects[i]) : PyUnicode_FromString(word);
        if (item == NULL || PyTuple_SetItem(arguments, i, item) < 0) Py_CLEAR(arguments);
    }
    PyObject *converted = arguments == NULL ? NULL : st_py_hand_over(function, arguments, NULL);
    Py_XDECREF(arguments);
    for (int i = 0; converted != NULL && i < count; i++)
        if ((objects[i] = PyTuple_GetItem(converted, i)) == NULL) Py_CLEAR(converted);
    return converted;
}

/* Calls a function of _tensor/selection.py, and releases its arguments, which are NULL if they could not be made. */
static PyObject *call_for_tensors(const char *function, PyObject *arguments, PyObject *words) {
    PyObject *result = arguments == NULL || words == NULL ? NULL : st_py_call_for_tensors(function, arguments, words);
    Py_XDECREF(words);
    Py_XDECREF(arguments);
    return result;
}

static int pick_rows(st_py_state *state, search *made, PyObject *const *from) {
    st_nearest_request *request = &made->request;
    st_py_pickable rows = {.name = "search", .each = "query", .batch = request->queries, .length = request->rows};
    rows.kept_masks = made->device == NULL ? ST_PY_MASKS_PER_ROW : ST_PY_NO_MASKS; /* a GPU takes only lists */
    if (st_py_pick_filter(state, from[SEARCH], &rows, &made->search) < 0) return -1;
    rows.name = "leave_out";
    if (st_py_pick_filter(state, from[LEAVE_OUT], &rows, &made->leave_out) < 0) return -1;
    made->options.search_mask = made->search.mask;
    made->options.leave_out_mask = made->leave_out.mask;
    describe_list(made, &made->search, &request->search, &request->search_count, &made->options.search_ends);
    describe_list(made, &made->leave_out, &request->leave_out, &request->leave_out_count, &made->options.leave_out_ends);
    return 0;
}

static int read_bias(st_py_state *state, PyObject *given, search *made) {
    st_py_array *bias = &made->bias;
    if (st_py_array_import(state, given, "bias", 0, bias) < 0) return -1;
    if (bias->dims != 1 || bias->shape[0] != made->database.shape[0] || (bias->shape[0] > 1 && bias->strides[0] != 1)) {
        PyErr_SetString(PyExc_ValueError, "bias: expected one axis with a number for each row of weights, contiguous in memory");
        return -1;
    }

    const st_dtype given_dtype = bias->dtype;
    if (st_py_convert_wide_integers(state, bias, "bias", ST_NEAREST_DOT) < 0) return -1;
    made->options.bias = bias->data;
    if (bias->dtype == made->queries.dtype) return 0;
    PyErr_Format(PyExc_TypeError, "bias: has dtype %s, and x %s; give both the same", st_py_dtype_name(given_dtype),
                 st_py_dtype_name(made->given_queries_dtype));
    return -1;
}

typedef PyObject *answer_function(st_py_state *state, const search *made);

static PyObject *search_arrays(st_py_state *state, PyObject *const *from, int32_t metric, int64_t k, search *made, answer_function *make) {
    PyObject *result = NULL;
    if (st_py_array_import(state, from[QUERIES], made->queries_name, 0, &made->queries) < 0) return NULL;
    if (st_py_array_import(state, from[DATABASE], made->database_name, 0, &made->database) == 0 &&
        prepare_matrices(state, made, metric) == 0) {
        describe(made, k);
        made->request.metric = metric;
        made->options.is_product = is_product(made);
        if ((!made->has_bias || read_bias(state, from[BIAS], made) == 0) && pick_rows(state, made, from) == 0) result = make(state, made);
    }
    st_py_array_release(&made->bias);
    st_py_array_release(&made->database);
    st_py_array_release(&made->queries);
    st_py_picked_free(&made->search);
    st_py_picked_free(&made->leave_out);
    return result;
}

/* ---- within a radius ------------------------------------------------------------------------------------------------------- */

PyObject *st_py_take_within(st_py_state *state, const st_py_array *like, int64_t queries, const st_within *within, st_py_outcome *counts) {
    const int64_t *each = (const int64_t *)(const void *)counts->array.data;
    st_py_outcome values = {.object = NULL}, indices = {.object = NULL};
    int64_t total = 0;
    for (int64_t i = 0; i < queries; i++) total += each[i];
    const int are_filled = st_py_outcome_make(state, like, ST_F64, 1, &total, &values) == 0 &&
                           st_py_outcome_make(state, like, ST_I64, 1, &total, &indices) == 0;
    if (are_filled) (void)st_within_write(within, (int64_t *)(void *)indices.array.data, (double *)(void *)values.array.data);
    return st_py_outcomes_close(state, like, state->band, are_filled, (st_py_outcome *[]){&values, &indices, counts, NULL});
}

static PyObject *answer_within(st_py_state *state, const search *made) {
    st_py_outcome counts = {.object = NULL};
    st_within *within = NULL;
    PyObject *result = NULL;
    st_status status;
    if (st_py_outcome_make(state, &made->queries, ST_I64, made->queries.dims - 1, made->queries.shape, &counts) < 0) return NULL;
    st_py_context *context = has_moved(state, made) ? NULL : st_py_context_enter_here(state);
    if (context != NULL) {
        int64_t *each = (int64_t *)(void *)counts.array.data;
        Py_BEGIN_ALLOW_THREADS status = st_within_open(st_py_context_engine(context), &made->request, &made->options, made->queries.data,
                                                       made->database.data, made->radius, each, &within);
        Py_END_ALLOW_THREADS if (status != ST_OK) st_py_raise(state, status);
        else result = st_py_take_within(state, &made->queries, made->request.queries, within, &counts);
        st_within_close(within);
        if (st_py_context_leave(context) < 0) Py_CLEAR(result);
    }
    st_py_outcome_drop(&counts);
    return result;
}

/* ---- the functions --------------------------------------------------------------------------------------------------------- */

PyObject *st_py_nearest(PyObject *module, PyObject *arguments, PyObject *words) {
    static char *names[] = {"queries", "database", "k", "metric", "search", "leave_out", "device", NULL};
    st_py_state *state = st_py_state_of(module);
    PyObject *from[ARRAYS + 1] = {NULL, NULL, Py_None, Py_None, Py_None}, *wanted, *word = NULL, *device = Py_None, *result = NULL;
    search made = {.queries_name = "queries", .database_name = "database"};
    int32_t metric;
    int64_t k;
    if (!PyArg_ParseTupleAndKeywords(arguments, words, "OOO|O$OOO:nearest", names, &from[QUERIES], &from[DATABASE], &wanted, &word,
                                     &from[SEARCH], &from[LEAVE_OUT], &device) ||
        st_py_read_metric(word, &metric) < 0)
        return NULL;
    PyObject *held = convert(state, "search_arguments", from, ARRAYS, st_nearest_metric_name(metric));
    if (held == NULL) return NULL;
    if (st_py_is_tensor(state, from[QUERIES]) || st_py_is_tensor(state, from[DATABASE]))
        result =
            call_for_tensors("_nearest", Py_BuildValue("(OOOs)", from[QUERIES], from[DATABASE], wanted, st_nearest_metric_name(metric)),
                             Py_BuildValue("{sOsOsO}", "search", from[SEARCH], "leave_out", from[LEAVE_OUT], "device", device));
    else if (st_py_read_gpu(device, &made.device) == 0 && st_py_read_integer(wanted, "k", &k) == 0)
        result = search_arrays(state, from, metric, k, &made, answer);
    Py_DECREF(held);
    return st_py_mark_order(state, result, metric == ST_NEAREST_DOT || metric == ST_NEAREST_COSINE, NULL);
}

PyObject *st_py_within(PyObject *module, PyObject *arguments, PyObject *words) {
    static char *names[] = {"queries", "database", "radius", "metric", "search", "leave_out", NULL};
    st_py_state *state = st_py_state_of(module);
    PyObject *from[ARRAYS + 1] = {NULL, NULL, Py_None, Py_None, Py_None}, *radius, *word = NULL;
    search made = {.queries_name = "queries", .database_name = "database"};
    int32_t metric;
    if (!PyArg_ParseTupleAndKeywords(arguments, words, "OOO|O$OO:within", names, &from[QUERIES], &from[DATABASE], &radius, &word,
                                     &from[SEARCH], &from[LEAVE_OUT]) ||
        st_py_read_number(radius, "radius", &made.radius) < 0 || st_py_read_metric(word, &metric) < 0)
        return NULL;
    PyObject *held = convert(state, "search_arguments", from, ARRAYS, st_nearest_metric_name(metric));
    PyObject *result = held == NULL ? NULL : search_arrays(state, from, metric, 0, &made, answer_within);
    Py_XDECREF(held);
    return result;
}

PyObject *st_py_product_topk(PyObject *module, PyObject *arguments, PyObject *words) {
    static char *names[] = {"x", "weights", "k", "bias", "search", "leave_out", NULL};
    st_py_state *state = st_py_state_of(module);
    PyObject *from[ARRAYS + 1] = {NULL, NULL, Py_None, Py_None, Py_None}, *wanted, *result = NULL;
    int64_t k;
    if (!PyArg_ParseTupleAndKeywords(arguments, words, "OOO|O$OO:product_topk", names, &from[QUERIES], &from[DATABASE], &wanted,
                                     &from[BIAS], &from[SEARCH], &from[LEAVE_OUT]))
        return NULL;
    PyObject *held = convert(state, "product_arguments", from, ARRAYS + 1, NULL);
    if (held == NULL) return NULL;
    search made = {.queries_name = "x", .database_name = "weights", .has_bias = from[BIAS] != Py_None};
    if (st_py_is_tensor(state, from[QUERIES]) || st_py_is_tensor(state, from[DATABASE]))
        result = call_for_tensors("_product_topk", PyTuple_Pack(4, from[QUERIES], from[DATABASE], wanted, from[BIAS]),
                                  Py_BuildValue("{sOsO}", "search", from[SEARCH], "leave_out", from[LEAVE_OUT]));
    else if (st_py_read_integer(wanted, "k", &k) == 0)
        result = search_arrays(state, from, ST_NEAREST_DOT, k, &made, answer);
    Py_DECREF(held);
    return result;
}
