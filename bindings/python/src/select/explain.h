/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* explain.h - collects the plan and the memory-layout costs of a selection, which _select/explain.py turns into a report. */
#ifndef ST_PY_EXPLAIN_H
#define ST_PY_EXPLAIN_H

#include "select/selecting.h"

/*
 * Returns two dicts: the plan() result for one engine call, and facts about all `rows` rows that such calls cover. data is element (0, 0)
 * of the first call, or NULL if it is on a device; part of it is read for timing. Returns NULL with an exception on failure.
 */
PyObject *st_py_explain_rows(const st_py_state *state, st_context *engine, const st_rank_request *request, const char *device,
                             int has_lengths, int64_t rows, const char *data);

/* The same for a prepared selection. is_copied says whether preparing it had to copy the input. */
PyObject *st_py_explain_selection(st_py_state *state, const st_py_selection *selection, int is_copied);

/* Calls `function` without arguments, and returns the fields of its st_trace as a dict. */
PyObject *st_py_trace(PyObject *module, PyObject *function);

#endif
