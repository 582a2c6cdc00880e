/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* handles.h - engine objects wrapped in capsules, and the input and output buffers of a call. */
#ifndef ST_PY_HANDLES_H
#define ST_PY_HANDLES_H

#include "common/binding.h"

/*
 * Returns a capsule that owns `object`. When it is collected, it calls `destroy` and then releases `kept`, a Python object that `object`
 * depends on (or NULL). `type` is a static string that identifies the kind of handle. On failure, destroys `object` and returns NULL with
 * an exception.
 */
PyObject *st_py_handle_new(const char *type, void *object, void (*destroy)(void *object), PyObject *kept);

/* Returns the object in a handle of this type, or NULL with an exception. */
void *st_py_handle_object(PyObject *handle, const char *type);

/* Returns None, or raises a status. */
static inline PyObject *st_py_none_if_ok(PyObject *module, st_status status) {
    return status == ST_OK ? Py_NewRef(Py_None) : st_py_raise(st_py_state_of(module), status);
}

enum { ST_PY_MOST_VIEWS = 6 };

/* The buffers of a call, opened one by one and released together. Zero-initialize it. */
typedef struct st_py_views {
    Py_buffer views[ST_PY_MOST_VIEWS];
    int32_t count;
} st_py_views;

/*
 * Returns the memory of a C-contiguous buffer with `count` elements of `size` bytes, valid until the views are released. An output must be
 * writable. The dtype is not checked: the Python caller converts it. Returns NULL with an exception on failure.
 */
void *st_py_views_open(st_py_views *views, PyObject *object, const char *name, int64_t count, size_t size, int is_output);
void st_py_views_close(st_py_views *views);

/* The method tables of zspace.c, hyperbolic.c, fractals.c, mesh.c and causal.c. */
extern PyMethodDef st_py_zspace_functions[], st_py_points_functions[], st_py_fractal_functions[], st_py_agent_functions[],
    st_py_stage_functions[];

#endif
