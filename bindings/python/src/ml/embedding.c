/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* embedding.c - trains and queries Poincare embeddings of hierarchies, with curvature -1. */
#include "ml/embedding.h"

#include <stdlib.h>
#include <string.h>

#include "arrays/arrays.h"
#include "spiraltorch/embedding.h"

/* ---- training ---- */

typedef struct watcher {
    PyObject *progress; /* the Python callback progress(epoch, epochs, loss), or None */
    int failed;         /* an exception is set */
} watcher;

/* The engine's cancellation callback. Acquires the GIL to run pending signal handlers, as for Ctrl-C. Returns nonzero to stop training. */
static int32_t hear_signals(void *user) {
    watcher *by = user;
    const PyGILState_STATE gil = PyGILState_Ensure();
    by->failed = by->failed || PyErr_CheckSignals() < 0;
    PyGILState_Release(gil);
    return by->failed;
}

/* The engine's callback after each epoch. Acquires the GIL to call the Python callback. Returns nonzero if an exception is pending. */
static int32_t watch(void *user, int64_t epoch, int64_t epochs, double loss) {
    watcher *by = user;
    if (by->progress == Py_None) return 0;
    const PyGILState_STATE gil = PyGILState_Ensure();
    if (!by->failed) {
        PyObject *answer = PyObject_CallFunction(by->progress, "LLd", (long long)epoch, (long long)epochs, loss);
        by->failed = answer == NULL;
        Py_XDECREF(answer);
    }
    PyGILState_Release(gil);
    return by->failed;
}

static PyObject *quality_dict(const st_embedding_quality *quality) {
    enum { KNOWN = sizeof quality->cycle / sizeof quality->cycle[0] };
    const int64_t known = quality->cycle_length < KNOWN ? quality->cycle_length : KNOWN;
    PyObject *cycle = PyList_New(0);
    for (int64_t i = 0; i < known && cycle != NULL; i++) {
        PyObject *node = PyLong_FromLongLong(quality->cycle[i]);
        if (st_py_append(cycle, node) < 0) Py_CLEAR(cycle);
    }
    if (cycle == NULL) return NULL;
    return Py_BuildValue("{s:d,s:d,s:d,s:d,s:d,s:L,s:L,s:L,s:L,s:N}", "rank", quality->mean_rank, "map", quality->mean_average_precision,
                         "kin", quality->kin, "test_rank", quality->held_out_rank, "loss", quality->loss, "epochs",
                         (long long)quality->epochs, "pairs", (long long)quality->pairs, "cycle_length", (long long)quality->cycle_length,
                         "nodes_on_cycles", (long long)quality->nodes_on_cycles, "cycle", cycle);
}

static st_embedding_pair *copy_pairs(const st_py_array *links) {
    const int64_t count = links->shape[0] / 2;
    const int64_t *nodes = (const int64_t *)(const void *)links->data;
    st_embedding_pair *pairs = malloc((size_t)(count + 1) * sizeof *pairs);
    if (pairs == NULL) PyErr_NoMemory();
    for (int64_t i = 0; i < count && pairs != NULL; i++)
        pairs[i] = (st_embedding_pair){.child = nodes[2 * i], .ancestor = nodes[2 * i + 1]};
    return pairs;
}

/* Copies the trained points into a new spiraltorch.Array of float32, which Python owns. Returns NULL with an exception on failure. */
static PyObject *copy_points(const st_py_state *state, const st_tensor *points) {
    const int64_t shape[2] = {st_tensor_rows(points), st_tensor_cols(points)};
    char *data = NULL;
    PyObject *array = st_py_own_make(state, ST_F32, 2, shape, &data);
    const size_t bytes = (size_t)shape[1] * sizeof(float);
    for (int64_t i = 0; i < shape[0] && array != NULL; i++)
        memcpy(data + (size_t)i * bytes, st_tensor_data(points) + i * st_tensor_row_stride(points), bytes);
    return array;
}

