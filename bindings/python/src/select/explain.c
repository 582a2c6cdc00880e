/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* explain.c - plans a selection and times a read of its data, without running the selection; or traces one that runs. */
#include "select/explain.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/arguments.h"
#include "planner/planning.h"
#include "select/gathering.h"

/* ---- the data ------------------------------------------------------------------------------------------------------------ */

/* Bytes that are timed in a turn: enough for the clock, and so few that a large array is explained as soon as a small one. */
enum { SAMPLE_BYTES = 1 << 20, TURNS = 3 };

/* Nanoseconds in which one thread copies rows together whose elements lie apart, 0 for others, and in which it reads them then. */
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

/* One byte of each cache line, with which the others come: so the time is that of the memory, and not of adding. */
static uint64_t sum_lines(const char *from, int64_t bytes) {
    enum { LINE = 64 };
    uint64_t sum = 0;
    for (int64_t at = 0; at < bytes; at += LINE) sum += (unsigned char)from[at];
    return sum;
}

/* Reads rows of so many columns, by way of `packed` where their elements lie apart. */
static data_times time_once(const st_rank_request *request, const char *data, int64_t rows, int64_t cols, char *packed) {
    const int64_t size = st_dtype_size(request->dtype), step = packed != NULL ? cols * size : request->row_stride * size;
    data_times times = {0, 0};
    uint64_t sum = 0;
    double start = now_ns();
    if (packed != NULL) {
        st_py_pack_rows(request->dtype, rows, cols, request->row_stride, request->col_stride, data, packed);
        times.copy_ns = since(start);
        start = now_ns();
        data = packed;
    }
    if (step == cols * size)
        sum = sum_lines(data, rows * step);
    else
        for (int64_t row = 0; row < rows; row++) sum += sum_lines(data + row * step, cols * size);
    const volatile uint64_t kept = sum; /* so that all of it is read */
    (void)kept;
    times.read_ns = since(start);
    return times;
}

/* For `elements` like those of a request: the least of some turns. Each takes another part of a large x, which no cache has yet. */
static st_status time_data(const st_rank_request *request, const char *data, double elements, data_times *times) {
    const int64_t size = st_dtype_size(request->dtype), most = SAMPLE_BYTES / size;
    const int64_t cols = request->cols < most ? request->cols : most, rows = request->rows < most / cols ? request->rows : most / cols;
    const double share = elements / (double)(rows * cols);
    char *packed = request->col_stride != 1 ? malloc((size_t)(rows * cols * size)) : NULL;
    if (request->col_stride != 1 && packed == NULL) return st_backend_fail(ST_E_MEMORY, "no memory for some rows of x");
    *times = (data_times){HUGE_VAL, HUGE_VAL};
    for (int64_t turn = 0; turn < TURNS; turn++) {
        const int64_t row = (request->rows - rows) / TURNS * turn, col = (request->cols - cols) / TURNS * turn;
        const int64_t first = row * request->row_stride + col * request->col_stride;
        const data_times found = time_once(request, data + first * size, rows, cols, packed);
        times->copy_ns = fmin(times->copy_ns, found.copy_ns * share);
        times->read_ns = fmin(times->read_ns, found.read_ns * share);
    }
    free(packed);
    return ST_OK;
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
    return st_plan_request(engine, &request, device, NULL, &plan) == ST_OK ? plan.predicted_ns : 0;
}

/* What one CPU thread is expected to take if it ranks the rows one by one, as it does when they have lengths. */
static double predict_unbatched(st_context *engine, const st_rank_request *asked, int64_t rows) {
    st_rank_request request = *asked;
    request.threads = 1;
    const double one_row = predict(engine, &request, 1, "cpu", request.dtype, request.order);
    return (double)rows * fmax(one_row - predict(engine, &request, 0, "cpu", request.dtype, request.order), 0);
}

/* The dtype of the same kind with 32 bits, in place of 64. */
static st_dtype half_of(st_dtype dtype) { return dtype == ST_F64 ? ST_F32 : dtype == ST_I64 ? ST_I32 : dtype == ST_U64 ? ST_U32 : dtype; }

