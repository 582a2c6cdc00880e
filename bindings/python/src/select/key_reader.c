/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * key_reader.c - the reader of keys: NumPy vectors with or without nulls, pandas' categoricals, and Arrow columns of numbers, times, dates,
 * booleans, strings, or indices into dictionaries of these.
 */
#include <stdlib.h>
#include <string.h>

#include "arrays/adapter.h"
#include "arrays/arrow.h"
#include "arrays/numpy_arrays.h"
#include "arrays/table_reader.h"
#include "common/failing.h"
#include "common/narrow.h"
#include "select/factorize.h"

/* What a function here returns beside 0 and -1: Python must read the column. */
enum { DECLINED = 1 };

enum { VIEW_BYTES = 16 };

static const int64_t max_rows = (int64_t)1 << 40;

static int read_vector(st_py_state *state, PyObject *vector, const uint8_t *validity, st_py_factors *found) {
    const Py_ssize_t size = st_py_numpy_item_size(vector);
    st_py_ndarray array = st_py_ndarray_of(vector);
    if (size < 0) return -1;
    if (array.dims != 1 || size == 0 || array.is_swapped) return DECLINED;
    if (array.kind == 'O') return validity == NULL ? st_py_encode_objects(state, vector, found) : DECLINED;
    if (array.dtype == 0 && strchr("bSU", array.kind) == NULL) return DECLINED;
    PyObject *packed = array.steps[0] == size ? Py_NewRef(vector) : PyObject_CallMethod(vector, "copy", NULL);
    if (packed == NULL) return -1;
    array = st_py_ndarray_of(packed);
    const st_key_column column = {sizeof column, ST_KEYS_FIXED, array.shape[0], array.data, size, .validity = validity};
    PyObject *descr = Py_NewRef(array.descr);
    const int status = st_py_encode_keys(state, &column, 1, descr, found);
    Py_DECREF(descr);
    Py_DECREF(packed);
    return status;
}

/* Takes over the new keys, which may be NULL with an exception. */
static int replace_keys(st_py_factors *found, PyObject *keys) {
    Py_DECREF(found->keys);
    return (found->keys = keys) == NULL ? -1 : st_py_mark_null_key(found);
}

/* ---- pandas ---- */

static int read_masked(st_py_state *state, PyObject *pair, st_py_factors *found) {
    PyObject *values = NULL, *bitmap = st_py_validity_of(state, pair, &values);
    if (bitmap == NULL) return -1;
    int status = DECLINED;
    if (bitmap != Py_None)
        status = read_vector(state, values, PyBytes_Size(bitmap) > 0 ? (uint8_t *)PyBytes_AsString(bitmap) : NULL, found);
    Py_DECREF(bitmap);
    return status;
}

/* The distinct keys are positions in the categories, or -1 for null. Only the categories that are used are read. */
static int read_categorical(st_py_state *state, PyObject *codes, PyObject *categories, const char *name, st_py_factors *found) {
    enum { FEW_CATEGORIES = 256 }; /* too few to pay for selecting those that are used */
    const Py_ssize_t count = PyObject_Size(categories);
    if (count < 0) return -1;
    if (count == 0 || !st_py_numpy_is_array(state, codes) || st_py_ndarray_of(codes).kind != 'i') return DECLINED;
    int status = read_vector(state, codes, NULL, found);
    if (status != 0) return status;
    const st_py_ndarray used = st_py_ndarray_of(found->keys);
    const int selects = count > 2 * used.shape[0] + FEW_CATEGORIES;
    int32_t *positions = malloc((size_t)used.shape[0] * sizeof *positions + 1);
    if (positions == NULL) return st_py_no_memory();
    for (int32_t code = 0; code < used.shape[0]; code++) {
        const double position = st_py_load(used.dtype, used.data + code * used.steps[0]);
        if (position < 0) found->null_code = code;
        positions[code] = selects ? code : (int32_t)Py_MIN(Py_MAX(position, 0), INT32_MAX);
    }
    st_py_factors entries = {.keys = NULL};
    PyObject *column = selects ? PyObject_CallMethod(categories, "take", "O", found->keys) : Py_NewRef(categories);
    const int is_read = column == NULL ? -1 : st_py_keys_of(state, column, name, &entries);
    status = is_read < 0 ? -1 : DECLINED;
    if (is_read == 1 && !entries.may_repeat && entries.null_code < 0 && PyObject_Size(entries.codes) == (selects ? used.shape[0] : count)) {
        const int32_t *entry_codes = (const void *)st_py_ndarray_of(entries.codes).data;
        for (int32_t code = 0; code < used.shape[0]; code++)
            positions[code] = selects || positions[code] < count ? entry_codes[positions[code]] : -1;
        status = replace_keys(found, st_py_take_keys(state, entries.keys, positions, 1, used.shape[0]));
    }
    Py_XDECREF(entries.keys);
    Py_XDECREF(entries.codes);
    Py_XDECREF(column);
    free(positions);
    return status;
}

