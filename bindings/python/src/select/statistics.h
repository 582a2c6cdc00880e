/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* statistics.h - one number of each row, by its ranks: quantiles and trimmed means. */
#ifndef ST_PY_STATISTICS_H
#define ST_PY_STATISTICS_H

#include "common/binding.h"

PyObject *st_py_quantile(PyObject *module, PyObject *const *arguments, Py_ssize_t count, PyObject *keywords);
/* quantile with all its arguments by position, where the method None is the default of a median. Returns None for our own tensors. */
PyObject *st_py_plain_median(PyObject *module, PyObject *const *arguments, Py_ssize_t count);
/* Between which ranks of so many elements quantiles lie, for spiraltorch.dask, which finds the elements itself. */
PyObject *st_py_quantile_places(PyObject *module, PyObject *arguments);
PyObject *st_py_trimmed_mean(PyObject *module, PyObject *arguments, PyObject *words);
/* robust_statistic(x, statistic, dim, dim_name="dim", keepdim=False, by=None), or None if the reader declines x. */
PyObject *st_py_robust_statistic(PyObject *module, PyObject *arguments);

/* Reads q, one quantile or a sequence of them: *lead is their number, or -1 for one alone. *q is for free(), after a failure too. */
int st_py_read_quantiles(PyObject *given, double **q, int64_t *lead);

/* The number of a method's name, and of what NaN makes of a row: ST_QUANTILE_*. */
int st_py_read_method(PyObject *given, int32_t *method);
int st_py_read_nan_use(PyObject *given, int32_t *nan);

PyObject *st_py_stream_quantile(PyObject *module, PyObject *arguments, PyObject *words);
PyObject *st_py_stream_neighbors(PyObject *module, PyObject *arguments, PyObject *words);

#endif
