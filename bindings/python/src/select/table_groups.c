/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * table_groups.c - see table_groups.h. The results of one column are contiguous, unless the columns are adjacent in memory and their
 * quantiles are then so too. Columns of several dtypes are computed in their own, and converted afterward.
 *
 * Quantiles are one call of the library. Other jobs take a slab at a time: w short columns are the chunks of one, in which group g of
 * column j has the code j * groups + g.
 */
#include "select/table_groups.h"

#include <stdlib.h>

#include "arrays/conversion.h"
#include "arrays/numpy_arrays.h"
#include "arrays/outcomes.h"
#include "arrays/table_reader.h"
#include "common/failing.h"
#include "common/narrow.h"
#include "common/signals.h"
#include "select/factorize.h"
#include "select/key_columns.h"
#include "select/reduction.h"
#include "select/robust_rows.h"
#include "select/statistics.h"

/* Zero-initialize it, and set either rank or work. */
typedef struct table_call {
    const st_rank_request *rank;
    const st_py_job *work;
    int64_t lead; /* the length of a first axis for the quantiles, or -1 */
    st_py_table table;
    const int32_t *codes;
    int64_t groups;
    /* Results, with strides in elements: */
    int64_t per_group, per_column;
    int64_t group_stride, quantile_stride;
    PyObject *values, *indices;
    st_py_array common; /* the layout of values */
    char *unconverted;  /* the results of a table with several dtypes, in 8 bytes each; or NULL */
    uint8_t *rounds;    /* by column, rounds_integers of a robust statistic; or NULL if it is that of the request */
} table_call;

static int is_quantile(const table_call *call) { return call->rank == NULL && call->work->robust == NULL; }

static st_dtype result_of(const table_call *call, st_dtype dtype) {
    if (call->rank != NULL) return dtype;
    return st_quantile_dtype(dtype, is_quantile(call) ? call->work->method : ST_QUANTILE_LINEAR);
}

static int selects_elements(const table_call *call) { return result_of(call, ST_I64) == ST_I64; }

/* Python represents null integers among the results. Except for quantiles, it also transposes long strided slices. */
static int suits(const table_call *call) {
    enum { CACHED_ROWS = 2048, CACHED_ELEMENTS = 1 << 17 };
    const st_py_table *table = &call->table;
    for (const st_column_block *block = table->blocks; block < table->blocks + table->block_count; block++)
        if (selects_elements(call) && !st_py_is_float(block->dtype) && st_py_has_nulls(block)) return 0;
    if (is_quantile(call) || table->columns == 1) return 1;
    return table->chunks->stride == 1 || table->rows <= Py_MAX(CACHED_ELEMENTS / table->columns, CACHED_ROWS);
}

/* ---- Results ---- */

/* Sets the shape and the strides of the results, and returns the stride between two columns of a block. */
static int64_t lay_out(table_call *call) {
    const st_py_table *table = &call->table;
    const int64_t width = table->blocks->width;
    const int is_interleaved = is_quantile(call) && width > 1 && table->blocks->column_stride == 1;
    st_py_array *to = &call->common;
    call->group_stride = call->rank != NULL ? call->per_group : 1;
    call->quantile_stride = call->groups;
    if (is_interleaved) {
        call->group_stride = width;
        call->quantile_stride = call->groups * width;
    }
    if (call->lead >= 0) {
        to->shape[to->dims] = call->lead;
        to->strides[to->dims++] = call->quantile_stride;
    }
    for (int32_t axis = 0; axis < table->dims; axis++) {
        const int64_t step = table->steps[axis];
        to->shape[to->dims] = axis == table->axis ? call->groups : table->shape[axis];
        to->strides[to->dims] = is_interleaved && step < width ? step : step * call->per_column;
        if (axis == table->axis) to->strides[to->dims] = call->group_stride;
        to->dims++;
        if (axis != table->axis || call->rank == NULL) continue;
        to->shape[to->dims] = call->per_group;
        to->strides[to->dims++] = 1;
    }
    return is_interleaved ? 1 : call->per_column;
}

/* Returns the dtype that holds the results of all columns. As in NumPy, the floats are promoted first. */
static st_dtype common_result(const table_call *call, int *is_mixed) {
    const st_column_block *const blocks = call->table.blocks, *const end = blocks + call->table.block_count;
    st_dtype common = result_of(call, blocks->dtype);
    for (const st_column_block *block = blocks; block < end; block++)
        if (st_py_is_float(result_of(call, block->dtype))) common = result_of(call, block->dtype);
    for (const st_column_block *block = blocks; block < end; block++) {
        *is_mixed |= result_of(call, block->dtype) != common;
        common = st_py_promoted(common, result_of(call, block->dtype));
    }
    return common;
}

