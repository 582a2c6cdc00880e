/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* own_kernel.h - queues a test's own WGSL, whose bindings are a uniform block and one array. */
#ifndef ST_TEST_OWN_KERNEL_H
#define ST_TEST_OWN_KERNEL_H

#include "primitives/gpu/accel_queue.h"

static const char *own_wgsl;

static inline void put_own_wgsl(st_gpu_text *text) {
    text->signature = (st_gpu_signature){.count = 2, .written = 2};
    st_gpu_put(text, own_wgsl);
}

/* A process can run one such text. */
static inline st_status enqueue_own_kernel(st_accelerator *device, const char *wgsl, uint32_t groups, uint32_t threads,
                                           st_accel_buffer *buffer, uint64_t bytes) {
    static const st_gpu_kernel kernel = {.name = "test", .write = put_own_wgsl};
    st_gpu_compiled *compiled;
    own_wgsl = wgsl;
    st_status status = st_gpu_kernel_take(device->calls->kernels(device->driver),
                                          &(st_gpu_variant){.kernel = &kernel, .workgroup = threads}, true, &compiled);
    if (status == ST_OK) status = st_accel_lock(device);
    if (status != ST_OK) return status;
    const st_launch launch = {.kernel = compiled, .groups = {groups, 1}, .spans = {{buffer->handle, 0, bytes}}};
    const st_accel_uses uses = {.count = 1, .written = 1, .buffers = {buffer}};
    return st_accel_unlock(device, st_accel_enqueue(device, &launch, &(st_accel_parameters){}, 1, &uses));
}

#endif
