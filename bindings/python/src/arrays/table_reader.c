/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* table_reader.c - see table_reader.h. */
#include "arrays/table_reader.h"

#include <stdlib.h>
#include <string.h>
#if defined(__SSE2__)
#include <emmintrin.h>
#endif

#include "arrays/adapter.h"
#include "arrays/numpy_arrays.h"
#include "common/failing.h"
#include "common/narrow.h"

static const int64_t max_rows = (int64_t)1 << 48;

int st_py_has_nulls(const st_column_block *block) {
    for (int64_t i = 0; i < block->chunk_count; i++)
        if (block->chunks[i].validity != NULL) return 1;
    return 0;
}

st_py_conversion st_py_conversion_of_chunk(const st_chunk *chunk, st_dtype own, st_dtype dtype, char *to) {
    return (st_py_conversion){.from = chunk->data,
                              .to = to,
                              .from_dtype = own,
                              .to_dtype = dtype,
                              .dims = 1,
                              .axes = {{chunk->length, chunk->stride * st_dtype_size(own), st_dtype_size(dtype), 0}},
                              .validity = chunk->validity,
                              .first_bit = chunk->validity_offset,
                              .fill = st_py_missing_bits(dtype)};
}

static int is_signed(st_dtype dtype) { return dtype == ST_I8 || dtype == ST_I16 || dtype == ST_I32 || dtype == ST_I64; }

st_dtype st_py_promoted(st_dtype a, st_dtype b) {
    static const st_dtype floats[] = {[1] = ST_F16, [2] = ST_F32, [4] = ST_F64, [8] = ST_F64};
    static const st_dtype signed_integers[] = {[1] = ST_I16, [2] = ST_I32, [4] = ST_I64, [8] = ST_F64};
    st_dtype pair[] = {a, b};
    for (int i = 0; i < 2; i++) { /* each becomes the smallest type of the other's kind that holds it */
        if (st_py_is_float(pair[i])) continue;
        if (st_py_is_float(a) || st_py_is_float(b))
            pair[i] = floats[st_dtype_size(pair[i])];
        else if (!is_signed(pair[i]) && (is_signed(a) || is_signed(b)))
            pair[i] = signed_integers[st_dtype_size(pair[i])];
    }
    if (pair[1] == ST_F64) return ST_F64;
    return st_dtype_size(pair[0]) >= st_dtype_size(pair[1]) ? pair[0] : pair[1];
}

/* ---- Masks ---- */

static int is_vector(const st_py_state *state, PyObject *object) {
    return Py_TYPE(object) == state->numpy.type && st_py_ndarray_of(object).dims == 1 && !st_py_ndarray_of(object).is_swapped;
}

/* Returns a bit for each of 8 flags that is nonzero. The product moves the top bit of byte i to bit 56 + i. */
static unsigned bits_of_flags(const uint8_t *flags) {
    const uint64_t low = UINT64_C(0x7f7f7f7f7f7f7f7f);
    uint64_t word;
    memcpy(&word, flags, sizeof word);
#if !PY_LITTLE_ENDIAN
    word = __builtin_bswap64(word);
#endif
    const uint64_t tops = (((word & low) + low) | word) & ~low;
    return (unsigned)((tops >> 7) * UINT64_C(0x0102040810204080) >> 56);
}

/* Returns whether any flag is set. */
static int pack_validity(st_py_ndarray flags, uint8_t *validity) {
    const uint8_t *const from = (const uint8_t *)flags.data;
    const Py_ssize_t count = flags.shape[0], step = flags.steps[0];
    unsigned found = 0;
    Py_ssize_t first = 0;
#if defined(__SSE2__) /* the portable loop alone would take as long as a top-k of the column */
    for (; step == 1 && first + 32 <= count; first += 32) {
        const __m128i *pair = (const void *)(from + first), zero = _mm_setzero_si128();
        const uint32_t valid = (uint32_t)_mm_movemask_epi8(_mm_cmpeq_epi8(_mm_loadu_si128(pair), zero)) |
                               (uint32_t)_mm_movemask_epi8(_mm_cmpeq_epi8(_mm_loadu_si128(pair + 1), zero)) << 16;
        memcpy(validity + first / 8, &valid, sizeof valid);
        found |= ~valid;
    }
#endif
    for (; first < count; first += 8) {
        unsigned nulls = 0;
        if (step == 1 && first + 8 <= count)
            nulls = bits_of_flags(from + first);
        else
            for (Py_ssize_t i = first; i < Py_MIN(first + 8, count); i++) nulls |= (unsigned)(from[i * step] != 0) << (i - first);
        validity[first / 8] = (uint8_t)~nulls;
        found |= nulls;
    }
    return found != 0;
}

