/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* failing.h - the ways in which a call ends, for functions that return 0, or -1 with an exception. */
#ifndef ST_PY_FAILING_H
#define ST_PY_FAILING_H

#include "common/binding.h"

static inline int st_py_no_memory(void) {
    PyErr_NoMemory();
    return -1;
}

/* Raises what a status means, unless it is ST_OK. */
static inline int st_py_check_status(const st_py_state *state, st_status status) {
    if (status != ST_OK) st_py_raise(state, status);
    return status == ST_OK ? 0 : -1;
}

/* Takes the GIL back unless `thread` is NULL, checks the status of a call, and leaves its context. */
static inline int st_py_end_call(const st_py_state *state, st_py_context *context, PyThreadState *thread, st_status status) {
    if (thread != NULL) PyEval_RestoreThread(thread);
    const int outcome = st_py_check_status(state, status);
    return st_py_context_leave(context) < 0 ? -1 : outcome;
}

#endif
