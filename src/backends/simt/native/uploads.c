/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * uploads.c - host-to-device copies. A driver may read pageable memory after its call returns, so small uploads go through a pinned staging
 * block that is not reused until it has been read. Large uploads are read in place and waited for.
 *
 * Staging blocks in flight form a FIFO list. Each stores the first ticket issued after its copy.
 */
#include "simt/native/uploads.h"

#include <math.h>
#include <string.h>

#include "gpu/device/gpu_run.h"

/* More would only make the host run ahead of the bus. */
static const uint64_t MOST_SENT = (uint64_t)16 << 20;

/* The first block of the list, taken out of it, if its copy is done; or, at the end, whether it is or not. */
static st_gpu_buffer *take_back(st_simt_device *device, int at_end) {
    const uint64_t completed = at_end ? UINT64_MAX : atomic_load(&device->completed);
    pthread_mutex_lock(&device->calls);
    st_gpu_buffer *first = device->sent_first;
    if (first != NULL && atomic_load(&first->mapping) > completed) first = NULL;
    if (first != NULL) {
        device->sent_first = first->next;
        device->sent_bytes -= first->bytes;
    }
    pthread_mutex_unlock(&device->calls);
    return first;
}

static void lend(st_simt_device *device, st_gpu_buffer *block) {
    block->next = NULL;
    pthread_mutex_lock(&device->calls);
    atomic_store(&block->mapping, device->submitted + 1);
    if (device->sent_first == NULL)
        device->sent_first = block;
    else
        device->sent_last->next = block;
    device->sent_last = block;
    device->sent_bytes += block->bytes;
    pthread_mutex_unlock(&device->calls);
}

/* Gives back the blocks that were read, and waits for some where too many were not. */
static st_status make_room(st_simt_device *device) {
    for (;;) {
        st_gpu_buffer *block;
        st_gpu_ticket marked;
        int done;
        while ((block = take_back(device, 0)) != NULL) st_gpu_pool_give(&device->pool, block);
        pthread_mutex_lock(&device->calls);
        const st_gpu_ticket ticket = device->sent_bytes > MOST_SENT ? atomic_load(&device->sent_first->mapping) : 0;
        const int is_marked = ticket <= device->submitted;
        pthread_mutex_unlock(&device->calls);
        if (ticket == 0) return ST_OK;
        st_status status = is_marked ? ST_OK : st_simt_mark(device, &marked, "upload");
        if (status == ST_OK) status = st_simt_wait(device, ticket, INFINITY, &done);
        if (status != ST_OK) return status;
    }
}

void st_simt_uploads_close(st_simt_device *device) {
    st_gpu_buffer *block;
    while ((block = take_back(device, 1)) != NULL) st_gpu_pool_dispose(&device->pool, block);
}

static st_status send(st_simt_device *device, uint64_t address, const void *memory, uint64_t bytes) {
    st_simt_visit visit;
    int error = st_simt_enter(device, &visit);
    if (error == ST_CUDA_SUCCESS) {
        error = device->library->cuda.copy_up(address, memory, bytes, device->stream);
        st_simt_leave(device, &visit);
    }
    return st_simt_answer(device, error, "upload");
}

static st_status send_small(st_simt_device *device, uint64_t address, const void *memory, uint64_t bytes) {
    st_gpu_buffer *block;
    st_status status = make_room(device);
    if (status == ST_OK) status = st_gpu_pool_take(&device->pool, ST_GPU_USE_READBACK, bytes, device->opened.buffer_bytes, &block);
    if (status != ST_OK) return status;
    memcpy(block->handle, memory, (size_t)bytes);
    status = send(device, address, block->handle, bytes);
    lend(device, block);
    return status;
}

st_status st_simt_begin_upload(st_simt_device *device, uint64_t address, const void *memory, uint64_t bytes) {
    const st_status status = st_simt_device_check(device);
    if (status != ST_OK) return status;
    return bytes <= ST_GPU_PACK_BYTES ? send_small(device, address, memory, bytes) : send(device, address, memory, bytes);
}

void st_simt_finish_quietly(st_simt_device *device) {
    st_simt_visit visit;
    if (device->stream == NULL || st_simt_is_left_behind(device)) return;
    /* Memory that is not the driver's any more would be read or written: that is worth a second try. */
    for (int tries = 0, error = ST_CUDA_NOT_READY; tries < 2 && error != ST_CUDA_SUCCESS; tries++) {
        error = st_simt_enter(device, &visit);
        if (error != ST_CUDA_SUCCESS) continue;
        error = device->library->cuda.stream_finish(device->stream);
        st_simt_leave(device, &visit);
    }
}

/* Waits for a copy that was begun, or that failed. */
static st_status finish_all(st_simt_device *device, st_status status, const char *what) {
    st_gpu_ticket ticket;
    int done;
    if (status == ST_OK) status = st_simt_mark(device, &ticket, what);
    if (status == ST_OK) status = st_simt_wait(device, ticket, INFINITY, &done);
    if (status != ST_OK) st_simt_finish_quietly(device);
    return status;
}

st_status st_simt_upload(st_simt_device *device, uint64_t address, const void *memory, uint64_t bytes) {
    const st_status status = st_simt_begin_upload(device, address, memory, bytes);
    return bytes <= ST_GPU_PACK_BYTES ? status : finish_all(device, status, "upload");
}

st_status st_simt_download(st_simt_device *device, uint64_t address, void *memory, uint64_t bytes) {
    st_simt_visit visit;
    const st_status status = st_simt_device_check(device);
    if (status != ST_OK) return status;
    int error = st_simt_enter(device, &visit);
    if (error == ST_CUDA_SUCCESS) {
        error = device->library->cuda.copy_down(memory, address, bytes, device->stream);
        st_simt_leave(device, &visit);
    }
    return finish_all(device, st_simt_answer(device, error, "download"), "download");
}
