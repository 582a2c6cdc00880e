/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_backend.h - implements the backend interface for any GPU that provides gpu_calls.h. */
#ifndef ST_GPU_GPU_BACKEND_H
#define ST_GPU_GPU_BACKEND_H

#include "gpu/device/gpu_run.h"

/*
 * Fills *backend, which takes ownership of the device. If device is NULL, only planning works (for any caps) and calls may be NULL. name
 * must be a static string. On ST_E_MEMORY the caller still owns the device.
 */
st_status st_gpu_backend_open(const st_host *host, const char *name, uint64_t kernel_hash, const st_gpu_calls *calls, void *device,
                              st_backend *backend);

#endif
