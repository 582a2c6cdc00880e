/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* order_marks.h - lets a TopK remember another order or axis than merge's default, which its elements need not show. */
#ifndef ST_PY_ORDER_MARKS_H
#define ST_PY_ORDER_MARKS_H

#include "common/binding.h"

/* nan is the argument of the selection, and may be NULL. Takes over and returns `result`, which may be NULL or any other object. */
PyObject *st_py_mark_order(const st_py_state *state, PyObject *result, int is_descending, PyObject *nan);

/* Likewise marks a result whose ranks do not lie along its last axis. dim is the argument of the selection, and may be NULL. */
PyObject *st_py_mark_axis(const st_py_state *state, PyObject *result, PyObject *dim);

/* mark_order(result, largest, nan, dim=None) is both functions, for Python. */
PyObject *st_py_mark_order_of_result(PyObject *module, PyObject *arguments);

/* Whether the object has the mark `_ascends`, `_has_nan_last` or `_is_along_other_axis`, given as an interned string. Sets no exception. */
int st_py_has_order_mark(PyObject *pair, PyObject *mark);

#endif
