/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_effort.h - the instructions and barriers of the GPU's selection kernels, and the time that they take: terms of the cost model. */
#ifndef ST_DEVICE_GPU_EFFORT_H
#define ST_DEVICE_GPU_EFFORT_H

#include "spiraltorch/plan.h"

/* A dispatch. */
typedef struct st_gpu_effort {
    double groups, threads;        /* workgroups, and the threads of each */
    double instructions, barriers; /* of one workgroup; an instruction counts once for each thread that it occupies */
} st_gpu_effort;

/* The effort of `groups` workgroups that each read `cols` columns, with a definite ST_MKD_* other than the filter's, or radix select. */
st_gpu_effort st_gpu_effort_of(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps, int32_t strategy,
                               double groups, double cols);

/* The filter's dispatches. Returns their number. */
int st_gpu_filter_efforts(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps, st_gpu_effort efforts[2]);

/* The nanoseconds of a dispatch whose loads alone take read_ns. Instructions overlap with loads; barriers do not. */
double st_gpu_effort_ns(const st_device_caps *caps, const st_gpu_effort *effort, double read_ns);

#endif
