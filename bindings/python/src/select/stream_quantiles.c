/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* stream_quantiles.c - spiraltorch.stream_quantile: feeds the chunks to quantile_stream.h, for as many passes as it asks. */
#include <stdlib.h>
#include <string.h>

#include "arrays/adapter.h"
#include "arrays/outcomes.h"
#include "common/arguments.h"
#include "common/narrow.h"
#include "select/statistics.h"
#include "select/stream_in_place.h"
#include "spiraltorch/quantile_stream.h"

/* Elements that are copied at a time from a chunk that is not contiguous. */
enum { PIECE = 1 << 14 };

typedef struct streaming {
    st_py_state *state;
    st_py_context *context;
    PyObject *chunks;  /* a list or tuple, or a function that returns the chunks of one pass */
    st_py_array first; /* the first chunk; the result is an array of the same library, such as NumPy or PyTorch */
    PyObject *first_object;
    st_quantile_stream_options options;
    st_quantile_stream *stream; /* opened at the first chunk, which gives the dtype */
} streaming;

/* ---- one chunk ------------------------------------------------------------------------------------------------------------- */

static st_status push_strided(const streaming *made, const st_py_rows *row) {
    const int64_t size = st_dtype_size(made->first.dtype), one = 1;
    char *piece = malloc((size_t)(PIECE * size));
    st_status status = piece != NULL ? ST_OK : st_backend_fail(ST_E_MEMORY, "no memory for a piece of a chunk");
    for (int64_t done = 0; done < row->cols && status == ST_OK; done += PIECE) {
        const int64_t here = row->cols - done < PIECE ? row->cols - done : PIECE;
        st_py_copy(1, &here, size, row->data + done * row->col_stride * size, &row->col_stride, piece, &one);
        status = st_quantile_stream_push(made->stream, piece, NULL, here);
    }
    free(piece);
    return status;
}

static st_status visit(streaming *made, const st_py_array *chunk) {
    st_py_rows row;
    made->options.dtype = chunk->dtype;
    st_status status =
        made->stream == NULL ? st_quantile_stream_open(st_py_context_engine(made->context), &made->options, &made->stream) : ST_OK;
    if (status != ST_OK) return status;
    status = st_py_rows_open(chunk, ST_PY_FLAT, &row);
    if (status == ST_OK && row.cols > 1 && row.col_stride != 1)
        status = push_strided(made, &row);
    else if (status == ST_OK)
        status = st_quantile_stream_push(made->stream, row.data, NULL, row.cols);
    st_py_rows_close(&row);
    return status;
}

static int take(streaming *made, PyObject *object) {
    st_py_array later;
    const int is_first = made->first_object == NULL;
    st_py_array *chunk = is_first ? &made->first : &later;
    st_status status;
    if (st_py_array_import(made->state, object, "chunks", 0, chunk) < 0) return -1;
    if (is_first) made->first_object = Py_NewRef(object);
    int failed = chunk->dtype != made->first.dtype;
    if (failed) {
        PyErr_Format(PyExc_TypeError,
                     "chunks: one has dtype %s, and the first has %s; cast all to one dtype (in pandas, Int64 keeps "
                     "integers in batches that have nulls)",
                     st_py_dtype_name(chunk->dtype), st_py_dtype_name(made->first.dtype));
    } else {
        Py_BEGIN_ALLOW_THREADS status = visit(made, chunk);
        Py_END_ALLOW_THREADS failed = status != ST_OK;
        if (failed) st_py_raise(made->state, status);
    }
    if (!is_first) st_py_array_release(chunk);
    return failed ? -1 : 0;
}

/* ---- passes over all of them ----------------------------------------------------------------------------------------------- */

static int take_each(streaming *made, PyObject *chunks) {
    PyObject *iterator = PyObject_GetIter(chunks), *chunk;
    int failed = iterator == NULL;
    while (!failed && (chunk = PyIter_Next(iterator)) != NULL) {
        failed = take(made, chunk) < 0 || PyErr_CheckSignals() < 0; /* short calls of the library never poll */
        Py_DECREF(chunk);
        if (!failed && st_py_context_is_gone(made->context)) {
            st_py_raise_error(made->state, ST_E_STATE, "chunks: the process was forked between two of them; start again in the child",
                              NULL);
            failed = 1;
        }
    }
    Py_XDECREF(iterator);
    return failed || PyErr_Occurred() ? -1 : 0;
}

static int pass(streaming *made) {
    PyObject *chunks = PyCallable_Check(made->chunks) ? PyObject_CallNoArgs(made->chunks) : Py_NewRef(made->chunks);
    const int failed = chunks == NULL || take_each(made, chunks) < 0;
    Py_XDECREF(chunks);
    return failed ? -1 : 0;
}