static PyObject *train(st_py_state *state, int64_t nodes, int64_t count, const st_embedding_pair *pairs,
                       const st_embedding_options *options) {
    st_embedding_quality quality = {.struct_size = sizeof quality};
    const watcher *by = options->user;
    st_tensor *points = NULL;
    PyObject *array = NULL, *found = NULL;
    st_status status;
    st_py_context *context = st_py_context_enter_here(state);
    if (context == NULL) return NULL;
    Py_BEGIN_ALLOW_THREADS status = st_embedding_train(st_py_context_engine(context), nodes, count, pairs, options, &points, &quality);
    Py_END_ALLOW_THREADS if (!by->failed && status != ST_OK) st_py_raise(state, status);
    if (!by->failed && status == ST_OK && (array = copy_points(state, points)) != NULL) found = quality_dict(&quality);
    st_tensor_destroy(points);
    if (st_py_context_leave(context) < 0) Py_CLEAR(found);
    return Py_BuildValue("NN", array, found);
}

PyObject *st_py_embed(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *given, *answer = NULL;
    watcher by = {.failed = 0};
    long long nodes, dimension, epochs;
    unsigned long long seed;
    st_py_array links;
    st_embedding_options options = {.struct_size = sizeof options};
    st_embedding_options_init(&options);
    if (!PyArg_ParseTuple(arguments, "OLLLKdO:embed", &given, &nodes, &dimension, &epochs, &seed, &options.held_out, &by.progress))
        return NULL;
    options.dimension = dimension;
    options.epochs = epochs;
    options.seed = seed;
    options.user = &by;
    options.progress = watch;
    options.stops = hear_signals;
    if (st_py_array_import(state, given, "pairs", 0, &links) < 0) return NULL;
    st_embedding_pair *pairs = copy_pairs(&links);
    if (pairs != NULL) answer = train(state, nodes, links.shape[0] / 2, pairs, &options);
    free(pairs);
    st_py_array_release(&links);
    return answer;
}

/* ---- queries ---- */

/* Imports the points of an Embedding, which must be a 2-D float32 array in C order. Returns 0, or -1 with an exception set. */
static int import_points(st_py_state *state, PyObject *given, st_py_array *points) {
    if (st_py_array_import(state, given, "points", 0, points) < 0) return -1;
    const int is_good = points->dtype == ST_F32 && points->dims == 2 && (points->strides[1] == 1 || points->shape[1] <= 1) &&
                        (points->strides[0] == points->shape[1] || points->shape[0] <= 1);
    if (is_good) return 0;
    st_py_array_release(points);
    PyErr_SetString(PyExc_ValueError, "points: must be float32, in two axes and in C order");
    return -1;
}

static PyObject *neighbour_list(int64_t k, const int64_t *neighbours, const double *distances) {
    PyObject *list = PyList_New(0);
    for (int64_t i = 0; i < k && list != NULL; i++) {
        PyObject *pair = Py_BuildValue("(Ld)", (long long)neighbours[i], distances[i]);
        if (st_py_append(list, pair) < 0) Py_CLEAR(list);
    }
    return list;
}

PyObject *st_py_embedding_nearest(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *given, *answer = NULL;
    long long node, k;
    st_py_array points;
    if (!PyArg_ParseTuple(arguments, "OLL:nearest", &given, &node, &k) || import_points(state, given, &points) < 0) return NULL;
    int64_t *neighbours = malloc((size_t)(k + 1) * sizeof *neighbours);
    double *distances = malloc((size_t)(k + 1) * sizeof *distances);
    st_py_context *context = neighbours != NULL && distances != NULL ? st_py_context_enter_here(state) : NULL;
    if (neighbours == NULL || distances == NULL) PyErr_NoMemory();
    if (context != NULL) {
        const int64_t wanted = node;
        st_tensor *view = NULL;
        st_status status = ST_OK;
        Py_BEGIN_ALLOW_THREADS status =
            st_tensor_view(NULL, points.shape[0], points.shape[1], points.shape[1], (float *)(void *)points.data, &view);
        if (status == ST_OK) status = st_embedding_nearest(st_py_context_engine(context), view, -1, 1, &wanted, k, neighbours, distances);
        st_tensor_destroy(view);
        Py_END_ALLOW_THREADS answer = status == ST_OK ? neighbour_list(k, neighbours, distances) : st_py_raise(state, status);
        if (st_py_context_leave(context) < 0) Py_CLEAR(answer);
    }
    free(neighbours);
    free(distances);
    st_py_array_release(&points);
    return answer;
}