/* ---- Arrow ---- */

static int has_days(const arrow_schema *schema) { return strcmp(schema->format, "tdD") == 0 && !st_py_arrow_is_extension(schema); }

/* Sets the layout and the item size of a format. Returns str or bytes for such keys, None for numbers and times, and otherwise NULL. */
static PyObject *describe_format(const arrow_schema *schema, st_key_column *column) {
    const int is_view = schema->format[0] == 'v';
    const char *letter = schema->format + is_view;
    *column = (st_key_column){sizeof *column, ST_KEYS_FIXED, .item_size = st_dtype_size(st_py_arrow_dtype(schema))};
    if (has_days(schema)) column->item_size = sizeof(int32_t);
    if (column->item_size > 0) return Py_None;
    if (strlen(letter) != 1 || strchr(is_view ? "uz" : "uzUZ", *letter) == NULL || st_py_arrow_is_extension(schema)) return NULL;
    column->layout = is_view ? ST_KEYS_VIEWS : ST_KEYS_OFFSETS;
    column->item_size = *letter == 'U' || *letter == 'Z' ? sizeof(int64_t) : sizeof(int32_t);
    if (is_view) column->item_size = VIEW_BYTES;
    return (PyObject *)(*letter == 'u' || *letter == 'U' ? &PyUnicode_Type : &PyBytes_Type);
}

/* Completes a column for a chunk, and returns whether that is valid and has rows. *text_size must outlive the column. */
static int describe_chunk(const arrow_array *chunk, st_key_column *column, int64_t *text_size) {
    if (chunk->length == 0 || chunk->length > max_rows || chunk->offset > max_rows) return 0;
    if (chunk->buffer_count < (column->layout == ST_KEYS_FIXED ? 2 : 3) || chunk->buffers[1] == NULL) return 0;
    const char *items = (const char *)chunk->buffers[1] + chunk->offset * column->item_size;
    column->items = items;
    column->length = chunk->length;
    column->validity = st_py_arrow_validity(chunk, 0, chunk->length);
    column->validity_offset = chunk->offset;
    column->buffers = chunk->buffers + 2;
    if (column->layout == ST_KEYS_OFFSETS) {
        *text_size = st_py_integer_at(items, column->item_size, chunk->length);
        column->buffer_count = 1;
        column->buffer_sizes = text_size;
    } else if (column->layout == ST_KEYS_VIEWS && chunk->buffer_count > 3) { /* the last buffer has the sizes of those before it */
        column->buffer_count = chunk->buffer_count - 3;
        column->buffer_sizes = chunk->buffers[chunk->buffer_count - 1];
        if (column->buffer_sizes == NULL || (uintptr_t)column->buffer_sizes % sizeof(int64_t) != 0) return 0;
    }
    for (int64_t i = 0; i < column->buffer_count; i++)
        if (column->buffer_sizes[i] < 0 || (column->buffer_sizes[i] > 0 && column->buffers[i] == NULL)) return 0;
    return 1;
}

