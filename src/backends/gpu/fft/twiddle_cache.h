/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* twiddle_cache.h - caches FFT twiddle tables on the device. Computing them on the host takes longer than most GPU transforms. */
#ifndef ST_GPU_TWIDDLE_CACHE_H
#define ST_GPU_TWIDDLE_CACHE_H

#include "base/memory.h"
#include "gpu/device/gpu_run.h"
#include "gpu/fft/fft_program.h"

/* Tables of one shape. */
typedef struct st_gpu_tables {
    struct st_gpu_tables *next;
    int64_t users; /* reference count, including the cache */
    st_gpu_transform_shape shape;
    uint64_t bytes;
    st_gpu_buffer *buffer;
} st_gpu_tables;

/*
 * Returns the tables for a shape, creating them if needed. Call st_gpu_tables_drop after submitting the commands that read them. The device
 * must be open. Thread-safe. Errors: ST_E_MEMORY, ST_E_UNSUPPORTED, ST_E_DEVICE.
 */
st_status st_gpu_tables_take(st_gpu_self *self, const st_gpu_limits *limits, const st_gpu_transform_shape *shape, st_gpu_tables **tables);

/* The other functions are inline, because programs and builds without FFT code call them too. */

/* Adds a reference to tables that the caller has taken. NULL is allowed. */
static inline void st_gpu_tables_hold(st_gpu_self *self, st_gpu_tables *tables) {
    if (tables == NULL) return;
    pthread_mutex_lock(&self->tables_lock);
    tables->users++;
    pthread_mutex_unlock(&self->tables_lock);
}

/* st_gpu_tables_drop, for a caller that holds the lock. */
static inline void st_gpu_tables_drop_locked(st_gpu_self *self, st_gpu_tables *tables) {
    if (--tables->users > 0) return;
    self->calls->give(self->device, tables->buffer);
    st_release(&self->host, tables, sizeof *tables);
}

/* NULL is allowed. */
static inline void st_gpu_tables_drop(st_gpu_self *self, st_gpu_tables *tables) {
    if (tables == NULL) return;
    pthread_mutex_lock(&self->tables_lock);
    st_gpu_tables_drop_locked(self, tables);
    pthread_mutex_unlock(&self->tables_lock);
}

/* Empties the cache. Call before closing the device. */
static inline void st_gpu_tables_close(st_gpu_self *self) {
    while (self->tables != NULL) {
        st_gpu_tables *tables = self->tables;
        self->tables = tables->next;
        st_gpu_tables_drop_locked(self, tables);
    }
}

#endif