/* Creates the outputs, and points the blocks to them. Returns 1, 0 if NumPy must word the error for their size, or -1. */
static int make_results(st_py_state *state, table_call *call) {
    st_py_table *table = &call->table;
    call->per_group = call->rank != NULL ? call->rank->hi - call->rank->lo : 1;
    if (call->lead >= 0) call->per_group = call->lead;
    if ((double)call->per_group * (double)call->groups * (double)table->columns > 0x1p-4 * (double)PY_SSIZE_T_MAX) return 0;
    call->per_column = call->per_group * call->groups;
    const int64_t column_stride = lay_out(call);
    int is_mixed = 0;
    st_py_array rows = call->common;
    rows.dtype = ST_I64;
    call->common.dtype = common_result(call, &is_mixed);
    if ((call->values = st_py_new_numbers(state, &call->common)) == NULL) return -1;
    if (selects_elements(call) && (call->indices = st_py_new_numbers(state, &rows)) == NULL) return -1;
    if (is_mixed && (call->unconverted = malloc((size_t)(call->per_column * table->columns) * sizeof(uint64_t) + 1)) == NULL)
        return st_py_no_memory();
    for (int64_t i = 0; i < table->block_count; i++) {
        st_column_block *block = &table->blocks[i];
        const int64_t first = i * block->width * call->per_column;
        block->values = call->common.data + first * st_dtype_size(call->common.dtype);
        if (result_of(call, block->dtype) != call->common.dtype) block->values = call->unconverted + first * (int64_t)sizeof(uint64_t);
        block->indices = call->indices == NULL ? NULL : (int64_t *)(void *)rows.data + first;
        block->value_column_stride = column_stride;
    }
    return 1;
}

/* A column that is narrower than an integer dtype has at most 32 bits, so a double holds its elements. */
static void store_number(st_dtype dtype, char *to, double number) {
    if (st_py_is_float(dtype))
        st_py_store(dtype, to, number);
    else
        st_py_store_bits(to, st_dtype_size(dtype), (uint64_t)(int64_t)number);
}

/* Returns 0 if that would round an integer. Only a frame has several dtypes, so each block is one column. */
static int convert_results(const table_call *call) {
    const st_dtype common = call->common.dtype;
    const int64_t size = st_dtype_size(common);
    for (int64_t i = 0; call->unconverted != NULL && i < call->table.block_count; i++) {
        const st_column_block *block = &call->table.blocks[i];
        const st_dtype own = result_of(call, block->dtype);
        const int64_t own_size = st_dtype_size(own);
        char *const to = call->common.data + i * call->per_column * size;
        if (own == common) continue;
        if (common == ST_F64 && own != ST_F16) { /* the usual case, which has a vectorized loop */
            const st_py_conversion conversion = {block->values, to, own, common, 1, .axes = {{call->per_column, own_size, size, 0}}};
            if (!st_py_convert_here(&conversion)) return 0;
            continue;
        }
        for (int64_t j = 0; j < call->per_column; j++)
            store_number(common, to + j * size, st_py_load(own, (const char *)block->values + j * own_size));
    }
    return 1;
}

/* ---- Running ---- */

static const st_column_block *block_of(const table_call *call, int64_t column) {
    return &call->table.blocks[column / call->table.blocks->width];
}

/* Returns the chunks of a block's column. Only a block of an array has several columns, and it has one chunk, which *own receives. */
static const st_chunk *chunks_of(const st_column_block *block, int64_t column, st_chunk *own) {
    if (column == 0) return block->chunks;
    *own = *block->chunks;
    own->data = (const char *)own->data + column * block->column_stride * st_dtype_size(block->dtype);
    return own;
}

static int decide_rounding(st_py_state *state, table_call *call) {
    const st_py_table *table = &call->table;
    if (call->rank != NULL || call->work->robust == NULL || call->work->robust->rounds_integers != ST_PY_ROUNDS_IF_SMALL) return 1;
    if ((call->rounds = malloc((size_t)table->columns)) == NULL) return st_py_no_memory();
    for (int64_t number = 0; number < table->columns; number++) {
        const st_column_block *block = block_of(call, number);
        st_chunk own;
        const st_chunk *chunks = chunks_of(block, number % block->width, &own);
        int is_small = 1;
        for (const st_chunk *chunk = chunks; chunk < chunks + block->chunk_count && is_small == 1; chunk++) {
            const st_py_array part = {(char *)(uintptr_t)chunk->data, block->dtype, .dims = 1, .shape = {chunk->length},
                                      .strides = {chunk->stride}};
            is_small = st_py_has_small_integers(state, &part);
        }
        if (is_small < 0) return -1;
        call->rounds[number] = (uint8_t)is_small;
    }
    return 1;
}