/* Encodes what the chunks hold themselves, which are indices if there is a dictionary. */
static int encode_chunks(st_py_state *state, const st_py_arrow *arrow, st_py_factors *found) {
    st_key_column model;
    PyObject *type = describe_format(&arrow->schema, &model);
    if (type == NULL) return DECLINED;
    st_key_column *columns = calloc((size_t)arrow->count, sizeof *columns + sizeof(int64_t));
    if (columns == NULL) return st_py_no_memory();
    int64_t *text_sizes = (int64_t *)(void *)(columns + arrow->count), count = 0;
    int status = 0;
    for (int64_t i = 0; i < arrow->count && status == 0; i++) {
        if (arrow->chunks[i].length == 0) continue;
        columns[count] = model;
        if (!describe_chunk(&arrow->chunks[i], &columns[count++], &text_sizes[i])) status = DECLINED;
    }
    if (count == 0) status = DECLINED;
    if (status == 0) {
        if (has_days(&arrow->schema))
            type = st_py_numpy_descr(state, ST_I32);
        else
            type = type == Py_None ? st_py_arrow_descr(state, &arrow->schema) : Py_NewRef(type);
        status = type == NULL ? -1 : st_py_encode_keys(state, columns, count, type, found);
        Py_XDECREF(type);
    }
    free(columns);
    return status == 0 && has_days(&arrow->schema) ? replace_keys(found, PyObject_CallMethod(found->keys, "astype", "s", "M8[D]")) : status;
}

/* Arrow has a bit for each boolean, and the library needs a byte. */
static int read_booleans(st_py_state *state, const st_py_arrow *arrow, st_py_factors *found) {
    int64_t rows = 0;
    for (const arrow_array *chunk = arrow->chunks; chunk < arrow->chunks + arrow->count; rows += (chunk++)->length) {
        if (chunk->length > max_rows - rows || chunk->offset > max_rows) return DECLINED;
        if (chunk->length > 0 && (chunk->buffer_count != 2 || chunk->buffers[1] == NULL)) return DECLINED;
    }
    st_key_column *columns = malloc((size_t)arrow->count * sizeof *columns + (size_t)rows);
    if (columns == NULL) return st_py_no_memory();
    PyObject *descr = st_py_numpy_descr_of_code(state, '?');
    int status = -1;
    if (descr != NULL) {
        uint8_t *to = (uint8_t *)(columns + arrow->count);
        for (int64_t i = 0; i < arrow->count; i++) {
            const arrow_array *chunk = &arrow->chunks[i];
            columns[i] = (st_key_column){sizeof *columns, ST_KEYS_FIXED, chunk->length, to, 1, .validity_offset = chunk->offset};
            columns[i].validity = st_py_arrow_validity(chunk, 0, chunk->length);
            for (int64_t bit = chunk->offset; bit < chunk->offset + chunk->length; bit++)
                *to++ = ((const uint8_t *)chunk->buffers[1])[bit / 8] >> bit % 8 & 1;
        }
        status = st_py_encode_keys(state, columns, arrow->count, descr, found);
    }
    Py_XDECREF(descr);
    free(columns);
    return status;
}

static int share_buffers(const arrow_array *a, const arrow_array *b) {
    int is_same = a->length == b->length && a->offset == b->offset && a->buffer_count == b->buffer_count;
    for (int64_t i = 0; i < a->buffer_count && is_same; i++) is_same = a->buffers[i] == b->buffers[i];
    return is_same;
}

