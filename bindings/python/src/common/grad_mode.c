/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* grad_mode.c - see grad_mode.h. */
#include "common/grad_mode.h"

/* Recording is on in a new thread. Each call passes this flag to the tape. */
static _Thread_local int not_recording;

int st_py_records(void) { return !not_recording; }

int st_py_swap_records(int records) {
    const int before = !not_recording;
    not_recording = !records;
    return before;
}

PyObject *st_py_is_recording(PyObject *module, PyObject *unused) {
    (void)module, (void)unused;
    return PyBool_FromLong(!not_recording);
}

PyObject *st_py_set_recording(PyObject *module, PyObject *recording) {
    const int wanted = PyObject_IsTrue(recording);
    (void)module;
    return wanted < 0 ? NULL : PyBool_FromLong(st_py_swap_records(wanted));
}
