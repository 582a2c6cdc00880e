/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* explain.c - plans a selection and times a read of its data, without running the selection; or traces one that runs. */
#include "select/explain.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/arguments.h"
#include "planner/planning.h"

/* ---- the data ------------------------------------------------------------------------------------------------------------ */

/* Bytes that are timed in a turn: enough for the clock, and so few that a large array is explained as soon as a small one. */
enum { SAMPLE_BYTES = 1 << 20, TURNS = 3 };

/* Nanoseconds that strides are predicted to add, and in which one thread reads the data. */
typedef struct data_times {
    double copy_ns, read_ns;
} data_times;

static double now_ns(void) {
    struct timespec now;
    timespec_get(&now, TIME_UTC);
    return (double)now.tv_sec * 1e9 + (double)now.tv_nsec;
}

/* Somebody may have set the clock back. */
static double since(double start) {
    const double ns = now_ns() - start;
    return ns > 0 ? ns : 0;
}

/* Reads one byte of each cache line, with which the others come: so the time is that of the memory, and not of adding. */
static double time_once(const st_rank_request *part, const char *data) {
    enum { LINE = 64 };
    const int64_t size = st_dtype_size(part->dtype), step = part->col_stride * size;
    const int64_t per_line = step != 0 && llabs(step) < LINE ? LINE / llabs(step) : 1;
    const int is_dense = part->row_stride == part->cols * part->col_stride;
    const int64_t rows = is_dense ? 1 : part->rows, cols = is_dense ? part->rows * part->cols : part->cols;
    uint64_t sum = 0;
    const double start = now_ns();
    for (int64_t row = 0; row < rows; row++)
        for (int64_t col = 0; col < cols; col += per_line) sum += (unsigned char)data[row * part->row_stride * size + col * step];
    const volatile uint64_t kept = sum; /* so that all of it is read */
    (void)kept;
    return since(start);
}

/* For `elements` like those of a request: the least of some turns. Each takes another part of a large x, which no cache has yet. */
static double time_reading(st_rank_request all, const char *data, double elements) {
    if (all.rows > 1 && llabs(all.row_stride) < llabs(all.col_stride)) /* in memory order */
        all = (st_rank_request){
            .dtype = all.dtype, .rows = all.cols, .cols = all.rows, .row_stride = all.col_stride, .col_stride = all.row_stride};
    const int64_t size = st_dtype_size(all.dtype), most = SAMPLE_BYTES / size;
    st_rank_request part = all;
    part.cols = all.cols < most ? all.cols : most;
    part.rows = all.rows < most / part.cols ? all.rows : most / part.cols;
    double least = HUGE_VAL;
    for (int64_t turn = 0; turn < TURNS; turn++) {
        const int64_t row = (all.rows - part.rows) / TURNS * turn, col = (all.cols - part.cols) / TURNS * turn;
        least = fmin(least, time_once(&part, data + (row * all.row_stride + col * all.col_stride) * size));
    }
    return least * elements / (double)(part.rows * part.cols);
}

/* ---- the plans ----------------------------------------------------------------------------------------------------------- */

/* What a device is expected to take for whole rows of another dtype, or in another order; 0 where it says nothing. */
static double predict(st_context *engine, const st_rank_request *asked, int64_t rows, const char *device, st_dtype dtype, int32_t order) {
    st_rank_request request = *asked;
    st_plan plan;
    request.rows = rows;
    request.row_stride = request.cols;
    request.col_stride = 1;
    request.dtype = dtype;
    request.order = order;
    return st_py_plan_quietly(engine, &request, device, &plan) == ST_OK ? plan.predicted_ns : 0;
}

/* What one CPU thread is expected to take if it ranks the rows one by one, as it does when they have lengths. */
static double predict_unbatched(st_context *engine, const st_rank_request *asked, int64_t rows) {
    st_rank_request request = *asked;
    request.threads = 1;
    const double one_row = predict(engine, &request, 1, "cpu", request.dtype, request.order);
    return (double)rows * fmax(one_row - predict(engine, &request, 0, "cpu", request.dtype, request.order), 0);
}

/* What the CPU is expected to spend on the strides of so many rows. */
static double predict_copying(st_context *engine, st_rank_request request, int64_t rows) {
    st_plan plan;
    request.rows = rows;
    if (request.col_stride == 1 || st_py_plan_quietly(engine, &request, "cpu", &plan) != ST_OK) return 0;
    return fmax(plan.predicted_ns - predict(engine, &request, rows, "cpu", request.dtype, request.order), 0);
}

