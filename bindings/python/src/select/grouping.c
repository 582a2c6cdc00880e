/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * grouping.c - see grouping.h. Values are a tuple of chunks, each (1-D array, validity bitmap or None, first bit). Groups are given by
 * int32 codes and their number, or by int64 offsets and -1. Offsets require a single chunk without nulls.
 */
#include "select/grouping.h"

#include <stdlib.h>

#include "arrays/adapter.h"
#include "arrays/numpy_arrays.h"
#include "arrays/outcomes.h"
#include "common/arguments.h"
#include "common/failing.h"
#include "select/clipping.h"
#include "select/key_columns.h"
#include "select/omission.h"
#include "select/reduction.h"
#include "select/robust_rows.h"
#include "select/statistics.h"

/* Opens a bitmap with at least `bits` bits in *view. None gives NULL. */
static int open_validity(PyObject *validity, int64_t bits, Py_buffer *view, const uint8_t **bytes) {
    *bytes = NULL;
    if (validity == Py_None) return 0;
    if (PyObject_GetBuffer(validity, view, PyBUF_SIMPLE) < 0) return -1;
    *bytes = view->buf;
    if ((bits + 7) / 8 <= view->len) return 0;
    PyErr_SetString(PyExc_ValueError, "the validity bitmap is too short");
    return -1;
}

typedef struct held_chunk {
    st_py_array array;
    Py_buffer validity;
} held_chunk;

/* What a call holds. Zero-initialize it. */
typedef struct grouped_call {
    held_chunk *held;
    st_chunk *chunks;
    Py_ssize_t count;   /* of chunks that were imported */
    Py_buffer grouping; /* codes or offsets */
    Py_buffer by_row;   /* the weights of quantiles, or the mask that clipping writes */
    int has_offsets, has_times;
    int64_t groups;
    st_py_outcome values, indices;
    st_py_context *context;
    PyObject *column, *keys; /* the array of values and the distinct keys, if the call has read them itself */
} grouped_call;

static int open_chunk(st_py_state *state, PyObject *item, grouped_call *call) {
    held_chunk *held = &call->held[call->count];
    st_chunk *chunk = &call->chunks[call->count];
    PyObject *array, *validity;
    int first_bit;
    if (!PyArg_ParseTuple(item, "OOi", &array, &validity, &first_bit) || st_py_array_import(state, array, "x", 0, &held->array) < 0)
        return -1;
    call->count++;
    if (held->array.dims != 1 || held->array.dtype != call->held->array.dtype) {
        PyErr_Format(PyExc_ValueError, "x: has %d axes; groups require 1-D values of one dtype", held->array.dims);
        return -1;
    }
    *chunk = (st_chunk){held->array.data, held->array.shape[0], held->array.strides[0], NULL, first_bit};
    return open_validity(validity, first_bit + chunk->length, &held->validity, &chunk->validity);
}

static int open_grouping(PyObject *grouping, int64_t groups, grouped_call *call) {
    int64_t rows = 0;
    for (Py_ssize_t i = 0; i < call->count; i++) rows += call->chunks[i].length;
    if (PyObject_GetBuffer(grouping, &call->grouping, PyBUF_SIMPLE) < 0) return -1;
    call->has_offsets = groups < 0;
    call->groups = call->has_offsets ? call->grouping.len / (Py_ssize_t)sizeof(int64_t) - 1 : groups;
    const int64_t *offsets = call->grouping.buf;
    if (call->has_offsets ? call->groups >= 0 && call->count == 1 && call->chunks->validity == NULL && offsets[call->groups] <= rows
                          : call->grouping.len == rows * (int64_t)sizeof(int32_t))
        return 0;
    PyErr_SetString(PyExc_ValueError, "the offsets or codes do not match the values");
    return -1;
}

static int open_call(st_py_state *state, PyObject *chunks, PyObject *grouping, int64_t groups, grouped_call *call) {
    const Py_ssize_t count = PyTuple_Size(chunks);
    if (count < 1) {
        PyErr_SetString(PyExc_ValueError, "x: has no chunks");
        return -1;
    }
    call->held = calloc((size_t)count, sizeof *call->held);
    call->chunks = calloc((size_t)count, sizeof *call->chunks);
    if (call->held == NULL || call->chunks == NULL) return st_py_no_memory();
    for (Py_ssize_t i = 0; i < count; i++)
        if (open_chunk(state, PyTuple_GetItem(chunks, i), call) < 0) return -1;
    return open_grouping(grouping, groups, call);
}

