/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* column_calls.c - see column_calls.h. */
#include "select/column_calls.h"

#include <stdlib.h>
#include <string.h>

#include "arrays/numpy_arrays.h"
#include "arrays/outcomes.h"
#include "common/arguments.h"
#include "common/callbacks.h"
#include "common/failing.h"
#include "common/narrow.h"
#include "select/omission.h"
#include "select/statistics.h"
#include "select/time_columns.h"
#include "spiraltorch/columns.h"

static const st_py_array like_numpy = {.library = ST_PY_NUMPY};

/* Releasing the GIL would take a tenth of a call with this few rows. */
enum { FEW_ROWS = 1024 };

static int has_integer_nulls(const st_column_block *block) { return !st_py_is_float(block->dtype) && st_py_has_nulls(block); }

int st_py_store_selected(st_dtype own, const char *elements, const uint8_t *is_null, int64_t count, st_dtype dtype, char *to,
                         int64_t stride) {
    st_py_conversion conversion = st_py_conversion_of_chunk(&(st_chunk){.data = elements, .length = count, .stride = 1}, own, dtype, to);
    conversion.axes[0].to_step *= stride;
    conversion.axes[0].mask_step = 1;
    conversion.mask = is_null;
    return st_py_convert_here(&conversion);
}

/* Takes over an array of integers that were selected from a column with nulls, and returns what column_calls.h promises. */
static PyObject *with_nulls(st_py_state *state, PyObject *integers, const uint8_t *is_null, int64_t count) {
    const st_py_ndarray header = st_py_ndarray_of(integers);
    const int64_t shape[2] = {header.dims > 0 ? header.shape[0] : 1, 1}; /* a second axis is the one that was kept */
    char *to;
    PyObject *result = st_py_numpy_make(state, &like_numpy, ST_F64, header.dims, shape, &to);
    if (result != NULL && !st_py_store_selected(header.dtype, header.data, is_null, count, ST_F64, to, 1)) {
        Py_DECREF(result);
        if (header.dims == 0) return integers;
        result = st_py_call_with("spiraltorch._inputs.columns", "with_null_mask", "(Oy#)", integers, is_null, (Py_ssize_t)count);
    }
    Py_DECREF(integers);
    return result;
}

/* Gives the results of a column of times their dtype. It holds no reference of its own. */
static st_py_array model_of(const st_py_table *column) {
    return column->time_dtype == NULL ? like_numpy : (st_py_array){.library = ST_PY_NUMPY, .dtype = ST_I64, .held = column->time_dtype};
}

/* ---- Quantiles ---- */

static int run_quantiles(st_py_state *state, const st_py_table *column, const st_py_job *work, int64_t count, st_dtype result, char *values,
                         int64_t *ranked) {
    const st_column_block *block = column->blocks;
    st_quantile_request request;
    st_quantile_request_init(&request, 1, column->rows, count);
    request.dtype = block->dtype;
    request.method = work->method;
    request.nan = work->nan;
    st_py_context *context = st_py_context_enter_here(state);
    if (context == NULL) return -1;
    st_context *engine = st_py_context_engine(context);
    PyThreadState *thread = column->rows <= FEW_ROWS && count <= FEW_ROWS ? NULL : PyEval_SaveThread();
    const st_status status =
        column->time_dtype != NULL
            ? st_py_time_column_quantiles(engine, &request, column, work->q, (int64_t *)(void *)values, ranked)
            : st_column_quantiles(engine, &request, block->chunks, block->chunk_count, work->q, result, values, ranked);
    return st_py_end_call(state, context, thread, status);
}

PyObject *st_py_column_quantiles(st_py_state *state, const st_py_table *column, const st_py_job *work, st_py_reduction reduction,
                                 int64_t *ranked) {
    const int32_t dims = (reduction.lead >= 0) + (reduction.keeps_axes != 0);
    const int64_t count = reduction.lead < 0 ? 1 : reduction.lead, shape[] = {count, 1};
    const st_dtype result = column->time_dtype != NULL ? ST_I64 : st_quantile_dtype(column->blocks->dtype, work->method);
    const st_py_array like = model_of(column);
    int64_t numbers;
    char *data;
    PyObject *values = st_py_numpy_make(state, &like, result, dims, shape, &data);
    if (values == NULL || run_quantiles(state, column, work, count, result, data, &numbers) < 0) {
        Py_XDECREF(values);
        return NULL;
    }
    if (ranked != NULL) *ranked = numbers;
    if (column->time_dtype == NULL && !st_py_is_float(result) && st_py_has_nulls(column->blocks)) {
        uint8_t *is_null = malloc((size_t)count + 1);
        if (is_null == NULL) {
            Py_DECREF(values);
            return PyErr_NoMemory();
        }
        values = with_nulls(state, values, memset(is_null, numbers == 0, (size_t)count), count);
        free(is_null);
    }
    return values == NULL ? NULL : st_py_array_finish(state, &like, values, dims);
}

/* ---- Top-k ---- */

/* Takes over the float64 results of integers with 8 or 16 bits, and gives them the dtype that the library of `source` would. */
static PyObject *as_floats_of(PyObject *source, PyObject *doubles) {
    PyObject *answer = st_py_forward("spiraltorch._inputs.kinds", "selects_float32", &source, 1, NULL), *result = NULL;
    if (answer != NULL) result = answer == Py_True ? PyObject_CallMethod(doubles, "astype", "s", "float32") : Py_NewRef(doubles);
    Py_XDECREF(answer);
    Py_DECREF(doubles);
    return result;
}

