/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* robust_rows.c - see robust_rows.h. */
#include "select/robust_rows.h"

#include <stdlib.h>

#include "common/arguments.h"
#include "common/callbacks.h"
#include "common/failing.h"
#include "common/narrow.h"
#include "select/quantile_blocks.h"
#include "select/selecting.h"
#include "select/statistics.h"

int st_py_read_statistic(PyObject *given, st_robust_request *request, double *scale) {
    static const char *const names[] = {"mad", "iqr", "trimmed_mean", NULL}; /* in the order of ST_ROBUST_* */
    PyObject *name, *nan, *method, *range;
    double *q = NULL;
    int64_t count = 0;
    int rounds;
    st_robust_request_init(request, ST_ROBUST_MAD, 0, 0);
    if (!PyArg_ParseTuple(given, "OOOOpdd", &name, &nan, &method, &range, &rounds, &request->proportion, scale)) return -1;
    request->rounds_integers = rounds;
    const int is_read = st_py_read_word(name, "statistic", names, &request->statistic) == 0 &&
                        st_py_read_nan_use(nan, &request->nan) == 0 && st_py_read_method(method, &request->method) == 0 &&
                        st_py_read_quantiles(range, &q, &count) == 0;
    if (is_read && count == 2) {
        request->q_lower = q[0];
        request->q_upper = q[1];
    } else if (is_read) {
        PyErr_SetString(PyExc_ValueError, "q: expected two quantiles");
    }
    if (request->statistic == ST_ROBUST_IQR && !rounds) request->rounds_integers = ST_PY_ROUNDS_IF_SMALL;
    free(q);
    return is_read && count == 2 ? 0 : -1;
}

/* ---- Statistics ---- */

typedef struct statistics {
    st_context *engine;
    const st_py_job *work;
    char *to;
    int64_t rows; /* in all */
    int has_overflowed;
} statistics;

static st_status visit(const st_py_block *block, void *argument) {
    const statistics *all = argument;
    st_robust_request request = *all->work->robust;
    request.dtype = block->dtype;
    request.rows = block->rows;
    request.cols = block->cols;
    request.row_stride = block->row_stride;
    request.col_stride = block->col_stride;
    request.value_stride = block->step;
    request.device = all->work->device;
    const st_status status =
        st_robust_statistic(all->engine, &request, block->data, all->to + block->first * st_dtype_size(all->work->result));
    return status == ST_E_NAN ? st_py_place_nan(block->first) : status;
}

void st_py_scale_results(const st_py_job *work, int64_t count, char *results) {
    const int64_t size = st_dtype_size(work->result);
    if (work->scale == 1) return;
    if (work->result == ST_F64) {
        for (int64_t i = 0; i < count; i++) ((double *)(void *)results)[i] /= work->scale;
    } else if (work->result == ST_F32) {
        for (int64_t i = 0; i < count; i++) ((float *)(void *)results)[i] /= (float)work->scale;
    } else {
        uint16_t scale;
        st_py_store(work->result, &scale, work->scale);
        for (char *at = results; at < results + count * size; at += size)
            st_py_store(work->result, at, st_py_load(work->result, at) / st_py_load(work->result, &scale));
    }
}

st_status st_py_compute_robust(st_context *engine, const st_py_job *work, const st_py_rows *rows, char *to) {
    statistics all = {engine, work, to, st_py_rows_count(rows), 0};
    const int is_ordered = work->robust->nan == ST_QUANTILE_NAN_REFUSED;
    const st_status status = st_py_visit_blocks(rows, work->dtype, is_ordered, visit, &all);
    if (status == ST_OK) st_py_scale_results(work, all.rows, to);
    return status;
}

/* ---- Times ---- */

st_time_request st_py_time_request(const st_py_job *work, double range[2]) {
    static const int32_t names[] = {
        [ST_ROBUST_MAD] = ST_TIME_MAD, [ST_ROBUST_IQR] = ST_TIME_IQR, [ST_ROBUST_TRIMMED_MEAN] = ST_TIME_TRIMMED_MEAN};
    st_time_request request = {.struct_size = sizeof request,
                               .method = work->method,
                               .nan = work->nan,
                               .count = work->count,
                               .q = work->q,
                               .device = work->device};
    if (work->robust == NULL) return request;
    range[0] = work->robust->q_lower;
    range[1] = work->robust->q_upper;
    request.statistic = names[work->robust->statistic];
    request.method = work->robust->method;
    request.nan = work->robust->nan;
    request.q = range;
    request.scale = work->scale;
    request.proportion = work->robust->proportion;
    return request;
}

static st_status visit_times(const st_py_block *block, void *argument) {
    statistics *all = argument;
    double range[2];
    st_time_request request = st_py_time_request(all->work, range);
    request.rows = block->rows;
    request.cols = block->cols;
    request.row_stride = block->row_stride;
    request.col_stride = block->col_stride;
    request.value_row_stride = block->step;
    request.value_stride = all->rows;
    const st_status status = st_time_statistic(all->engine, &request, (const void *)block->data, (int64_t *)(void *)all->to + block->first);
    if (status == ST_E_RANGE) { /* the other blocks are still needed */
        all->has_overflowed = 1;
        return ST_OK;
    }
    return status == ST_E_NAN ? st_py_place_nan(block->first) : status;
}