/* Opens call->by_row, which must have an item of `size` bytes for each code. */
static int open_by_row(PyObject *given, int flags, size_t size, grouped_call *call) {
    if (PyObject_GetBuffer(given, &call->by_row, flags) < 0) return -1;
    if (!call->has_offsets && (size_t)call->by_row.len == (size_t)call->grouping.len / sizeof(int32_t) * size) return 0;
    PyErr_SetString(PyExc_ValueError, "the weights or the mask do not match the codes");
    return -1;
}

/* Creates the outputs and enters the context. */
static int begin_run(st_py_state *state, grouped_call *call, st_dtype dtype, int32_t dims, const int64_t *shape, int has_indices) {
    const st_py_array *like = &call->held->array;
    if (st_py_outcome_make(state, like, dtype, dims, shape, &call->values) < 0) return -1;
    if (has_indices && st_py_outcome_make(state, like, ST_I64, dims, shape, &call->indices) < 0) return -1;
    for (Py_ssize_t i = 0; i < call->count; i++)
        if (st_py_array_check_same(state, &call->held[i].array, "x") < 0) return -1;
    return (call->context = st_py_context_enter_here(state)) == NULL ? -1 : 0;
}

/* Ends the call as st_py_end_call does, and returns (values, indices or None). */
static PyObject *end_run(st_py_state *state, grouped_call *call, PyThreadState *thread, st_status status) {
    if (st_py_end_call(state, call->context, thread, status) < 0) return NULL;
    const st_py_array *like = &call->held->array;
    PyObject *values = st_py_outcome_finish(state, like, &call->values);
    if (values == NULL) return NULL;
    PyObject *items[] = {values, call->indices.object != NULL ? st_py_outcome_finish(state, like, &call->indices) : Py_NewRef(Py_None)};
    return st_py_named_tuple(state->topk, 2, items);
}

static void close_call(grouped_call *call) {
    Py_XDECREF(call->keys);
    st_py_outcome_drop(&call->indices);
    st_py_outcome_drop(&call->values);
    PyBuffer_Release(&call->grouping);
    PyBuffer_Release(&call->by_row);
    for (Py_ssize_t i = 0; i < call->count; i++) {
        PyBuffer_Release(&call->held[i].validity);
        st_py_array_release(&call->held[i].array);
    }
    free(call->chunks);
    free(call->held);
    Py_XDECREF(call->column);
}

static PyObject *run_rank(st_py_state *state, grouped_call *call, st_rank_request *request, int omits_nan) {
    const int64_t shape[] = {call->groups, request->hi - request->lo};
    request->rows = call->groups;
    request->dtype = call->held->array.dtype;
    request->col_stride = call->chunks->length > 1 ? call->chunks->stride : 1;
    if (begin_run(state, call, request->dtype, 2, shape, 1) < 0) return NULL;
    st_context *engine = st_py_context_engine(call->context);
    const st_rank_buffers buffers = {
        .struct_size = sizeof buffers, .input = call->chunks->data, .values = call->values.array.data, .indices = call->indices.array.data};
    PyThreadState *thread = PyEval_SaveThread();
    const st_status status =
        call->has_offsets ? st_group_rank(engine, request, call->grouping.buf, &buffers)
                          : st_keyed_rank(engine, request, call->chunks, call->count, call->grouping.buf, buffers.values, buffers.indices);
    if (status == ST_OK && omits_nan) st_py_omit_nan(&call->values.array, &call->indices.array, 1, 0);
    return end_run(state, call, thread, status);
}

static PyObject *group_rank(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *chunks, *grouping, *nan, *result = NULL;
    long long groups, lo, hi;
    int is_descending, is_sorted, omits_nan;
    if (!PyArg_ParseTuple(arguments, "O!OLLLppO", &PyTuple_Type, &chunks, &grouping, &groups, &lo, &hi, &is_descending, &is_sorted, &nan))
        return NULL;
    if (lo < 0 || hi < lo) return PyErr_Format(PyExc_ValueError, "the ranks %lld to %lld are invalid", lo, hi);
    st_rank_request request;
    st_rank_request_init(&request, lo > 0 ? ST_WINDOW : is_descending ? ST_TOPK : ST_BOTTOMK, 0, 0, hi);
    request.lo = lo;
    request.hi = hi;
    request.descending = is_descending;
    request.order = is_sorted ? ST_SORTED : ST_UNSORTED;
    grouped_call call = {.count = 0};
    if (st_py_read_nan_choice(nan, &request.nan_rule, &omits_nan) == 0 && open_call(state, chunks, grouping, groups, &call) == 0)
        result = run_rank(state, &call, &request, omits_nan);
    close_call(&call);
    return result;
}

