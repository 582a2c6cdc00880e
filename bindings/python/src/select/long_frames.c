/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* long_frames.c - see long_frames.h. Each column is ranked in place, in its own dtype, and only its results are converted. */
#include "select/long_frames.h"

#include <math.h>
#include <stdlib.h>

#include "arrays/adapter.h"
#include "arrays/numpy_arrays.h"
#include "arrays/outcomes.h"
#include "common/narrow.h"
#include "common/signals.h"
#include "select/column_calls.h"
#include "spiraltorch/columns.h"

/* Shorter columns are joined sooner than they are read one by one. So are those with fewer rows for each rank, which threads then share. */
enum { MIN_ROWS = 1 << 14, MIN_ROWS_PER_RANK = 64 };

typedef struct frame_call {
    const st_py_table *frame;
    st_dtype common;
    /* Returns ST_E_RANGE if a result is an integer that float64 may round, for which the matrix words an error. */
    st_status (*run_column)(st_context *engine, const struct frame_call *call, int64_t column);
    st_py_array values, indices;
    const double *q;
    st_quantile_request quantiles;
    st_rank_request topk;
    char *selected; /* room for the indices, the values and the null flags of one column */
} frame_call;

int st_py_long_frame_open(st_py_state *state, PyObject *x, PyObject *dim, st_py_table *frame) {
    int status = st_py_is_frame(state, x);
    if (status != 1) return status;
    const Py_ssize_t rows = PyObject_Size(x);
    if (rows < MIN_ROWS) return rows < 0 ? -1 : 0;
    status = st_py_table_open(state, x, dim, frame);
    return status == 1 ? frame->array.object == NULL : status; /* it may be a matrix already */
}

/* Returns the dtype of all columns if they have one and need no NaN, ST_F64 if their matrix has that, and otherwise 0. */
static st_dtype common_dtype(const st_py_table *frame) {
    int is_uniform = 1, has_integer_nulls = 0, has_floats = 0, needs_doubles = 0;
    for (const st_column_block *block = frame->blocks; block < frame->blocks + frame->block_count; block++) {
        is_uniform &= block->dtype == frame->blocks->dtype;
        has_integer_nulls |= !st_py_is_float(block->dtype) && st_py_has_nulls(block);
        has_floats |= st_py_is_float(block->dtype);
        needs_doubles |= st_py_promoted(block->dtype, ST_F32) == ST_F64;
    }
    if (is_uniform && !has_integer_nulls) return frame->blocks->dtype;
    return needs_doubles && (has_floats || has_integer_nulls) ? ST_F64 : 0;
}

/* Returns 1, 0 if it declines, or -1. */
static int run(st_py_state *state, const frame_call *call) {
    st_py_context *context = st_py_context_enter_here(state);
    if (context == NULL) return -1;
    st_status status = ST_OK;
    PyThreadState *thread = PyEval_SaveThread();
    for (int64_t column = 0, due = 0; column < call->frame->columns && status == ST_OK; column++) {
        status = call->run_column(st_py_context_engine(context), call, column);
        if (status == ST_OK) status = st_py_go_on(&due);
    }
    PyEval_RestoreThread(thread);
    const int failed = status != ST_OK && status != ST_E_RANGE;
    if (failed) st_py_raise(state, status);
    return st_py_context_leave(context) < 0 || failed ? -1 : status == ST_OK;
}

/* ---- Quantiles ---- */

static st_status column_quantiles(st_context *engine, const frame_call *call, int64_t column) {
    const st_column_block *block = &call->frame->blocks[column];
    char *values = call->values.data + column * st_dtype_size(call->values.dtype);
    st_quantile_request request = call->quantiles;
    request.dtype = block->dtype;
    const int is_contiguous = block->chunk_count == 1 && block->chunks->stride == 1 && !st_py_has_nulls(block);
    const st_status status =
        is_contiguous && st_quantile_dtype(block->dtype, request.method) == call->values.dtype
            ? st_quantiles(engine, &request, block->chunks->data, call->q, values)
            : st_column_quantiles(engine, &request, block->chunks, block->chunk_count, call->q, call->values.dtype, values, NULL);
    const int may_be_rounded = block->dtype != call->common && (block->dtype == ST_I64 || block->dtype == ST_U64);
    for (int64_t i = 0; i < request.count && may_be_rounded && status == ST_OK; i++)
        if (fabs(st_py_load(ST_F64, values + i * request.value_stride * 8)) >= 0x1p53) return ST_E_RANGE;
    return status;
}

