/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* library_quantiles.h - the entry that the substitutes for NumPy's, SciPy's and numbagg's quantiles take. */
#ifndef ST_PY_LIBRARY_QUANTILES_H
#define ST_PY_LIBRARY_QUANTILES_H

#include "common/binding.h"

/*
 * library_quantile(rules, a, q, axis, method, keepdims): quantiles of a plain NumPy array. `rules` is a Rule of
 * _select/quantile_rules.py, or maps (dtype, number of axes, number of reduced axes, form of q, method) to a Rule or None.
 *
 * Returns the result, or None for arguments that are invalid or not plain. If the caller has work left, it returns the tuple (result,
 * has_marks) instead: when results are marked (library_formulas.h), when a slice has only NaN that is omitted, or for a single NaN.
 */
PyObject *st_py_library_quantile(PyObject *module, PyObject *const *arguments, Py_ssize_t count);

#endif