PyObject *st_py_validity_of(st_py_state *state, PyObject *pair, PyObject **values) {
    if (PyTuple_Size(pair) != 2) Py_RETURN_NONE;
    PyObject *mask = PyTuple_GetItem(pair, 1);
    *values = PyTuple_GetItem(pair, 0);
    if (!st_py_numpy_is_array(state, mask) || !is_vector(state, mask) || !is_vector(state, *values)) Py_RETURN_NONE;
    const st_py_ndarray flags = st_py_ndarray_of(mask);
    if (flags.kind != 'b' || flags.shape[0] != st_py_ndarray_of(*values).shape[0]) Py_RETURN_NONE;
    PyObject *bitmap = PyBytes_FromStringAndSize(NULL, (flags.shape[0] + 7) / 8);
    if (bitmap == NULL || pack_validity(flags, (uint8_t *)PyBytes_AsString(bitmap))) return bitmap;
    Py_DECREF(bitmap);
    return PyBytes_FromStringAndSize(NULL, 0);
}

/* ---- Columns, each of which is a block ---- */

/* Takes over an object, which may be NULL with an exception. */
static int keep(st_py_table *table, PyObject *owner) { return st_py_append(table->owners, owner) < 0 ? -1 : 1; }

static int begin_columns(st_py_table *table, int64_t count) {
    if (count < 1) return 0;
    if ((table->blocks = calloc((size_t)count, sizeof *table->blocks)) != NULL) return 1;
    return st_py_no_memory();
}

static void add_column(st_py_table *table, st_dtype dtype) {
    table->blocks[table->block_count++] = (st_column_block){.struct_size = sizeof(st_column_block), .dtype = dtype, .width = 1};
}

/* Appends a chunk to the last column. */
static int add_chunk(st_py_table *table, st_chunk chunk) {
    st_column_block *block = &table->blocks[table->block_count - 1];
    if ((uintptr_t)chunk.data % (uintptr_t)st_dtype_size(block->dtype) != 0) return 0;
    if (table->chunk_count == table->capacity) {
        table->capacity = 2 * table->capacity + 8;
        st_chunk *grown = realloc(table->chunks, (size_t)table->capacity * sizeof *grown);
        if (grown == NULL) return st_py_no_memory();
        table->chunks = grown;
    }
    table->chunks[table->chunk_count++] = chunk;
    block->chunk_count++;
    return 1;
}

/* Points the blocks to their chunks, which no longer move, and compares their lengths. */
static int end_columns(st_py_table *table, int32_t dims) {
    const st_chunk *chunk = table->chunks;
    for (st_column_block *block = table->blocks; block < table->blocks + table->block_count; block++) {
        int64_t rows = 0;
        block->chunks = chunk;
        for (int64_t i = 0; i < block->chunk_count && rows <= max_rows; i++) rows += (chunk++)->length;
        if (block == table->blocks) table->rows = rows;
        if (rows != table->rows || rows == 0 || rows > max_rows) return 0;
    }
    table->dims = dims;
    table->shape[0] = table->rows;
    table->shape[1] = table->columns = table->block_count;
    table->steps[1] = 1;
    return 1;
}

/* Appends a vector to the last column, or begins a column with it. */
static int add_vector(const st_py_state *state, PyObject *vector, const uint8_t *validity, int64_t first_bit, int is_first,
                      st_py_table *table) {
    if (!is_vector(state, vector)) return 0;
    const st_py_ndarray array = st_py_ndarray_of(vector);
    if (array.dtype == 0 || array.steps[0] % st_dtype_size(array.dtype) != 0) return 0;
    if (st_py_is_time_kind(array.kind)) {
        if (!table->takes_times) return 0;
        if (is_first && keep(table, table->time_dtype = Py_NewRef(array.descr)) < 0) return -1;
    }
    if (is_first) add_column(table, array.dtype);
    if (array.dtype != table->blocks[table->block_count - 1].dtype) return 0;
    const int64_t stride = array.steps[0] / st_dtype_size(array.dtype);
    const int status = add_chunk(table, (st_chunk){array.data, array.shape[0], stride, validity, first_bit});
    return status == 1 ? keep(table, Py_NewRef(vector)) : status;
}

