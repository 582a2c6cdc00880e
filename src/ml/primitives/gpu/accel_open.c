/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* accel_open.c - attaches an accelerator to a GPU of a context. */
#include <string.h>

#include "base/fork_detection.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "engine/context_state.h"
#include "gpu/check/self_check.h"
#include "gpu/device/device_memory.h"
#include "primitives/cursor.h"
#include "primitives/gpu/accel_queue.h"
#include "spiraltorch/plan.h"

/* Work that was never submitted is dropped. In a forked child, the lists may be inconsistent, so they are left alone. */
static void close_accelerator(st_gpu_client *client) {
    st_accelerator *device = (st_accelerator *)client;
    const st_host host = device->host;
    if (device->forks == st_forks()) {
        st_accel_clear_batch(device);
        st_accel_pool_empty(device);
        if (device->faults != NULL) device->calls->free(device->driver, device->faults);
        pthread_mutex_destroy(&device->lock);
    }
    st_release(&host, device, sizeof *device);
}

/*
 * An integrated GPU needs a fraction of a second for the base amount, and Windows resets a GPU after 2 s. Others get eight times as much,
 * unless they have fewer than four multiprocessors.
 */
static double max_work_of(const st_accelerator *device) {
    enum { MAX_FACTOR = 8, FACTOR_PER_UNIT = 2 };
    const double base = 8e9;
    const int64_t units = device->opened.limits.units;
    if (st_gpu_is_simt(device->info.caps.backend) && units > 0) return base * (double)st_least(FACTOR_PER_UNIT * units, MAX_FACTOR);
    return device->opened.is_discrete ? base * MAX_FACTOR : base;
}

st_status st_accel_create(st_context *context, int32_t position, st_gpu_self *gpu, st_accelerator **out) {
    const st_registered *registered = &context->registry.items[position];
    const uint64_t most_bound = (uint64_t)1 << 32; /* offsets in kernels have 32 bits */
    const st_fault_words no_faults = {0};
    st_accelerator *device = st_allocate_zeroed(&gpu->host, sizeof *device);
    if (device == NULL) return st_fail(ST_E_MEMORY, "no memory for the queue of device %s", registered->info.id);
    device->client.close = close_accelerator;
    device->context = context;
    device->host = gpu->host;
    device->isa = context->resources.isa;
    device->forks = st_forks();
    device->gpu = gpu;
    device->calls = gpu->calls;
    device->driver = gpu->device;
    device->info = registered->info;
    device->position = position;
    device->batch = 1;
    pthread_mutex_init(&device->lock, NULL);
    st_status status = st_gpu_open(gpu, &device->opened);
    device->binding_bytes = device->opened.limits.binding_bytes < most_bound ? device->opened.limits.binding_bytes : most_bound;
    device->binding_bytes -= device->binding_bytes % ST_VECTOR_BYTES;
    device->max_positions = INT32_MAX;
    device->max_work = max_work_of(device);
    if (status == ST_OK) status = gpu->calls->make(gpu->device, ST_BINDING_ALIGNMENT, &device->faults);
    if (status == ST_OK) status = gpu->calls->upload(gpu->device, device->faults, 0, &no_faults, sizeof no_faults);
    if (status == ST_OK) status = st_accel_self_check(device, &(st_accel_variant){.kernel = ST_ACCEL_KERNEL_MAP});
    if (status == ST_OK)
        *out = device;
    else
        close_accelerator(&device->client);
    return status;
}

static int is_gpu(const st_registered *registered) {
    return registered->backend.memory != NULL && registered->backend.memory->create == st_gpu_memory_create;
}

st_status st_accel_open_unconverted(st_context *context, const char *id, st_accelerator **device) {
    int32_t position;
    *device = NULL;
    if (context == NULL) return st_fail(ST_E_DEVICE, "device %s needs a context", id);
    st_status status = st_device_find_for_memory(context, id, &position);
    if (status != ST_OK) return status;
    const st_registered *registered = &context->registry.items[position];
    if (!is_gpu(registered)) return st_fail(ST_E_UNSUPPORTED, "device %s is not a GPU, and cannot hold tensors", registered->info.id);
    st_gpu_self *gpu = registered->backend.self;
    st_gpu_client *existing = atomic_load(&gpu->tensors);
    if (existing == NULL) {
        status = st_accel_create(context, position, gpu, device);
        if (*device == NULL) return status;
        if (atomic_compare_exchange_strong(&gpu->tensors, &existing, &(*device)->client)) return ST_OK;
        close_accelerator(&(*device)->client); /* another thread was first */
    }
    *device = (st_accelerator *)existing;
    return ST_OK;
}

st_status st_accel_open(st_context *context, const char *id, st_accelerator **device) {
    const st_status status = st_accel_open_unconverted(context, id, device);
    if (*device != NULL) (*device)->convert = st_convert;
    return status;
}

st_context *st_accel_planning_context(const st_accelerator *device) {
    st_context *other = atomic_load(&device->context->tensor_planner);
    if (other == NULL || st_gpus_discover(other) != ST_OK || device->position >= other->registry.count) return device->context;
    const st_device_info *info = &other->registry.items[device->position].info;
    return info->available && strcmp(info->id, device->info.id) == 0 ? other : device->context;
}

void st_context_plan_matmul_with(st_context *context, st_context *planner) {
    ST_PLAIN_FLOATS;
    if (context == NULL) return;
    atomic_store(&context->tensor_planner, planner);
    for (int32_t i = 0; i < st_discovered_device_count(context); i++) {
        if (!is_gpu(&context->registry.items[i])) continue;
        st_gpu_self *gpu = context->registry.items[i].backend.self;
        st_accelerator *device = (st_accelerator *)atomic_load(&gpu->tensors);
        if (device == NULL || device->forks != st_forks()) continue;
        pthread_mutex_lock(&device->lock); /* waits for an operation that is planning with the previous one */
        pthread_mutex_unlock(&device->lock);
    }
}

const st_device_info *st_accel_info(const st_accelerator *device) { return &device->info; }

void st_accel_count(st_accelerator *device, st_accel_counts *counts) {
    const int is_own = device->forks == st_forks();
    if (is_own) pthread_mutex_lock(&device->lock);
    *counts = device->counts;
    if (is_own) pthread_mutex_unlock(&device->lock);
}
