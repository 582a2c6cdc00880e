/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* probe_shapes.h - chooses small selections that run the same kernels as a large one. It asks the composer, and needs no device. */
#ifndef ST_GPU_PROBE_SHAPES_H
#define ST_GPU_PROBE_SHAPES_H

#include "gpu/device/gpu_run.h"

/* Kinds of kernels: they differ in their source, sink or form. Tile sizes are not distinguished. A program has at most 9. */
enum { ST_MAX_KERNEL_KINDS = 32 };
typedef struct st_kernel_set {
    int count;
    struct st_kernel_kind {
        const st_gpu_kernel *kernel;
        uint32_t source, sink, form;
    } kinds[ST_MAX_KERNEL_KINDS];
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

/* Finds the probe of the table of methods that runs the most kernels of `missing`, and removes these from it. Returns 0 if no probe runs
 * any. */
int st_probe_shape_next(const st_probed_selection *selection, st_kernel_set *missing, st_gpu_program *scratch, st_probe_shape *shape);

#endif