/* Adds a tuple of a vector, its validity bitmap or None, and the bit of its first row. */
static int add_decoded(st_py_state *state, PyObject *chunk, int is_first, st_py_table *table) {
    PyObject *vector, *bitmap;
    int first_bit;
    if (!PyTuple_Check(chunk)) return 0;
    if (!PyArg_ParseTuple(chunk, "OOi", &vector, &bitmap, &first_bit)) return -1;
    if (!st_py_numpy_is_array(state, vector) || !is_vector(state, vector)) return 0;
    if (bitmap == Py_None) return add_vector(state, vector, NULL, 0, is_first, table);
    if (!is_vector(state, bitmap) || first_bit < 0) return 0;
    const st_py_ndarray bytes = st_py_ndarray_of(bitmap);
    const Py_ssize_t needed = (first_bit + st_py_ndarray_of(vector).shape[0] + 7) / 8;
    if (bytes.dtype != ST_U8 || bytes.shape[0] < needed || (needed > 1 && bytes.steps[0] != 1)) return 0;
    if (keep(table, Py_NewRef(bitmap)) < 0) return -1;
    return add_vector(state, vector, (const uint8_t *)bytes.data, first_bit, is_first, table);
}

static int add_masked(st_py_state *state, PyObject *pair, st_py_table *table) {
    PyObject *values = NULL, *bitmap = st_py_validity_of(state, pair, &values);
    if (st_py_is_declined(bitmap)) return 0;
    if (keep(table, bitmap) < 0) return -1;
    st_trace_note_path("reader/nullable_column");
    return add_vector(state, values, PyBytes_Size(bitmap) > 0 ? (const uint8_t *)PyBytes_AsString(bitmap) : NULL, 0, 1, table);
}

/* Adds a field of an Arrow table, or with -1 an Arrow column. */
static int add_arrow(const st_py_state *state, const st_py_arrow *arrow, int64_t field, st_py_table *table) {
    const arrow_schema *schema = field < 0 ? &arrow->schema : arrow->schema.children[field];
    const st_dtype dtype = st_py_arrow_dtype(schema);
    const int is_time = schema->format[0] == 't';
    if (dtype == 0 || (is_time && !table->takes_times) || schema->dictionary != NULL) return 0;
    if (is_time && keep(table, table->time_dtype = st_py_arrow_descr(state, schema)) < 0) return -1;
    st_trace_note_path("reader/arrow_column");
    add_column(table, dtype);
    int status = 1;
    for (int64_t i = 0; i < arrow->count && status == 1; i++) {
        const arrow_array *chunk = &arrow->chunks[i], *values = field < 0 ? chunk : chunk->children[field];
        const int64_t first = field < 0 ? 0 : chunk->offset, length = chunk->length;
        if (length == 0) continue;
        if (values == NULL || values->buffer_count != 2 || values->buffers[1] == NULL || first > values->length - length) return 0;
        if (length > max_rows || values->offset > max_rows - first) return 0;
        if (field == 0 && st_py_arrow_validity(chunk, 0, length) != NULL) return 0; /* whole rows are null */
        const int64_t start = values->offset + first;
        const char *data = (const char *)values->buffers[1] + start * st_dtype_size(dtype);
        status = add_chunk(table, (st_chunk){data, length, 1, st_py_arrow_validity(values, first, length), start});
    }
    return status;
}

static int export_arrow(const st_py_state *state, PyObject *exporter, st_py_table *table, const st_py_arrow **arrow) {
    PyObject *type = (PyObject *)Py_TYPE(exporter);
    if (!PyObject_HasAttr(type, ST_PY_INTERNED(state, __arrow_c_stream__)) &&
        !PyObject_HasAttr(type, ST_PY_INTERNED(state, __arrow_c_array__)))
        return 0;
    return keep(table, st_py_arrow_open(state, exporter, "x", 0, arrow));
}

static int add_storage(st_py_state *state, PyObject *storage, st_py_table *table) {
    const st_py_arrow *arrow = NULL;
    if (st_py_numpy_is_array(state, storage)) return add_vector(state, storage, NULL, 0, 1, table);
    if (PyTuple_Check(storage)) return add_masked(state, storage, table);
    const int status = storage == Py_None ? 0 : export_arrow(state, storage, table, &arrow);
    return status == 1 ? add_arrow(state, arrow, -1, table) : status;
}

