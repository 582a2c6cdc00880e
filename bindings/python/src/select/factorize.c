/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * factorize.c - numbers the distinct keys of a column. A chunk of keys is a tuple of the fields of st_key_column:
 * (layout, length, items, item size, tuple of buffers, validity bitmap or None, first bit).
 */
#include "select/factorize.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "arrays/numpy_arrays.h"
#include "common/handles.h"
#include "common/narrow.h"
#include "select/grouping.h"
#include "select/key_columns.h"

/* The buffers of one chunk. Zero-initialize it. */
typedef struct held_keys {
    Py_buffer items, validity, *views;
    const void **buffers;
    int64_t *sizes;
    Py_ssize_t count; /* of views that are open */
} held_keys;

static int open_keys(PyObject *chunk, held_keys *held, st_key_column *column) {
    PyObject *items, *buffers, *validity;
    long long length, item_size;
    int layout, first_bit;
    if (!PyArg_ParseTuple(chunk, "iLOLO!Oi", &layout, &length, &items, &item_size, &PyTuple_Type, &buffers, &validity, &first_bit))
        return -1;
    if (PyObject_GetBuffer(items, &held->items, PyBUF_SIMPLE) < 0) return -1;
    if (length < 0 || item_size < 1 || length > held->items.len / item_size - (layout == ST_KEYS_OFFSETS)) {
        PyErr_SetString(PyExc_ValueError, "by: its buffer is too short");
        return -1;
    }
    const Py_ssize_t count = PyTuple_Size(buffers);
    held->views = calloc((size_t)count + 1, sizeof *held->views);
    held->buffers = calloc((size_t)count + 1, sizeof *held->buffers);
    held->sizes = calloc((size_t)count + 1, sizeof *held->sizes);
    if (held->views == NULL || held->buffers == NULL || held->sizes == NULL) {
        PyErr_NoMemory();
        return -1;
    }
    for (Py_ssize_t i = 0; i < count; i++, held->count++) {
        if (PyObject_GetBuffer(PyTuple_GetItem(buffers, i), &held->views[i], PyBUF_SIMPLE) < 0) return -1;
        held->buffers[i] = held->views[i].buf;
        held->sizes[i] = held->views[i].len;
    }
    *column =
        (st_key_column){sizeof *column, layout, length, held->items.buf, item_size, held->buffers, held->sizes, count, NULL, first_bit};
    return st_py_open_validity(validity, first_bit + length, &held->validity, &column->validity);
}

static void close_keys(held_keys *held) {
    PyBuffer_Release(&held->items);
    PyBuffer_Release(&held->validity);
    for (Py_ssize_t i = 0; i < held->count; i++) PyBuffer_Release(&held->views[i]);
    free(held->views);
    free((void *)held->buffers);
    free(held->sizes);
}

/* Leaves a context after a call, and returns 0, or -1 with an exception. */
static int end_call(const st_py_state *state, st_py_context *context, st_status status) {
    if (status != ST_OK) st_py_raise(state, status);
    return st_py_context_leave(context) < 0 || status != ST_OK ? -1 : 0;
}

static int is_null(const st_key_column *chunk, int64_t row) {
    const int64_t bit = chunk->validity_offset + row;
    return chunk->validity != NULL && (chunk->validity[bit / 8] >> bit % 8 & 1) == 0;
}

static int64_t integer_at(const void *integers, int64_t size, int64_t index) {
    int32_t narrow;
    int64_t wide;
    memcpy(size == 4 ? (void *)&narrow : (void *)&wide, (const char *)integers + index * size, (size_t)size);
    return size == 4 ? narrow : wide;
}