/* Replaces the distinct indices by their entries, so that unused entries cost nothing. */
static int look_up_keys(const st_py_state *state, const st_key_column *entries, PyObject *type, st_py_factors *found) {
    PyObject *distinct = found->keys;
    const st_py_ndarray indices = st_py_ndarray_of(distinct);
    char *keys;
    found->keys = st_py_numpy_vector(state, st_py_numpy_descr_of_code(state, 'O'), indices.shape[0], &keys);
    int status = found->keys == NULL ? -1 : 0;
    for (Py_ssize_t code = 0; code < indices.shape[0] && status == 0; code++) {
        PyObject **key = (PyObject **)(void *)keys + code;
        const double index = st_py_load(indices.dtype, indices.data + code * indices.steps[0]);
        if (code == found->null_code)
            *key = Py_NewRef(Py_None);
        else if (index < 0 || index >= (double)entries->length)
            status = DECLINED;
        else if ((*key = st_py_string_at(entries, (int64_t)index, type)) == NULL)
            status = -1;
    }
    Py_DECREF(distinct);
    return status;
}

/* A dictionary may have duplicates and nulls. */
static int merge_entries(st_py_state *state, st_py_factors *found) {
    st_py_factors distinct = {.keys = NULL};
    int status = st_py_encode_objects(state, found->keys, &distinct);
    if (status == 0) {
        const st_py_ndarray rows = st_py_ndarray_of(found->codes);
        const int32_t *new_codes = (const void *)st_py_ndarray_of(distinct.codes).data;
        int32_t *codes = (void *)rows.data;
        if (PyObject_Size(distinct.keys) < PyObject_Size(found->keys))
            for (Py_ssize_t row = 0; row < rows.shape[0]; row++) codes[row] = new_codes[codes[row]];
        found->null_code = distinct.null_code;
        status = replace_keys(found, Py_NewRef(distinct.keys));
    }
    Py_XDECREF(distinct.keys);
    Py_XDECREF(distinct.codes);
    return status;
}

static uint64_t index_at(const void *indices, int64_t size, int64_t row) {
    if (size == 1) return ((const uint8_t *)indices)[row];
    if (size == 2) return ((const uint16_t *)indices)[row];
    return size == 4 ? ((const uint32_t *)indices)[row] : ((const uint64_t *)indices)[row];
}

/* Writes the code of each row's entry, or null_code. Returns whether all indices are valid. */
static int translate_chunk(const arrow_schema *schema, const arrow_array *chunk, const int32_t *entry_codes, int32_t null_code,
                           int32_t *to) {
    st_key_column column;
    int64_t unused;
    describe_format(schema, &column);
    if (!describe_chunk(chunk, &column, &unused) || (uintptr_t)column.items % (uintptr_t)column.item_size != 0) return 0;
    uint64_t end = (uint64_t)chunk->dictionary->length;
    if (strchr("csi", schema->format[0]) != NULL && column.item_size < 8) /* the rest is negative */
        end = Py_MIN(end, (uint64_t)1 << (8 * column.item_size - 1));
    for (int64_t row = 0, bit = column.validity_offset; row < column.length; row++, bit++) {
        const int is_null = column.validity != NULL && (column.validity[bit / 8] >> bit % 8 & 1) == 0;
        const uint64_t index = index_at(column.items, column.item_size, row);
        if (!is_null && index >= end) return 0;
        to[row] = is_null ? null_code : entry_codes[index];
    }
    return 1;
}

static int repeats_dictionary(const st_py_arrow *arrow, int64_t i) {
    return i > 0 && share_buffers(arrow->chunks[i].dictionary, arrow->chunks[i - 1].dictionary);
}

