/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * frame_quantiles.c - see frame_quantiles.h. A column of the common dtype is read in place. So is a narrower one for a few quantiles: its
 * elements around each are selected, and then converted. Other columns, and those with chunks or nulls, are copied one at a time.
 */
#include "select/frame_quantiles.h"

#include <math.h>
#include <stdlib.h>

#include "arrays/adapter.h"
#include "arrays/conversion.h"
#include "arrays/numpy_arrays.h"
#include "arrays/table_reader.h"
#include "common/narrow.h"
#include "common/signals.h"

/* Shorter columns are joined sooner than they are read one by one. */
enum { MIN_ROWS = 1 << 14, MAX_SELECTED = 2 };

typedef struct frame_call {
    st_py_table table;
    const st_py_job *work;
    st_dtype common;
    st_quantile_request request; /* for a contiguous column of the common dtype */
    char *copy;                  /* of one column, or NULL until one is needed */
} frame_call;

/* Returns the dtype of all columns if they have one, ST_F64 if NumPy promotes them to that, and otherwise 0. */
static st_dtype common_dtype(const st_py_table *table, int32_t method) {
    int is_uniform = 1, has_integer_nulls = 0, has_floats = 0, needs_doubles = 0;
    for (const st_column_block *block = table->blocks; block < table->blocks + table->block_count; block++) {
        if (block->dtype == ST_F16) return 0;
        is_uniform &= block->dtype == table->blocks->dtype;
        has_integer_nulls |= !st_py_is_float(block->dtype) && st_py_has_nulls(block);
        has_floats |= st_py_is_float(block->dtype);
        needs_doubles |= st_py_promoted(block->dtype, ST_F32) == ST_F64;
    }
    if (is_uniform && !has_integer_nulls) return table->blocks->dtype;
    const int interpolates_integers = !has_floats && st_quantile_dtype(ST_I64, method) == ST_F64 && has_integer_nulls;
    return (has_floats && needs_doubles) || interpolates_integers ? ST_F64 : 0;
}

/* Returns how many elements of a contiguous column are not NaN, or -1 if an integer is too large for a double. */
static int64_t count_numbers(st_dtype dtype, const void *elements, int64_t rows) {
    const float *floats = elements;
    const uint64_t *words = elements, limit = (uint64_t)1 << 53;
    int64_t nans = 0;
    uint64_t seen = 0;
    if (dtype == ST_F32)
        for (int64_t i = 0; i < rows; i++) nans += isnan(floats[i]) != 0;
    if (dtype == ST_U64)
        for (int64_t i = 0; i < rows; i++) seen |= words[i];
    if (dtype == ST_I64) /* the magnitudes */
        for (int64_t i = 0; i < rows; i++) seen |= (words[i] ^ -(words[i] >> 63)) + (words[i] >> 63);
    return seen < limit ? rows - nans : -1;
}

/* Returns ST_E_RANGE for an integer that is too large for a double. */
static st_status select_and_convert(st_context *engine, const frame_call *call, const st_column_block *block, double *values) {
    const st_py_job *work = call->work;
    const int64_t rows = call->table.rows, numbers = count_numbers(block->dtype, block->chunks->data, rows);
    const int gives_nan = numbers == 0 || (numbers < rows && work->nan != ST_QUANTILE_NAN_OMITTED);
    st_status status = numbers < 0 ? ST_E_RANGE : ST_OK;
    for (int64_t i = 0; i < call->request.count && status == ST_OK; i++) {
        double *value = values + i * call->request.value_stride, weight;
        int64_t ranks[2];
        uint64_t elements[2];
        st_order_statistics_request request;
        *value = NAN;
        if (gives_nan || (status = st_quantile_place(work->method, work->q[i], numbers, &ranks[0], &ranks[1], &weight)) != ST_OK) continue;
        st_order_statistics_request_init(&request, 1, rows, ranks[0] == ranks[1] ? 1 : 2);
        request.dtype = block->dtype;
        request.device = "cpu";
        if ((status = st_order_statistics(engine, &request, block->chunks->data, ranks, elements)) != ST_OK) continue;
        const double below = st_py_load(block->dtype, elements);
        const double above = st_py_load(block->dtype, (const char *)elements + (request.count - 1) * st_dtype_size(block->dtype));
        status = st_quantile_between(ST_F64, &below, &above, weight, ST_F64, value);
    }
    return status;
}

