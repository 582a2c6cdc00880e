/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* buffers.c - the pool of a device's buffers, and copies between them and host memory. */
#include "wgpu/native/buffers.h"

#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "wgpu/native/device_state.h"
#include "wgpu/wgpu_backend.h"

/*
 * Of a copy: what wgpu-native holds of it in host memory. The pieces that are in flight must fit into one block of wgpu's allocator, which
 * keeps that block. Larger ones get new memory each time, and its page faults cost more than the copy (gfx-rs/wgpu#9123).
 */
static const uint64_t PIECE = (uint64_t)16 << 20;

st_status st_wgpu_buffer_make(st_wgpu_device *device, WGPUBufferUsage usage, uint64_t bytes, WGPUBuffer *buffer) {
    const st_wgpu_opened *opened = &device->opened;
    *buffer = NULL;
    if (bytes > opened->buffer_bytes)
        return st_fail(ST_E_CAPACITY, "a buffer of %llu bytes: device %s has none larger than %llu", (unsigned long long)bytes,
                       device->info.id, (unsigned long long)opened->buffer_bytes);
    st_status status = st_wgpu_device_check(device);
    if (status != ST_OK) return status;
    const WGPUBufferDescriptor descriptor = {.usage = usage, .size = bytes};
    st_wgpu_scope_enter(device);
    *buffer = opened->call->DeviceCreateBuffer(opened->device, &descriptor);
    status = st_wgpu_scope_leave(device, "a buffer");
    if (status != ST_OK && *buffer != NULL) {
        opened->call->BufferRelease(*buffer);
        *buffer = NULL;
    }
    return status;
}

void st_wgpu_buffer_free(st_wgpu_device *device, WGPUBuffer buffer) {
    if (buffer != NULL && !st_wgpu_is_left_behind(device->connection)) device->opened.call->BufferRelease(buffer);
}

/* ---- the pool ------------------------------------------------------------------------------------------------------ */

static st_status make(void *device, int32_t use, uint64_t bytes, void **handle) {
    static const WGPUBufferUsage usages[ST_GPU_USES] = {
        [ST_GPU_USE_STORAGE] = WGPUBufferUsage_Storage | WGPUBufferUsage_CopySrc | WGPUBufferUsage_CopyDst,
        [ST_GPU_USE_UNIFORM] = WGPUBufferUsage_Uniform | WGPUBufferUsage_CopyDst,
        [ST_GPU_USE_READBACK] = WGPUBufferUsage_MapRead | WGPUBufferUsage_CopyDst};
    WGPUBuffer buffer;
    const st_status status = st_wgpu_buffer_make(device, usages[use], bytes, &buffer);
    *handle = buffer;
    return status;
}

static void free_made(void *device, int32_t use, void *handle) {
    (void)use;
    st_wgpu_buffer_free(device, handle);
}

const st_gpu_maker st_wgpu_maker = {make, free_made, st_wgpu_upload};

st_status st_wgpu_buffer_take(st_wgpu_device *device, int32_t use, uint64_t bytes, st_gpu_buffer **buffer) {
    return st_gpu_pool_take(&device->pool, use, bytes, device->opened.buffer_bytes, buffer);
}

void st_wgpu_buffer_give(st_wgpu_device *device, st_gpu_buffer *buffer) {
    if (buffer != NULL && st_wgpu_is_left_behind(device->connection))
        st_gpu_pool_dispose(&device->pool, buffer);
    else
        st_gpu_pool_give(&device->pool, buffer);
}

/* ---- copies -------------------------------------------------------------------------------------------------------- */

static const uint64_t LARGE_UPLOAD = (uint64_t)1 << 20, SPARE_STAGING = (uint64_t)64 << 10;

/* Under the lock of calls. Makes a buffer in the memory where wgpu stages uploads. Free it even on failure. */
static st_status make_staging(st_wgpu_device *device, uint64_t bytes, WGPUBuffer *buffer) {
    const WGPUBufferDescriptor descriptor = {.usage = WGPUBufferUsage_MapWrite | WGPUBufferUsage_CopySrc, .size = bytes};
    st_wgpu_scope_begin(device);
    *buffer = device->opened.call->DeviceCreateBuffer(device->opened.device, &descriptor);
    return st_wgpu_scope_end(device, "upload");
}

