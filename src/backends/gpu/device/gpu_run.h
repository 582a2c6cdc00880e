/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_run.h - runs on a GPU, whichever it is: on host memory, and on its own. */
#ifndef ST_GPU_GPU_RUN_H
#define ST_GPU_GPU_RUN_H

#include <pthread.h>
#include <stdatomic.h>

#include "gpu/device/gpu_calls.h"
#include "spiraltorch/backend.h"

/* State that a higher layer keeps on a device. It is closed before the device. */
typedef struct st_gpu_client {
    void (*close)(struct st_gpu_client *client);
} st_gpu_client;

enum { ST_GPU_PROBES = 512, ST_PROBE_FAULT_BYTES = 96 };

/* A hash set of probe numbers plus 1. Those that find no place go to the next set. */
typedef struct st_gpu_passes {
    _Atomic uint64_t numbers[ST_GPU_PROBES];
    _Atomic(struct st_gpu_passes *) next;
} st_gpu_passes;

/* The state of a device's self-check (self_check.h). */
typedef struct st_gpu_checks {
    int is_enabled;
    int is_probe;              /* this is the state of a probe, whose shapes are not the user's */
    _Atomic int skipped_lanes; /* the probe of a lane queue could not run */
    st_gpu_passes passed;
    _Atomic int32_t failure;          /* 0 until a probe fails */
    char fault[ST_PROBE_FAULT_BYTES]; /* the kernel that failed first */
} st_gpu_checks;

/* A backend's self. */
typedef struct st_gpu_self {
    st_host host;
    const st_gpu_calls *calls;
    void *device;            /* the calls' first argument; NULL: none */
    uint64_t kernel_hash;    /* backend.h */
    _Atomic uint32_t met;    /* ST_GPU_FLAG_* that runs came back with: from then on plans are fitted so as to avoid them */
    pthread_mutex_t patches; /* held while a word of its memory is read, changed and written back */
    pthread_mutex_t tables_lock;
    struct st_gpu_tables *tables; /* of transforms: twiddle_cache.h */
    _Atomic(st_gpu_client *) tensors; /* the tensor runtime's queue; NULL until it is used */
    st_gpu_checks checks;
    /* `run` of st_backend_memory with a timer. It is a pointer, because its callers are also in builds without GPUs. */
    st_status (*run_timed)(void *self, const st_plan *plan, const st_backend_buffers *buffers, st_gpu_timer *timer, void **fence);
} st_gpu_self;

/* What one execution on host memory works in: its program, and a block that rows are packed in. */
enum { ST_GPU_PACK_BYTES = 1 << 18 };
typedef struct st_gpu_workspace {
    st_gpu_program program;
    uint64_t pack[ST_GPU_PACK_BYTES / sizeof(uint64_t)];
} st_gpu_workspace;

/* A band or a transform on checked host memory; a band, a view and a transform on the device's; and its memory for memory.h. */
st_status st_gpu_band(st_gpu_self *self, const st_band_request *request, const st_band_buffers *buffers);
st_status st_gpu_band_on(void *self, const st_band_request *request, const st_backend_band *band);
st_status st_gpu_view_on(void *self, const st_view *view, int64_t first, int64_t count, int64_t segment_length,
                         const st_backend_place *elements, const st_backend_place *segments);
st_status st_gpu_transform(st_gpu_self *self, const st_fft_request *request, const st_choice *choices, const void *input, void *output);
st_status st_gpu_transform_on(void *self, const st_fft_request *request, const st_choice *choices, const st_backend_place *input,
                              const st_backend_place *output, void **fence);
st_status st_gpu_run_timed(void *self, const st_plan *plan, const st_backend_buffers *buffers, st_gpu_timer *timer, void **fence);
extern const st_backend_memory st_gpu_memory_calls;

/* Runs a plan on checked host memory. Unless `windows` is NULL, they take the place of the plan's window (window_run.h). */
st_status st_gpu_run_with(st_gpu_self *self, const st_plan *plan, const st_gpu_windows *windows, const st_rank_buffers *buffers);

/*
 * Records a plan on checked places into commands that the caller submits, once. *recording is for st_gpu_memory_calls' wait, which
 * says ST_E_STATE as long as they were not submitted, and release.
 */
st_status st_gpu_record_on(st_gpu_self *self, const st_plan *plan, const st_backend_buffers *buffers, void *commands, void **recording);

#endif
