/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * omission.h - nan="omit" in a top-k. The library selects with NaN last, and the NaNs among its results then become padding:
 *
 *     values   9  4  NaN  0          9  4  NaN  NaN
 *     indices  2  0  1    -1   ->    2  0  -1   -1
 *
 * Padding follows the elements, also in an unsorted result. Its value is NaN, NaT, or 0 for integers.
 */
#ifndef ST_PY_OMISSION_H
#define ST_PY_OMISSION_H

#include "arrays/arrays.h"

/* Reads one of st_py_nan_words, or "omit", which gives ST_NAN_LAST and sets *omits. NULL and None give the default. */
int st_py_read_nan_choice(PyObject *nan, int32_t *rule, int *omits);

/* Raises the ValueError for nan="omit" and an argument on a GPU. Returns -1. */
int st_py_refuse_omission_on_gpu(const char *name);

/* Rewrites two host arrays of one shape, whose ranks run along `axis`. The indices have 32 or 64 bits. The GIL is not required. */
void st_py_omit_nan(const st_py_array *values, const st_py_array *indices, int32_t axis, int are_times);

/* Like st_py_omit_nan, but NaNs stay: only the library's padding, which has zero bits, gets that value. */
void st_py_pad(const st_py_array *values, const st_py_array *indices, int32_t axis);

/* One of these two for a tuple that ends in NumPy's values and indices. It takes over and returns the tuple, which may be NULL or None. */
PyObject *st_py_padded(st_py_state *state, PyObject *result, int32_t axis, int omits_nan);

/* omit_nan(result, axis, omits_nan=True) is st_py_padded, for Python. */
PyObject *st_py_omit_nan_of_result(PyObject *module, PyObject *arguments);

#endif