st_status st_py_compute_times(st_context *engine, const st_py_job *work, const st_py_rows *rows, char *to) {
    statistics all = {engine, work, to, st_py_rows_count(rows), 0};
    const int32_t nan = work->robust != NULL ? work->robust->nan : work->nan;
    const int is_ordered = nan == ST_QUANTILE_NAN_REFUSED;
    const st_status status = st_py_visit_blocks(rows, ST_I64, is_ordered, visit_times, &all);
    return status == ST_OK && all.has_overflowed ? ST_E_RANGE : status;
}

st_status st_py_warn_of_overflow(st_status status) {
    if (status != ST_E_RANGE || PyErr_Occurred() != NULL) return status;
    Py_XDECREF(st_py_forward("spiraltorch._inputs.times", "warn_of_overflow", NULL, 0, NULL));
    return PyErr_Occurred() == NULL ? ST_OK : status;
}

/* ---- Weighted quantiles ---- */

st_status st_py_compute_weighted(st_context *engine, const st_py_job *work, const st_py_rows *rows, char *to) {
    const st_py_rows *weights = work->weights;
    st_quantile_request request;
    st_quantile_request_init(&request, rows->shape[0], rows->cols, work->count);
    request.dtype = work->dtype;
    request.method = ST_QUANTILE_INVERTED_CDF;
    request.nan = work->nan;
    request.device = work->device;
    request.row_stride = rows->strides[0];
    request.col_stride = rows->col_stride;
    request.value_row_stride = 1;
    request.value_stride = request.rows;
    const int64_t row_stride = weights->shape[0] > 1 ? weights->strides[0] : 0; /* a single row is shared */
    return st_weighted_quantiles(engine, &request, rows->data, (const void *)weights->data, row_stride, weights->col_stride, work->q, to,
                                 NULL);
}

typedef struct weighted_call {
    st_quantile_request request;
    st_py_array x, weights;
    double *q;
    Py_buffer values, indices;
} weighted_call;

static int has_matching_shapes(const weighted_call *call) {
    const st_py_array *x = &call->x, *weights = &call->weights;
    if (x->dims != 2 || weights->dims != 2 || weights->dtype != ST_F64 || call->request.count < 0) return 0;
    const int64_t results = call->request.count * x->shape[0];
    return weights->shape[0] == x->shape[0] && weights->shape[1] == x->shape[1] && call->values.len == results * st_dtype_size(x->dtype) &&
           (call->indices.len == 0 || call->indices.len == results * (int64_t)sizeof(int64_t));
}

static PyObject *run_weighted(st_py_state *state, weighted_call *call) {
    const st_py_array *x = &call->x, *weights = &call->weights;
    st_quantile_request *request = &call->request;
    if (!has_matching_shapes(call)) return PyErr_Format(PyExc_ValueError, "the weights or outputs do not match the rows");
    request->dtype = x->dtype;
    request->method = ST_QUANTILE_INVERTED_CDF;
    request->rows = request->value_stride = x->shape[0];
    request->cols = x->shape[1];
    request->row_stride = x->strides[0];
    request->col_stride = x->strides[1];
    request->value_row_stride = 1;
    st_py_context *context = st_py_context_enter_for(state, request->device, request->rows, request->cols);
    if (context == NULL) return NULL;
    PyThreadState *thread = PyEval_SaveThread();
    const st_status status = st_weighted_quantiles(st_py_context_engine(context), request, x->data,
                                                   (const double *)(const void *)weights->data, weights->strides[0], weights->strides[1],
                                                   call->q, call->values.buf, call->indices.len > 0 ? call->indices.buf : NULL);
    return st_py_end_call(state, context, thread, status) < 0 ? NULL : Py_NewRef(Py_None);
}

PyObject *st_py_weighted_quantiles(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *rows, *weights, *q, *nan, *device, *result = NULL;
    weighted_call call = {.q = NULL};
    st_quantile_request_init(&call.request, 0, 0, 0);
    if (!PyArg_ParseTuple(arguments, "OOOOOw*w*:weighted_quantiles", &rows, &weights, &q, &nan, &device, &call.values, &call.indices))
        return NULL;
    if (st_py_read_nan_use(nan, &call.request.nan) == 0 && st_py_read_device(device, &call.request.device) == 0 &&
        st_py_read_quantiles(q, &call.q, &call.request.count) == 0 && st_py_array_import(state, rows, "x", 0, &call.x) == 0 &&
        st_py_array_import(state, weights, "weights", 0, &call.weights) == 0)
        result = run_weighted(state, &call);
    st_py_array_release(&call.weights);
    st_py_array_release(&call.x);
    free(call.q);
    PyBuffer_Release(&call.values);
    PyBuffer_Release(&call.indices);
    return result;
}
