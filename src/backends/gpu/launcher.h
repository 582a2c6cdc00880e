/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * launcher.h - compiles and dispatches WGSL kernels whose text and bindings the caller provides. The tensor primitives use it, next to
 * gpu_calls.h, whose errors and threading rules apply. Builds without machine learning leave it out.
 */
#ifndef ST_GPU_LAUNCHER_H
#define ST_GPU_LAUNCHER_H

#include "gpu/gpu_calls.h"

/* WebGPU guarantees 8 storage bindings, and uniform offsets at multiples of 256 bytes. */
enum { ST_LAUNCH_SPANS = 8, ST_LAUNCH_PARAMETER_BYTES = 512 };

/* Binding 0 is a uniform block of ST_LAUNCH_PARAMETER_BYTES. The storage bindings follow, with the writable ones first. */
typedef struct st_launch_kernel {
    uint32_t threads, writable, spans;
    void *handles[2]; /* the driver's */
} st_launch_kernel;

typedef struct st_launch {
    const st_launch_kernel *kernel;
    uint32_t groups[2];
    st_gpu_span spans[ST_LAUNCH_SPANS]; /* a writable buffer must not appear twice */
    void *bindings;                     /* NULL, or the result of `bind` */
} st_launch;

typedef struct st_launch_batch {
    uint32_t count;
    uint32_t started; /* the launches before this one are running already, and are skipped if the batch is recorded again */
    const st_launch *launches;
    const void *parameters; /* one block per launch */
} st_launch_batch;

typedef struct st_launcher {
    /* Fills in the kernel's handles. The entry point is "main". */
    st_status (*compile)(void *device, const char *name, const char *wgsl, st_launch_kernel *kernel);
    void (*release)(void *device, st_launch_kernel *kernel);

    /* Like `record` of gpu_calls.h. */
    st_status (*record)(void *device, st_launch_batch *batch, void *commands, st_gpu_buffer **uniforms);

    /*
     * For a launch that will be repeated: sets its `bindings` to the driver's object for its spans, and for the parameters in a uniform
     * buffer, which then replace those of a batch. Both are NULL if the driver has no such objects.
     */
    st_status (*bind)(void *device, st_launch *launch, st_gpu_span parameters);
    void (*unbind)(void *device, void *bindings);
} st_launcher;

/* Each exists only if its backend is built. */
extern const st_launcher st_wgpu_launcher, st_simt_launcher;

#endif
