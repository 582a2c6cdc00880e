/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* buffer_pool.h - caches device buffers for reuse, because allocating one often takes longer than a kernel. */
#ifndef ST_GPU_BUFFER_POOL_H
#define ST_GPU_BUFFER_POOL_H

#include <pthread.h>

#include "base/poison.h"
#include "gpu/device/gpu_calls.h"
#include "spiraltorch/host.h"

/* A device's buffer allocator. All functions must be thread-safe, and `free` must accept a buffer that commands still use. */
typedef struct st_gpu_maker {
    st_status (*make)(void *device, int32_t use, uint64_t bytes, void **handle);
    void (*free)(void *device, int32_t use, void *handle);
    st_upload_function *upload;
} st_gpu_maker;

typedef struct st_gpu_pool {
    st_host host;
    const st_gpu_maker *maker;
    void *device;
    pthread_mutex_t shelves;
    st_gpu_buffer *idle[ST_GPU_USES]; /* most recently returned first */
    uint64_t idle_bytes[ST_GPU_USES];
} st_gpu_pool;

/* Initializes an empty pool. Call st_gpu_pool_close exactly once to free it. */
void st_gpu_pool_open(const st_host *host, const st_gpu_maker *maker, void *device, st_gpu_pool *pool);

/*
 * Takes a buffer of at least `bytes`, allocating one if needed. `most` is the device's buffer size limit. If memory runs out, the idle
 * buffers are freed and the allocation is retried. A storage buffer is overwritten if st_is_poisoning().
 */
st_status st_gpu_pool_take(st_gpu_pool *pool, int32_t use, uint64_t bytes, uint64_t most, st_gpu_buffer **buffer);

/* Returns a buffer to the pool. Beyond 512 MiB of idle buffers per use, the oldest are freed. NULL is allowed. */
void st_gpu_pool_give(st_gpu_pool *pool, st_gpu_buffer *buffer);

/*
 * Empties another pool of the same GPU, whose work must have finished. Afterward, `pool` has at least as many idle buffers of each size as
 * that had, and the others are freed.
 */
void st_gpu_pool_merge(st_gpu_pool *pool, st_gpu_pool *other);

/* Frees every idle buffer in the pool. */
void st_gpu_pool_free_idle(st_gpu_pool *pool);

/* Frees a buffer without locking. For a forked child, where the lock may never be released. */
void st_gpu_pool_dispose(st_gpu_pool *pool, st_gpu_buffer *buffer);

/* Frees the idle buffers. Does nothing in a forked child if the lock was held at the fork, because the lists may be inconsistent. */
void st_gpu_pool_close(st_gpu_pool *pool);

#endif
