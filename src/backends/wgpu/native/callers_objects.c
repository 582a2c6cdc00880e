/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* callers_objects.c - devices and buffers that a program made with WebGPU itself. */
#include "base/fail.h"
#include "gpu/device/device_memory.h"
#include "wgpu/native/device.h"
#include "wgpu/wgpu_backend.h"

st_status st_wgpu_backend_adopt(const st_host *host, const st_wgpu_settings *settings, void *instance, void *device, st_backend *backend) {
    st_wgpu_device *adopted;
    st_status status = st_wgpu_device_adopt(host, settings, instance, device, &adopted);
    if (status != ST_OK) return status;
    if ((status = st_wgpu_backend_open(host, adopted, backend)) != ST_OK) st_wgpu_device_close(adopted);
    return status;
}

st_status st_wgpu_backend_wrap(const st_backend *backend, void *buffer, void **memory, uint64_t *bytes) {
    st_gpu_self *self = backend->self;
    const st_wgpu_opened *opened;
    const st_status status = st_wgpu_device_open(self->device, &opened);
    if (status != ST_OK) return status;
    const WGPUBuffer handle = buffer;
    const WGPUBufferUsage usage = opened->call->BufferGetUsage(handle);
    const st_gpu_memory made = {.users = 1,
                                .buffer = handle,
                                .bytes = opened->call->BufferGetSize(handle),
                                .no_download = usage & WGPUBufferUsage_CopySrc ? NULL : "WGPUBufferUsage_CopySrc",
                                .no_upload = usage & WGPUBufferUsage_CopyDst ? NULL : "WGPUBufferUsage_CopyDst"};
    if (made.bytes == 0 || made.bytes % 4 != 0)
        return st_fail(ST_E_UNSUPPORTED, "buffer has %llu bytes; WebGPU binds a multiple of 4", (unsigned long long)made.bytes);
    if (!(usage & WGPUBufferUsage_Storage))
        return st_fail(ST_E_UNSUPPORTED, "buffer was made without WGPUBufferUsage_Storage, which kernels need");
    const st_status kept = st_gpu_memory_keep(self, made, memory);
    if (kept != ST_OK) return kept;
    opened->call->BufferAddRef(handle);
    *bytes = made.bytes;
    return ST_OK;
}
