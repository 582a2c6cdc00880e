/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_call.h - selections and quantiles of the arrays of gpu_arrays.h. They are enqueued on the stream of x. An axis may be ST_PY_FLAT. */
#ifndef ST_PY_GPU_CALL_H
#define ST_PY_GPU_CALL_H

#include "select/reduction.h"

/* The request's shape, strides and outputs are filled in from the arrays. lengths may be NULL or None, and one of the outputs NULL. */
int st_py_gpu_select(st_py_state *state, const st_rank_request *request, const st_py_array *x, int32_t axis, PyObject *lengths,
                     const st_py_array *values, const st_py_array *indices);

/* Returns what explain.h says of that selection. */
PyObject *st_py_gpu_explain(st_py_state *state, const st_rank_request *request, const st_py_array *x, int32_t axis, int has_lengths);

/* Waits for the device, and raises the error of nan="error" if x has a NaN. x must have elements, in `rows` rows along the axis. */
int st_py_gpu_refuse_nan(st_py_state *state, const st_py_array *x, int32_t axis, int64_t rows);

/* As st_py_reduce, for quantiles along one axis or all. */
PyObject *st_py_gpu_quantiles(st_py_state *state, const st_py_job *work, const st_py_array *x, st_py_reduction reduction);

#endif
