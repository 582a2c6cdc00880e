/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* wgpu_backend.c - WebGPU's devices as backends. */
#include "wgpu/wgpu_backend.h"

#include "base/fail.h"
#include "gpu/device/gpu_backend.h"

/* As the CPU's number (cpu_backend.c): raised by 0x100 when a change of kernels makes old tables choose worse, and only then. */
static const uint64_t KERNELS = 0x484e7b50a81f6c00u;

#ifdef ST_WGPU

st_status st_wgpu_backend_open(const st_host *host, st_wgpu_device *device, st_backend *backend) {
    st_device_info info = {.struct_size = sizeof info};
    if (device != NULL) st_wgpu_device_info(device, &info);
    return st_gpu_backend_open(host, info.caps.backend == ST_BACKEND_MPS ? "mps" : "wgpu", KERNELS, &st_wgpu_calls, device, backend);
}

#else

static st_status no_wgpu(void) { return st_fail(ST_E_UNSUPPORTED, ST_NO_WGPU_TEXT); }

st_status st_wgpu_backend_open(const st_host *host, st_wgpu_device *device, st_backend *backend) {
    (void)device;
    return st_gpu_backend_open(host, "wgpu", KERNELS, NULL, NULL, backend);
}

st_status st_wgpu_backend_adopt(const st_host *host, const st_wgpu_settings *settings, void *instance, void *device, st_backend *backend) {
    (void)host;
    (void)settings;
    (void)instance;
    (void)device;
    (void)backend;
    return no_wgpu();
}

st_status st_wgpu_backend_wrap(const st_backend *backend, void *buffer, void **memory, uint64_t *bytes) {
    (void)backend;
    (void)buffer;
    (void)memory;
    (void)bytes;
    return no_wgpu();
}

#endif
