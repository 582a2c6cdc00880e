/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* arrow.h - imports arrays through the Arrow PyCapsule interface. _select/arrow.py interprets their buffers. */
#ifndef ST_PY_ARROW_H
#define ST_PY_ARROW_H

#include "common/binding.h"

/* Whether an object exports an Arrow array or stream. Never raises. */
int st_py_is_arrow(const st_py_state *state, PyObject *object);

/*
 * arrow_import(object, name) -> (owner, chunks). There is at least one chunk. Each is a tuple (format, length, null count, offset, buffer
 * addresses, children, dictionary or None). The addresses are valid as long as the owner lives.
 */
PyObject *st_py_arrow_import(PyObject *module, PyObject *arguments);

#endif