static int read_passes(streaming *made) {
    for (int32_t more = 1; more;) {
        st_status status;
        if (pass(made) < 0) return -1;
        if (made->stream == NULL) {
            PyErr_SetString(PyExc_ValueError, "chunks: there are none, so the dtype of the result is unknown");
            return -1;
        }
        Py_BEGIN_ALLOW_THREADS status = st_quantile_stream_next(made->stream, &more);
        Py_END_ALLOW_THREADS if (status == ST_OK) continue;
        if (status == ST_E_NAN)
            st_py_raise_error(made->state, ST_E_NAN, "chunks: there is a NaN, and nan is 'error'", NULL);
        else
            st_py_raise(made->state, status);
        return -1;
    }
    return 0;
}

/* ---- results --------------------------------------------------------------------------------------------------------------- */

static PyObject *quantiles_of(streaming *made, int32_t dims) {
    const st_dtype result = st_quantile_dtype(made->first.dtype, made->options.method);
    st_py_outcome outcome = {.object = NULL};
    PyObject *object = NULL;
    int64_t numbers, nans;
    if (st_py_outcome_make(made->state, &made->first, result, dims, &made->options.count, &outcome) < 0) return NULL;
    const st_status status = st_quantile_stream_finish(made->stream, outcome.array.data, NULL, &numbers, &nans);
    if (status != ST_OK)
        st_py_raise(made->state, status);
    else if (numbers + nans == 0 && !(made->options.nan == ST_QUANTILE_NAN_OMITTED && st_py_is_float(result)))
        PyErr_SetString(PyExc_ValueError, "chunks: have no elements to rank");
    else
        object = st_py_outcome_finish(made->state, &made->first, &outcome);
    st_py_outcome_drop(&outcome);
    return object;
}

/* Returns the bytes of the elements below and above each quantile, for times, which have their own interpolation. */
static PyObject *neighbors_of(streaming *made) {
    const size_t count = 2 * (size_t)made->options.count, size = (size_t)st_dtype_size(made->first.dtype);
    st_ranked_element *neighbors = calloc(count + 1, sizeof *neighbors);
    if (neighbors == NULL) return PyErr_NoMemory();
    (void)st_quantile_stream_finish(made->stream, NULL, neighbors, NULL, NULL); /* cannot fail after the last pass */
    PyObject *bytes = PyBytes_FromStringAndSize(NULL, (Py_ssize_t)(count * size));
    for (size_t i = 0; bytes != NULL && i < count; i++) memcpy(PyBytes_AsString(bytes) + i * size, &neighbors[i].value, size);
    free(neighbors);
    return bytes;
}

static PyObject *stream(PyObject *module, PyObject *arguments, PyObject *words, int wants_neighbors) {
    static char *names[] = {"chunks", "q", "method", "nan", NULL};
    streaming made = {.state = st_py_state_of(module), .options = {.struct_size = sizeof made.options}};
    PyObject *quantiles, *method = NULL, *nan = NULL, *result = NULL;
    double *q = NULL;
    int64_t lead;
    if (!PyArg_ParseTupleAndKeywords(arguments, words, "OO|$OO:stream_quantile", names, &made.chunks, &quantiles, &method, &nan))
        return NULL;
    if (st_py_read_method(method, &made.options.method) < 0 || st_py_read_nan_use(nan, &made.options.nan) < 0) return NULL;
    if (st_py_read_quantiles(quantiles, &q, &lead) == 0 && (made.context = st_py_context_enter_here(made.state)) != NULL) {
        made.options.q = q;
        made.options.count = lead < 0 ? 1 : lead;
        if (!wants_neighbors) result = st_py_stream_in_place(made.state, made.context, made.chunks, &made.options, lead >= 0);
        if (wants_neighbors || st_py_is_declined(result)) {
            result = NULL;
            if (read_passes(&made) == 0) result = wants_neighbors ? neighbors_of(&made) : quantiles_of(&made, lead >= 0);
        }
        st_quantile_stream_close(made.stream);
        if (made.first_object != NULL) st_py_array_release(&made.first);
        Py_XDECREF(made.first_object);
        if (st_py_context_leave(made.context) < 0) Py_CLEAR(result);
    }
    free(q);
    return result;
}

PyObject *st_py_stream_quantile(PyObject *module, PyObject *arguments, PyObject *words) { return stream(module, arguments, words, 0); }
PyObject *st_py_stream_neighbors(PyObject *module, PyObject *arguments, PyObject *words) { return stream(module, arguments, words, 1); }