/* The bounds are checked here too: another thread may have changed the key, and the library never reads a dictionary. */
PyObject *st_py_string_at(const st_key_column *chunk, int64_t row, PyObject *type) {
    enum { MAX_INLINE = 12 };
    if (is_null(chunk, row)) Py_RETURN_NONE;
    const int is_text = type == (PyObject *)&PyUnicode_Type;
    const char *const item = (const char *)chunk->items + row * chunk->item_size, *bytes = item + 4;
    const int is_view = chunk->layout == ST_KEYS_VIEWS;
    const int64_t buffer = is_view ? integer_at(item, 4, 2) : 0;
    const int64_t start = is_view ? integer_at(item, 4, 3) : integer_at(item, chunk->item_size, 0);
    const uint64_t size = is_view ? (uint64_t)integer_at(item, 4, 0) : (uint64_t)integer_at(item, chunk->item_size, 1) - (uint64_t)start;
    if (size > (is_view ? MAX_INLINE : 0)) {
        const int64_t end = buffer >= 0 && buffer < chunk->buffer_count ? chunk->buffer_sizes[buffer] : -1;
        if (start < 0 || start > end || size > (uint64_t)(end - start))
            return PyErr_Format(PyExc_ValueError, "by: has a key outside its buffers, or changed during the call");
        bytes = (const char *)chunk->buffers[buffer] + start;
    }
    return is_text ? PyUnicode_DecodeUTF8(bytes, (Py_ssize_t)size, "surrogateescape") : PyBytes_FromStringAndSize(bytes, (Py_ssize_t)size);
}

/* Sets the distinct keys from their first rows, which ascend. */
static int collect_keys(const st_py_state *state, const st_key_column *chunk, const int64_t *first_rows, int64_t count, PyObject *type,
                        st_py_factors *found) {
    const int is_fixed = chunk->layout == ST_KEYS_FIXED;
    const size_t size = is_fixed ? (size_t)chunk->item_size : sizeof(PyObject *);
    char *to;
    found->keys = st_py_numpy_vector(state, is_fixed ? Py_NewRef(type) : st_py_numpy_descr_of_code(state, 'O'), count, &to);
    if (found->keys == NULL) return -1;
    found->null_code = -1;
    int64_t chunk_first = 0;
    for (int32_t code = 0; code < count; code++, to += size) {
        while (first_rows[code] >= chunk_first + chunk->length) chunk_first += (chunk++)->length;
        const int64_t row = first_rows[code] - chunk_first;
        if (is_null(chunk, row)) found->null_code = code;
        if (!is_fixed) {
            if ((*(PyObject **)(void *)to = st_py_string_at(chunk, row, type)) == NULL) return -1;
        } else if (found->null_code == code) {
            memset(to, 0, size);
        } else if (size == sizeof(int64_t)) { /* the usual size, without a call */
            memcpy(to, (const char *)chunk->items + (size_t)row * size, sizeof(int64_t));
        } else {
            memcpy(to, (const char *)chunk->items + (size_t)row * size, size);
        }
    }
    return 0;
}

int st_py_can_be_null(PyObject *keys) { return strchr("fMmO", st_py_ndarray_of(keys).kind) != NULL; }

int st_py_mark_null_key(const st_py_factors *found) {
    return found->null_code >= 0 && st_py_can_be_null(found->keys) ? PySequence_SetItem(found->keys, found->null_code, Py_None) : 0;
}

int st_py_are_codes(PyObject *array) {
    const st_py_ndarray codes = st_py_ndarray_of(array);
    if (codes.dims != 1 || codes.dtype != ST_I32 || codes.is_swapped || (uintptr_t)codes.data % sizeof(int32_t) != 0) return 0;
    return codes.shape[0] < 2 || codes.steps[0] == sizeof(int32_t);
}

