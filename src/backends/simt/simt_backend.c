/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* simt_backend.c - the backend interface for CUDA and HIP, which share their kernels. */
#include "simt/simt_backend.h"

#include "device/caps.h"
#include "gpu/device/gpu_backend.h"

/*
 * The version of the kernels, which tuning tables record. As in cpu_backend.c, add 0x100 if and only if a kernel change makes existing
 * tables choose worse configurations.
 */
static const uint64_t KERNELS = 0x5f3a917c20d46e00u;

#ifdef ST_SIMT
extern const st_gpu_calls st_simt_calls;

st_status st_simt_backend_open(const st_host *host, int32_t kind, st_simt_device *device, st_backend *backend) {
    return st_gpu_backend_open(host, st_backend_name(kind), KERNELS, &st_simt_calls, device, backend);
}
#else
st_status st_simt_backend_open(const st_host *host, int32_t kind, st_simt_device *device, st_backend *backend) {
    (void)device;
    return st_gpu_backend_open(host, st_backend_name(kind), KERNELS, NULL, NULL, backend);
}
#endif