/* Integers of any dtypes also give float64 if the method interpolates, or if there are nulls. */
static st_dtype common_dtype_of_quantiles(const st_py_table *frame, int32_t method) {
    const st_dtype common = common_dtype(frame);
    int gives_doubles = st_quantile_dtype(ST_I64, method) == ST_F64;
    for (int64_t i = 0; i < frame->block_count && common == 0; i++) {
        if (st_py_is_float(frame->blocks[i].dtype)) return 0;
        gives_doubles |= st_py_has_nulls(&frame->blocks[i]);
    }
    return common == 0 && gives_doubles ? ST_F64 : common;
}

PyObject *st_py_frame_quantiles(st_py_state *state, PyObject *x, PyObject *dim, const st_py_job *work, int64_t lead) {
    if (dim == NULL || Py_TYPE(x) == state->numpy.type || work->nan == ST_QUANTILE_NAN_REFUSED || work->device != NULL) Py_RETURN_NONE;
    st_py_table frame = {.blocks = NULL};
    frame_call call = {.frame = &frame, .run_column = column_quantiles, .q = work->q};
    PyObject *values = NULL;
    int status = st_py_long_frame_open(state, x, dim, &frame);
    if (status == 1 && (call.common = common_dtype_of_quantiles(&frame, work->method)) == 0) status = 0;
    if (status == 1) {
        st_trace_note_path("reader/long_frame");
        call.values = (st_py_array){.dims = 2, .shape = {lead, frame.columns}, .strides = {frame.columns, 1}};
        if (lead < 0) call.values = (st_py_array){.dims = 1, .shape = {frame.columns}, .strides = {1}};
        call.values.dtype = st_quantile_dtype(call.common, work->method);
        st_quantile_request_init(&call.quantiles, 1, frame.rows, lead < 0 ? 1 : lead);
        call.quantiles.method = work->method;
        call.quantiles.nan = work->nan;
        call.quantiles.value_stride = frame.columns;
        call.quantiles.device = "cpu";
        values = st_py_new_numbers(state, &call.values);
        status = values == NULL ? -1 : run(state, &call);
    }
    if (status != 1) Py_CLEAR(values);
    st_py_table_close(&frame);
    return status == 0 ? Py_NewRef(Py_None) : values;
}

/* ---- Top-k ---- */

static st_status column_topk(st_context *engine, const frame_call *call, int64_t column) {
    const st_column_block *block = &call->frame->blocks[column];
    const int64_t k = call->topk.k, columns = call->frame->columns, size = st_dtype_size(call->common);
    int64_t *rows = (int64_t *)(void *)call->selected, *indices = (int64_t *)(void *)call->indices.data + column;
    char *elements = call->selected + 8 * k, *values = call->values.data + column * size;
    uint8_t *is_null = (uint8_t *)call->selected + 16 * k;
    st_rank_request request = call->topk;
    request.dtype = block->dtype;
    const st_status status = st_column_topk(engine, &request, block->chunks, block->chunk_count, elements, rows, is_null);
    if (status != ST_OK) return status;
    for (int64_t i = 0; i < k; i++) indices[i * columns] = rows[i];
    return st_py_store_selected(block->dtype, elements, is_null, k, call->common, values, columns) ? ST_OK : ST_E_RANGE;
}

PyObject *st_py_frame_topk(st_py_state *state, const st_py_table *frame, st_rank_request request) {
    frame_call call = {.frame = frame, .common = common_dtype(frame), .run_column = column_topk, .topk = request};
    if (call.common == 0 || request.nan_rule == ST_NAN_ERROR || request.k > frame->rows / MIN_ROWS_PER_RANK) Py_RETURN_NONE;
    if ((call.selected = malloc((size_t)(17 * request.k) + 1)) == NULL) return PyErr_NoMemory();
    st_trace_note_path("reader/long_frame_topk");
    call.values = (st_py_array){.dtype = call.common, .dims = 2, .shape = {request.k, frame->columns}, .strides = {frame->columns, 1}};
    call.indices = call.values;
    call.indices.dtype = ST_I64;
    PyObject *items[2] = {st_py_new_numbers(state, &call.values), NULL};
    if (items[0] != NULL) items[1] = st_py_new_numbers(state, &call.indices);
    const int status = items[1] == NULL ? -1 : run(state, &call);
    free(call.selected);
    if (status == 1) return st_py_named_tuple(state->topk, 2, items);
    Py_XDECREF(items[0]);
    Py_XDECREF(items[1]);
    return status == 0 ? Py_NewRef(Py_None) : NULL;
}
