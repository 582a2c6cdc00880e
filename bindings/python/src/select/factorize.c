/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* factorize.c - numbers the distinct keys of a column, and gathers them. */
#include "select/factorize.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "arrays/numpy_arrays.h"
#include "common/failing.h"
#include "common/narrow.h"
#include "select/key_columns.h"

static int is_null(const st_key_column *chunk, int64_t row) {
    const int64_t bit = chunk->validity_offset + row;
    return chunk->validity != NULL && (chunk->validity[bit / 8] >> bit % 8 & 1) == 0;
}

int64_t st_py_integer_at(const void *integers, int64_t size, int64_t index) {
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
    const int64_t buffer = is_view ? st_py_integer_at(item, 4, 2) : 0;
    const int64_t start = is_view ? st_py_integer_at(item, 4, 3) : st_py_integer_at(item, chunk->item_size, 0);
    const uint64_t size =
        is_view ? (uint64_t)st_py_integer_at(item, 4, 0) : (uint64_t)st_py_integer_at(item, chunk->item_size, 1) - (uint64_t)start;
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
    if (new_codes == NULL) return st_py_no_memory();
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
    if (first_rows == NULL) return st_py_no_memory();
    int outcome = -1;
    st_py_context *context = st_py_context_enter_here(state);
    if (context != NULL) {
        PyThreadState *thread = PyEval_SaveThread();
        const st_status status = st_encode_keys(st_py_context_engine(context), chunks, count, (void *)codes, first_rows, &key_count);
        if (st_py_end_call(state, context, thread, status) == 0) outcome = collect_keys(state, chunks, first_rows, key_count, type, found);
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

/* A tuple of numbers and strings cannot be part of a cycle, so the garbage collector need not track it. */
static PyObject *tuple_at(PyObject *fields, Py_ssize_t width, Py_ssize_t row) {
    PyObject *tuple = PyTuple_New(width);
    int has_containers = 0;
    for (Py_ssize_t i = 0; tuple != NULL && i < width; i++) {
        const st_py_ndarray field = st_py_ndarray_of(PyTuple_GetItem(fields, i));
        PyObject *key = NULL;
        if (field.kind == 'O' && field.dims == 1 && row < field.shape[0])
            memcpy((void *)&key, field.data + row * field.steps[0], sizeof(PyObject *));
        if (key == NULL) key = Py_None;
        has_containers |= PyType_IS_GC(Py_TYPE(key));
        (void)PyTuple_SetItem(tuple, i, Py_NewRef(key));
    }
    if (tuple != NULL && !has_containers) PyObject_GC_UnTrack(tuple);
    return tuple;
}

/* Takes a tuple of equally long vectors of objects. */
static PyObject *key_tuples(PyObject *module, PyObject *fields) {
    st_py_state *state = st_py_state_of(module);
    const Py_ssize_t width = PyTuple_Check(fields) ? PyTuple_Size(fields) : 0;
    int are_arrays = width > 0;
    for (Py_ssize_t i = 0; i < width; i++) are_arrays &= st_py_numpy_is_array(state, PyTuple_GetItem(fields, i));
    if (!are_arrays) return PyErr_Format(PyExc_TypeError, "expected a tuple of vectors of objects");
    const Py_ssize_t count = PyObject_Size(PyTuple_GetItem(fields, 0));
    char *to;
    PyObject *tuples = count < 0 ? NULL : st_py_numpy_vector(state, st_py_numpy_descr_of_code(state, 'O'), count, &to);
    for (Py_ssize_t row = 0; tuples != NULL && row < count; row++)
        if ((((PyObject **)(void *)to)[row] = tuple_at(fields, width, row)) == NULL) Py_CLEAR(tuples);
    return tuples;
}

PyMethodDef st_py_key_functions[] = {
    {"key_tuples", key_tuples, METH_O, "Return a vector with a tuple for each row of several vectors of objects."},
    {"combine_keys", st_py_combine_keys, METH_O, "Number the distinct rows of several Factors. Return each column's keys, and codes."},
    {"read_groups", st_py_groups_of, METH_VARARGS, "Return the distinct keys and the codes of by=, or None if Python must read it."},
    {"encode_keys", st_py_encode_storage, METH_O, "Like read_keys, for a storage or for the leaves of an Arrow type."},
    {"read_keys", st_py_read_keys, METH_VARARGS, "Return (distinct keys, code of null, codes, whether keys may repeat), or None."},
    {NULL, NULL, 0, NULL}};
