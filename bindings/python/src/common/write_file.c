/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* write_file.c - writes a file atomically from a Python iterable. The GIL is held only while the iterable runs. */
#include "common/write_file.h"

#include "spiraltorch/io.h"

typedef struct source {
    PyObject *iterator;
    Py_buffer part; /* the one that is being written; its obj is NULL if there is none */
    PyThreadState *thread;
} source;

static st_status next_part(void *user, const void **bytes, uint64_t *count) {
    source *from = user;
    PyObject *item;
    PyEval_RestoreThread(from->thread);
    do {
        PyBuffer_Release(&from->part);
        item = PyErr_CheckSignals() == 0 ? PyIter_Next(from->iterator) : NULL;
        if (item != NULL) PyObject_GetBuffer(item, &from->part, PyBUF_SIMPLE);
        Py_XDECREF(item);
    } while (from->part.obj != NULL && from->part.len == 0);
    *bytes = from->part.buf;
    *count = from->part.obj != NULL ? (uint64_t)from->part.len : 0;
    const st_status status = PyErr_Occurred() != NULL ? ST_E_STATE : ST_OK;
    from->thread = PyEval_SaveThread();
    return status;
}

PyObject *st_py_write_file(PyObject *module, PyObject *arguments) {
    PyObject *path = NULL, *parts;
    if (!PyArg_ParseTuple(arguments, "O&O:write_file", PyUnicode_FSConverter, &path, &parts)) return NULL;
    source from = {.iterator = PyObject_GetIter(parts)};
    st_status status = ST_E_ARGUMENT;
    if (from.iterator != NULL) {
        const char *name = PyBytes_AsString(path);
        from.thread = PyEval_SaveThread();
        status = st_file_write_parts(NULL, name, next_part, &from);
        PyEval_RestoreThread(from.thread);
    }
    PyObject *result = status == ST_OK ? Py_NewRef(Py_None) : st_py_raise(st_py_state_of(module), status);
    PyBuffer_Release(&from.part);
    Py_XDECREF(from.iterator);
    Py_DECREF(path);
    return result;
}
