/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* table_groups.h - by= for what table_reader.h and key_columns.h read. _select/groups.py has masks, times, weights and rare containers. */
#ifndef ST_PY_TABLE_GROUPS_H
#define ST_PY_TABLE_GROUPS_H

#include "common/binding.h"
#include "select/quantile_blocks.h"

/*
 * Each returns the Grouped of a selection or a statistic, or None if Python must take over. dim may be NULL. lead is the number of
 * quantiles if they are an axis of the result, and otherwise -1.
 */
PyObject *st_py_rank_by_key(PyObject *module, PyObject *x, PyObject *dim, PyObject *by, const st_rank_request *request);
PyObject *st_py_reduce_by_key(PyObject *module, PyObject *x, PyObject *dim, PyObject *by, const st_py_job *work, int64_t lead);

/* table_quantiles(x, dim, codes, groups, q, method, nan): (values, indices or None) for keys that Python has numbered, or None. */
PyObject *st_py_table_quantiles(PyObject *module, PyObject *arguments);

#endif
