/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_select.h - selection on device-resident arrays. spiraltorch/_gpu/select.py inspects the arrays and calls these functions. */
#ifndef ST_PY_GPU_SELECT_H
#define ST_PY_GPU_SELECT_H

#include "common/binding.h"

PyObject *st_py_gpu_band(PyObject *module, PyObject *arguments);
PyObject *st_py_gpu_explain(PyObject *module, PyObject *arguments);
PyObject *st_py_gpu_memory(PyObject *module, PyObject *arguments);
PyObject *st_py_gpu_prepare(PyObject *module, PyObject *arguments);
PyObject *st_py_gpu_export(PyObject *module, PyObject *arguments);
PyObject *st_py_gpu_prepare_quantiles(PyObject *module, PyObject *arguments);
PyObject *st_py_gpu_prepare_merge(PyObject *module, PyObject *arguments);
PyObject *st_py_gpu_run(PyObject *module, PyObject *arguments);

#endif
