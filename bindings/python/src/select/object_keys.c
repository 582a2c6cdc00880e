/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * object_keys.c - encodes Python objects with a hash table that uses linear probing. It compares as a dict does, by identity and then by
 * equality, but needs no integer object for each code. Columns often repeat the same objects, so a direct-mapped cache by address comes
 * first.
 */
#include <stdlib.h>
#include <string.h>

#include "arrays/numpy_arrays.h"
#include "common/failing.h"
#include "select/factorize.h"

enum { FIRST_BITS = 8, MAX_SPARSE_BITS = 14, ROWS_PER_POLL = 1 << 16, MAX_CACHE_BITS = 13 };

static const uint64_t golden = UINT64_C(0x9E3779B97F4A7C15);

typedef struct slot {
    PyObject *key; /* owned; NULL if the slot is free */
    uint32_t hash;
    int32_t code;
} slot;

typedef struct key_table {
    slot *slots;
    int bits; /* there are 2^bits slots */
    int32_t count;
    slot *cache; /* 2^cache_bits copies of slots, whose references keep the addresses from being reused */
    int cache_bits;
} key_table;

static size_t slot_count(const key_table *table) { return table->slots == NULL ? 0 : (size_t)1 << table->bits; }

static slot *cached(const key_table *table, const PyObject *key) {
    return &table->cache[((uintptr_t)key >> 4) * golden >> (64 - table->cache_bits)];
}

static int resize(key_table *table, int bits) {
    slot *slots = bits < 32 ? calloc((size_t)1 << bits, sizeof *slots) : NULL;
    if (slots == NULL) return st_py_no_memory();
    for (size_t i = 0; i < slot_count(table); i++) {
        if (table->slots[i].key == NULL) continue;
        size_t at = table->slots[i].hash >> (32 - bits);
        while (slots[at].key != NULL) at = (at + 1) & (((size_t)1 << bits) - 1);
        slots[at] = table->slots[i];
    }
    free(table->slots);
    table->slots = slots;
    table->bits = bits;
    return 0;
}

/* Returns the code of a key, which is added if it is new, or -1 with an exception. */
static int32_t code_of(key_table *table, PyObject *key) {
    const Py_hash_t own = PyObject_Hash(key);
    if (own == -1) return -1;
    const uint64_t mixed = (uint64_t)own * golden; /* an integer is its own hash */
    const uint32_t hash = (uint32_t)((mixed ^ (mixed >> 32)) * golden >> 32);
    size_t at = hash >> (32 - table->bits);
    for (; table->slots[at].key != NULL; at = (at + 1) & (slot_count(table) - 1)) {
        const slot found = table->slots[at];
        if (found.key == key) {
            *cached(table, key) = found;
            return found.code;
        }
        /* The whole hashes must agree first, because some objects raise if they are compared, as pandas.NA does. */
        if (found.hash != hash) continue;
        const Py_hash_t other = PyObject_Hash(found.key);
        const int is_equal = other == own ? PyObject_RichCompareBool(found.key, key, Py_EQ) : 0;
        if (other == -1 || is_equal < 0) return -1;
        if (is_equal) return found.code;
    }
    table->slots[at] = (slot){Py_NewRef(key), hash, table->count++};
    const size_t slots_per_key = table->bits < MAX_SPARSE_BITS ? 16 : 2; /* in the cache, a collision costs more than space */
    if ((size_t)table->count > slot_count(table) / slots_per_key && resize(table, table->bits + 1) < 0) return -1;
    return table->count - 1;
}

/* Encodes the rows from `row` on, as long as they are in the cache. Returns the first other row, and sets *key to its key, borrowed. */
static Py_ssize_t encode_cached(key_table table, st_py_ndarray column, Py_ssize_t row, int32_t *codes, PyObject **key) {
    for (; row < column.shape[0]; row++) {
        memcpy((void *)key, column.data + row * column.steps[0], sizeof(PyObject *));
        if (*key == NULL) *key = Py_None;
        if (cached(&table, *key)->key != *key) break;
        codes[row] = cached(&table, *key)->code;
    }
    return row;
}

/* A key's own methods may change the array, so its header is read again after each key that was hashed. */
static int encode_rows(key_table *table, PyObject *objects, Py_ssize_t rows, int32_t *codes) {
    for (Py_ssize_t row = 0, hashed = 1; row < rows; row++, hashed++) {
        const st_py_ndarray column = st_py_ndarray_of(objects);
        PyObject *key = Py_None;
        if (column.dims != 1 || column.shape[0] != rows || column.kind != 'O') {
            PyErr_SetString(PyExc_ValueError, "by: changed during the call");
            return -1;
        }
        if ((row = encode_cached(*table, column, row, codes, &key)) == rows) break;
        Py_INCREF(key);
        codes[row] = code_of(table, key);
        Py_DECREF(key);
        if (codes[row] < 0 || (hashed % ROWS_PER_POLL == 0 && PyErr_CheckSignals() < 0)) return -1;
    }
    return 0;
}

int st_py_encode_objects(st_py_state *state, PyObject *objects, st_py_factors *found) {
    const Py_ssize_t rows = st_py_ndarray_of(objects).shape[0];
    key_table table = {.cache_bits = rows >> MAX_CACHE_BITS > 0 ? MAX_CACHE_BITS : FIRST_BITS};
    if ((table.cache = calloc((size_t)1 << table.cache_bits, sizeof *table.cache)) == NULL) return st_py_no_memory();
    char *codes, *keys = NULL;
    found->codes = st_py_numpy_vector(state, st_py_numpy_descr(state, ST_I32), rows, &codes);
    found->null_code = -1;
    if (found->codes != NULL && resize(&table, FIRST_BITS) == 0 && encode_rows(&table, objects, rows, (void *)codes) == 0)
        found->keys = st_py_numpy_vector(state, st_py_numpy_descr_of_code(state, 'O'), table.count, &keys);
    for (size_t i = 0; i < slot_count(&table); i++) {
        const slot entry = table.slots[i];
        if (keys == NULL || entry.key == NULL) {
            Py_XDECREF(entry.key);
            continue;
        }
        ((PyObject **)(void *)keys)[entry.code] = entry.key;
        if (entry.key == Py_None)
            found->null_code = entry.code;
        else if (!PyUnicode_CheckExact(entry.key) && !PyLong_CheckExact(entry.key) && !PyBytes_CheckExact(entry.key))
            found->may_repeat = 1;
    }
    free(table.cache);
    free(table.slots);
    return keys == NULL ? -1 : 0;
}
