/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* twiddle_cache.c - an LRU cache of twiddle tables. */
#include "gpu/fft/twiddle_cache.h"

#include <string.h>

#include "base/cancellation.h"
#include "base/fail.h"
#include "base/memory.h"

enum { MOST_KEPT = 32, MOST_BYTES = 1 << 26 };

/* Evicts the least recently used tables beyond MOST_KEPT entries or MOST_BYTES. The most recent entry stays, whatever its size. */
static void trim(st_gpu_self *self) {
    uint64_t bytes = 0;
    int count = 0;
    for (st_gpu_tables **link = &self->tables; *link != NULL;) {
        st_gpu_tables *tables = *link;
        bytes += tables->bytes;
        if (++count == 1 || (count <= MOST_KEPT && bytes <= MOST_BYTES)) {
            link = &tables->next;
            continue;
        }
        *link = tables->next;
        st_gpu_tables_drop_locked(self, tables);
    }
}

/* Returns the cached tables for a shape, or NULL. A hit moves to the front of the list and gains a reference. Requires tables_lock. */
static st_gpu_tables *find_locked(st_gpu_self *self, const st_gpu_transform_shape *shape) {
    for (st_gpu_tables **link = &self->tables; *link != NULL; link = &(*link)->next) {
        st_gpu_tables *tables = *link;
        if (memcmp(&tables->shape, shape, sizeof *shape) != 0) continue;
        *link = tables->next;
        tables->next = self->tables;
        self->tables = tables;
        tables->users++;
        return tables;
    }
    return NULL;
}

static st_status fill(st_gpu_self *self, st_gpu_tables *tables) {
    void *made = st_allocate(&self->host, (size_t)tables->bytes);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for %llu bytes of a transform's tables", (unsigned long long)tables->bytes);
    st_status status = st_gpu_transform_tables(&self->host, &tables->shape, made);
    if (status == ST_OK) status = self->calls->take(self->device, ST_GPU_USE_STORAGE, tables->bytes, &tables->buffer);
    if (status == ST_OK) status = self->calls->upload(self->device, tables->buffer->handle, 0, made, tables->bytes);
    st_release(&self->host, made, (size_t)tables->bytes);
    return status;
}

/*
 * Computes tables and adds them to the cache. The lock is not held while computing, which is slow for long lines. If another thread adds
 * the same tables meanwhile, those are used instead. Cancellation is suspended, because later calls must find complete tables.
 */
static st_status make(st_gpu_self *self, const st_gpu_transform_shape *shape, uint64_t bytes, st_gpu_tables **tables) {
    st_gpu_tables *made = st_allocate_zeroed(&self->host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory to keep a transform's tables");
    made->shape = *shape;
    made->bytes = bytes;
    made->users = 1;
    const st_working_for call = st_work_for((st_working_for){NULL, 0});
    const st_status status = fill(self, made);
    st_work_for(call);
    pthread_mutex_lock(&self->tables_lock);
    *tables = status == ST_OK ? find_locked(self, shape) : NULL;
    if (status != ST_OK || *tables != NULL) {
        st_gpu_tables_drop_locked(self, made);
    } else {
        made->users++;
        made->next = self->tables;
        self->tables = *tables = made;
        trim(self);
    }
    pthread_mutex_unlock(&self->tables_lock);
    return status;
}

st_status st_gpu_tables_take(st_gpu_self *self, const st_gpu_limits *limits, const st_gpu_transform_shape *shape, st_gpu_tables **tables) {
    const uint64_t bytes = st_gpu_transform_table_bytes(shape);
    *tables = NULL;
    if (bytes > limits->binding_bytes)
        return st_fail(ST_E_UNSUPPORTED, "axes: the tables for lines of this length have %llu bytes; the device binds %llu",
                       (unsigned long long)bytes, (unsigned long long)limits->binding_bytes);
    pthread_mutex_lock(&self->tables_lock);
    *tables = find_locked(self, shape);
    pthread_mutex_unlock(&self->tables_lock);
    return *tables != NULL ? ST_OK : make(self, shape, bytes, tables);
}
