/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rankdata.c - see rankdata.h. */
#include "select/rankdata.h"

#include <string.h>

#include "arrays/layout.h"
#include "arrays/outcomes.h"
#include "common/arguments.h"
#include "common/failing.h"
#include "common/signals.h"
#include "spiraltorch/rankdata.h"

static const char *const methods[] = {"average", "min", "max", "dense", "ordinal", NULL};         /* as ST_TIES_* */
static const char *const nan_rules[] = {"propagate", "omit", "error", "greatest", "least", NULL}; /* as ST_RANKDATA_NAN_* */

/* The longest batch axis becomes the rows of a call, and the others are looped over. Does not need the GIL. */
static st_status compute(st_context *engine, st_rankdata_request request, const st_py_rows *rows, const int64_t *strides, double *ranks) {
    int64_t at[ST_PY_MOST_DIMS] = {0}, offsets[ST_PY_OPERANDS] = {0}, due = 0;
    st_status status;
    st_py_walk walk;
    st_py_walk_of(rows, strides, strides, &walk);
    int32_t longest = -1;
    request.col_stride = rows->col_stride;
    for (int32_t i = 0; i < walk.dims; i++) {
        if (walk.shape[i] < request.rows) continue;
        longest = i;
        request.rows = walk.shape[i];
        request.row_stride = walk.strides[ST_PY_INPUT][i];
        request.rank_row_stride = walk.strides[ST_PY_VALUES][i];
    }
    do {
        const char *input = rows->data + offsets[ST_PY_INPUT] * st_dtype_size(request.dtype);
        status = st_rankdata(engine, &request, input, ranks + offsets[ST_PY_VALUES]);
    } while (status == ST_OK && st_py_walk_next(&walk, longest, at, offsets) && (status = st_py_go_on(&due)) == ST_OK);
    return status;
}

/* Fills `ranks`, which has the shape of x in C order. */
static int run(st_py_state *state, st_rankdata_request request, const st_py_array *x, int32_t axis, double *ranks) {
    int64_t strides[ST_PY_MOST_DIMS];
    st_py_rows rows;
    const int64_t elements = st_py_array_elements(x, "x");
    if (elements <= 0) return (int)elements;
    st_py_context *context = st_py_context_enter_for(state, "cpu", 1, elements);
    if (context == NULL) return -1;
    st_py_packed_strides(x->dims, x->shape, strides);
    if (axis != ST_PY_FLAT) {
        request.rank_col_stride = strides[axis];
        memmove(strides + axis, strides + axis + 1, (size_t)(x->dims - axis - 1) * sizeof *strides);
    }
    PyThreadState *thread = PyEval_SaveThread();
    st_status status = st_py_rows_open(x, axis, &rows);
    if (status == ST_OK) status = compute(st_py_context_engine(context), request, &rows, strides, ranks);
    st_py_rows_close(&rows);
    return st_py_end_call(state, context, thread, status);
}

static PyObject *answer(st_py_state *state, st_rankdata_request *request, const st_py_array *x, int32_t axis, const Py_buffer *groups) {
    st_py_outcome outcome = {.object = NULL};
    PyObject *result = NULL;
    request->dtype = x->dtype;
    request->cols = axis == ST_PY_FLAT ? st_py_array_elements(x, "x") : x->shape[axis];
    request->groups = groups->buf;
    if (request->cols < 0) return NULL;
    if (groups->buf != NULL && groups->len / (Py_ssize_t)sizeof(int32_t) != request->cols)
        return PyErr_Format(PyExc_ValueError, "groups: expected one for each of the %lld elements", (long long)request->cols);
    if (st_py_outcome_make(state, x, ST_F64, x->dims, x->shape, &outcome) == 0 && st_py_array_check_same(state, x, "x") == 0 &&
        run(state, *request, x, axis, (double *)(void *)outcome.array.data) == 0)
        result = st_py_outcome_finish(state, x, &outcome);
    st_py_outcome_drop(&outcome);
    return result;
}

PyObject *st_py_rank_elements(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *given, *dim, *method, *nan, *result = NULL;
    const char *dim_name;
    st_rankdata_request request;
    st_py_array x;
    Py_buffer groups = {.buf = NULL};
    long long group_count = 0;
    int32_t axis = ST_PY_FLAT;
    st_rankdata_request_init(&request, 1, 0);
    if (!PyArg_ParseTuple(arguments, "OOsOppO|z*L:rank_elements", &given, &dim, &dim_name, &method, &request.descending,
                          &request.as_fraction, &nan, &groups, &group_count))
        return NULL;
    request.group_count = group_count;
    if (st_py_read_word(method, "method", methods, &request.ties) == 0 && st_py_read_word(nan, "nan", nan_rules, &request.nan) == 0 &&
        st_py_array_import(state, given, "x", 0, &x) == 0) {
        if (dim == Py_None || st_py_read_axis(dim, dim_name, x.dims, &axis) == 0) result = answer(state, &request, &x, axis, &groups);
        st_py_array_release(&x);
    }
    PyBuffer_Release(&groups);
    return result;
}
