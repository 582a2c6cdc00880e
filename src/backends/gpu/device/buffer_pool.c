/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* buffer_pool.c - free lists of device buffers, one per use. */
#include "gpu/device/buffer_pool.h"

#include <string.h>

#include "base/fail.h"
#include "base/memory.h"

static const uint64_t MOST_IDLE = (uint64_t)512 << 20;

enum { LEAST_BYTES = 256 };

void st_gpu_pool_open(const st_host *host, const st_gpu_maker *maker, void *device, st_gpu_pool *pool) {
    *pool = (st_gpu_pool){.host = *host, .maker = maker, .device = device};
    pthread_mutex_init(&pool->shelves, NULL);
}

/*
 * Rounds a size up to 1, 1.25, 1.5 or 1.75 times a power of two, and to at least LEAST_BYTES, so that requests of similar sizes can reuse
 * the same buffers. Returns the size unchanged if the rounded one would exceed `most`.
 */
static uint64_t rounded(uint64_t bytes, uint64_t most) {
    uint64_t power = LEAST_BYTES;
    while (power <= bytes / 2) power *= 2;
    const uint64_t step = power / 4, size = bytes <= LEAST_BYTES ? LEAST_BYTES : (bytes + step - 1) / step * step;
    return size <= most ? size : bytes;
}

void st_gpu_pool_dispose(st_gpu_pool *pool, st_gpu_buffer *buffer) {
    pool->maker->free(pool->device, buffer->use, buffer->handle);
    st_release(&pool->host, buffer, sizeof *buffer);
}

static void dispose_all(st_gpu_pool *pool, st_gpu_buffer *list) {
    while (list != NULL) {
        st_gpu_buffer *next = list->next;
        st_gpu_pool_dispose(pool, list);
        list = next;
    }
}

static void take_all_idle(st_gpu_pool *pool, st_gpu_buffer *lists[ST_GPU_USES]) {
    pthread_mutex_lock(&pool->shelves);
    memcpy(lists, pool->idle, sizeof pool->idle);
    memset(pool->idle, 0, sizeof pool->idle);
    memset(pool->idle_bytes, 0, sizeof pool->idle_bytes);
    pthread_mutex_unlock(&pool->shelves);
}

void st_gpu_pool_free_idle(st_gpu_pool *pool) {
    st_gpu_buffer *lists[ST_GPU_USES];
    take_all_idle(pool, lists);
    for (int use = 0; use < ST_GPU_USES; use++) dispose_all(pool, lists[use]);
}

void st_gpu_pool_close(st_gpu_pool *pool) {
    if (pthread_mutex_trylock(&pool->shelves) != 0) return;
    pthread_mutex_unlock(&pool->shelves);
    st_gpu_pool_free_idle(pool);
    pthread_mutex_destroy(&pool->shelves);
}

/* Removes and returns the smallest idle buffer whose size is between `bytes` and about twice that. Returns NULL if there is none. */
static st_gpu_buffer *find_idle(st_gpu_pool *pool, int32_t use, uint64_t bytes) {
    st_gpu_buffer **best = NULL, *found = NULL;
    pthread_mutex_lock(&pool->shelves);
    for (st_gpu_buffer **at = &pool->idle[use]; *at != NULL; at = &(*at)->next)
        if ((*at)->bytes >= bytes && (*at)->bytes / 2 <= bytes && (best == NULL || (*at)->bytes < (*best)->bytes)) best = at;
    if (best != NULL) {
        found = *best;
        *best = found->next;
        pool->idle_bytes[use] -= found->bytes;
    }
    pthread_mutex_unlock(&pool->shelves);
    return found;
}

static st_status reuse_or_allocate(st_gpu_pool *pool, int32_t use, uint64_t size, st_gpu_buffer **out) {
    *out = find_idle(pool, use, size);
    if (*out != NULL) return ST_OK;
    st_gpu_buffer *made = st_allocate_zeroed(&pool->host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory to keep track of a buffer");
    made->bytes = size;
    made->use = use;
    st_status status = pool->maker->make(pool->device, use, size, &made->handle);
    if (status == ST_E_MEMORY) {
        st_gpu_pool_free_idle(pool);
        status = pool->maker->make(pool->device, use, size, &made->handle);
    }
    if (status == ST_OK)
        *out = made;
    else
        st_release(&pool->host, made, sizeof *made);
    return status;
}

st_status st_gpu_pool_take(st_gpu_pool *pool, int32_t use, uint64_t bytes, uint64_t most, st_gpu_buffer **out) {
    st_status status = reuse_or_allocate(pool, use, rounded(bytes, most), out);
    if (*out == NULL || use != ST_GPU_USE_STORAGE || !st_is_poisoning()) return status;
    status = st_poison_buffer(&pool->host, pool->maker->upload, pool->device, (*out)->handle, bytes, ST_POISON_SCRATCH_WORD);
    if (status != ST_OK) {
        st_gpu_pool_give(pool, *out);
        *out = NULL;
    }
    return status;
}

void st_gpu_pool_give(st_gpu_pool *pool, st_gpu_buffer *buffer) {
    st_gpu_buffer *evicted = NULL;
    if (buffer == NULL) return;
    pthread_mutex_lock(&pool->shelves);
    buffer->next = pool->idle[buffer->use];
    pool->idle[buffer->use] = buffer;
    pool->idle_bytes[buffer->use] += buffer->bytes;
    /* Above the limit, free the buffers that have been idle the longest. They are at the end of the list. */
    if (pool->idle_bytes[buffer->use] > MOST_IDLE) {
        uint64_t kept = 0;
        st_gpu_buffer **at = &pool->idle[buffer->use];
        while (*at != NULL && kept + (*at)->bytes <= MOST_IDLE) {
            kept += (*at)->bytes;
            at = &(*at)->next;
        }
        evicted = *at;
        *at = NULL;
        pool->idle_bytes[buffer->use] = kept;
    }
    pthread_mutex_unlock(&pool->shelves);
    dispose_all(pool, evicted);
}

static int count_of_size(const st_gpu_buffer *list, uint64_t bytes) {
    int count = 0;
    for (; list != NULL; list = list->next) count += list->bytes == bytes;
    return count;
}

/* Moves as many buffers of each size from `list` to *surplus as `idle` has. */
static void take_surplus(const st_gpu_buffer *idle, st_gpu_buffer **list, st_gpu_buffer **surplus) {
    while (*list != NULL) {
        st_gpu_buffer *buffer = *list;
        if (count_of_size(idle, buffer->bytes) <= count_of_size(*surplus, buffer->bytes)) {
            list = &buffer->next;
            continue;
        }
        *list = buffer->next;
        buffer->next = *surplus;
        *surplus = buffer;
    }
}

void st_gpu_pool_merge(st_gpu_pool *pool, st_gpu_pool *other) {
    st_gpu_buffer *lists[ST_GPU_USES];
    take_all_idle(other, lists);
    for (int use = 0; use < ST_GPU_USES; use++) {
        st_gpu_buffer *surplus = NULL;
        pthread_mutex_lock(&pool->shelves);
        take_surplus(pool->idle[use], &lists[use], &surplus);
        pthread_mutex_unlock(&pool->shelves);
        dispose_all(other, surplus);
        for (st_gpu_buffer *buffer = lists[use], *next; buffer != NULL; buffer = next) {
            next = buffer->next;
            st_gpu_pool_give(pool, buffer);
        }
    }
}
