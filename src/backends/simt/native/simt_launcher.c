/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* simt_launcher.c - implements launcher.h for CUDA and HIP. Kernels are translated to C++, and recording launches them at once. */
#include "gpu/launcher.h"
#include "simt/native/compile.h"

enum { MODULE, FUNCTION }; /* the handles of a kernel */

static st_status compile(void *device, const char *name, const char *wgsl, st_launch_kernel *kernel) {
    return st_simt_compile_wgsl(device, name, wgsl, &kernel->handles[MODULE], &kernel->handles[FUNCTION]);
}

static void release(void *argument, st_launch_kernel *kernel) {
    const st_simt_device *device = argument;
    st_simt_visit visit;
    if (st_simt_is_left_behind(device) || st_simt_enter(device, &visit) != ST_CUDA_SUCCESS) return;
    device->library->cuda.stream_finish(device->stream);
    device->library->cuda.module_unload(kernel->handles[MODULE]);
    st_simt_leave(device, &visit);
}

static int start(const st_simt_device *device, const st_launch *launch, const void *parameters) {
    uint64_t addresses[ST_LAUNCH_SPANS];
    void *arguments[1 + ST_LAUNCH_SPANS] = {(void *)(uintptr_t)parameters};
    for (uint32_t i = 0; i < launch->kernel->spans; i++) {
        addresses[i] = (uint64_t)(uintptr_t)launch->spans[i].buffer + launch->spans[i].offset;
        arguments[1 + i] = &addresses[i];
    }
    return device->library->cuda.launch(launch->kernel->handles[FUNCTION], launch->groups[0], launch->groups[1], 1, launch->kernel->threads,
                                        1, 1, 0, device->stream, arguments, NULL);
}

static st_status record(void *argument, st_launch_batch *batch, void *commands, st_gpu_buffer **uniforms) {
    st_simt_device *device = argument;
    const char *parameters = batch->parameters;
    st_simt_visit visit;
    (void)commands;
    *uniforms = NULL;
    int error = st_simt_enter(device, &visit);
    if (error != ST_CUDA_SUCCESS) return st_simt_answer(device, error, "a launch");
    while (batch->started < batch->count && error == ST_CUDA_SUCCESS) {
        error = start(device, &batch->launches[batch->started], parameters + (size_t)batch->started * ST_LAUNCH_PARAMETER_BYTES);
        batch->started += error == ST_CUDA_SUCCESS;
    }
    st_simt_leave(device, &visit);
    return st_simt_answer(device, error, "a launch");
}

const st_launcher st_simt_launcher = {.compile = compile, .release = release, .record = record};