/* Returns ST_E_RANGE likewise, and ST_E_CAPACITY without memory for the copy. */
static st_status copy_column(frame_call *call, const st_column_block *block) {
    const int64_t size = st_dtype_size(call->common);
    if (call->copy == NULL && (call->copy = malloc((size_t)(call->table.rows * size))) == NULL) return ST_E_CAPACITY;
    char *to = call->copy;
    for (const st_chunk *chunk = block->chunks; chunk < block->chunks + block->chunk_count; to += (chunk++)->length * size) {
        const st_py_conversion conversion = st_py_conversion_of_chunk(chunk, block->dtype, call->common, to);
        if (!st_py_convert_here(&conversion)) return ST_E_RANGE;
    }
    return ST_OK;
}

static st_status run_column(st_context *engine, frame_call *call, const st_column_block *block, void *values) {
    const int is_contiguous = block->chunk_count == 1 && block->chunks->stride == 1 && !st_py_has_nulls(block);
    if (is_contiguous && block->dtype == call->common)
        return st_quantiles(engine, &call->request, block->chunks->data, call->work->q, values);
    if (is_contiguous && call->request.count <= MAX_SELECTED) return select_and_convert(engine, call, block, values);
    const st_status status = copy_column(call, block);
    return status == ST_OK ? st_quantiles(engine, &call->request, call->copy, call->work->q, values) : status;
}

/* Returns 1, 0 if the matrix must word an error, or -1. */
static int run(st_py_state *state, frame_call *call, const st_py_array *results) {
    st_py_context *context = st_py_context_enter_here(state);
    if (context == NULL) return -1;
    st_status status = ST_OK;
    PyThreadState *thread = PyEval_SaveThread();
    for (int64_t i = 0, due = 0; i < call->table.columns && status == ST_OK; i++) {
        status = run_column(st_py_context_engine(context), call, &call->table.blocks[i], results->data + i * st_dtype_size(results->dtype));
        if (status == ST_OK) status = st_py_go_on(&due);
    }
    PyEval_RestoreThread(thread);
    const int failed = status != ST_OK && status != ST_E_RANGE && status != ST_E_CAPACITY;
    if (failed) st_py_raise(state, status);
    return st_py_context_leave(context) < 0 || failed ? -1 : status == ST_OK;
}

static int open_long_frame(st_py_state *state, PyObject *x, PyObject *dim, frame_call *call) {
    int status = dim == NULL || call->work->nan == ST_QUANTILE_NAN_REFUSED || call->work->device != NULL ? 0 : st_py_is_frame(state, x);
    if (status != 1) return status;
    const Py_ssize_t rows = PyObject_Size(x);
    if (rows < MIN_ROWS) return rows < 0 ? -1 : 0;
    if ((status = st_py_table_open(state, x, dim, &call->table)) != 1) return status;
    if (call->table.array.object != NULL) return 0; /* it is a matrix already */
    call->common = common_dtype(&call->table, call->work->method);
    return call->common != 0;
}

PyObject *st_py_frame_quantiles(st_py_state *state, PyObject *x, PyObject *dim, const st_py_job *work, int64_t lead) {
    if (dim == NULL || Py_TYPE(x) == state->numpy.type) Py_RETURN_NONE;
    frame_call call = {.work = work};
    PyObject *values = NULL;
    int status = open_long_frame(state, x, dim, &call);
    if (status == 1) {
        const int64_t columns = call.table.columns;
        st_trace_note_path("reader/long_frame");
        st_py_array results = {.dims = 2, .shape = {lead, columns}, .strides = {columns, 1}};
        if (lead < 0) results = (st_py_array){.dims = 1, .shape = {columns}, .strides = {1}};
        results.dtype = st_quantile_dtype(call.common, work->method);
        st_quantile_request_init(&call.request, 1, call.table.rows, lead < 0 ? 1 : lead);
        call.request.dtype = call.common;
        call.request.method = work->method;
        call.request.nan = work->nan;
        call.request.value_stride = columns;
        call.request.device = "cpu";
        values = st_py_new_numbers(state, &results);
        status = values == NULL ? -1 : run(state, &call, &results);
    }
    if (status != 1) Py_CLEAR(values);
    free(call.copy);
    st_py_table_close(&call.table);
    return status == 0 ? Py_NewRef(Py_None) : values;
}