static st_status compute_quantiles(const grouped_call *call, const st_quantile_request *request, const double *q, int64_t *indices) {
    st_context *engine = st_py_context_engine(call->context);
    void *values = call->values.array.data;
    if (call->has_offsets) return st_group_quantiles(engine, request, call->grouping.buf, call->chunks->data, q, values);
    if (call->by_row.obj != NULL)
        return st_keyed_weighted_quantiles(engine, request, call->chunks, call->count, call->grouping.buf, call->by_row.buf, q, values,
                                           indices);
    return st_keyed_quantiles(engine, request, call->chunks, call->count, call->grouping.buf, q, values, indices);
}

/* Treats int64 as times, and returns ticks. lead is as for run_quantiles. */
static PyObject *run_times(st_py_state *state, grouped_call *call, const st_py_job *work, int64_t lead) {
    const int64_t shape[] = {lead, call->groups};
    double range[2];
    st_time_request request = st_py_time_request(work, range);
    request.rows = request.value_stride = call->groups;
    request.value_row_stride = 1;
    if (call->has_offsets || call->held->array.dtype != ST_I64) return PyErr_Format(PyExc_ValueError, "times must be int64, with codes");
    if (begin_run(state, call, ST_I64, lead < 0 ? 1 : 2, shape + (lead < 0), 0) < 0) return NULL;
    PyThreadState *thread = PyEval_SaveThread();
    const st_status status = st_keyed_time_statistic(st_py_context_engine(call->context), &request, call->chunks, call->count,
                                                     call->grouping.buf, (void *)call->values.array.data);
    PyEval_RestoreThread(thread);
    return end_run(state, call, NULL, st_py_warn_of_overflow(status));
}

/* lead: the number of quantiles if they are an axis of the result, otherwise -1. */
static PyObject *run_quantiles(st_py_state *state, grouped_call *call, st_quantile_request *request, const double *q, int64_t lead) {
    const int64_t shape[] = {lead, call->groups};
    const int has_indices = !call->has_offsets && st_quantile_dtype(ST_I64, request->method) == ST_I64;
    request->rows = request->value_stride = call->groups;
    request->value_row_stride = 1;
    request->count = lead < 0 ? 1 : lead;
    if (call->has_times && !has_indices) /* a method that interpolates */
        return run_times(state, call, &(st_py_job){.method = request->method, .nan = request->nan, .count = request->count, .q = q}, lead);
    request->dtype = call->held->array.dtype;
    request->col_stride = call->chunks->length > 1 ? call->chunks->stride : 1;
    if (begin_run(state, call, st_quantile_dtype(request->dtype, request->method), lead < 0 ? 1 : 2, shape + (lead < 0), has_indices) < 0)
        return NULL;
    void *indices = has_indices ? call->indices.array.data : NULL;
    PyThreadState *thread = PyEval_SaveThread();
    const st_status status = compute_quantiles(call, request, q, indices);
    return end_run(state, call, thread, status);
}

static PyObject *group_quantiles(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *chunks, *grouping, *quantiles, *method, *nan, *weights = Py_None, *result = NULL;
    long long groups;
    double *q = NULL;
    int64_t lead;
    grouped_call call = {.count = 0};
    if (!PyArg_ParseTuple(arguments, "O!OLOOO|Op", &PyTuple_Type, &chunks, &grouping, &groups, &quantiles, &method, &nan, &weights,
                          &call.has_times))
        return NULL;
    st_quantile_request request;
    st_quantile_request_init(&request, 0, 0, 0);
    if (st_py_read_method(method, &request.method) == 0 && st_py_read_nan_use(nan, &request.nan) == 0 &&
        st_py_read_quantiles(quantiles, &q, &lead) == 0 && open_call(state, chunks, grouping, groups, &call) == 0 &&
        (weights == Py_None || open_by_row(weights, PyBUF_SIMPLE, sizeof(double), &call) == 0))
        result = run_quantiles(state, &call, &request, q, lead);
    close_call(&call);
    free(q);
    return result;
}