PyObject *st_py_take_keys(const st_py_state *state, PyObject *keys, const int32_t *positions, int64_t step, int64_t count) {
    const Py_ssize_t size = st_py_numpy_item_size(keys);
    if (size < 0) return NULL;
    char *to;
    PyObject *taken = st_py_numpy_vector(state, Py_NewRef(st_py_ndarray_of(keys).descr), count, &to);
    const st_py_ndarray from = st_py_ndarray_of(keys);
    const int is_flat = from.dims == 1 && strchr("biufMmSUO", from.kind) != NULL;
    for (int64_t i = 0; taken != NULL && i < count; i++, to += size) {
        const int32_t at = positions[i * step];
        if (!is_flat || at < 0 || at >= from.shape[0]) {
            PyErr_SetString(PyExc_ValueError, "by: has a code outside its keys");
            Py_CLEAR(taken);
        } else if (size == sizeof(int64_t)) { /* the usual size, without a call */
            memcpy(to, from.data + at * from.steps[0], sizeof(int64_t));
        } else {
            memcpy(to, from.data + at * from.steps[0], (size_t)size);
        }
        if (taken != NULL && from.kind == 'O') Py_XINCREF(*(PyObject **)(void *)to);
    }
    return taken;
}

/* Keys of one class are equal although their bytes may differ. */
typedef enum key_class { NULLS, ZEROS, TRUES, UNIQUE } key_class;

/* Gives a zero or a true boolean its usual bytes. */
static key_class normalize(st_py_ndarray keys, char *key) {
    if (keys.kind == 'b') return (*key = (char)(*key != 0)) ? TRUES : UNIQUE;
    if (keys.kind != 'f') return *(const int64_t *)(const void *)key == ST_NAT ? NULLS : UNIQUE;
    const double number = keys.dtype == ST_F64 ? *(const double *)(const void *)key : st_py_load(keys.dtype, key);
    if (isnan(number)) return NULLS;
    if (number != 0) return UNIQUE;
    memset(key, 0, (size_t)st_dtype_size(keys.dtype));
    return ZEROS;
}

/* Makes one key of each class. The rows are read again only if two keys join. */
static int merge_classes(const st_py_state *state, st_py_factors *found) {
    const st_py_ndarray keys = st_py_ndarray_of(found->keys), rows = st_py_ndarray_of(found->codes);
    if (keys.kind != 'b' && (keys.dtype == 0 || strchr("fMm", keys.kind) == NULL)) return 0;
    const int32_t count = (int32_t)keys.shape[0];
    int32_t of_class[] = {[NULLS] = -1, [ZEROS] = -1, [TRUES] = -1, [UNIQUE] = -1}, kept = 0;
    int32_t *new_codes = malloc(2 * (size_t)count * sizeof *new_codes + 1);
    if (new_codes == NULL) {
        PyErr_NoMemory();
        return -1;
    }
    int32_t *old_codes = new_codes + count;
    for (int32_t code = 0; code < count; code++) {
        const key_class own = code == found->null_code ? NULLS : normalize(keys, keys.data + code * keys.steps[0]);
        if (own == UNIQUE || of_class[own] < 0) old_codes[of_class[own] = kept++] = code;
        new_codes[code] = of_class[own];
    }
    found->null_code = of_class[NULLS];
    if (kept < count) {
        int32_t *codes = (void *)rows.data;
        for (Py_ssize_t row = 0; row < rows.shape[0]; row++) codes[row] = new_codes[codes[row]];
        PyObject *all = found->keys;
        found->keys = st_py_take_keys(state, all, old_codes, 1, kept);
        Py_DECREF(all);
    }
    free(new_codes);
    return found->keys == NULL ? -1 : st_py_mark_null_key(found);
}

int st_py_encode_keys(st_py_state *state, const st_key_column *chunks, int64_t count, PyObject *type, st_py_factors *found) {
    int64_t rows = 0, key_count = 0;
    char *codes;
    for (int64_t i = 0; i < count; i++) rows += chunks[i].length;
    if ((found->codes = st_py_numpy_vector(state, st_py_numpy_descr(state, ST_I32), rows, &codes)) == NULL) return -1;
    int64_t *first_rows = malloc((size_t)rows * sizeof *first_rows + 1);
    if (first_rows == NULL) {
        PyErr_NoMemory();
        return -1;
    }
    int outcome = -1;
    st_py_context *context = st_py_context_enter_here(state);
    if (context != NULL) {
        PyThreadState *thread = PyEval_SaveThread();
        const st_status status = st_encode_keys(st_py_context_engine(context), chunks, count, (void *)codes, first_rows, &key_count);
        PyEval_RestoreThread(thread);
        if (end_call(state, context, status) == 0) outcome = collect_keys(state, chunks, first_rows, key_count, type, found);
    }
    free(first_rows);
    return outcome == 0 ? merge_classes(state, found) : -1;
}

