/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* grouping.h - the engine calls behind by= and offsets=. _select/groups.py checks and converts the arguments. */
#ifndef ST_PY_GROUPING_H
#define ST_PY_GROUPING_H

#include "common/binding.h"

extern PyMethodDef st_py_group_functions[], st_py_key_functions[];

/*
 * Offers a call of topk, rank_window or quantile to the function of that name in _select/groups.py, if it has groups or x is an Arrow
 * object. Returns 1 with the result in *result (NULL with an exception), or 0 if the caller should treat x as a plain array.
 */
int st_py_try_groups(const st_py_state *state, const char *function, PyObject *x, PyObject *offsets, PyObject *by,
                     PyObject *const *arguments, Py_ssize_t count, PyObject *keywords, PyObject **result);

/* Returns the bytes of a validity bitmap with at least `bits` bits, opened in *view. None gives NULL. Returns 0, or -1 with an exception.
 */
int st_py_open_validity(PyObject *validity, int64_t bits, Py_buffer *view, const uint8_t **bytes);

#endif
