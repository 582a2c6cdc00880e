/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_effort.h - the cost model of selection on a GPU: the instructions, barriers and loads of each dispatch. */
#ifndef ST_DEVICE_GPU_EFFORT_H
#define ST_DEVICE_GPU_EFFORT_H

#include "spiraltorch/plan.h"

enum { ST_GPU_LAUNCH_NS = 5000 };

/* A dispatch. */
typedef struct st_gpu_effort {
    double groups, threads;        /* workgroups, and the threads of each */
    double instructions, barriers; /* of one workgroup; an instruction counts once for each thread that it occupies */
    double bytes;                  /* that all workgroups load and store */
    int is_straight;               /* 1: it has no loops or dependent loads, so a thread issues twice as fast */
} st_gpu_effort;

/* The nanoseconds of a dispatch, with its launch. */
double st_gpu_effort_ns(const st_device_caps *caps, const st_gpu_effort *effort);

/* The nanoseconds of a selection that is not empty. Any Choice with positive sizes is priced, also one that is not normalized. */
double st_gpu_selection_ns(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps);

#endif
