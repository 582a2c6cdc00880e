/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* merge.h - spiraltorch.merge: combines the top-k results of parts into the top-k of the whole. */
#ifndef ST_PY_MERGE_H
#define ST_PY_MERGE_H

#include "common/binding.h"

PyObject *st_py_merge(PyObject *module, PyObject *arguments, PyObject *words);

/*
 * Lets a TopK remember that it was selected in another order than merge's default: one element, or only NaN, does not show that. nan is the
 * argument of the selection, and may be NULL. Takes over and returns `result`, which may be NULL or any other object.
 */
PyObject *st_py_mark_order(const st_py_state *state, PyObject *result, int is_descending, PyObject *nan);

/* mark_order(result, largest, nan) is st_py_mark_order, for Python. */
PyObject *st_py_mark_order_of_result(PyObject *module, PyObject *arguments);

#endif
