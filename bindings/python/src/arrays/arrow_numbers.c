/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* arrow_numbers.c - the reader of Arrow columns and tables of numbers or times. A table becomes a matrix in Fortran order. */
#include <stdlib.h>
#include <string.h>

#include "arrays/arrow.h"
#include "arrays/conversion.h"
#include "arrays/numpy_arrays.h"
#include "arrays/reader.h"
#include "arrays/table_reader.h"
#include "common/narrow.h"

static const int64_t max_elements = (int64_t)1 << 48;

typedef struct table {
    const st_py_arrow *arrow;
    int has_fields; /* otherwise it is a single column */
    int64_t columns, elements;
    st_py_conversion *pieces; /* the chunks that are not empty, column by column */
    int64_t piece_count;
    int has_nulls, is_contiguous;
} table;

static const arrow_schema *schema_of(const table *given, int64_t column) {
    return given->has_fields ? given->arrow->schema.children[column] : &given->arrow->schema;
}

static int is_time(const arrow_schema *schema) { return schema->format[0] == 't'; }

/* Returns the dtype of all columns if they have one, ST_F64 if NumPy promotes them to that, and otherwise 0. */
static st_dtype common_dtype(const table *given) {
    int is_uniform = 1, has_times = 0, has_floats = 0, needs_doubles = 0;
    for (int64_t column = 0; column < given->columns; column++) {
        const arrow_schema *schema = schema_of(given, column);
        const st_dtype dtype = st_py_arrow_dtype(schema);
        if (dtype == 0 || schema->dictionary != NULL) return 0;
        is_uniform &= strcmp(schema->format, schema_of(given, 0)->format) == 0;
        has_times |= is_time(schema);
        has_floats |= st_py_is_float(dtype);
        needs_doubles |= dtype != ST_F32 && st_dtype_size(dtype) >= 4;
    }
    if (is_uniform) return st_py_arrow_dtype(schema_of(given, 0));
    return has_floats && needs_doubles && !has_times ? ST_F64 : 0;
}

/* Appends one chunk of a column. Returns 0 if it is invalid, or if whole rows of a table are null. */
static int add_piece(table *given, int64_t column, const arrow_array *chunk) {
    const arrow_array *values = given->has_fields ? chunk->children[column] : chunk;
    const int64_t first = given->has_fields ? chunk->offset : 0, length = chunk->length;
    if (length == 0) return 1;
    if (values == NULL || values->buffer_count != 2 || values->buffers[1] == NULL || first > values->length - length) return 0;
    if (length > max_elements - given->elements || values->offset > max_elements - first) return 0;
    if (given->has_fields && column == 0 && st_py_arrow_validity(chunk, 0, length) != NULL) return 0;
    const st_dtype dtype = st_py_arrow_dtype(schema_of(given, column));
    const int64_t size = st_dtype_size(dtype);
    st_py_conversion *piece = &given->pieces[given->piece_count++];
    *piece = (st_py_conversion){.from = (const char *)values->buffers[1] + (values->offset + first) * size,
                                .from_dtype = dtype,
                                .dims = 1,
                                .axes = {{.length = length, .from_step = size}},
                                .validity = st_py_arrow_validity(values, first, length),
                                .first_bit = values->offset + first};
    const uintptr_t distance = (uintptr_t)piece->from - (uintptr_t)given->pieces->from;
    given->is_contiguous &= dtype == given->pieces->from_dtype && distance == (uintptr_t)(given->elements * size);
    given->has_nulls |= piece->validity != NULL;
    given->elements += length;
    return 1;
}

/* Takes over the new array that `layout` describes, and returns it filled, or None if integers were rounded. */
static PyObject *copy_pieces(st_py_state *state, const table *given, PyObject *copy, const st_py_array *layout) {
    if (copy == NULL) return NULL;
    char *to = layout->data;
    for (st_py_conversion *piece = given->pieces; piece < given->pieces + given->piece_count; piece++) {
        piece->to = to;
        piece->to_dtype = layout->dtype;
        piece->axes->to_step = st_dtype_size(layout->dtype);
        piece->fill = st_py_missing_bits(layout->dtype);
        to += piece->axes->length * piece->axes->to_step;
    }
    const int is_exact = st_py_convert(state, given->pieces, given->piece_count);
    if (is_exact == 1) st_trace_note_path("reader/arrow_copy");
    if (is_exact == 1) return copy;
    Py_DECREF(copy);
    return is_exact < 0 ? NULL : Py_NewRef(Py_None);
}