static PyObject *run_robust(st_py_state *state, grouped_call *call, st_robust_request *request, double scale) {
    const st_py_job work = {.result = st_quantile_dtype(call->held->array.dtype, ST_QUANTILE_LINEAR), .robust = request, .scale = scale};
    if (call->has_times) return run_times(state, call, &work, -1);
    if (request->rounds_integers == ST_PY_ROUNDS_IF_SMALL) {
        request->rounds_integers = 1;
        for (Py_ssize_t i = 0; i < call->count && request->rounds_integers == 1; i++)
            request->rounds_integers = st_py_has_small_integers(state, &call->held[i].array);
    }
    if (request->rounds_integers < 0 || begin_run(state, call, work.result, 1, &call->groups, 0) < 0) return NULL;
    request->dtype = call->held->array.dtype;
    request->rows = call->has_offsets ? -1 : call->groups; /* the library rejects offsets that way */
    PyThreadState *thread = PyEval_SaveThread();
    const st_status status = st_keyed_robust_statistic(st_py_context_engine(call->context), request, call->chunks, call->count,
                                                       call->grouping.buf, call->values.array.data);
    if (status == ST_OK) st_py_scale_results(&work, call->groups, call->values.array.data);
    return end_run(state, call, thread, status);
}

/* (chunks, codes, groups, statistic, whether the values are times) */
static PyObject *group_robust_statistic(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *chunks, *codes, *statistic, *result = NULL;
    long long groups;
    double scale;
    st_robust_request request;
    grouped_call call = {.count = 0};
    if (!PyArg_ParseTuple(arguments, "O!OLO!p", &PyTuple_Type, &chunks, &codes, &groups, &PyTuple_Type, &statistic, &call.has_times))
        return NULL;
    if (st_py_read_statistic(statistic, &request, &scale) == 0 && open_call(state, chunks, codes, groups, &call) == 0)
        result = run_robust(state, &call, &request, scale);
    close_call(&call);
    return result;
}

static PyObject *run_clip(st_py_state *state, grouped_call *call, st_clip_request *request, PyObject *clipped) {
    const int64_t shape[] = {2, call->groups};
    if (open_by_row(clipped, PyBUF_WRITABLE, 1, call) < 0 || begin_run(state, call, ST_F64, 2, shape, 0) < 0) return NULL;
    double *lower = (double *)(void *)call->values.array.data;
    request->dtype = call->held->array.dtype;
    request->rows = call->has_offsets ? -1 : call->groups; /* the library rejects offsets that way */
    PyThreadState *thread = PyEval_SaveThread();
    const st_status status = st_keyed_sigma_clip(st_py_context_engine(call->context), request, call->chunks, call->count,
                                                 call->grouping.buf, lower, lower + call->groups, call->by_row.buf);
    return end_run(state, call, thread, status);
}

/* (chunks, codes, groups, rule, a writable byte for each row) */
static PyObject *group_clip(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *chunks, *codes, *rule, *clipped, *result = NULL;
    long long groups;
    st_clip_request request;
    grouped_call call = {.count = 0};
    if (!PyArg_ParseTuple(arguments, "O!OLO!O", &PyTuple_Type, &chunks, &codes, &groups, &PyTuple_Type, &rule, &clipped)) return NULL;
    if (st_py_read_clip_rule(rule, &request) == 0 && open_call(state, chunks, codes, groups, &call) == 0)
        result = run_clip(state, &call, &request, clipped);
    close_call(&call);
    return result;
}

/* ---- Columns that the readers take. Each step returns 1, 0 if Python must take over, or -1. ---- */

static int is_first_axis(PyObject *dim) {
    int overflows = 0;
    if (dim == NULL || dim == Py_None) return 1;
    const long axis = PyLong_CheckExact(dim) ? PyLong_AsLongAndOverflow(dim, &overflows) : 1;
    return !overflows && (axis == 0 || axis == -1);
}