enum { SLAB_ELEMENTS = 1 << 14, MAX_SLAB_COLUMNS = 256 };

typedef struct slab {
    int64_t first, width; /* its columns */
    const st_chunk *chunks;
    int64_t chunk_count;
    const int32_t *codes;
} slab;

static st_status run_slab(st_context *engine, const table_call *call, slab some) {
    const st_column_block *block = block_of(call, some.first);
    const int64_t first = some.first % block->width * call->per_column;
    char *values = (char *)block->values + first * st_dtype_size(result_of(call, block->dtype));
    if (call->rank != NULL) {
        st_rank_request request = *call->rank;
        int64_t *indices = block->indices + first;
        request.rows = some.width * call->groups;
        request.dtype = block->dtype;
        const st_status status = st_keyed_rank(engine, &request, some.chunks, some.chunk_count, some.codes, values, indices);
        for (int64_t j = 1; j < some.width && status == ST_OK; j++) /* the rows count from the start of each column */
            for (int64_t i = j * call->per_column; i < (j + 1) * call->per_column; i++)
                indices[i] = Py_MAX(indices[i] - j * call->table.rows, -1);
        return status;
    }
    st_robust_request request = *call->work->robust;
    request.rows = some.width * call->groups;
    request.dtype = block->dtype;
    if (call->rounds != NULL) request.rounds_integers = call->rounds[some.first];
    const st_status status = st_keyed_robust_statistic(engine, &request, some.chunks, some.chunk_count, some.codes, values);
    const st_py_job scaling = {.result = result_of(call, block->dtype), .robust = &request, .scale = call->work->scale};
    if (status == ST_OK) st_py_scale_results(&scaling, request.rows, values);
    return status;
}

/* Returns up to max_width columns from `first` on, whose results follow each other. `chunks` has space for one each. */
static slab slab_at(const table_call *call, int64_t first, int64_t max_width, const int32_t *codes, st_chunk *chunks) {
    const st_column_block *block = block_of(call, first);
    if (block->chunk_count > 1) return (slab){first, 1, block->chunks, block->chunk_count, codes};
    int64_t width = 0;
    for (int64_t column = first; width < max_width && column < call->table.columns; column++, width++) {
        const st_column_block *next = block_of(call, column);
        if (next->dtype != block->dtype || next->chunk_count > 1) break;
        if (call->rounds != NULL && call->rounds[column] != call->rounds[first]) break;
        chunks[width] = *chunks_of(next, column % next->width, &chunks[width]);
    }
    return (slab){first, width, chunks, width, codes};
}

static st_status run_slabs(st_context *engine, const table_call *call, int64_t max_width) {
    const int64_t rows = call->table.rows;
    st_chunk chunks[MAX_SLAB_COLUMNS];
    int32_t *codes = max_width > 1 ? malloc((size_t)(max_width * rows) * sizeof *codes) : NULL;
    if (codes == NULL) max_width = 1;
    for (int64_t j = 0; codes != NULL && j < max_width; j++)
        for (int64_t i = 0; i < rows; i++) codes[j * rows + i] = (int32_t)(j * call->groups) + call->codes[i];
    st_status status = ST_OK;
    for (int64_t first = 0, due = 0; first < call->table.columns && status == ST_OK;) {
        const slab some = slab_at(call, first, max_width, codes != NULL ? codes : call->codes, chunks);
        status = run_slab(engine, call, some);
        first += some.width;
        if (status == ST_OK && first < call->table.columns) status = st_py_go_on(&due);
    }
    free(codes);
    return status;
}

static st_status compute(st_context *engine, const table_call *call) {
    if (!is_quantile(call)) {
        const int64_t fitting = Py_MIN(SLAB_ELEMENTS / call->table.rows, Py_MIN(call->table.columns, MAX_SLAB_COLUMNS));
        const int64_t max_width = call->unconverted == NULL ? fitting : 1;
        const st_status status = run_slabs(engine, call, max_width);
        return status == ST_E_NAN && max_width > 1 ? run_slabs(engine, call, 1) : status; /* which names the row within its column */
    }
    st_quantile_request request;
    st_quantile_request_init(&request, call->groups, 0, call->per_group);
    request.method = call->work->method;
    request.nan = call->work->nan;
    request.value_row_stride = call->group_stride;
    request.value_stride = call->quantile_stride;
    return st_keyed_column_quantiles(engine, &request, call->table.blocks, call->table.block_count, call->codes, call->work->q);
}

