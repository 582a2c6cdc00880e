/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* callbacks.h - calls into the package's Python modules, for autograd tensors and GPU arrays. Containers use arrays/adapter.h. */
#ifndef ST_PY_CALLBACKS_H
#define ST_PY_CALLBACKS_H

#include "common/binding.h"

/* Calls module.function(*arguments, **words). words may be NULL. */
PyObject *st_py_call_in(const char *module, const char *function, PyObject *arguments, PyObject *words);

/* The same with the arguments that Py_BuildValue makes. The format is that of a tuple, such as "(Os)". */
PyObject *st_py_call_with(const char *module, const char *function, const char *format, ...);

/* The same with the arguments of a vectorcall. keywords may be NULL. */
PyObject *st_py_forward(const char *module, const char *function, PyObject *const *arguments, Py_ssize_t count, PyObject *keywords);

/* Returns a new reference to the argument, or NULL with an exception. A tensor that needs a gradient raises TypeError. */
PyObject *st_py_untracked(PyObject *given, const char *name);

/* The same, but an array of any library becomes Python's own numbers, by its tolist(). */
PyObject *st_py_plain_numbers(PyObject *given, const char *name);

/* Converts the arguments of a vectorcall to a new tuple and a new dict. */
int st_py_unpack_vector(PyObject *const *arguments, Py_ssize_t count, PyObject *keywords, PyObject **positional, PyObject **words);

/* Call after an array was rejected for being on a GPU. Returns answer(asked). If that is NotImplemented, the exception stays set. */
PyObject *st_py_answer_on_gpu(PyObject *(*answer)(const void *asked), const void *asked);

/* Tests for a spiraltorch.Tensor; and forwards a selection on one to _tensor/selection.py, with the same arguments. */
int st_py_is_tensor(const st_py_state *state, PyObject *object);
int st_py_is_gpu_tensor(const st_py_state *state, PyObject *object);
PyObject *st_py_call_for_tensors(const char *function, PyObject *arguments, PyObject *words);
#define ST_PY_TENSOR_SELECTION "spiraltorch._tensor.selection"

#endif