PyObject *st_py_factors_finish(st_py_factors *found, int status) {
    if (status == 0) return Py_BuildValue("NiNi", found->keys, (int)found->null_code, found->codes, found->may_repeat);
    Py_XDECREF(found->keys);
    Py_XDECREF(found->codes);
    return NULL;
}

/* (at least one chunk, model). The model is str or bytes, or for keys of a fixed size, an array of their dtype. */
static PyObject *factorize(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *given, *model;
    st_py_factors found = {.keys = NULL};
    if (!PyArg_ParseTuple(arguments, "O!O", &PyTuple_Type, &given, &model)) return NULL;
    const Py_ssize_t count = PyTuple_Size(given);
    if (count < 1) return PyErr_Format(PyExc_ValueError, "by: has no chunks");
    held_keys *held = calloc((size_t)count + 1, sizeof *held);
    st_key_column *chunks = calloc((size_t)count + 1, sizeof *chunks);
    int status = held == NULL || chunks == NULL ? -1 : 0;
    if (status < 0) PyErr_NoMemory();
    for (Py_ssize_t i = 0; i < count && status == 0; i++) status = open_keys(PyTuple_GetItem(given, i), &held[i], &chunks[i]);
    const int is_array = st_py_numpy_is_array(state, model);
    if (status == 0 && (state->numpy.type == NULL ||
                        (chunks->layout == ST_KEYS_FIXED && (!is_array || st_py_numpy_item_size(model) != chunks->item_size)))) {
        PyErr_SetString(PyExc_ValueError, "the model does not match the keys");
        status = -1;
    }
    if (status == 0) status = st_py_encode_keys(state, chunks, count, is_array ? st_py_ndarray_of(model).descr : model, &found);
    for (Py_ssize_t i = 0; held != NULL && i < count; i++) close_keys(&held[i]);
    free(held);
    free(chunks);
    return st_py_factors_finish(&found, status);
}

/* Opens a contiguous NumPy array of Python objects. Returns 0, or -1 with an exception. Release the view in either case. */
static int open_objects(PyObject *array, int flags, Py_buffer *view) {
    if (PyObject_GetBuffer(array, view, flags | PyBUF_C_CONTIGUOUS | PyBUF_FORMAT) < 0) return -1;
    if (view->format != NULL && strcmp(view->format, "O") == 0) return 0;
    PyErr_SetString(PyExc_TypeError, "expected an array of Python objects");
    return -1;
}

/* Takes a reference to the key at each position. The loop is short, so that the cache misses of many keys overlap. */
static int gather_keys(const Py_buffer *keys, const int32_t *positions, Py_ssize_t count, PyObject **gathered) {
    PyObject *const *const objects = keys->buf;
    const size_t length = (size_t)keys->len / sizeof(PyObject *);
    for (Py_ssize_t i = 0; i < count; i++) {
        const size_t at = (size_t)positions[i];
        if (at >= length || (gathered[i] = objects[at]) == NULL) {
            PyErr_SetString(PyExc_ValueError, "positions: one is outside the keys");
            return -1;
        }
    }
    for (Py_ssize_t i = 0; i < count; i++) Py_INCREF(gathered[i]);
    return 0;
}

static int has_containers(const Py_buffer *keys) {
    PyObject *const *const objects = keys->buf;
    const PyTypeObject *checked = NULL;
    for (size_t i = 0; i < (size_t)keys->len / sizeof(PyObject *); i++) {
        if (objects[i] == NULL || Py_TYPE(objects[i]) == checked) continue;
        if (PyType_IS_GC(Py_TYPE(objects[i]))) return 1;
        checked = Py_TYPE(objects[i]);
    }
    return 0;
}

