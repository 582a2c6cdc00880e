/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* frame_matrix.c - joins the columns that table_reader.h has read into one matrix in Fortran order. */
#include <stdlib.h>
#include <string.h>

#include "arrays/numpy_arrays.h"
#include "arrays/table_reader.h"
#include "common/failing.h"
#include "common/narrow.h"

/* Returns 0 if an integer is null: libraries differ in the floats that those become. As in NumPy, the floats are promoted first. */
static st_dtype common_dtype(const st_py_table *table) {
    const st_column_block *const end = table->blocks + table->block_count;
    st_dtype common = table->blocks->dtype;
    for (const st_column_block *block = table->blocks; block < end; block++) {
        if (st_py_is_float(block->dtype))
            common = block->dtype;
        else if (st_py_has_nulls(block))
            return 0;
    }
    for (const st_column_block *block = table->blocks; block < end; block++) common = st_py_promoted(common, block->dtype);
    return common;
}

/* NumPy has the widening casts that conversion.h lacks, which are all exact. Returns 1, 0 if there are nulls, or -1. */
static int cast_with_numpy(const st_py_state *state, const st_py_conversion *piece, PyObject *owner) {
    if (piece->validity != NULL) return 0;
    const st_py_copied_axis axis = *piece->axes;
    st_py_array from = {(char *)(uintptr_t)piece->from, piece->from_dtype, .dims = 1, .shape = {axis.length}};
    from.strides[0] = axis.from_step / st_dtype_size(from.dtype);
    PyObject *column = st_py_numpy_new(state, st_py_numpy_descr(state, from.dtype), &from, owner);
    PyObject *cast = column == NULL ? NULL : PyObject_CallMethod(column, "astype", "N", st_py_numpy_descr(state, piece->to_dtype));
    if (cast != NULL) memcpy(piece->to, st_py_ndarray_of(cast).data, (size_t)(axis.length * axis.to_step));
    Py_XDECREF(column);
    Py_XDECREF(cast);
    return cast == NULL ? -1 : 1;
}

/* Returns 1, 0 if it declines, or -1. */
static int copy_columns(st_py_state *state, const st_py_table *table, const st_py_array *matrix) {
    st_py_conversion *pieces = malloc((size_t)table->chunk_count * sizeof *pieces);
    if (pieces == NULL) return st_py_no_memory();
    char *to = matrix->data;
    int64_t count = 0;
    int status = 1;
    for (const st_column_block *block = table->blocks; block < table->blocks + table->block_count; block++) {
        const int has_loop = block->dtype == matrix->dtype || (matrix->dtype == ST_F64 && block->dtype != ST_F16);
        for (const st_chunk *chunk = block->chunks; chunk < block->chunks + block->chunk_count && status == 1; chunk++) {
            pieces[count] = st_py_conversion_of_chunk(chunk, block->dtype, matrix->dtype, to);
            if (!has_loop) status = cast_with_numpy(state, &pieces[count], table->owners);
            count += has_loop;
            to += chunk->length * st_dtype_size(matrix->dtype);
        }
    }
    if (status == 1) status = st_py_convert(state, pieces, count);
    free(pieces);
    return status;
}

PyObject *st_py_join_columns(st_py_state *state, PyObject *columns) {
    st_py_table table = {.blocks = NULL};
    PyObject *matrix = NULL;
    int status = st_py_table_of_frame(state, columns, &table);
    st_py_array layout = {.dims = 2, .shape = {table.rows, table.columns}, .strides = {1, table.rows}};
    if (status == 1 && (layout.dtype = common_dtype(&table)) == 0) status = 0;
    if (status == 1) status = (matrix = st_py_new_numbers(state, &layout)) == NULL ? -1 : copy_columns(state, &table, &layout);
    if (status != 1) Py_CLEAR(matrix);
    st_py_table_close(&table);
    return status == 0 ? Py_NewRef(Py_None) : matrix;
}
