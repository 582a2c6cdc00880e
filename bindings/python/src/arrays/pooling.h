/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* pooling.h - any set of an array's axes as the one axis of rows, in place if the strides allow it. */
#ifndef ST_PY_POOLING_H
#define ST_PY_POOLING_H

#include "arrays/layout.h"

/* Bit i stands for axis i. */
typedef uint32_t st_py_axes;

static inline int st_py_has_axis(st_py_axes axes, int32_t axis) { return ((axes >> axis) & 1) != 0; }

/* Reads an axis, or a tuple or list of axes. NULL and None mean all. name is that of the argument. */
int st_py_read_axes(PyObject *given, const char *name, int32_t dims, st_py_axes *axes);

/* Writes the shape without the axes, or with 1 in their place, and returns its length. */
int32_t st_py_reduced_shape(const st_py_array *array, st_py_axes axes, int keeps_axes, int64_t *shape);

/*
 * Permutes and reverses these axes among themselves, so that their C order is the order of memory. Only the description changes. Returns
 * whether the elements have another order now.
 */
int st_py_sort_axes(st_py_array *array, st_py_axes axes);

/* Sets the rows, whose elements are those of the axes in C order. Returns a new reference to the owner of their copy or to None. */
PyObject *st_py_pool(st_py_state *state, const st_py_array *array, st_py_axes axes, st_py_rows *rows);

/* The same with exactly one batch axis, and with elements of dtype, which is the array's or ST_F64. */
PyObject *st_py_pool_matrix(st_py_state *state, const st_py_array *array, st_py_axes axes, st_dtype dtype, st_py_rows *rows);

#endif
