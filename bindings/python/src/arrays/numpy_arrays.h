/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* numpy_arrays.h - NumPy's arrays of any dtype and layout, for the reader. NumPy must be known; see st_py_numpy_is_array. */
#ifndef ST_PY_NUMPY_ARRAYS_H
#define ST_PY_NUMPY_ARRAYS_H

#include "arrays/arrays.h"

/* What the header of an array says. Everything is borrowed, and valid until Python code runs. */
typedef struct st_py_ndarray {
    char *data;
    int32_t dims;
    const Py_ssize_t *shape, *steps; /* in bytes */
    PyObject *descr;
    char kind;
    st_dtype dtype; /* ST_I64 for times; 0 unless it is one of NumPy's own integers or floats */
    int is_swapped;
} st_py_ndarray;

st_py_ndarray st_py_ndarray_of(PyObject *array);

/* Returns the bytes of an element, or -1 with an exception. */
Py_ssize_t st_py_numpy_item_size(PyObject *array);

/* Whether an object's type is exactly numpy.float64. */
int st_py_numpy_is_float64(const st_py_state *state, PyObject *object);

static inline int st_py_is_time_kind(char kind) { return kind == 'M' || kind == 'm'; }

/* Imports an array of times as ST_I64. Results of that dtype are times again. Returns 1 or -1. */
int st_py_numpy_import_times(st_py_state *state, PyObject *object, const char *name, st_py_array *array);

/* Whether st_py_numpy_import_times has imported an array. */
int st_py_has_times(const st_py_array *array);

/* Each returns a new reference to a dtype object: of numbers, of a code such as 'O' or '?', and of the differences of a dtype of times. */
PyObject *st_py_numpy_descr(const st_py_state *state, st_dtype dtype);
PyObject *st_py_numpy_descr_of_code(const st_py_state *state, char code);
PyObject *st_py_numpy_duration_descr(PyObject *times);

/*
 * Returns a new array with the dims, shape and strides of `layout`, whose dtype gives the size of an element. It takes over descr, which
 * may be NULL with an exception. If owner is NULL, the array has its own memory, which layout->data receives. Otherwise it is a read-only
 * view of layout->data, and keeps the owner alive.
 */
PyObject *st_py_numpy_new(const st_py_state *state, PyObject *descr, st_py_array *layout, PyObject *owner);

/* Returns a new, unfilled vector of any dtype, and takes over descr likewise. One of objects holds NULLs. */
PyObject *st_py_numpy_vector(const st_py_state *state, PyObject *descr, int64_t length, char **data);

/* Like st_py_numpy_new for numbers with their own memory. If NumPy is not loaded, it returns a memoryview, which is in C order. */
PyObject *st_py_new_numbers(st_py_state *state, st_py_array *layout);

#endif