static int begin_column(st_py_table *table) { return (table->owners = PyList_New(0)) == NULL ? -1 : begin_columns(table, 1); }

int st_py_table_of_column(st_py_state *state, PyObject *storage, st_py_table *table) {
    int status = begin_column(table);
    if (!PyList_Check(storage) && status == 1) status = add_storage(state, storage, table);
    for (Py_ssize_t i = 0; PyList_Check(storage) && i < PyList_Size(storage) && status == 1; i++)
        status = add_decoded(state, PyList_GetItem(storage, i), i == 0, table);
    if (status != 1) return status;
    return table->block_count == 0 ? 0 : end_columns(table, 1);
}

int st_py_table_of_times(st_py_state *state, PyObject *x, st_py_table *table) {
    st_py_table_close(table);
    *table = (st_py_table){.takes_times = 1};
    const int is_frame = st_py_is_frame(state, x);
    if (is_frame != 0 || state->numpy.type == NULL) return is_frame < 0 ? -1 : 0;
    PyObject *storage = st_py_storage_of(state, x);
    if (storage == NULL) return -1;
    const int status = PyList_Check(storage) ? 0 : st_py_table_of_column(state, storage, table);
    Py_DECREF(storage);
    if (table->time_dtype != NULL || status < 0) return status;
    table->dims = 0;
    return 0;
}

int st_py_table_of_arrow(const st_py_state *state, PyObject *owner, const st_py_arrow *arrow, st_py_table *table) {
    int status = begin_column(table);
    if (status == 1) status = keep(table, Py_NewRef(owner));
    if (status == 1) status = add_arrow(state, arrow, -1, table);
    return status == 1 ? end_columns(table, 1) : status;
}

/* ---- Arrays ---- */

static int open_array(st_py_state *state, PyObject *object, st_py_table *table) {
    if (Py_TYPE(object) != state->numpy.type) return 0;
    const st_py_ndarray header = st_py_ndarray_of(object);
    if (header.dtype == 0 || st_py_is_time_kind(header.kind) || header.dims < 1 || header.dims >= ST_PY_MOST_DIMS) return 0;
    for (int32_t i = 0; i < header.dims; i++)
        if (header.shape[i] == 0) return 0;
    if (keep(table, Py_NewRef(object)) < 0 || st_py_plain_import(state, object, "x", 0, &table->array) < 0) return -1;
    table->dims = table->array.dims;
    memcpy(table->shape, table->array.shape, (size_t)table->dims * sizeof *table->shape);
    return 1;
}

/* Lists the other axes that are longer than 1, by ascending stride, and returns their number. */
static int32_t sort_other_axes(const st_py_array *array, int32_t along, int32_t *axes) {
    int32_t count = 0;
    for (int32_t axis = array->dims - 1; axis >= 0; axis--) {
        if (axis == along || array->shape[axis] == 1) continue;
        int32_t at = count++;
        for (; at > 0 && llabs(array->strides[axes[at - 1]]) > llabs(array->strides[axis]); at--) axes[at] = axes[at - 1];
        axes[at] = axis;
    }
    return count;
}

/* A block has the innermost axes, as far as their slices are evenly spaced. There is one for each position along the others. */
static int slice_array(st_py_table *table) {
    const st_py_array *array = &table->array;
    int32_t axes[ST_PY_MOST_DIMS], inner = 0;
    const int32_t count = sort_other_axes(array, table->axis, axes);
    const int64_t column_stride = count > 0 ? array->strides[axes[0]] : 0;
    int64_t width = 1;
    for (; inner < count && array->strides[axes[inner]] == width * column_stride; inner++) width *= array->shape[axes[inner]];
    table->rows = array->shape[table->axis];
    table->columns = 1;
    for (int32_t i = 0; i < count; i++) {
        table->steps[axes[i]] = table->columns;
        table->columns *= array->shape[axes[i]];
    }
    table->block_count = table->columns / width;
    table->blocks = calloc((size_t)table->block_count, sizeof *table->blocks);
    table->chunks = calloc((size_t)table->block_count, sizeof *table->chunks);
    if (table->blocks == NULL || table->chunks == NULL) return st_py_no_memory();
    for (int64_t number = 0; number < table->block_count; number++) {
        int64_t offset = 0;
        for (int32_t i = inner; i < count; i++)
            offset += number * width / table->steps[axes[i]] % array->shape[axes[i]] * array->strides[axes[i]];
        st_chunk *chunk = &table->chunks[number];
        *chunk = (st_chunk){.data = array->data + offset * st_dtype_size(array->dtype), .length = table->rows, .stride = 1};
        if (table->rows > 1) chunk->stride = array->strides[table->axis];
        table->blocks[number] = (st_column_block){sizeof(st_column_block), array->dtype, chunk, 1, width, .column_stride = column_stride};
    }
    return 1;
}

