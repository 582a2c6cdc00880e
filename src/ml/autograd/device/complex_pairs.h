/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * complex_pairs.h - complex64 on a device, as pairs of float32.
 *
 * Kernels know no complex dtype. A task with `takes_complex` reads and writes arrays of dtype ST_C64, whose offsets and strides count
 * complex elements. The functions here turn those into float32 arrays on the same buffer.
 */
#ifndef ST_AUTOGRAD_DEVICE_COMPLEX_PAIRS_H
#define ST_AUTOGRAD_DEVICE_COMPLEX_PAIRS_H

#include "autograd/device/task.h"

/* A complex64 array as float32, with a last axis for its two parts. The task fails as unsupported if that makes too many axes. */
st_accel_array st_task_pairs(st_task *task, st_accel_array array);

/* A contiguous complex64 array as a float32 vector. Any other array is returned as it is. */
st_ndarray st_flat_pairs(const st_ndarray *array);

/* to (+)= from, where at least one is complex64. A real `to` gets the real parts, and a bool one whether the numbers are not 0. */
void st_task_complex_copy(st_task *task, const st_ndarray *from, const st_ndarray *to, int add);

/* As st_device_map, for a call whose compute type is complex. A real `out` gets the real parts, as the gradient of a real operand must. */
void st_task_complex_map(st_task *task, const st_map_call *call, const st_ndarray *out, int add);

#endif
