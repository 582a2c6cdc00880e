/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* grouping.h - the engine calls behind by= and offsets=. _select/groups.py has tables, masks, times and rare keys. */
#ifndef ST_PY_GROUPING_H
#define ST_PY_GROUPING_H

#include "common/binding.h"
#include "select/quantile_blocks.h"

extern PyMethodDef st_py_group_functions[], st_py_key_functions[];

/* Whether offsets= or by= is given. Each may be NULL. */
static inline int st_py_has_groups(const PyObject *offsets, const PyObject *by) {
    return (offsets != NULL && offsets != Py_None) || (by != NULL && by != Py_None);
}

/*
 * Each returns the Grouped of a selection or a statistic, if the readers take x and `by` as columns of equal length, and dim is NULL, None,
 * 0 or -1. Otherwise they return None. lead is the number of quantiles if they are an axis of the result, and otherwise -1.
 */
PyObject *st_py_rank_by_key(PyObject *module, PyObject *x, PyObject *dim, PyObject *by, st_rank_request *request);
PyObject *st_py_reduce_by_key(PyObject *module, PyObject *x, PyObject *dim, PyObject *by, const st_py_job *work, int64_t lead);

/* Returns the bytes of a validity bitmap with at least `bits` bits, opened in *view. None gives NULL. Returns 0, or -1 with an exception.
 */
int st_py_open_validity(PyObject *validity, int64_t bits, Py_buffer *view, const uint8_t **bytes);

#endif
