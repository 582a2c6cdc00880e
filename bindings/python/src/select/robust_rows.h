/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* robust_rows.h - the calls of robust.h and times.h along an axis. */
#ifndef ST_PY_ROBUST_ROWS_H
#define ST_PY_ROBUST_ROWS_H

#include "common/binding.h"
#include "spiraltorch/robust.h"

/* The value of rounds_integers that leaves the choice to st_py_has_small_integers. */
enum { ST_PY_ROUNDS_IF_SMALL = -1 };

/* Initializes a request and its scale from a Statistic of _select/spreads.py. Returns 0, or -1 with an exception. */
int st_py_read_statistic(PyObject *given, st_robust_request *request, double *scale);

/*
 * weighted_quantiles(rows, weights, q, nan, device, values, indices). rows is a matrix, and weights a float64 matrix of its shape. values
 * and indices are writable buffers for (quantiles, rows) results. indices may be empty.
 */
PyObject *st_py_weighted_quantiles(PyObject *module, PyObject *arguments);

#endif