/*
 * How calls of the engine take the rows, and what the device model predicts for all of them in one piece. block: rows that are copied
 * together at a time, or 0. The stride is in bytes.
 */
static PyObject *facts_dict(st_context *engine, const st_rank_request *asked, const char *device, int64_t rows, int64_t block,
                            const data_times *times) {
    const st_dtype dtype = asked->dtype, half = half_of(dtype);
    const long long size = (long long)st_dtype_size(dtype);
    return Py_BuildValue("{s:L,s:L,s:L,s:L,s:L,s:L,s:s,s:s,s:d,s:d,s:d,s:d,s:d}", "rows", (long long)rows, "cols", (long long)asked->cols,
                         "rows_in_call", (long long)asked->rows, "block", (long long)block, "stride", (long long)asked->col_stride * size,
                         "size", size, "dtype", st_py_dtype_name(dtype), "half", st_py_dtype_name(half), "copy_ns", times->copy_ns,
                         "read_ns", times->read_ns, "half_ns", predict(engine, asked, rows, device, half, asked->order), "whole_ns",
                         predict(engine, asked, rows, device, dtype, asked->order), "unbatched_ns", predict_unbatched(engine, asked, rows));
}

PyObject *st_py_explain_rows(const st_py_state *state, st_context *engine, const st_rank_request *request, const char *device, int64_t rows,
                             const char *data) {
    const double elements = (double)rows * (double)request->cols;
    st_rank_request each = *request;
    data_times times = {0, 0};
    int64_t block = 0;
    st_plan plan;
    st_status status = st_plan_request(engine, request, device, NULL, &plan);
    if (status == ST_OK && elements > 0 && data != NULL) {
        status = time_data(request, data, elements, &times);
        if (st_py_gathering_pays(engine, &plan)) {
            each = st_py_gathered_block(request);
            block = each.rows;
        } else if (st_py_reads_any_stride(&plan)) {
            times.copy_ns = 0;
        }
    } else if (status == ST_OK && plan.caps.bandwidth > 0) {
        times.read_ns = elements * (double)st_dtype_size(request->dtype) / plan.caps.bandwidth * 1e9;
    }
    if (status != ST_OK) return st_py_raise(state, status);
    PyObject *found = st_py_plan_dict(state, engine, &each, plan.device, NULL);
    PyObject *facts = found == NULL ? NULL : facts_dict(engine, request, plan.device, rows, block, &times);
    PyObject *pair = facts == NULL ? NULL : PyTuple_Pack(2, found, facts);
    Py_XDECREF(facts);
    Py_XDECREF(found);
    return pair;
}

PyObject *st_py_explain_selection(st_py_state *state, const st_py_selection *selection, int is_copied) {
    const st_py_rows *rows = selection->rows;
    st_rank_request request;
    st_py_selection only_asks = *selection;
    int is_small;
    only_asks.asked = &request;
    const st_status status = st_py_select(NULL, &only_asks, NULL);
    if (status != ST_OK) return st_py_raise(state, status);
    st_py_context *context = st_py_selection_enter(state, selection, &is_small);
    if (context == NULL) return NULL;
    st_context *engine = st_py_context_engine(context);
    PyObject *pair = st_py_explain_rows(state, engine, &request, selection->device, st_py_rows_count(rows), rows->data);
    PyObject *truth = PyBool_FromLong(is_copied);
    if (pair != NULL && PyDict_SetItemString(PyTuple_GetItem(pair, 1), "is_copied", truth) < 0) Py_CLEAR(pair);
    Py_DECREF(truth);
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
    return Py_BuildValue("{szsLsLszsz}", "kernel", trace.rows > 0 ? trace.kernel : NULL, "rows", (long long)trace.rows, "switched_rows",
                         (long long)trace.switched_rows, "next_kernel", has_switched ? trace.next_kernel : NULL, "reason",
                         has_switched ? trace.reason : NULL);
}
