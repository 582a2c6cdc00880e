/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rolling.c - rolling quantiles along an axis of any array. The input is read in place, with one library call per matrix of rows. */
#include "select/rolling.h"

#include <stdlib.h>
#include <string.h>

#include "arrays/outcomes.h"
#include "common/arguments.h"
#include "common/callbacks.h"
#include "common/signals.h"
#include "select/statistics.h"
#include "spiraltorch/rolling.h"

/* The longest batch axis becomes the rows of a call, and the others are looped over. Does not need the GIL. */
static st_status compute(st_context *engine, st_rolling_request request, const st_py_rows *rows, const int64_t *value_strides,
                         const double *q, char *values) {
    static const int64_t zeros[ST_PY_MOST_DIMS];
    const int64_t size = st_dtype_size(request.dtype), result_size = st_dtype_size(st_quantile_dtype(request.dtype, request.method));
    int64_t at[ST_PY_MOST_DIMS] = {0}, offsets[ST_PY_OPERANDS] = {0}, due = 0;
    st_py_walk walk;
    st_py_walk_of(rows, value_strides, zeros, &walk);
    int32_t inner = -1;
    for (int32_t i = 0; i < walk.dims; i++)
        if (inner < 0 || walk.shape[i] >= walk.shape[inner]) inner = i;
    if (inner >= 0) {
        request.rows = walk.shape[inner];
        request.row_stride = walk.strides[ST_PY_INPUT][inner];
        request.value_row_stride = walk.strides[ST_PY_VALUES][inner];
    }
    for (;;) {
        st_status status = st_rolling_quantiles(engine, &request, rows->data + offsets[ST_PY_INPUT] * size, q,
                                                values + offsets[ST_PY_VALUES] * result_size);
        if (status != ST_OK || !st_py_walk_next(&walk, inner, at, offsets)) return status;
        if ((status = st_py_go_on(&due)) != ST_OK) return status;
    }
}

/* Fills `values`, which has the shape of x in C order for each quantile. */
static int run(st_py_state *state, st_rolling_request request, const st_py_array *x, int32_t axis, const double *q, char *values) {
    int64_t strides[ST_PY_MOST_DIMS];
    st_py_rows rows;
    st_status status = st_py_rows_open(x, axis, &rows); /* copies nothing for one axis */
    st_py_packed_strides(x->dims, x->shape, strides);
    request.cols = rows.cols;
    request.col_stride = rows.col_stride;
    request.value_col_stride = strides[axis];
    request.value_stride = st_py_rows_count(&rows) * rows.cols;
    if (request.value_stride == 0 || request.count == 0) return 0;
    memmove(strides + axis, strides + axis + 1, (size_t)(x->dims - axis - 1) * sizeof *strides);
    st_py_context *context = st_py_context_enter_for(state, "cpu", st_py_rows_count(&rows), rows.cols);
    if (context == NULL) return -1;
    PyThreadState *thread = PyEval_SaveThread();
    if (status == ST_OK) status = compute(st_py_context_engine(context), request, &rows, strides, q, values);
    PyEval_RestoreThread(thread);
    if (status != ST_OK) st_py_raise(state, status);
    return st_py_context_leave(context) < 0 || status != ST_OK ? -1 : 0;
}

/* lead: the number of quantiles if they are an axis of the result, else -1. */
static PyObject *answer(st_py_state *state, st_rolling_request request, const st_py_array *x, int32_t axis, const double *q, int64_t lead) {
    int64_t shape[ST_PY_MOST_DIMS + 1] = {lead};
    const int32_t dims = x->dims + (lead >= 0);
    st_py_outcome outcome = {.object = NULL};
    PyObject *result = NULL;
    if (dims > ST_PY_MOST_DIMS) return PyErr_Format(PyExc_ValueError, "q: the result would have more than 8 axes; give one at a time");
    memcpy(shape + (lead >= 0), x->shape, (size_t)x->dims * sizeof *shape);
    request.dtype = x->dtype;
    request.count = lead < 0 ? 1 : lead;
    if (st_py_outcome_make(state, x, st_quantile_dtype(x->dtype, request.method), dims, shape, &outcome) == 0 &&
        st_py_array_check_same(state, x, "x") == 0 && run(state, request, x, axis, q, outcome.array.data) == 0)
        result = st_py_outcome_finish(state, x, &outcome);
    st_py_outcome_drop(&outcome);
    return result;
}

static int read_window(PyObject *window, PyObject *min_count, st_rolling_request *request) {
    if (st_py_read_integer(window, "window", &request->window) < 0) return -1;
    request->min_count = request->window;
    if (min_count != Py_None && st_py_read_integer(min_count, "min_count", &request->min_count) < 0) return -1;
    if (request->window < 1)
        PyErr_Format(PyExc_ValueError, "window: must be at least 1, got %S", window);
    else if (request->min_count < 0 || request->min_count > request->window)
        PyErr_Format(PyExc_ValueError, "min_count: must be between 0 and the window, %S, got %S", window, min_count);
    return PyErr_Occurred() ? -1 : 0;
}

PyObject *st_py_rolling_quantile(PyObject *module, PyObject *arguments, PyObject *words) {
    static char *names[] = {"x", "q", "window", "dim", "min_count", "center", "method", "axis", NULL};
    st_py_state *state = st_py_state_of(module);
    PyObject *given, *quantiles, *window, *dim = NULL, *min_count = Py_None, *method = NULL, *alias = NULL, *result = NULL;
    const char *axis_name = "dim";
    st_rolling_request request;
    st_py_array x;
    double *q = NULL;
    int64_t lead;
    int32_t axis;
    int center = 0;
    st_rolling_request_init(&request, 1, 0, 1, 1);
    if (!PyArg_ParseTupleAndKeywords(arguments, words, "OOO|O$OpOO:rolling_quantile", names, &given, &quantiles, &window, &dim, &min_count,
                                     &center, &method, &alias) ||
        read_window(window, min_count, &request) < 0 || st_py_read_method(method, &request.method) < 0 ||
        st_py_read_alias(&dim, &axis_name, alias, "axis") < 0)
        return NULL;
    request.center = center;
    if (st_py_read_quantiles(quantiles, &q, &lead) == 0) {
        if (st_py_array_import(state, given, "x", 0, &x) == 0) {
            if (x.dims == 0)
                PyErr_SetString(PyExc_ValueError, "x: has no axis to move a window along");
            else if (dim == NULL && x.dims == 2 && PyObject_HasAttrString((PyObject *)Py_TYPE(given), "columns"))
                PyErr_SetString(PyExc_ValueError, "dim: is required for a data frame; give dim=0 to move the window down each column, as "
                                                  "pandas and polars do, or dim=1 to move it along each row");
            else if (st_py_read_axis(dim, axis_name, x.dims, &axis) == 0)
                result = answer(state, request, &x, axis, q, lead);
            st_py_array_release(&x);
        } else if (st_py_was_masked(given)) {
            result = st_py_call_in("spiraltorch._select.masked", "rolling_quantile", arguments, words);
        }
    }
    free(q);
    return result;
}
