/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * wgpu_backend.h - WebGPU as a backend. No WebGPU type is in it: handles are void *, and a build without webgpu.h has all of
 * these calls too, of which those that need a device fail.
 */
#ifndef ST_WGPU_BACKEND_H
#define ST_WGPU_BACKEND_H

#include "gpu/device/gpu_calls.h"
#include "spiraltorch/backend.h"
#include "wgpu/adapters.h"

/* The error of a build without webgpu.h. pip hides what the build said about it. It must fit st_device_info's reason. */
#define ST_NO_WGPU_TEXT                                                                                                                    \
    "this build has no wgpu backend, as wgpu-native was not downloaded: with pip and a network, run 'pip install .' in the source "        \
    "directory again, or CMake with -DST_FETCH_WGPU=ON"

/*
 * Fills *backend for a device, which it owns from then on: backend->close closes it. device NULL: the pure calls answer for any
 * caps, and nothing runs. ST_E_MEMORY, with the device still the caller's.
 */
st_status st_wgpu_backend_open(const st_host *host, st_wgpu_device *device, st_backend *backend);

/* What runs need of a device (gpu_calls.h); only where webgpu.h is. */
extern const st_gpu_calls st_wgpu_calls;

/* A backend for a caller's WGPUInstance and WGPUDevice; errors as st_wgpu_add_device. */
st_status st_wgpu_backend_adopt(const st_host *host, const st_wgpu_settings *settings, void *instance, void *device, st_backend *backend);

/* A caller's WGPUBuffer as memory of a backend; errors as st_wgpu_wrap_buffer. */
st_status st_wgpu_backend_wrap(const st_backend *backend, void *buffer, void **memory, uint64_t *bytes);

#endif
