/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * table_reader.h - sees a data frame, a column or the slices of an array as the library's blocks of columns, without a copy.
 *
 * A frame's second view (see adapter.h) returns a NumPy matrix, an object that exports an Arrow table, a list with the storage of each
 * column as in reader.h, or None. Only integers and floats are read, and nothing empty. A single column may have times, as int64.
 */
#ifndef ST_PY_TABLE_READER_H
#define ST_PY_TABLE_READER_H

#include "arrays/arrow.h"
#include "arrays/conversion.h"
#include "spiraltorch/keyed_columns.h"

/* Zero-initialize it. The outputs of the blocks are for the caller to set. */
typedef struct st_py_table {
    st_column_block *blocks; /* all have the same width. Their columns are numbered in this order */
    int64_t block_count, rows, columns;
    int32_t dims, axis; /* the rows run along `axis` */
    int64_t shape[ST_PY_MOST_DIMS];
    int64_t steps[ST_PY_MOST_DIMS]; /* by axis, how much the number of a column grows along it */
    int takes_times;                /* the caller may set it before it opens a column */
    PyObject *time_dtype;           /* NumPy's dtype of a column of times, or NULL. `owners` has it */
    /* What holds the memory: */
    st_py_array array;
    PyObject *owners;
    st_chunk *chunks;
    int64_t chunk_count, capacity;
} st_py_table;

/* Each returns 1, 0 if it declines, or -1 with an exception. Close the table in any case. */

/* Opens what the second view of a frame has returned. */
int st_py_table_of_frame(st_py_state *state, PyObject *storage, st_py_table *table);

/* Opens the storage of one column as in reader.h, or a list of the chunks that _inputs/arrow.py has decoded. */
int st_py_table_of_column(st_py_state *state, PyObject *storage, st_py_table *table);

/* Opens a container or a NumPy vector if it is one column of times. It first closes what an earlier attempt has left in the table. */
int st_py_table_of_times(st_py_state *state, PyObject *x, st_py_table *table);

/* Opens an Arrow column that has been exported already, and keeps its owner. */
int st_py_table_of_arrow(const st_py_state *state, PyObject *owner, const st_py_arrow *arrow, st_py_table *table);

/*
 * Opens a frame along its rows, a column, or a NumPy array along `dim`, if that has fewer than ST_PY_MOST_DIMS axes. dim may be NULL or
 * None unless it is such an array.
 */
int st_py_table_open(st_py_state *state, PyObject *x, PyObject *dim, st_py_table *table);

void st_py_table_close(st_py_table *table);

/* Copies a list of columns to one NumPy matrix, with NaN for null floats. Returns None if it declines, also if integers would be rounded.
 */
PyObject *st_py_join_columns(st_py_state *state, PyObject *columns);

/* Describes the copy of a chunk to contiguous memory, with NaN for nulls. */
st_py_conversion st_py_conversion_of_chunk(const st_chunk *chunk, st_dtype own, st_dtype dtype, char *to);

int st_py_has_nulls(const st_column_block *block);

/* Returns the dtype to which NumPy promotes two of its integers or floats. */
st_dtype st_py_promoted(st_dtype a, st_dtype b);

/*
 * Reads a tuple of a NumPy vector in native byte order and its nulls. *values borrows the vector. Returns bytes with Arrow's validity
 * bitmap, which are empty if nothing is null; None for another tuple; or NULL with an exception.
 */
PyObject *st_py_validity_of(st_py_state *state, PyObject *pair, PyObject **values);

#endif
