/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* key_reader.c - the reader of keys: NumPy vectors, and Arrow columns of numbers, times, strings, or indices into a dictionary of strings.
 */
#include <stdlib.h>
#include <string.h>

#include "arrays/adapter.h"
#include "arrays/arrow.h"
#include "arrays/numpy_arrays.h"
#include "common/narrow.h"
#include "select/factorize.h"

/* What a function here returns beside 0 and -1: Python must read the column. */
enum { DECLINED = 1 };

enum { VIEW_BYTES = 16 };

static const int64_t max_rows = (int64_t)1 << 40;

static int read_vector(st_py_state *state, PyObject *vector, st_py_factors *found) {
    const Py_ssize_t size = st_py_numpy_item_size(vector);
    const st_py_ndarray array = st_py_ndarray_of(vector);
    if (size < 0) return -1;
    if (array.dims != 1 || size == 0 || array.is_swapped) return DECLINED;
    if (array.kind == 'O') return st_py_encode_objects(state, vector, found);
    if ((array.dtype == 0 && strchr("bSU", array.kind) == NULL) || array.steps[0] != size) return DECLINED;
    const st_key_column column = {sizeof column, ST_KEYS_FIXED, .length = array.shape[0], .items = array.data, .item_size = size};
    PyObject *descr = Py_NewRef(array.descr);
    const int status = st_py_encode_keys(state, &column, 1, descr, found);
    Py_DECREF(descr);
    return status;
}

/* ---- Arrow ---- */

/* Sets the layout and the item size of a format. Returns str or bytes for such keys, None for numbers and times, and otherwise NULL. */
static PyObject *describe_format(const arrow_schema *schema, st_key_column *column) {
    const int is_view = schema->format[0] == 'v';
    const char *letter = schema->format + is_view;
    *column = (st_key_column){sizeof *column, ST_KEYS_FIXED, .item_size = st_dtype_size(st_py_arrow_dtype(schema))};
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
        if ((uintptr_t)items % (uintptr_t)column->item_size != 0) return 0;
        const void *end = items + chunk->length * column->item_size;
        *text_size = column->item_size == sizeof(int32_t) ? *(const int32_t *)end : *(const int64_t *)end;
        column->buffer_count = 1;
        column->buffer_sizes = text_size;
    } else if (column->layout == ST_KEYS_VIEWS && chunk->buffer_count > 3) { /* the last buffer has the sizes of those before it */
        column->buffer_count = chunk->buffer_count - 3;
        column->buffer_sizes = chunk->buffers[chunk->buffer_count - 1];
        if (column->buffer_sizes == NULL || (uintptr_t)column->buffer_sizes % sizeof(int64_t) != 0) return 0;
    }
    for (int64_t i = 0; i < column->buffer_count; i++)
        if (column->buffer_sizes[i] < 0 || column->buffers[i] == NULL) return 0;
    return 1;
}

/* Encodes what the chunks hold themselves, which are indices if there is a dictionary. */
static int encode_chunks(st_py_state *state, const st_py_arrow *arrow, st_py_factors *found) {
    st_key_column model;
    PyObject *type = describe_format(&arrow->schema, &model);
    if (type == NULL) return DECLINED;
    st_key_column *columns = calloc((size_t)arrow->count, sizeof *columns + sizeof(int64_t));
    if (columns == NULL) {
        PyErr_NoMemory();
        return -1;
    }
    int64_t *text_sizes = (int64_t *)(void *)(columns + arrow->count), count = 0;
    int status = 0;
    for (int64_t i = 0; i < arrow->count && status == 0; i++) {
        if (arrow->chunks[i].length == 0) continue;
        columns[count] = model;
        if (!describe_chunk(&arrow->chunks[i], &columns[count++], &text_sizes[i])) status = DECLINED;
    }
    if (count == 0) status = DECLINED;
    if (status == 0) {
        type = type == Py_None ? st_py_arrow_descr(state, &arrow->schema) : Py_NewRef(type);
        status = type == NULL ? -1 : st_py_encode_keys(state, columns, count, type, found);
        Py_XDECREF(type);
    }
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
    found->may_repeat = 1;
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

static int read_dictionary(st_py_state *state, const st_py_arrow *arrow, st_py_factors *found) {
    st_key_column entries;
    int64_t text_size;
    PyObject *type = describe_format(arrow->schema.dictionary, &entries);
    const int has_integers = strspn(arrow->schema.format, "cCsSiIlL") == 1;
    if (!has_integers || type == NULL || type == Py_None || arrow->schema.dictionary->dictionary != NULL) return DECLINED;
    if (!describe_chunk(arrow->chunks->dictionary, &entries, &text_size)) return DECLINED;
    for (int64_t i = 1; i < arrow->count; i++)
        if (!share_buffers(arrow->chunks[i].dictionary, arrow->chunks->dictionary)) return DECLINED;
    const int status = encode_chunks(state, arrow, found);
    return status == 0 ? look_up_keys(state, &entries, type, found) : status;
}

static int read_storage(st_py_state *state, PyObject *storage, const char *name, st_py_factors *found) {
    if (st_py_numpy_is_array(state, storage)) return Py_TYPE(storage) == state->numpy.type ? read_vector(state, storage, found) : DECLINED;
    if (state->numpy.type == NULL || storage == Py_None || PyTuple_Check(storage) || PyList_Check(storage)) return DECLINED;
    const st_py_arrow *arrow;
    PyObject *owner = st_py_arrow_open(state, storage, name, 0, &arrow);
    if (owner == NULL) return -1;
    int status = DECLINED;
    if (arrow->count > 0)
        status = arrow->schema.dictionary != NULL ? read_dictionary(state, arrow, found) : encode_chunks(state, arrow, found);
    Py_DECREF(owner);
    return status;
}

PyObject *st_py_keys_of(st_py_state *state, PyObject *column, const char *name) {
    st_py_factors found = {.keys = NULL};
    PyObject *storage = st_py_storage_of(state, column);
    const int status = storage == NULL ? -1 : read_storage(state, storage, name, &found);
    Py_XDECREF(storage);
    PyObject *result = st_py_factors_finish(&found, status);
    return status == DECLINED ? Py_NewRef(Py_None) : result;
}

PyObject *st_py_read_keys(PyObject *module, PyObject *arguments) {
    PyObject *column;
    const char *name;
    return PyArg_ParseTuple(arguments, "Os:read_keys", &column, &name) ? st_py_keys_of(st_py_state_of(module), column, name) : NULL;
}