/* Encodes the rows by the codes of their entries. `entries` has those of all dictionaries, without consecutive repeats. */
static int encode_translated(st_py_state *state, const st_py_arrow *arrow, const st_py_factors *entries, st_py_factors *found) {
    int64_t rows = 0;
    char *to;
    for (int64_t i = 0; i < arrow->count && rows <= max_rows; i++) rows += Py_MIN(arrow->chunks[i].length, max_rows + 1);
    if (rows == 0 || rows > max_rows) return DECLINED;
    PyObject *translated = st_py_numpy_vector(state, st_py_numpy_descr(state, ST_I32), rows, &to);
    int status = translated == NULL ? -1 : 0;
    const int32_t *entry_codes = (const void *)st_py_ndarray_of(entries->codes).data;
    for (int64_t i = 0; i < arrow->count && status == 0; i++) {
        const arrow_array *chunk = &arrow->chunks[i];
        if (i > 0 && !repeats_dictionary(arrow, i)) entry_codes += chunk[-1].dictionary->length;
        if (chunk->length > 0 && !translate_chunk(&arrow->schema, chunk, entry_codes, entries->null_code, (void *)to)) status = DECLINED;
        to += chunk->length * (int64_t)sizeof(int32_t);
    }
    if (status == 0) status = read_vector(state, translated, NULL, found);
    Py_XDECREF(translated);
    if (status != 0) return status;
    const st_py_ndarray used = st_py_ndarray_of(found->keys);
    int32_t *positions = (void *)used.data;
    for (int32_t code = 0; code < used.shape[0]; code++) {
        if (positions[code] == entries->null_code) found->null_code = code;
        positions[code] = Py_MAX(positions[code], 0);
    }
    return replace_keys(found, st_py_take_keys(state, entries->keys, positions, 1, used.shape[0]));
}

/* For dictionaries of numbers, or those that differ by chunk. */
static int read_dictionaries(st_py_state *state, const st_py_arrow *arrow, st_py_factors *found) {
    st_py_arrow all = {.schema = *arrow->schema.dictionary, .chunks = calloc((size_t)arrow->count, sizeof *all.chunks)};
    st_py_factors entries = {.keys = NULL};
    if (all.chunks == NULL) return st_py_no_memory();
    for (int64_t i = 0; i < arrow->count; i++)
        if (!repeats_dictionary(arrow, i)) all.chunks[all.count++] = *arrow->chunks[i].dictionary;
    int status = encode_chunks(state, &all, &entries);
    if (status == 0) status = encode_translated(state, arrow, &entries, found);
    Py_XDECREF(entries.keys);
    Py_XDECREF(entries.codes);
    free(all.chunks);
    return status;
}

static int read_dictionary(st_py_state *state, const st_py_arrow *arrow, st_py_factors *found) {
    st_key_column entries;
    int64_t text_size;
    PyObject *type = describe_format(arrow->schema.dictionary, &entries);
    const int has_integers = strspn(arrow->schema.format, "cCsSiIlL") == 1 && st_py_arrow_dtype(&arrow->schema) != 0;
    if (!has_integers || type == NULL || arrow->schema.dictionary->dictionary != NULL) return DECLINED;
    int is_shared = 1;
    for (int64_t i = 1; i < arrow->count; i++) is_shared &= repeats_dictionary(arrow, i);
    if (!is_shared || type == Py_None) return read_dictionaries(state, arrow, found);
    if (!describe_chunk(arrow->chunks->dictionary, &entries, &text_size)) return DECLINED;
    int status = encode_chunks(state, arrow, found);
    if (status == 0) status = look_up_keys(state, &entries, type, found);
    return status == 0 ? merge_entries(state, found) : status;
}

static int read_arrow(st_py_state *state, const st_py_arrow *arrow, st_py_factors *found) {
    if (arrow->count == 0) return DECLINED;
    if (arrow->schema.dictionary != NULL) return read_dictionary(state, arrow, found);
    const int has_booleans = strcmp(arrow->schema.format, "b") == 0 && !st_py_arrow_is_extension(&arrow->schema);
    return has_booleans ? read_booleans(state, arrow, found) : encode_chunks(state, arrow, found);
}