/* ---- Containers ---- */

static int open_arrow_table(const st_py_state *state, PyObject *exporter, st_py_table *table) {
    const st_py_arrow *arrow = NULL;
    int status = export_arrow(state, exporter, table, &arrow);
    if (status != 1) return status;
    /* Python decides whether a table of one column is that column. */
    if (strcmp(arrow->schema.format, "+s") != 0 || st_py_arrow_is_extension(&arrow->schema) || arrow->schema.child_count < 2) return 0;
    status = begin_columns(table, arrow->schema.child_count);
    for (int64_t field = 0; field < arrow->schema.child_count && status == 1; field++) status = add_arrow(state, arrow, field, table);
    return status;
}

int st_py_table_of_frame(st_py_state *state, PyObject *storage, st_py_table *table) {
    if (storage == Py_None) return 0;
    if ((table->owners = PyList_New(0)) == NULL) return -1;
    int status;
    if (st_py_numpy_is_array(state, storage)) return (status = open_array(state, storage, table)) == 1 ? slice_array(table) : status;
    if (PyList_Check(storage)) {
        const Py_ssize_t count = PyList_Size(storage); /* only this call has the list */
        status = begin_columns(table, count);
        for (Py_ssize_t i = 0; i < count && status == 1; i++) status = add_storage(state, PyList_GetItem(storage, i), table);
    } else {
        status = open_arrow_table(state, storage, table);
    }
    return status == 1 ? end_columns(table, 2) : status;
}

/* Returns the axis that `dim` names, or -1 if it is no plain integer in range. */
static int32_t axis_of(PyObject *dim, int32_t dims) {
    int overflows = 0;
    const long axis = PyLong_CheckExact(dim) ? PyLong_AsLongAndOverflow(dim, &overflows) : dims;
    if (overflows || axis < -dims || axis >= dims) return -1;
    return (int32_t)(axis < 0 ? axis + dims : axis);
}

/* Of other containers than NumPy's own, only vectors are read, because the axes of the rest may have names. */
static int open_storage(st_py_state *state, PyObject *storage, int is_own, PyObject *dim, st_py_table *table) {
    if ((table->owners = PyList_New(0)) == NULL) return -1;
    if (PyList_Check(storage)) {
        storage = st_py_read_list(state, storage, (st_py_reading){.keeps_integers = 1});
        if (keep(table, storage) < 0) return -1;
    }
    if (!st_py_numpy_is_array(state, storage)) {
        int status = dim == NULL || axis_of(dim, 1) == 0 ? begin_columns(table, 1) : 0;
        if (status == 1) status = add_storage(state, storage, table);
        return status == 1 ? end_columns(table, 1) : status;
    }
    const int32_t dims = st_py_ndarray_of(storage).dims;
    table->axis = dim == NULL ? 0 : axis_of(dim, dims);
    if (table->axis < 0 || (dims != 1 && (!is_own || dim == NULL))) return 0;
    const int status = open_array(state, storage, table);
    return status == 1 ? slice_array(table) : status;
}

int st_py_table_open(st_py_state *state, PyObject *x, PyObject *dim, st_py_table *table) {
    const int is_frame = st_py_is_frame(state, x);
    if (dim == Py_None) dim = NULL;
    if (is_frame < 0) return -1;
    if (is_frame && dim != NULL && axis_of(dim, 2) != 0) return 0;
    PyObject *storage = is_frame ? st_py_columns_of(state, x) : st_py_storage_of(state, x);
    if (storage == NULL) return -1;
    const int status =
        is_frame ? st_py_table_of_frame(state, storage, table) : open_storage(state, storage, Py_TYPE(x) == state->numpy.type, dim, table);
    Py_DECREF(storage);
    return status;
}

void st_py_table_close(st_py_table *table) {
    if (table->owners == NULL) return; /* it was never opened, as in most calls */
    free(table->blocks);
    free(table->chunks);
    st_py_array_release(&table->array);
    Py_XDECREF(table->owners);
}