PyObject *st_py_embedding_distance(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *given, *answer = NULL;
    long long a, b;
    st_py_array points;
    if (!PyArg_ParseTuple(arguments, "OLL:distance", &given, &a, &b) || import_points(state, given, &points) < 0) return NULL;
    const int64_t cols = points.shape[1];
    double *rows = malloc((size_t)(2 * cols + 1) * sizeof *rows), distance;
    if (rows == NULL) {
        PyErr_NoMemory();
    } else if (a < 0 || b < 0 || a >= points.shape[0] || b >= points.shape[0]) {
        PyErr_SetString(PyExc_IndexError, "there is no such node");
    } else {
        const float *data = (const float *)(const void *)points.data;
        for (int64_t i = 0; i < cols; i++) {
            rows[i] = (double)data[a * cols + i];
            rows[cols + i] = (double)data[b * cols + i];
        }
        const st_status status = st_poincare_distance_f64(1, cols, -1, rows, rows + cols, &distance);
        answer = status == ST_OK ? PyFloat_FromDouble(distance) : st_py_raise(state, status);
    }
    free(rows);
    st_py_array_release(&points);
    return answer;
}

/* Returns a new array with a copy of `points`, followed by one more row that has the coordinates in `place`. */
static PyObject *append_point(const st_py_state *state, const st_py_array *points, const float *place) {
    const int64_t shape[2] = {points->shape[0] + 1, points->shape[1]};
    const size_t row = (size_t)shape[1] * sizeof *place, bytes = (size_t)points->shape[0] * row;
    char *data = NULL;
    PyObject *array = st_py_own_make(state, ST_F32, 2, shape, &data);
    if (array == NULL) return NULL;
    memcpy(data, points->data, bytes);
    memcpy(data + bytes, place, row);
    return array;
}

PyObject *st_py_embedding_place(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *given, *given_kin, *answer = NULL;
    st_py_array points, kin;
    if (!PyArg_ParseTuple(arguments, "OO:place", &given, &given_kin) || import_points(state, given, &points) < 0) return NULL;
    if (st_py_array_import(state, given_kin, "kin", 0, &kin) < 0) {
        st_py_array_release(&points);
        return NULL;
    }
    float *place = malloc((size_t)(points.shape[1] + 1) * sizeof *place);
    st_py_context *context = place != NULL ? st_py_context_enter_here(state) : NULL;
    if (place == NULL) PyErr_NoMemory();
    if (context != NULL) {
        st_tensor *view = NULL;
        st_status status = ST_OK;
        Py_BEGIN_ALLOW_THREADS status =
            st_tensor_view(NULL, points.shape[0], points.shape[1], points.shape[1], (float *)(void *)points.data, &view);
        if (status == ST_OK)
            status = st_embedding_place(st_py_context_engine(context), view, -1, kin.shape[0], (const int64_t *)(const void *)kin.data,
                                        NULL, place);
        st_tensor_destroy(view);
        Py_END_ALLOW_THREADS answer = status == ST_OK ? append_point(state, &points, place) : st_py_raise(state, status);
        if (st_py_context_leave(context) < 0) Py_CLEAR(answer);
    }
    free(place);
    st_py_array_release(&kin);
    st_py_array_release(&points);
    return answer;
}

/* ---- writing ---- */

PyObject *st_py_embedding_row(PyObject *module, PyObject *arguments) {
    PyObject *given, *answer = NULL;
    long long node;
    const char *separator;
    st_py_array points;
    if (!PyArg_ParseTuple(arguments, "OLs:row", &given, &node, &separator) || import_points(st_py_state_of(module), given, &points) < 0)
        return NULL;
    const int64_t cols = points.shape[1];
    char *text = malloc((size_t)cols * 33 + 1);
    if (text == NULL) {
        PyErr_NoMemory();
    } else if (node < 0 || node >= points.shape[0]) {
        PyErr_SetString(PyExc_IndexError, "there is no such node");
    } else {
        size_t used = 0;
        for (int64_t i = 0; i < cols; i++) {
            if (i > 0) text[used++] = separator[0];
            used += (size_t)st_format_element(ST_F32, points.data + (size_t)(node * cols + i) * sizeof(float), text + used);
        }
        answer = PyUnicode_FromStringAndSize(text, (Py_ssize_t)used);
    }
    free(text);
    st_py_array_release(&points);
    return answer;
}