static PyObject *join_pieces(st_py_state *state, table *given, st_dtype dtype, PyObject *owner, st_py_reading how) {
    for (int64_t column = 0; column < given->columns; column++)
        for (int64_t i = 0; i < given->arrow->count; i++)
            if (!add_piece(given, column, &given->arrow->chunks[i])) Py_RETURN_NONE;
    const arrow_schema *schema = schema_of(given, 0);
    const int has_numpy = state->numpy.type != NULL;
    const int64_t rows = given->elements / given->columns;
    st_py_array layout = {.dtype = dtype, .dims = 1 + given->has_fields, .shape = {rows, given->columns}, .strides = {1, rows}};
    if (has_numpy && given->piece_count > 0 && given->is_contiguous && !given->has_nulls) {
        st_trace_note_path("reader/arrow_view");
        layout.data = (char *)(uintptr_t)given->pieces->from;
        return st_py_numpy_new(state, st_py_arrow_descr(state, schema), &layout, owner);
    }
    const int is_column = has_numpy && !given->has_fields;
    if (how.column != NULL) how.column->takes_times = how.takes_times;
    const int is_open = is_column && how.column != NULL ? st_py_table_of_arrow(state, owner, given->arrow, how.column) : 0;
    if (is_open < 0) return NULL;
    if (is_open || (is_column && !st_py_may_copy(how, rows))) Py_RETURN_NONE;
    if (is_time(schema)) return copy_pieces(state, given, st_py_numpy_new(state, st_py_arrow_descr(state, schema), &layout, NULL), &layout);
    if (given->has_nulls && !st_py_is_float(dtype)) {
        if (how.keeps_integers || st_dtype_size(dtype) < 4) Py_RETURN_NONE; /* libraries differ in the floats that small integers become */
        layout.dtype = ST_F64;
    }
    return copy_pieces(state, given, st_py_new_numbers(state, &layout), &layout);
}

static PyObject *read_table(st_py_state *state, const st_py_arrow *arrow, PyObject *owner, st_py_reading how) {
    table given = {.arrow = arrow, .has_fields = strcmp(arrow->schema.format, "+s") == 0, .columns = 1, .is_contiguous = 1};
    const int has_numpy = state->numpy.type != NULL;
    if (given.has_fields) given.columns = arrow->schema.child_count;
    if (given.has_fields && (given.columns < 1 || !has_numpy || st_py_arrow_is_extension(&arrow->schema))) Py_RETURN_NONE;
    const st_dtype dtype = common_dtype(&given);
    if (dtype == 0 || (is_time(schema_of(&given, 0)) && !(how.takes_times && has_numpy))) Py_RETURN_NONE;
    given.pieces = malloc((size_t)(given.columns * arrow->count + 1) * sizeof *given.pieces);
    PyObject *array = given.pieces == NULL ? PyErr_NoMemory() : join_pieces(state, &given, dtype, owner, how);
    free(given.pieces);
    return array;
}

PyObject *st_py_read_arrow(st_py_state *state, PyObject *exporter, const char *name, st_py_reading how) {
    const st_py_arrow *arrow;
    const int may_be_query = state->numpy.type == NULL; /* with NumPy, only data in memory has a view */
    PyObject *owner = st_py_arrow_open(state, exporter, name, may_be_query, &arrow);
    if (owner == NULL) return NULL;
    /* Unless its library calls it a matrix, a table of one column is that column, as a query's result is. */
    const int is_wrapped = arrow->schema.child_count == 1 && !PyObject_HasAttr(exporter, ST_PY_INTERNED(state, __array__));
    PyObject *array = is_wrapped ? Py_NewRef(Py_None) : read_table(state, arrow, owner, how);
    Py_DECREF(owner);
    return array;
}
