/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* simt_kernels.c - launches and unloads compiled kernels. */
#include "simt/native/simt_kernels.h"

#include "simt/native/in_flight.h"

void st_simt_unload(void *argument, const st_gpu_compiled *kernel) {
    const st_simt_device *device = argument;
    if (kernel->handles[ST_SIMT_MODULE] != nullptr) device->library->cuda.module_unload(kernel->handles[ST_SIMT_MODULE]);
}

/* The kernel may still be running, so this first waits for all streams, except callers' on HIP. */
static void evict(void *argument, const st_gpu_compiled *kernel) {
    st_simt_device *device = argument;
    st_simt_visit visit;
    if (st_simt_enter(device, &visit) != ST_CUDA_SUCCESS) return; /* its module goes with the context */
    device->library->cuda.stream_finish(device->stream);
    if (device->background != nullptr) device->library->cuda.stream_finish(device->background->stream);
    st_simt_finish_callers(device);
    st_simt_unload(device, kernel);
    st_simt_leave(device, &visit);
}

const st_gpu_compiler st_simt_kernel_compiler = {st_simt_compile, evict};

/* The parameters are passed by value, and every other binding as a device address, which is 0 if it is unused. */
int st_simt_launch(const st_simt_device *device, const st_launch *launch, const void *parameters, void *stream) {
    const st_gpu_compiled *kernel = launch->kernel;
    const uint32_t uniform = kernel->signature.uniform, spans = kernel->signature.count - 1;
    uint64_t addresses[ST_LAUNCH_SPANS];
    void *arguments[1 + ST_LAUNCH_SPANS];
    arguments[uniform] = (void *)(uintptr_t)parameters;
    for (uint32_t i = 0; i < spans; i++) {
        const st_gpu_span *span = &launch->spans[i];
        addresses[i] = span->buffer != nullptr ? (uint64_t)(uintptr_t)span->buffer + span->offset : 0;
        arguments[i + (i >= uniform)] = &addresses[i];
    }
    return device->library->cuda.launch(kernel->handles[ST_SIMT_FUNCTION], launch->groups[0], launch->groups[1], 1,
                                        kernel->variant.workgroup, 1, 1, kernel->variant.shared_bytes, stream, arguments, nullptr);
}
