/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* simt_kernels.h - a per-device LRU cache of loaded kernels. */
#ifndef ST_BACKENDS_SIMT_NATIVE_SIMT_KERNELS_H
#define ST_BACKENDS_SIMT_NATIVE_SIMT_KERNELS_H

#include "simt/native/simt_device.h"

/* The cache exceeds this size only while all its kernels are in use. */
enum { ST_SIMT_MOST_KERNELS = 512 };

struct st_simt_kernel {
    st_simt_kernel *next;
    st_gpu_variant variant;
    void *module, *function; /* the driver's handles; NULL while the kernel is being compiled */
    int32_t users;
    uint64_t asked; /* time of last use */
};

/*
 * Returns a variant's kernel on an open device, compiling it unless it is in the memory or disk cache. Concurrent requests compile it once.
 * It stays loaded until st_simt_kernel_give. Errors: ST_E_UNSUPPORTED if the compiler or driver rejects it (the message has the first line
 * of the log), ST_E_MEMORY, ST_E_DEVICE.
 */
st_status st_simt_kernel_take(st_simt_device *device, const st_gpu_variant *variant, st_simt_kernel **kernel);
void st_simt_kernel_give(st_simt_device *device, st_simt_kernel *kernel);

/* Launches a step on a stream, with bindings as for `record` in gpu_calls.h. Requires a visit. Returns the driver's error. */
int st_simt_launch(const st_simt_device *device, const st_simt_kernel *kernel, const st_gpu_step *step, const st_gpu_bindings *bindings,
                   void *stream);

/* Frees the cache. If `unload` is set, also unloads the modules. */
void st_simt_kernels_close(st_simt_device *device, int unload);

#endif
