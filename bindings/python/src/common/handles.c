/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* handles.c - see handles.h. */
#include "common/handles.h"

#include <string.h>

typedef struct handle {
    void *object;
    void (*destroy)(void *object);
    PyObject *kept;
} handle;

static void end(PyObject *capsule) {
    handle *of = PyCapsule_GetPointer(capsule, PyCapsule_GetName(capsule));
    if (of == NULL) return;
    of->destroy(of->object);
    Py_XDECREF(of->kept);
    PyMem_Free(of);
}

PyObject *st_py_handle_new(const char *type, void *object, void (*destroy)(void *object), PyObject *kept) {
    handle *made = PyMem_Calloc(1, sizeof *made);
    PyObject *capsule = made == NULL ? PyErr_NoMemory() : PyCapsule_New(made, type, end);
    if (made == NULL || capsule == NULL) {
        PyMem_Free(made);
        destroy(object);
        return NULL;
    }
    made->object = object;
    made->destroy = destroy;
    made->kept = Py_XNewRef(kept);
    return capsule;
}

void *st_py_handle_object(PyObject *capsule, const char *type) {
    const handle *of = PyCapsule_GetPointer(capsule, type);
    return of == NULL ? NULL : of->object;
}

void *st_py_views_open(st_py_views *views, PyObject *object, const char *name, int64_t count, size_t size, int is_output) {
    static char nothing[8];
    Py_buffer *view = &views->views[views->count];
    if (PyObject_GetBuffer(object, view, PyBUF_C_CONTIGUOUS | (is_output ? PyBUF_WRITABLE : 0)) < 0) return NULL;
    views->count++;
    if (count < 0 || (uint64_t)count > (uint64_t)PY_SSIZE_T_MAX / size || view->len != (Py_ssize_t)((size_t)count * size)) {
        PyErr_Format(PyExc_ValueError, "%s: has %zd bytes; %lld elements of %zu are needed", name, view->len, (long long)count, size);
        return NULL;
    }
    return count > 0 ? view->buf : nothing;
}

void st_py_views_close(st_py_views *views) {
    while (views->count > 0) PyBuffer_Release(&views->views[--views->count]);
}
