/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* table_defaults.h - resolves the arguments that a call leaves out, by the rules of _inputs/table_defaults.py. */
#ifndef ST_PY_TABLE_DEFAULTS_H
#define ST_PY_TABLE_DEFAULTS_H

#include "common/binding.h"

typedef enum st_py_use { ST_PY_SELECTION, ST_PY_STATISTIC, ST_PY_MIDDLE } st_py_use;

/* Whether an axis is given. NULL is none, and neither is Ellipsis, which is the default in Python. */
static inline int st_py_is_explicit(const PyObject *argument) { return argument != NULL && argument != Py_Ellipsis; }

/*
 * If *nan is NULL or None, sets it to the borrowed default for x, or to NULL for that of arrays. With `lacks_dim`, raises ValueError for a
 * frame that needs one. Returns a new reference to what the call must read in place of x, or NULL.
 */
PyObject *st_py_apply_defaults(st_py_state *state, PyObject *x, st_py_use use, int lacks_dim, PyObject **nan);

/* Sets *method to the borrowed default of the median of x, or to NULL for "linear". */
int st_py_median_method(st_py_state *state, PyObject *x, PyObject **method);

/* Adds apply_defaults, for the functions that are written in Python. */
int st_py_add_table_defaults(PyObject *module);

#endif