/* Stores a tuple of each `width` keys, and takes over the references to them, even if it fails. */
static int store_tuples(PyObject *const *keys, Py_ssize_t width, int are_tracked, PyObject **tuples, Py_ssize_t count) {
    for (Py_ssize_t row = 0; row < count; row++) {
        PyObject *tuple = PyTuple_New(width);
        if (tuple == NULL) {
            for (Py_ssize_t i = row * width; i < count * width; i++) Py_DECREF(keys[i]);
            return -1;
        }
        for (Py_ssize_t i = 0; i < width; i++) (void)PyTuple_SetItem(tuple, i, keys[row * width + i]);
        if (!are_tracked) PyObject_GC_UnTrack(tuple);
        PyObject *old = tuples[row];
        tuples[row] = tuple;
        Py_XDECREF(old);
    }
    return 0;
}

/* Tuples of numbers and strings cannot be part of a cycle, so the garbage collector need not track them. */
static int fill_tuples(const Py_buffer *keys, const int32_t *positions, Py_ssize_t width, PyObject **tuples, Py_ssize_t count) {
    enum { BLOCK_KEYS = 1024 };
    const Py_ssize_t block = BLOCK_KEYS / width + 1;
    const int are_tracked = has_containers(keys);
    PyObject **gathered = (PyObject **)calloc((size_t)(block * width), sizeof(PyObject *));
    int status = gathered == NULL ? -1 : 0;
    if (gathered == NULL) PyErr_NoMemory();
    for (Py_ssize_t first = 0; first < count && status == 0; first += block) {
        const Py_ssize_t rows = count - first < block ? count - first : block;
        status = gather_keys(keys, positions + first * width, rows * width, gathered);
        if (status == 0) status = store_tuples(gathered, width, are_tracked, tuples + first, rows);
    }
    free((void *)gathered);
    return status;
}

/* (object array of keys, int32 positions in it with shape (rows, width), width, object array that receives one tuple per row) */
static PyObject *key_tuples(PyObject *module, PyObject *arguments) {
    PyObject *given_keys, *given_positions, *output;
    Py_buffer keys = {.obj = NULL}, tuples = {.obj = NULL};
    st_py_views views = {.count = 0};
    int width, status = -1;
    (void)module;
    if (!PyArg_ParseTuple(arguments, "OOiO", &given_keys, &given_positions, &width, &output)) return NULL;
    if (width < 1) return PyErr_Format(PyExc_ValueError, "width: %d is not positive", width);
    if (open_objects(given_keys, 0, &keys) == 0 && open_objects(output, PyBUF_WRITABLE, &tuples) == 0) {
        const Py_ssize_t count = tuples.len / (Py_ssize_t)sizeof(PyObject *);
        const int32_t *positions = st_py_views_open(&views, given_positions, "positions", count, (size_t)width * sizeof *positions, 0);
        if (positions != NULL) status = fill_tuples(&keys, positions, width, tuples.buf, count);
    }
    st_py_views_close(&views);
    PyBuffer_Release(&tuples);
    PyBuffer_Release(&keys);
    return status < 0 ? NULL : Py_NewRef(Py_None);
}

PyMethodDef st_py_key_functions[] = {
    {"key_tuples", key_tuples, METH_VARARGS, "Fill an object array with tuples of the keys at each row of positions."},
    {"combine_keys", st_py_combine_keys, METH_O,
     "Number the distinct rows of several (keys, codes). Return each column's keys, and codes."},
    {"read_groups", st_py_groups_of, METH_VARARGS, "Return the distinct keys and the codes of by=, or None if Python must read it."},
    {"factorize", factorize, METH_VARARGS, "Like read_keys, for chunks that Python has decoded."},
    {"read_keys", st_py_read_keys, METH_VARARGS, "Return (distinct keys, code of null, codes, whether keys may repeat), or None."},
    {NULL, NULL, 0, NULL}};