static int run_topk(st_py_state *state, const st_py_table *column, const st_rank_request *request, char *values, int64_t *indices,
                    uint8_t *is_null) {
    const st_column_block *block = column->blocks;
    st_py_context *context = st_py_context_enter_here(state);
    if (context == NULL) return -1;
    st_context *engine = st_py_context_engine(context);
    PyThreadState *thread = column->rows <= FEW_ROWS ? NULL : PyEval_SaveThread();
    const st_status status = column->time_dtype != NULL
                                 ? st_py_time_column_topk(engine, request, column, (int64_t *)(void *)values, indices)
                                 : st_column_topk(engine, request, block->chunks, block->chunk_count, values, indices, is_null);
    return st_py_end_call(state, context, thread, status);
}

/* Turns NaN and nulls into padding. is_null, which only integers with nulls have, then marks the padding. */
static void omit_missing(const st_py_table *column, int64_t k, char *values, int64_t *indices, uint8_t *is_null) {
    const st_py_array selected = {.data = values, .dtype = column->blocks->dtype, .dims = 1, .shape = {k}, .strides = {1}};
    const st_py_array rows = {.data = (char *)indices, .dtype = ST_I64, .dims = 1, .shape = {k}, .strides = {1}};
    for (int64_t i = 0; i < k && is_null != NULL; i++)
        if (is_null[i]) indices[i] = -1;
    st_py_omit_nan(&selected, &rows, 0, column->time_dtype != NULL);
    for (int64_t i = 0; i < k && is_null != NULL; i++) is_null[i] = indices[i] < 0;
}

PyObject *st_py_column_topk(st_py_state *state, const st_py_table *column, st_rank_request request, int omits_nan, PyObject *source) {
    request.dtype = column->blocks->dtype;
    const st_py_array like = model_of(column);
    const int needs_floats = column->time_dtype == NULL && has_integer_nulls(column->blocks);
    uint8_t *is_null = needs_floats ? malloc((size_t)request.k + 1) : NULL;
    if (needs_floats && is_null == NULL) return PyErr_NoMemory();
    char *values, *indices;
    PyObject *items[2] = {st_py_numpy_make(state, &like, request.dtype, 1, &request.k, &values), NULL};
    if (items[0] != NULL) items[1] = st_py_numpy_make(state, &like_numpy, ST_I64, 1, &request.k, &indices);
    if (items[1] != NULL && run_topk(state, column, &request, values, (int64_t *)(void *)indices, is_null) < 0) Py_CLEAR(items[1]);
    if (items[1] != NULL && omits_nan) omit_missing(column, request.k, values, (int64_t *)(void *)indices, is_null);
    if (items[1] != NULL && needs_floats) {
        items[0] = with_nulls(state, items[0], is_null, request.k);
        if (items[0] != NULL && st_dtype_size(request.dtype) < 4) items[0] = as_floats_of(source, items[0]);
    }
    free(is_null);
    return st_py_named_tuple(state->topk, 2, items);
}

/* ---- For Python ---- */

static PyObject *column_quantiles(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *storage, *quantiles, *method, *nan, *values = NULL;
    if (!PyArg_ParseTuple(arguments, "OOOO:column_quantiles", &storage, &quantiles, &method, &nan)) return NULL;
    st_py_job work = {.q = NULL};
    st_py_reduction reduction = {.keeps_axes = 0};
    st_py_table column = {.takes_times = 1};
    double *q = NULL;
    int64_t ranked = 0;
    const int is_read = st_py_read_method(method, &work.method) == 0 && st_py_read_nan_use(nan, &work.nan) == 0 &&
                        st_py_read_quantiles(quantiles, &q, &reduction.lead) == 0;
    const int found = is_read ? st_py_table_of_column(state, storage, &column) : -1;
    work.q = q;
    if (found == 1) values = st_py_column_quantiles(state, &column, &work, reduction, &ranked);
    st_py_table_close(&column);
    free(q);
    if (found == 0) Py_RETURN_NONE;
    return values == NULL ? NULL : Py_BuildValue("NL", values, (long long)ranked);
}

static PyObject *column_topk(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *storage, *nan, *source, *result = NULL;
    long long k;
    int is_largest, is_sorted, omits_nan;
    if (!PyArg_ParseTuple(arguments, "OLppOO:column_topk", &storage, &k, &is_largest, &is_sorted, &nan, &source)) return NULL;
    st_rank_request request;
    st_rank_request_init(&request, is_largest ? ST_TOPK : ST_BOTTOMK, 1, 0, k);
    request.order = is_sorted ? ST_SORTED : ST_UNSORTED;
    if (st_py_read_nan_choice(nan, &request.nan_rule, &omits_nan) < 0) return NULL;
    st_py_table column = {.takes_times = 1};
    int found = st_py_table_of_column(state, storage, &column);
    if (found == 1 && (k < 0 || k > column.rows)) found = 0;
    if (found == 1) result = st_py_column_topk(state, &column, request, omits_nan, source);
    st_py_table_close(&column);
    return found == 0 ? Py_NewRef(Py_None) : result;
}

PyMethodDef st_py_column_functions[] = {
    {"column_quantiles", column_quantiles, METH_VARARGS, "Return the quantiles of a column's storage and how many it has ranked, or None."},
    {"column_topk", column_topk, METH_VARARGS, "Return the top-k of a column's storage, or None if it declines."},
    {NULL, NULL, 0, NULL}};
