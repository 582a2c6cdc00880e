/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* grad_mode.h - the thread-local flag behind no_grad and enable_grad. */
#ifndef ST_PY_GRAD_MODE_H
#define ST_PY_GRAD_MODE_H

#include "common/binding.h"

/* Get and set whether autograd records this thread's operations. The setters return the previous value. */
int st_py_records(void);
int st_py_swap_records(int records);
PyObject *st_py_is_recording(PyObject *module, PyObject *unused);
PyObject *st_py_set_recording(PyObject *module, PyObject *recording);

#endif
