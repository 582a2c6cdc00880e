/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* clipping.h - the engine's part of spiraltorch.sigma_clip. */
#ifndef ST_PY_CLIPPING_H
#define ST_PY_CLIPPING_H

#include "common/binding.h"
#include "spiraltorch/sigma_clip.h"

/* Initializes a request from a Rule of _select/clipping.py. Returns 0, or -1 with an exception. */
int st_py_read_clip_rule(PyObject *given, st_clip_request *request);

/*
 * clip_axes(x, rule, dim, dim_name="dim", keepdim=False) -> (mask, lower, upper, iterations, non-finite elements), or None if the reader
 * declines x. The bounds are float64.
 */
PyObject *st_py_clip_axes(PyObject *module, PyObject *arguments);

#endif