/*
 * wgpu loses the device if its staging buffer does not fit, but a failed buffer of ours is harmless. So a large upload is tried with one of
 * ours first, under the same lock. A discrete GPU needs no trial, because it can stage in the host's memory.
 * *full: PIECE bytes went up since st_wgpu_upload last waited.
 */
static st_status write_piece(st_wgpu_device *device, WGPUBuffer buffer, uint64_t offset, const void *memory, uint64_t bytes, int *full) {
    WGPUBuffer spare = NULL, trial = NULL;
    st_status status = st_wgpu_device_check(device);
    if (status != ST_OK) return status;
    pthread_mutex_lock(&device->calls);
    if (bytes >= LARGE_UPLOAD && !device->is_discrete) {
        /* The spare buffer keeps room for the small uploads of the next submission: its parameters and its serial number. */
        status = make_staging(device, SPARE_STAGING, &spare);
        if (status == ST_OK) status = make_staging(device, bytes, &trial);
        st_wgpu_buffer_free(device, trial);
    }
    if (status == ST_OK) {
        st_wgpu_scope_begin(device);
        device->opened.call->QueueWriteBuffer(device->opened.queue, buffer, offset, memory, bytes);
        device->has_uploads = 1;
        device->uploaded += bytes;
        *full = device->uploaded >= PIECE;
        if (*full) device->uploaded = 0;
        status = st_wgpu_scope_end(device, "upload");
    }
    st_wgpu_buffer_free(device, spare);
    pthread_mutex_unlock(&device->calls);
    return status;
}

/* An empty submission sends what went up on its way; the one before it is waited for, and with it what was held for it. */
static st_status send_uploads(st_wgpu_device *device) {
    WGPUCommandEncoder encoder;
    st_gpu_ticket ticket;
    st_status status = st_wgpu_encoder(device, &encoder);
    if (status == ST_OK) status = st_wgpu_submit(device, encoder, "upload", &ticket);
    return status == ST_OK ? st_wgpu_finish(device, atomic_exchange(&device->sent, ticket), "upload") : status;
}

/* Frees the pool's idle buffers, and the staging buffers of earlier uploads, which wgpu keeps until those have run. */
static st_status reclaim_for_upload(st_wgpu_device *device) {
    st_gpu_ticket ticket;
    st_gpu_pool_free_idle(&device->pool);
    pthread_mutex_lock(&device->calls);
    const int has_uploads = device->has_uploads;
    pthread_mutex_unlock(&device->calls);
    st_status status = has_uploads ? send_uploads(device) : ST_OK;
    if (status == ST_OK) status = st_wgpu_mark(device, &ticket);
    return status == ST_OK ? st_wgpu_finish(device, ticket, "freeing memory") : status;
}

st_status st_wgpu_upload(void *device, void *buffer, uint64_t offset, const void *memory, uint64_t bytes) {
    const char *from = memory;
    st_status status = ST_OK;
    while (status == ST_OK && bytes > 0) {
        const uint64_t piece = bytes < PIECE ? bytes : PIECE;
        int full = 0;
        status = write_piece(device, buffer, offset, from, piece, &full);
        if (status == ST_E_MEMORY && (status = reclaim_for_upload(device)) == ST_OK)
            status = write_piece(device, buffer, offset, from, piece, &full);
        if (status == ST_OK && full) status = send_uploads(device);
        offset += piece;
        from += piece;
        bytes -= piece;
    }
    return status;
}

static st_status read_piece(st_wgpu_device *device, WGPUBuffer buffer, uint64_t offset, st_gpu_buffer *readback, void *memory,
                            uint64_t bytes) {
    WGPUCommandEncoder encoder;
    st_gpu_ticket ticket = 0;
    const void *mapped;
    st_status status = st_wgpu_encoder(device, &encoder);
    if (status != ST_OK) return status;
    status = st_wgpu_calls.copy(device, encoder, "download", &(st_gpu_span){buffer, offset, bytes}, readback->handle, 0);
    status = st_gpu_submit_or_drop(&st_wgpu_calls, device, encoder, status, "download", &ticket);
    if (status == ST_OK) status = st_wgpu_finish(device, ticket, "download");
    if (status == ST_OK) status = st_wgpu_readback_map(device, readback, bytes, &mapped);
    if (status != ST_OK) return status;
    memcpy(memory, mapped, bytes);
    st_wgpu_readback_unmap(device, readback);
    return ST_OK;
}

