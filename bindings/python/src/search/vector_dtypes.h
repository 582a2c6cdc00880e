/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* vector_dtypes.h - conversions of the vectors of a search that could change its result: 64-bit integers to float64, and to float32. */
#ifndef ST_PY_VECTOR_DTYPES_H
#define ST_PY_VECTOR_DTYPES_H

#include "arrays/arrays.h"

/*
 * Replaces the elements of an int64 or uint64 array of 1 or 2 axes by a float64 copy, which the array owns. Other arrays stay as they are.
 * Returns -1 with TypeError if the metric is hamming, with ValueError if float64 cannot hold an element, or with MemoryError.
 */
int st_py_convert_wide_integers(const st_py_state *state, st_py_array *array, const char *name, int32_t metric);

/*
 * Takes vectors, their name, a tolerance and a flag. Returns whether rounding to float32 would move an element by more than the tolerance.
 * An element that would overflow counts only with the flag. Raises ValueError for an integer that even float64 would round.
 */
PyObject *st_py_is_moved_by_float32(PyObject *module, PyObject *arguments);

/*
 * Takes a buffer of doubles, one of as many floats, the length of a vector and a tolerance. Rounds each vector in place to float32, unless
 * that would move an element by more than the tolerance, or all its elements would underflow. Returns whether it has rounded all vectors,
 * which the floats then hold.
 */
PyObject *st_py_narrow_vectors(PyObject *module, PyObject *arguments);

/* Takes a buffer of doubles. Returns whether one is so large that it may be a rounded integer. */
PyObject *st_py_has_huge_numbers(PyObject *module, PyObject *doubles);

#endif
