/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* key_columns.h - the argument by=, which is one column of keys or a list of them. */
#ifndef ST_PY_KEY_COLUMNS_H
#define ST_PY_KEY_COLUMNS_H

#include "common/binding.h"

/* Zero-initialize it. */
typedef struct st_py_groups {
    PyObject *keys;  /* the distinct ones as the caller gets them: an array, or a tuple with one for each column */
    PyObject *codes; /* a NumPy vector of int32 */
    int64_t count, rows;
} st_py_groups;

/* Returns 1 if x and the columns of `by` cannot have different labels, 0 if Python must compare them, or -1. */
int st_py_are_aligned(st_py_state *state, PyObject *x, PyObject *by);

/* Numbers the distinct keys. Returns 1, 0 if Python must read them or word an error, or -1. Release *groups in any case. */
int st_py_read_groups(st_py_state *state, PyObject *by, st_py_groups *groups);
void st_py_groups_release(st_py_groups *groups);

/* read_groups(x, by): (keys, codes) if both functions above give 1, and otherwise None. */
PyObject *st_py_groups_of(PyObject *module, PyObject *arguments);

/*
 * combine_keys([Factors, ...]): (the keys of each column for each distinct row, codes), or None if the lengths differ. The first codes and
 * the null keys are overwritten.
 */
PyObject *st_py_combine_keys(PyObject *module, PyObject *parts);

#endif