st_status st_wgpu_download(void *device, void *buffer, uint64_t offset, void *memory, uint64_t bytes) {
    st_gpu_buffer *readback;
    char *to = memory;
    st_status status = st_wgpu_buffer_take(device, ST_GPU_USE_READBACK, bytes < PIECE ? bytes : PIECE, &readback);
    while (status == ST_OK && bytes > 0) {
        const uint64_t piece = bytes < PIECE ? bytes : PIECE;
        status = read_piece(device, buffer, offset, readback, to, piece);
        offset += piece;
        to += piece;
        bytes -= piece;
    }
    st_wgpu_buffer_give(device, readback);
    return status;
}

/* ---- mapping ------------------------------------------------------------------------------------------------------- */

static const char UNANSWERED[] = "it does not map its memory";

static void hear_map(WGPUMapAsyncStatus status, WGPUStringView message, void *self, void *owner) {
    (void)message;
    st_gpu_buffer *readback = self;
    st_wgpu_device *device = owner;
    const uint64_t mapping = status == WGPUMapAsyncStatus_Success ? ST_WGPU_MAP_THERE : ST_WGPU_MAP_REFUSED;
    atomic_store_explicit(&readback->mapping, mapping, memory_order_release);
    atomic_fetch_add(&device->answered, 1);
}

void st_wgpu_map_in_scope(st_wgpu_device *device, st_gpu_buffer *readback, uint64_t bytes) {
    const st_wgpu_table *call = device->opened.call;
    atomic_store(&readback->mapping, ST_WGPU_MAP_ASKED);
    device->asked++;
    call->BufferMapAsync(readback->handle, WGPUMapMode_Read, 0, bytes,
                         (WGPUBufferMapCallbackInfo){.mode = WGPUCallbackMode_AllowSpontaneous,
                                                     .callback = hear_map,
                                                     .userdata1 = readback,
                                                     .userdata2 = device});
}

st_status st_wgpu_readback_ask(st_wgpu_device *device, st_gpu_buffer *readback, uint64_t bytes) {
    const st_status status = st_wgpu_device_check(device);
    if (status != ST_OK) return status;
    st_wgpu_scope_enter(device);
    st_wgpu_map_in_scope(device, readback, bytes);
    return st_wgpu_scope_leave(device, "reading back");
}

int st_wgpu_readback_is_ready(st_wgpu_device *device, st_gpu_buffer *readback) {
    return st_wgpu_await(device, &readback->mapping, ST_WGPU_MAP_THERE, 0, 0) || st_wgpu_device_check(device) != ST_OK;
}

st_status st_wgpu_readback_map(void *device, st_gpu_buffer *readback, uint64_t bytes, const void **memory) {
    *memory = NULL;
    const st_status status = st_wgpu_readback_ask(device, readback, bytes);
    return status == ST_OK ? st_wgpu_readback_get(device, readback, bytes, memory) : status;
}

st_status st_wgpu_readback_get(st_wgpu_device *device, st_gpu_buffer *readback, uint64_t bytes, const void **memory) {
    const st_wgpu_table *call = device->opened.call;
    *memory = NULL;
    if (!st_wgpu_await(device, &readback->mapping, ST_WGPU_MAP_THERE, device->timeout, 0))
        st_wgpu_device_lose(device, UNANSWERED, sizeof UNANSWERED);
    /* No device is destroyed while one of its mappings is read. */
    pthread_mutex_lock(&device->calls);
    if (atomic_load(&device->lost) == 0) *memory = call->BufferGetConstMappedRange(readback->handle, 0, bytes);
    device->mapped += *memory != NULL;
    pthread_mutex_unlock(&device->calls);
    if (*memory != NULL) return ST_OK;
    st_wgpu_device_lose(device, UNANSWERED, sizeof UNANSWERED);
    return st_wgpu_device_check(device);
}

void st_wgpu_readback_unmap(st_wgpu_device *device, st_gpu_buffer *readback) {
    pthread_mutex_lock(&device->calls);
    device->opened.call->BufferUnmap(readback->handle);
    if (--device->mapped == 0) pthread_cond_broadcast(&device->unmapped);
    pthread_mutex_unlock(&device->calls);
}