static int open_columns(st_py_state *state, PyObject *x, PyObject *dim, PyObject *by, grouped_call *call) {
    const st_py_reading how = {.keeps_integers = 1, .max_copied = 1 << 14}; /* the library reads the chunks of a longer column in place */
    st_py_array values;
    st_py_groups groups = {.keys = NULL};
    const int is_frame = st_py_is_frame(state, x);
    if (is_frame != 0 || !is_first_axis(dim)) return is_frame < 0 ? -1 : 0;
    int status = st_py_are_aligned(state, x, by);
    if (status != 1 || (status = st_py_common_open(state, x, "x", how, &values)) != 1) return status;
    status = values.dims == 1 ? st_py_read_groups(state, by, &groups) : 0;
    if (status == 1 && groups.rows != values.shape[0]) status = 0;
    if (status == 1) {
        PyObject *chunks = Py_BuildValue("((OOi))", values.object, Py_None, 0);
        if (chunks == NULL || open_call(state, chunks, groups.codes, groups.count, call) < 0) status = -1;
        call->column = Py_NewRef(values.object);
        call->keys = Py_NewRef(groups.keys);
        Py_XDECREF(chunks);
    }
    st_py_groups_release(&groups);
    st_py_array_release(&values);
    return status;
}

/* Returns the Grouped of one row of the bounds. */
static PyObject *grouped_bound(PyObject *module, const grouped_call *call, PyObject *bounds, Py_ssize_t row) {
    PyObject *values = PySequence_GetItem(bounds, row);
    return values == NULL ? NULL : PyObject_CallMethod(module, "Grouped", "ONO", call->keys, values, Py_None);
}

/* (x, rule, dim, by) */
static PyObject *clip_by_key(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *x, *rule, *dim, *by, *mask = NULL;
    st_clip_request request;
    grouped_call call = {.count = 0};
    char *flags;
    if (!PyArg_ParseTuple(arguments, "OO!OO", &x, &PyTuple_Type, &rule, &dim, &by) || st_py_read_clip_rule(rule, &request) < 0) return NULL;
    const int status = open_columns(state, x, dim, by, &call);
    if (status == 1) mask = st_py_numpy_vector(state, st_py_numpy_descr_of_code(state, '?'), call.chunks->length, &flags);
    PyObject *pair = mask == NULL ? NULL : run_clip(state, &call, &request, mask);
    PyObject *lower = pair == NULL ? NULL : grouped_bound(module, &call, PyTuple_GetItem(pair, 0), 0);
    PyObject *upper = lower == NULL ? NULL : grouped_bound(module, &call, PyTuple_GetItem(pair, 0), 1);
    PyObject *result = upper == NULL ? NULL : PyTuple_Pack(3, mask, lower, upper);
    Py_XDECREF(upper);
    Py_XDECREF(lower);
    Py_XDECREF(pair);
    Py_XDECREF(mask);
    close_call(&call);
    return status == 0 ? Py_NewRef(Py_None) : result;
}

/* (x, by), for the functions that have a result for each row */
static PyObject *read_keyed(PyObject *module, PyObject *arguments) {
    PyObject *x, *by;
    grouped_call call = {.count = 0};
    if (!PyArg_ParseTuple(arguments, "OO", &x, &by)) return NULL;
    const int status = open_columns(st_py_state_of(module), x, NULL, by, &call);
    PyObject *result = status == 1 ? Py_BuildValue("OOL", call.column, call.grouping.obj, (long long)call.groups) : NULL;
    close_call(&call);
    return status == 0 ? Py_NewRef(Py_None) : result;
}

PyMethodDef st_py_group_functions[] = {
    {"clip_by_key", clip_by_key, METH_VARARGS, "Return the mask and the Grouped of each bound, or None if a reader declines its column."},
    {"read_keyed", read_keyed, METH_VARARGS, "Return (values, codes, number of groups), or None if a reader declines its column."},
    {"group_robust_statistic", group_robust_statistic, METH_VARARGS, "Return the MAD, IQR or trimmed mean of each group, and None."},
    {"group_clip", group_clip, METH_VARARGS, "Clip each group. Return the lower and upper bounds as one array, and None."},
    {"group_rank", group_rank, METH_VARARGS, "Return the values and indices of a rank window of each group."},
    {"table_quantiles", st_py_table_quantiles, METH_VARARGS, "Like group_quantiles for all columns of a table. It may return None."},
    {"group_quantiles", group_quantiles, METH_VARARGS, "Return the quantiles of each group, and their rows or None."},
    {NULL, NULL, 0, NULL}};
