/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* probe_shapes.h - chooses small selections that run the same kernels as a large one. It asks the composer, and needs no device. */
#ifndef ST_GPU_PROBE_SHAPES_H
#define ST_GPU_PROBE_SHAPES_H

#include "gpu/gpu_run.h"

/* A set of kinds of kernels: for each source and sink, a bit for each ST_GPU_KERNEL_*. Tile sizes are not distinguished. */
enum { ST_GPU_SOURCES = 2, ST_GPU_SINKS = 4 };
typedef struct st_kernel_set {
    uint32_t kernels[ST_GPU_SOURCES * ST_GPU_SINKS];
} st_kernel_set;

/* A selection as the device will run it. */
typedef struct st_probed_selection {
    const st_gpu_opened *opened;
    uint32_t avoided;              /* ST_GPU_FLAG_* */
    st_plan plan;                  /* its Choice is fitted */
    const st_gpu_windows *windows; /* or NULL */
} st_probed_selection;

typedef struct st_probe_shape {
    st_plan plan;
    st_gpu_windows windows; /* a count of 1 is the request's own window */
} st_probe_shape;

/* Adds the kernels that select from so many packed rows, except the scan for NaN. Rows that the device cannot run add none. */
void st_kernel_set_add(st_kernel_set *set, const st_probed_selection *selection, int64_t rows, st_gpu_program *scratch);

/* Finds the smallest probe that runs the most kernels of `missing`, and removes these from it. Returns 0 if no probe runs any. */
int st_probe_shape_next(const st_probed_selection *selection, st_kernel_set *missing, st_gpu_program *scratch, st_probe_shape *shape);

/* Overwrites the elements of a contiguous row that the filter would sample for a validated request, so that it needs its fallback. */
void st_probe_mislead(const st_rank_request *request, void *row);

#endif
