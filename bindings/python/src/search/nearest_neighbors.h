/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* nearest_neighbors.h - spiraltorch.nearest and within, and product_topk, which runs the same search on a linear layer's outputs. */
#ifndef ST_PY_NEAREST_NEIGHBORS_H
#define ST_PY_NEAREST_NEIGHBORS_H

#include "arrays/arrays.h"
#include "arrays/outcomes.h"

PyObject *st_py_nearest(PyObject *module, PyObject *arguments, PyObject *words);
PyObject *st_py_within(PyObject *module, PyObject *arguments, PyObject *words);
PyObject *st_py_product_topk(PyObject *module, PyObject *arguments, PyObject *words);

/* Returns Band(values, indices, counts) of a radius search, in the library of `like`. The search's context must still be entered. */
PyObject *st_py_take_within(st_py_state *state, const st_py_array *like, int64_t queries, const st_within *within, st_py_outcome *counts);

/* Raises an exception unless the array has 2 axes (or 1, if least_dims is 1). Converts 64-bit integers, as vector_dtypes.h describes. */
int st_py_prepare_vectors(const st_py_state *state, st_py_array *array, const char *name, int least_dims, int32_t metric);

/* Parses a metric name. NULL means "l2". */
int st_py_read_metric(PyObject *given, int32_t *metric);

/* Parses a device name, and sets *device to NULL for the CPU. "auto" is the CPU, which needs no upload. */
int st_py_read_gpu(PyObject *given, const char **device);

#endif
