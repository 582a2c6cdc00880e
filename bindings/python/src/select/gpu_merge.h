/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_merge.h - merges top-k results that are arrays of gpu_arrays.h. The kernels are enqueued on the stream of the first part. */
#ifndef ST_PY_GPU_MERGE_H
#define ST_PY_GPU_MERGE_H

#include "arrays/arrays.h"

/* The values and indices of one part, and the offset that is added to its indices. */
typedef struct st_py_gpu_part {
    const st_py_array *arrays; /* two, of one shape */
    int64_t offset;
} st_py_gpu_part;

/*
 * Fills the packed arrays `values` and `indices`. The parts must be on one device, agree in the dtype of their values, and differ only in
 * the length of their last axis. The request's lists and order are not read.
 */
int st_py_gpu_merge(st_py_state *state, const st_merge_request *request, const st_py_gpu_part *parts, const st_py_array *values,
                    const st_py_array *indices);

#endif