/* Rebuilds a chunk from its description. The caller frees chunk->buffers in any case. */
static int open_leaf(PyObject *fields, arrow_schema *schema, arrow_array *chunk) {
    long long length, null_count, offset;
    PyObject *addresses;
    if (!PyArg_ParseTuple(fields, "sLLLO!", &schema->format, &length, &null_count, &offset, &PyList_Type, &addresses)) return -1;
    *chunk = (arrow_array){length, null_count, offset, .buffer_count = PyList_Size(addresses)};
    if ((chunk->buffers = (const void **)calloc((size_t)chunk->buffer_count + 1, sizeof *chunk->buffers)) == NULL) PyErr_NoMemory();
    for (Py_ssize_t i = 0; chunk->buffers != NULL && i < chunk->buffer_count; i++)
        chunk->buffers[i] = PyLong_AsVoidPtr(PyList_GetItem(addresses, i));
    return PyErr_Occurred() ? -1 : 0;
}

static int read_leaves(st_py_state *state, PyObject *leaves, st_py_factors *found) {
    st_py_arrow arrow = {.schema.format = "", .count = PyList_Size(leaves)}; /* only this call has the list */
    if ((arrow.chunks = calloc((size_t)arrow.count + 1, sizeof *arrow.chunks)) == NULL) return st_py_no_memory();
    int status = 0;
    for (Py_ssize_t i = 0; i < arrow.count && status == 0; i++)
        status = open_leaf(PyList_GetItem(leaves, i), &arrow.schema, &arrow.chunks[i]);
    if (status == 0) status = read_arrow(state, &arrow, found);
    for (int64_t i = 0; i < arrow.count; i++) free((void *)arrow.chunks[i].buffers);
    free(arrow.chunks);
    return status;
}

/* ---- Containers ---- */

static int read_storage(st_py_state *state, PyObject *storage, const char *name, st_py_factors *found) {
    if (st_py_numpy_is_array(state, storage))
        return Py_TYPE(storage) == state->numpy.type ? read_vector(state, storage, NULL, found) : DECLINED;
    if (state->numpy.type == NULL || storage == Py_None || PyList_Check(storage)) return DECLINED;
    if (PyTuple_Check(storage) && PyTuple_Size(storage) == 3)
        return read_categorical(state, PyTuple_GetItem(storage, 0), PyTuple_GetItem(storage, 2), name, found);
    if (PyTuple_Check(storage)) return read_masked(state, storage, found);
    const st_py_arrow *arrow;
    PyObject *owner = st_py_arrow_open(state, storage, name, 0, &arrow);
    if (owner == NULL) return -1;
    const int status = read_arrow(state, arrow, found);
    Py_DECREF(owner);
    return status;
}

int st_py_keys_of(st_py_state *state, PyObject *column, const char *name, st_py_factors *found) {
    PyObject *storage = st_py_storage_of(state, column);
    const int status = storage == NULL ? -1 : read_storage(state, storage, name, found);
    Py_XDECREF(storage);
    return status < 0 ? -1 : status != DECLINED;
}

PyObject *st_py_read_keys(PyObject *module, PyObject *arguments) {
    PyObject *column;
    const char *name;
    st_py_factors found = {.keys = NULL};
    if (!PyArg_ParseTuple(arguments, "Os:read_keys", &column, &name)) return NULL;
    const int status = st_py_keys_of(st_py_state_of(module), column, name, &found);
    PyObject *result = st_py_factors_finish(&found, status == 1 ? 0 : -1);
    return status == 0 ? Py_NewRef(Py_None) : result;
}

PyObject *st_py_encode_storage(PyObject *module, PyObject *storage) {
    st_py_state *state = st_py_state_of(module);
    st_py_factors found = {.keys = NULL};
    const int status = PyList_Check(storage) ? read_leaves(state, storage, &found) : read_storage(state, storage, "by", &found);
    PyObject *result = st_py_factors_finish(&found, status);
    return status == DECLINED ? Py_NewRef(Py_None) : result;
}
