/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* untracked.h - reads an argument outside any computation graph, as _core/untracked.py does. */
#ifndef ST_PY_UNTRACKED_H
#define ST_PY_UNTRACKED_H

#include "common/callbacks.h"

/* Returns a new reference to the argument, or NULL with an exception. A tracked tensor is detached, with a GradientWarning. */
static inline PyObject *st_py_untracked(PyObject *given, const char *name) {
    if (!(PyType_GetFlags(Py_TYPE(given)) & Py_TPFLAGS_HEAPTYPE)) return Py_NewRef(given); /* Python's and NumPy's own types */
    PyObject *arguments = Py_BuildValue("Os", given, name);
    PyObject *detached = arguments == NULL ? NULL : st_py_call_in("spiraltorch._core.untracked", "untracked_array", arguments, NULL);
    Py_XDECREF(arguments);
    return detached;
}

#endif
