/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* signals.c - see signals.h. */
#define _GNU_SOURCE /* clock_gettime */
#include "common/signals.h"

#include <time.h>

#include "common/binding.h"

/* Other threads do not ask: they would wait for the GIL to learn nothing. It is one thread in a process, but another one after a fork. */
static atomic_ulong main_thread;

/* Whoever starts threads has imported threading, as a rule. */
void st_py_signals_begin(void) {
    PyObject *name = PyUnicode_FromString("threading"), *threading = name == NULL ? NULL : PyImport_GetModule(name);
    PyObject *thread = threading == NULL ? NULL : PyObject_CallMethod(threading, "main_thread", NULL);
    PyObject *ident = thread == NULL ? NULL : PyObject_GetAttrString(thread, "ident");
    unsigned long number = ident == NULL ? PyThread_get_thread_ident() : PyLong_AsUnsignedLong(ident);
    if (PyErr_Occurred() != NULL) {
        PyErr_Clear();
        number = PyThread_get_thread_ident();
    }
    atomic_store(&main_thread, number);
    Py_XDECREF(ident);
    Py_XDECREF(thread);
    Py_XDECREF(threading);
    Py_XDECREF(name);
}

int32_t st_py_hear_signals(void *unused) {
    (void)unused;
    if (PyThread_get_thread_ident() != atomic_load(&main_thread)) return 0;
    const PyGILState_STATE gil = PyGILState_Ensure();
    const int raised = PyErr_CheckSignals() < 0;
    PyGILState_Release(gil);
    return raised;
}

st_status st_py_go_on(int64_t *due) {
    enum { PERIOD_NS = 100000000 };
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    const int64_t now = (int64_t)time.tv_sec * 1000000000 + time.tv_nsec;
    if (*due > 0 && now < *due) return ST_OK;
    const int is_first = *due == 0;
    *due = now + PERIOD_NS;
    return !is_first && st_py_hear_signals(NULL) != 0 ? ST_E_STATE : ST_OK;
}
