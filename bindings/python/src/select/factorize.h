/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* factorize.h - numbers the distinct keys of a column in order of first appearance. See _inputs/factors.py. */
#ifndef ST_PY_FACTORIZE_H
#define ST_PY_FACTORIZE_H

#include "common/binding.h"

/* The distinct keys and the int32 code of each row, as NumPy arrays that it owns. Zero-initialize it. */
typedef struct st_py_factors {
    PyObject *keys, *codes;
    int32_t null_code; /* -1 if no key is null. The null key is None, NaN or NaT, or else arbitrary */
    int may_repeat;    /* some objects may be equal or null all the same, as two NaNs are */
} st_py_factors;

/*
 * Encodes at least one chunk. `type` is the NumPy dtype of keys of a fixed size, and otherwise str or bytes. Nulls, NaNs and NaTs are one
 * key, and so are -0 and +0, and all true booleans.
 */
int st_py_encode_keys(st_py_state *state, const st_key_column *chunks, int64_t count, PyObject *type, st_py_factors *found);

/* Encodes a NumPy vector of objects by their own hash and equality. */
int st_py_encode_objects(st_py_state *state, PyObject *objects, st_py_factors *found);

/* Returns (keys, null_code, codes, may_repeat) if status is 0, and otherwise NULL. It takes over the arrays. */
PyObject *st_py_factors_finish(st_py_factors *found, int status);

/* Returns an element of an array of int32 or int64, which need not be aligned. */
int64_t st_py_integer_at(const void *integers, int64_t size, int64_t index);

/* Returns a key of Arrow's offset or view layout as `type`, which is str or bytes; or None if it is null. */
PyObject *st_py_string_at(const st_key_column *chunk, int64_t row, PyObject *type);

/* read_keys(column, name): the reader of keys. It returns the tuple of st_py_factors_finish, or None as the reader of values does. */
PyObject *st_py_read_keys(PyObject *module, PyObject *arguments);

/*
 * encode_keys(storage): the same for what Python has taken out of a container. That is a storage as in reader.h, or a list with the
 * (format, length, null count, offset, buffer addresses) of each chunk of an Arrow array without children.
 */
PyObject *st_py_encode_storage(PyObject *module, PyObject *storage);

/* read_keys for C. Returns 1, 0 if it declines, or -1. The caller releases the arrays of *found in any case. */
int st_py_keys_of(st_py_state *state, PyObject *column, const char *name, st_py_factors *found);

/* Returns a new vector of keys[positions[i * step]], for i below count. Raises ValueError for a position outside the vector. */
PyObject *st_py_take_keys(const st_py_state *state, PyObject *keys, const int32_t *positions, int64_t step, int64_t count);

/* Whether the dtype of a NumPy array has a value for null: NaN, NaT or None. */
int st_py_can_be_null(PyObject *keys);

/* Stores that value as the null key, if there is one of both. */
int st_py_mark_null_key(const st_py_factors *found);

/* Whether a NumPy array is a contiguous vector of int32. */
int st_py_are_codes(PyObject *array);

#endif
