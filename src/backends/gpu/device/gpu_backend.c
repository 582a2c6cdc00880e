/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_backend.c - the backend interface for GPUs. */
#include "gpu/device/gpu_backend.h"

#include "base/fail.h"
#include "base/memory.h"
#include "device/registry.h"
#include "gpu/check/self_check.h"
#include "gpu/fft/twiddle_cache.h"
#include "gpu_plan/planner.h"
#include "rank/tracing.h"

static uint64_t gpu_kernel_hash(void *self) { return ((const st_gpu_self *)self)->kernel_hash; }

static uint64_t gpu_workspace(void *self, const st_plan *plan, const st_backend_services *services) {
    (void)self;
    (void)plan;
    (void)services;
    return sizeof(st_gpu_workspace);
}

#ifdef ST_BROWSER /* in a browser, this code only makes plans; JavaScript owns the device and runs them */

static void close_device(const st_gpu_self *gpu) { (void)gpu; }

#else

static st_status gpu_device(void *self, st_device_info *info) {
    const st_gpu_self *gpu = self;
    gpu->calls->info(gpu->device, info);
    return ST_OK;
}

static st_status gpu_run(void *self, const st_plan *plan, const st_rank_buffers *buffers, const st_backend_services *services) {
    (void)services;
    if (st_current_trace() != NULL) {
        st_rank_request gathered = plan->request; /* as the rows are on the device */
        gathered.col_stride = 1;
        st_gpu_describe(&gathered, &plan->choice, &plan->caps, st_current_trace()->kernel);
    }
    return st_gpu_run_with(self, plan, NULL, buffers);
}

static st_status gpu_band(void *self, const st_band_request *request, const st_band_buffers *buffers, const st_backend_services *services) {
    (void)services;
    return st_gpu_band(self, request, buffers);
}

static void close_device(st_gpu_self *gpu) {
    if (gpu->device == NULL) return;

    st_gpu_client *tensors = atomic_load(&gpu->tensors);
    if (tensors != NULL) tensors->close(tensors);
    st_gpu_tables_close(gpu);
    st_gpu_forget_passes(gpu);
    gpu->calls->close(gpu->device);
}

#endif

static void gpu_close(void *self) {
    st_gpu_self *gpu = self;
    const st_host host = gpu->host;
    close_device(gpu);

    pthread_mutex_destroy(&gpu->tables_lock);
    pthread_mutex_destroy(&gpu->patches);
    st_release(&host, gpu, sizeof *gpu);
}

st_status st_gpu_backend_open(const st_host *host, const char *name, uint64_t kernel_hash, const st_gpu_calls *calls, void *device,
                              st_backend *backend) {
    st_gpu_self *self = st_allocate_zeroed(host, sizeof *self);
    if (self == NULL) return st_fail(ST_E_MEMORY, "no memory for the %s backend", name);

    self->host = *host;
    self->calls = calls;
    self->device = device;
    self->kernel_hash = kernel_hash;
    pthread_mutex_init(&self->patches, NULL);
    pthread_mutex_init(&self->tables_lock, NULL);

    *backend = st_absent_gpu_backend(name);
    backend->self = self;
    backend->kernel_hash = gpu_kernel_hash;
    backend->workspace = gpu_workspace;
    backend->close = gpu_close;

#ifndef ST_BROWSER
    /* Without a device, the backend can only plan, and keeps the other functions of st_absent_gpu_backend. */
    if (device != NULL) {
        backend->device = gpu_device;
        backend->run = gpu_run;
        backend->band = gpu_band;
        backend->memory = &st_gpu_memory_calls;
        self->run_timed = st_gpu_run_timed;
    }
#endif

    return ST_OK;
}
