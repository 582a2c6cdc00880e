/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* grouped_labels.h - makes a Grouped remember the names and types of its call's arguments. See _results/labels.py. */
#ifndef ST_PY_GROUPED_LABELS_H
#define ST_PY_GROUPED_LABELS_H

#include "common/binding.h"

/* The arguments of a call, borrowed. Each but x may be NULL. */
typedef struct st_py_labels {
    int is_ranks;
    PyObject *x, *by, *q, *dim, *axis;
} st_py_labels;

/* Takes over a result, which may be NULL, and returns it, or NULL with an exception. Does nothing unless `by` was given. */
PyObject *st_py_with_labels(const st_py_state *state, PyObject *result, st_py_labels labels);

#endif