/* Returns 1, 0 if Python must word an error, or -1. */
static int run(st_py_state *state, table_call *call) {
    int outcome = make_results(state, call);
    if (outcome != 1) return outcome;
    if (st_py_array_check_same(state, &call->table.array, "x") < 0 || decide_rounding(state, call) < 0) return -1;
    st_py_context *context = st_py_context_enter_here(state);
    if (context == NULL) return -1;
    PyThreadState *thread = PyEval_SaveThread();
    const st_status status = compute(st_py_context_engine(context), call);
    outcome = status == ST_OK && convert_results(call);
    return st_py_end_call(state, context, thread, status) < 0 ? -1 : outcome;
}

static int open_values(st_py_state *state, PyObject *x, PyObject *dim, table_call *call) {
    const int status = st_py_table_open(state, x, dim, &call->table);
    return status == 1 ? suits(call) : status;
}

static PyObject *indices_of(const table_call *call) { return Py_NewRef(call->indices != NULL ? call->indices : Py_None); }

static void close_call(table_call *call) {
    free(call->rounds);
    free(call->unconverted);
    Py_XDECREF(call->values);
    Py_XDECREF(call->indices);
    st_py_table_close(&call->table);
}

static PyObject *answer(PyObject *module, PyObject *x, PyObject *dim, PyObject *by, table_call *call) {
    st_py_state *state = st_py_state_of(module);
    st_py_groups groups = {.keys = NULL};
    int status = st_py_are_aligned(state, x, by);
    if (status == 1) status = open_values(state, x, dim, call);
    if (status == 1) status = st_py_read_groups(state, by, &groups);
    if (status == 1 && groups.rows != call->table.rows) status = 0;
    if (status == 1) {
        st_trace_note_path("reader/grouped_table");
        call->codes = (const void *)st_py_ndarray_of(groups.codes).data;
        call->groups = groups.count;
        status = run(state, call);
    }
    PyObject *type = status == 1 ? PyObject_GetAttrString(module, "Grouped") : NULL;
    PyObject *result = status == 0 ? Py_NewRef(Py_None) : NULL;
    if (type != NULL)
        result = st_py_named_tuple(type, 3, (PyObject *[]){Py_NewRef(groups.keys), Py_NewRef(call->values), indices_of(call)});
    Py_XDECREF(type);
    st_py_groups_release(&groups);
    close_call(call);
    return result;
}

PyObject *st_py_rank_by_key(PyObject *module, PyObject *x, PyObject *dim, PyObject *by, const st_rank_request *request) {
    return answer(module, x, dim, by, &(table_call){.rank = request, .lead = -1});
}

PyObject *st_py_reduce_by_key(PyObject *module, PyObject *x, PyObject *dim, PyObject *by, const st_py_job *work, int64_t lead) {
    return answer(module, x, dim, by, &(table_call){.work = work, .lead = lead});
}

PyObject *st_py_table_quantiles(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *x, *dim, *codes, *quantiles, *method, *nan;
    long long groups;
    double *q = NULL;
    st_py_job work = {.robust = NULL};
    table_call call = {.work = &work};
    if (!PyArg_ParseTuple(arguments, "OOOLOOO:table_quantiles", &x, &dim, &codes, &groups, &quantiles, &method, &nan)) return NULL;
    int status = -1;
    if (st_py_read_method(method, &work.method) == 0 && st_py_read_nan_use(nan, &work.nan) == 0 &&
        st_py_read_quantiles(quantiles, &q, &call.lead) == 0)
        status = open_values(state, x, dim, &call);
    if (status == 1)
        status = groups >= 0 && st_py_numpy_is_array(state, codes) && st_py_are_codes(codes) &&
                 st_py_ndarray_of(codes).shape[0] == call.table.rows;
    if (status == 1) {
        work.q = q;
        call.codes = (const void *)st_py_ndarray_of(codes).data;
        call.groups = groups;
        status = run(state, &call);
    }
    PyObject *result = status == 1 ? Py_BuildValue("ON", call.values, indices_of(&call)) : NULL;
    close_call(&call);
    free(q);
    return status == 0 ? Py_NewRef(Py_None) : result;
}
