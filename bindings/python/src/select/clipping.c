/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* clipping.c - see clipping.h. */
#include "select/clipping.h"

#include <stdlib.h>

#include "arrays/adapter.h"
#include "arrays/numpy_arrays.h"
#include "arrays/pooling.h"
#include "common/failing.h"

enum { MASK, LOWER, UPPER, OUTPUTS };

typedef struct clip_call {
    st_clip_request request;
    st_py_array x;
    st_py_axes axes;
    int keeps_axes;
    st_py_rows rows;
    PyObject *outputs[OUTPUTS];
    char *data[OUTPUTS];
} clip_call;

/* The mask is written as the input is read: row by row, or column by column. */
static int make_mask(const st_py_state *state, clip_call *call) {
    const st_py_rows *rows = &call->rows;
    const int by_columns = rows->shape[0] > 1 && llabs(rows->strides[0]) < llabs(rows->col_stride);
    int64_t between_rows = call->request.clipped_row_stride = by_columns ? 1 : rows->cols;
    int64_t within_row = call->request.clipped_col_stride = by_columns ? rows->shape[0] : 1;
    st_py_array mask = call->x;
    mask.dtype = ST_U8;
    for (int32_t i = mask.dims - 1; i >= 0; i--) {
        int64_t *next = st_py_has_axis(call->axes, i) ? &within_row : &between_rows;
        mask.strides[i] = *next;
        *next *= mask.shape[i];
    }
    call->outputs[MASK] = st_py_numpy_new(state, st_py_numpy_descr_of_code(state, '?'), &mask, NULL);
    call->data[MASK] = mask.data;
    return call->outputs[MASK] == NULL ? -1 : 0;
}

static int run(st_py_state *state, clip_call *call, st_clip_summary *summary) {
    st_clip_request *request = &call->request;
    request->dtype = call->x.dtype;
    request->rows = call->rows.shape[0];
    request->cols = call->rows.cols;
    request->row_stride = call->rows.strides[0];
    request->col_stride = call->rows.col_stride;
    st_py_context *context = st_py_context_enter_here(state);
    if (context == NULL) return -1;
    PyThreadState *thread = PyEval_SaveThread();
    const st_status status = st_sigma_clip(st_py_context_engine(context), request, call->rows.data, (void *)call->data[LOWER],
                                           (void *)call->data[UPPER], (uint8_t *)call->data[MASK], summary);
    return st_py_end_call(state, context, thread, status);
}

static PyObject *answer(st_py_state *state, clip_call *call) {
    int64_t shape[ST_PY_MOST_DIMS];
    st_clip_summary summary;
    PyObject **outputs = call->outputs;
    const int32_t dims = st_py_reduced_shape(&call->x, call->axes, call->keeps_axes, shape);
    for (int i = LOWER; i <= UPPER; i++)
        if ((outputs[i] = st_py_array_make(state, &call->x, ST_F64, dims, shape, &call->data[i])) == NULL) return NULL;
    if (make_mask(state, call) < 0 || run(state, call, &summary) < 0) return NULL;
    for (int i = 0; i < OUTPUTS; i++)
        if ((outputs[i] = st_py_array_finish(state, &call->x, outputs[i], i == MASK ? call->x.dims : dims)) == NULL) return NULL;
    return Py_BuildValue("OOOLL", outputs[MASK], outputs[LOWER], outputs[UPPER], (long long)summary.iterations,
                         (long long)summary.non_finite);
}

int st_py_read_clip_rule(PyObject *given, st_clip_request *request) {
    long long max_iterations;
    int uses_mean, uses_mad, cumulative;
    st_clip_request_init(request, 0, 0);
    if (!PyArg_ParseTuple(given, "ddLppp", &request->sigma_lower, &request->sigma_upper, &max_iterations, &uses_mean, &uses_mad,
                          &cumulative))
        return -1;
    request->max_iterations = max_iterations;
    request->center = uses_mean ? ST_CLIP_MEAN : ST_CLIP_MEDIAN;
    request->spread = uses_mad ? ST_CLIP_MAD_STD : ST_CLIP_STD;
    request->cumulative = cumulative;
    return 0;
}

PyObject *st_py_clip_axes(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *given, *rule, *dim, *copy = NULL;
    const char *dim_name = "dim";
    clip_call call = {.keeps_axes = 0};
    if (!PyArg_ParseTuple(arguments, "OO!O|sp:clip_axes", &given, &PyTuple_Type, &rule, &dim, &dim_name, &call.keeps_axes) ||
        st_py_read_clip_rule(rule, &call.request) < 0)
        return NULL;
    const int found = st_py_common_open(state, given, "x", (st_py_reading){0}, &call.x);
    if (found <= 0) return found < 0 ? NULL : Py_NewRef(Py_None);
    if (call.x.library != ST_PY_NUMPY)
        PyErr_SetString(PyExc_ModuleNotFoundError, "sigma_clip needs NumPy 1 or 2, which is not installed");
    else if (st_py_read_axes(dim, dim_name, call.x.dims, &call.axes) == 0 && st_py_array_check_same(state, &call.x, "x") == 0)
        copy = st_py_pool_matrix(state, &call.x, call.axes, call.x.dtype, &call.rows);
    PyObject *result = copy == NULL ? NULL : answer(state, &call);
    for (int i = 0; i < OUTPUTS; i++) Py_XDECREF(call.outputs[i]);
    Py_XDECREF(copy);
    st_py_array_release(&call.x);
    return result;
}
