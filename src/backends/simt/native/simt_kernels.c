/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* simt_kernels.c - caches and launches loaded kernels. */
#include "simt/native/simt_kernels.h"

#include <stdint.h>
#include <string.h>

#include "base/fail.h"
#include "base/fnv.h"
#include "base/memory.h"
#include "gpu/filter_paths.h"
#include "gpu/kernel_dump.h"
#include "simt/native/compile.h"
#include "simt/native/in_flight.h"

static uint32_t bucket_of(const st_gpu_variant *variant) { return st_fnv32(variant, sizeof *variant) % ST_SIMT_BUCKETS; }

static void unload(st_simt_device *device, st_simt_kernel *kernel) {
    if (kernel->module != NULL) device->library->cuda.module_unload(kernel->module);
    st_release(&device->host, kernel, sizeof *kernel);
}

void st_simt_kernels_close(st_simt_device *device, int with_driver) {
    for (int i = 0; i < ST_SIMT_BUCKETS; i++)
        while (device->kernels[i] != NULL) {
            st_simt_kernel *kernel = device->kernels[i];
            device->kernels[i] = kernel->next;
            if (!with_driver) kernel->module = NULL;
            unload(device, kernel);
        }
    device->kernel_count = 0;
}

/*
 * If the cache is full, unlinks and returns its least recently used kernel that has no users. Otherwise, or if all kernels are in use,
 * returns NULL. Requires the lock device->loading.
 */
static st_simt_kernel *evict(st_simt_device *device) {
    st_simt_kernel **oldest = NULL;
    if (device->kernel_count < ST_SIMT_MOST_KERNELS) return NULL;

    for (int i = 0; i < ST_SIMT_BUCKETS; i++)
        for (st_simt_kernel **at = &device->kernels[i]; *at != NULL; at = &(*at)->next)
            if ((*at)->users == 0 && (oldest == NULL || (*at)->asked < (*oldest)->asked)) oldest = at;
    if (oldest == NULL) return NULL;

    st_simt_kernel *kernel = *oldest;
    *oldest = kernel->next;
    device->kernel_count--;
    return kernel;
}

/* Unloads an evicted kernel. It may still be running, so this first waits for all streams, except callers' on HIP. */
static void unload_later(st_simt_device *device, st_simt_kernel *kernel) {
    st_simt_visit visit;
    if (kernel == NULL) return;

    if (st_simt_enter(device, &visit) != ST_CUDA_SUCCESS) {
        st_release(&device->host, kernel, sizeof *kernel); /* its module goes with the context */
        return;
    }

    device->library->cuda.stream_finish(device->stream);
    if (device->background != NULL) device->library->cuda.stream_finish(device->background->stream);
    st_simt_finish_callers(device);

    unload(device, kernel);
    st_simt_leave(device, &visit);
}

/* Unlinks a kernel that failed to compile. Requires the lock device->loading. */
static void remove_failed(st_simt_device *device, uint32_t bucket, st_simt_kernel *kernel) {
    st_simt_kernel **at = &device->kernels[bucket];
    while (*at != kernel) at = &(*at)->next;
    *at = kernel->next;
    device->kernel_count--;
}

/* Adds a kernel to the cache and compiles it. Requires the lock device->loading, which it releases during the compilation. */
static st_status add(st_simt_device *device, uint32_t bucket, const st_gpu_variant *variant, st_simt_kernel **out) {
    st_simt_kernel *kernel = st_allocate_zeroed(&device->host, sizeof *kernel);
    if (kernel == NULL) return st_fail(ST_E_MEMORY, "no memory to keep track of a kernel");

    /* Insert the entry before compiling, so that other threads wait for it instead of compiling the same variant. */
    kernel->variant = *variant;
    kernel->users = 1;
    kernel->next = device->kernels[bucket];
    device->kernels[bucket] = kernel;
    device->kernel_count++;
    st_simt_kernel *old = evict(device);

    pthread_mutex_unlock(&device->loading);
    unload_later(device, old);
    void *module = NULL;
    void *function = NULL;
    const st_status status = st_simt_compile(device, variant, &module, &function);

    pthread_mutex_lock(&device->loading);
    kernel->module = module;
    kernel->function = function;
    if (status == ST_OK)
        *out = kernel;
    else
        remove_failed(device, bucket, kernel);
    pthread_cond_broadcast(&device->loaded);
    if (status != ST_OK) st_release(&device->host, kernel, sizeof *kernel);
    return status;
}

st_status st_simt_kernel_take(st_simt_device *device, const st_gpu_variant *variant, st_simt_kernel **out) {
    const uint32_t bucket = bucket_of(variant);
    st_status status = ST_OK;
    *out = NULL;

    pthread_mutex_lock(&device->loading);
    while (*out == NULL && status == ST_OK) {
        st_simt_kernel *kernel = device->kernels[bucket];
        while (kernel != NULL && memcmp(&kernel->variant, variant, sizeof *variant) != 0) kernel = kernel->next;
        if (kernel == NULL) {
            status = add(device, bucket, variant, out);
        } else if (kernel->function == NULL) {
            /* Another thread is compiling it. That may fail and remove the entry, so search again after the wait. */
            pthread_cond_wait(&device->loaded, &device->loading);
        } else {
            kernel->users++;
            *out = kernel;
        }
    }

    if (*out != NULL) (*out)->asked = ++device->clock;
    pthread_mutex_unlock(&device->loading);
    return status;
}

void st_simt_kernel_give(st_simt_device *device, st_simt_kernel *kernel) {
    if (kernel == NULL) return;
    pthread_mutex_lock(&device->loading);
    kernel->users--;
    pthread_mutex_unlock(&device->loading);
}

int st_simt_launch(const st_simt_device *device, const st_simt_kernel *kernel, const st_gpu_step *step, const st_gpu_bindings *bindings,
                   void *stream) {
    uint64_t addresses[ST_GPU_BINDINGS];
    void *arguments[ST_GPU_BINDINGS];
    st_gpu_numbers numbers = step->numbers;

    st_gpu_note_filter_path(&step->variant);
    st_dump_step(step);

    /* The step's parameters are passed by value, and every other binding as a device address, which is 0 if it is unused. */
    for (int i = 0; i < ST_GPU_BINDINGS; i++) {
        const st_gpu_slice *slice = st_gpu_slice_of(step, i);
        const st_gpu_span *span = &bindings->span[i];
        const int bound = span->buffer != NULL && (slice == NULL || slice->bytes > 0);
        addresses[i] = bound ? (uint64_t)(uintptr_t)span->buffer + span->offset + (slice == NULL ? 0 : slice->offset) : 0;
        arguments[i] = i == ST_GPU_NUMBERS ? (void *)&numbers : &addresses[i];
    }

    return device->library->cuda.launch(kernel->function, step->groups[0], step->groups[1], 1, step->variant.workgroup, 1, 1, 0, stream,
                                        arguments, NULL);
}
