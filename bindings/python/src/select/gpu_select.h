/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_select.h - what spiraltorch/_gpu needs of the engine for its pool, and for bands of GPU arrays. */
#ifndef ST_PY_GPU_SELECT_H
#define ST_PY_GPU_SELECT_H

#include "common/binding.h"

PyObject *st_py_gpu_cache(PyObject *module, PyObject *unused);
PyObject *st_py_gpu_owner(PyObject *module, PyObject *address);
PyObject *st_py_gpu_fence(PyObject *module, PyObject *arguments);
PyObject *st_py_gpu_await(PyObject *module, PyObject *arguments);
PyObject *st_py_gpu_wait(PyObject *module, PyObject *arguments);
PyObject *st_py_gpu_memory(PyObject *module, PyObject *arguments);
PyObject *st_py_gpu_download(PyObject *module, PyObject *arguments);
PyObject *st_py_gpu_export(PyObject *module, PyObject *arguments);
PyObject *st_py_gpu_band(PyObject *module, PyObject *arguments);

#endif
