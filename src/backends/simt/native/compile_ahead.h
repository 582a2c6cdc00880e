/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * compile_ahead.h - a thread that compiles the kernels that a service will probably need next, into the disk cache. It starts at a device's
 * second stall, so that a script with one call has none, and ends when it has nothing to do. It never calls the driver.
 */
#ifndef ST_BACKENDS_SIMT_NATIVE_COMPILE_AHEAD_H
#define ST_BACKENDS_SIMT_NATIVE_COMPILE_AHEAD_H

#include <pthread.h>

#include "gpu/select/kernel_family.h"

enum { ST_SIMT_PENDING_FAMILIES = 8 };

/* A part of st_simt_device. It starts zeroed, but for its lock. */
typedef struct st_simt_ahead {
    pthread_mutex_t lock;
    bool has_stalled, has_thread, is_running;
    void *thread;
    atomic_bool is_canceled; /* for good */
    int32_t count;
    st_gpu_family pending[ST_SIMT_PENDING_FAMILIES]; /* beyond these, a family waits for its next stall */
} st_simt_ahead;

/* Implements `compile_ahead` of gpu_calls.h. `device` is an st_simt_device. */
void st_simt_compile_ahead(void *device, const st_gpu_family *family);

/* Cancels the thread, waits for it, and frees the lock. In a forked child, it only frees memory. */
void st_simt_ahead_close(st_simt_ahead *ahead, const st_host *host, bool is_forked);

#endif