/* The dtype of the same kind with 32 bits, in place of 64. */
static st_dtype half_of(st_dtype dtype) { return dtype == ST_F64 ? ST_F32 : dtype == ST_I64 ? ST_I32 : dtype == ST_U64 ? ST_U32 : dtype; }

/* How calls of the engine take the rows, and what the device model predicts for all of them in one piece. The stride is in bytes. */
static PyObject *facts_dict(st_context *engine, const st_rank_request *asked, const char *device, int64_t rows, const data_times *times) {
    const st_dtype dtype = asked->dtype, half = half_of(dtype);
    const long long size = (long long)st_dtype_size(dtype);
    return Py_BuildValue("{s:L,s:L,s:L,s:L,s:L,s:s,s:s,s:d,s:d,s:d,s:d,s:d}", "rows", (long long)rows, "cols", (long long)asked->cols,
                         "rows_in_call", (long long)asked->rows, "stride", (long long)asked->col_stride * size, "size", size, "dtype",
                         st_py_dtype_name(dtype), "half", st_py_dtype_name(half), "copy_ns", times->copy_ns, "read_ns", times->read_ns,
                         "half_ns", predict(engine, asked, rows, device, half, asked->order), "whole_ns",
                         predict(engine, asked, rows, device, dtype, asked->order), "unbatched_ns", predict_unbatched(engine, asked, rows));
}

PyObject *st_py_explain_rows(const st_py_state *state, st_context *engine, const st_rank_request *request, const char *device,
                             int has_lengths, int64_t rows, const char *data) {
    const double elements = (double)rows * (double)request->cols;
    st_rank_request each = *request;
    data_times times = {0, 0};
    st_plan plan;
    st_status status = st_py_plan_quietly(engine, request, device, &plan);
    if (status == ST_OK && elements > 0 && data != NULL) {
        times = (data_times){predict_copying(engine, *request, rows), time_reading(*request, data, elements)};
        if (strcmp(plan.device, "cpu") == 0) each.rows = rows; /* it takes all axes in one call */
    } else if (status == ST_OK && plan.caps.bandwidth > 0) {
        times.read_ns = elements * (double)st_dtype_size(request->dtype) / plan.caps.bandwidth * 1e9;
    }
    if (status != ST_OK) return st_py_raise(state, status);
    const st_plan_place place = {.struct_size = sizeof place, .device = plan.device, .has_lengths = has_lengths};
    PyObject *found = st_py_plan_dict(state, engine, &each, &place);
    PyObject *facts = found == NULL ? NULL : facts_dict(engine, &each, plan.device, rows, &times);
    return Py_BuildValue("NN", found, facts);
}

PyObject *st_py_explain_selection(st_py_state *state, const st_py_selection *selection, int is_copied) {
    const st_py_rows *rows = selection->rows;
    st_rank_request request;
    st_py_selection only_asks = *selection;
    int is_small;
    only_asks.asked = &request;
    st_py_context *context = st_py_selection_enter(state, selection, &is_small);
    if (context == NULL) return NULL;
    st_context *engine = st_py_context_engine(context);
    const st_status status = st_py_select(engine, &only_asks, NULL);
    PyObject *pair = status != ST_OK ? st_py_raise(state, status)
                                     : st_py_explain_rows(state, engine, &request, selection->device, selection->lengths != NULL,
                                                          st_py_rows_count(rows), rows->data);
    if (pair != NULL && PyDict_SetItemString(PyTuple_GetItem(pair, 1), "is_copied", is_copied ? Py_True : Py_False) < 0) Py_CLEAR(pair);
    if (st_py_context_leave(context) < 0) Py_CLEAR(pair);
    return pair;
}

PyObject *st_py_trace(PyObject *module, PyObject *function) {
    st_trace trace = {.struct_size = sizeof trace};
    const st_status status = st_trace_begin(&trace);
    if (status != ST_OK) return st_py_raise(st_py_state_of(module), status);
    PyObject *result = PyObject_CallNoArgs(function);
    st_trace_end();
    if (result == NULL) return NULL;
    Py_DECREF(result);
    const int has_switched = trace.switched_rows > 0;
    return Py_BuildValue("{szsLsLszszss}", "kernel", trace.rows > 0 ? trace.kernel : NULL, "rows", (long long)trace.rows, "switched_rows",
                         (long long)trace.switched_rows, "next_kernel", has_switched ? trace.next_kernel : NULL, "reason",
                         has_switched ? trace.reason : NULL, "paths", trace.paths);
}
