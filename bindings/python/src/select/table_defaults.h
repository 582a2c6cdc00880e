/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* table_defaults.h - finds the calls that _inputs/table_defaults.py may warn of: those on a table that leave out an argument. */
#ifndef ST_PY_TABLE_DEFAULTS_H
#define ST_PY_TABLE_DEFAULTS_H

#include "common/binding.h"

/* The arguments that a call has left out, if their defaults differ from those of data frame libraries. */
typedef struct st_py_left_out {
    uint8_t method, dim, nan;
} st_py_left_out;

/* Whether an argument has a value. NULL has none, and neither has Ellipsis, which is the default of an alias. */
static inline int st_py_is_explicit(const PyObject *argument) { return argument != NULL && argument != Py_Ellipsis; }

/* The same as st_py_may_warn, for any other type than NumPy's. */
int st_py_is_table_with_defaults(st_py_state *state, PyObject *x, st_py_left_out left_out);

/* Returns 1 if a call on x may warn, 0 if not, or -1. */
static inline int st_py_may_warn(st_py_state *state, PyObject *x, st_py_left_out left_out) {
    return Py_TYPE(x) == state->numpy.type ? 0 : st_py_is_table_with_defaults(state, x, left_out);
}

/* Takes over the result of a public function, which may be NULL. Returns it, or NULL if the warning has become an exception. */
PyObject *st_py_warn_of_defaults(st_py_state *state, const char *function, PyObject *x, PyObject *result, st_py_left_out left_out);

/* Reads the defaults of the Python functions into the state, and adds is_table and may_warn. */
int st_py_add_table_defaults(PyObject *module);

#endif
