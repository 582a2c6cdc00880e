/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* buffers.c - the pool of a device's buffers, and copies between them and host memory. */
#include "wgpu/native/buffers.h"

#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "wgpu/native/device_state.h"
#include "wgpu/wgpu_backend.h"

static const uint64_t PIECE = (uint64_t)64 << 20; /* of a copy: what wgpu-native holds of it in host memory */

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

/* *full: PIECE bytes went up since st_wgpu_upload last waited. */
static st_status write_piece(st_wgpu_device *device, WGPUBuffer buffer, uint64_t offset, const void *memory, uint64_t bytes, int *full) {
    const st_status status = st_wgpu_device_check(device);
    if (status != ST_OK) return status;
    st_wgpu_scope_enter(device);
    device->opened.call->QueueWriteBuffer(device->opened.queue, buffer, offset, memory, bytes);
    device->uploaded += bytes;
    *full = device->uploaded >= PIECE;
    if (*full) device->uploaded = 0;
    return st_wgpu_scope_leave(device, "upload");
}

/* An empty submission sends what went up on its way; the one before it is waited for, and with it what was held for it. */
static st_status send_uploads(st_wgpu_device *device) {
    WGPUCommandEncoder encoder;
    st_gpu_ticket ticket;
    st_status status = st_wgpu_encoder(device, &encoder);
    if (status == ST_OK) status = st_wgpu_submit(device, encoder, "upload", &ticket);
    return status == ST_OK ? st_wgpu_finish(device, atomic_exchange(&device->sent, ticket), "upload") : status;
}

st_status st_wgpu_upload(void *device, void *buffer, uint64_t offset, const void *memory, uint64_t bytes) {
    const char *from = memory;
    st_status status = ST_OK;
    while (status == ST_OK && bytes > 0) {
        const uint64_t piece = bytes < PIECE ? bytes : PIECE;
        int full;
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

enum { MAP_ASKED = 0, MAP_THERE = 1, MAP_REFUSED = 2 };

static void hear_map(WGPUMapAsyncStatus status, WGPUStringView message, void *self, void *owner) {
    (void)message;
    st_gpu_buffer *readback = self;
    st_wgpu_device *device = owner;
    atomic_store_explicit(&readback->mapping, status == WGPUMapAsyncStatus_Success ? MAP_THERE : MAP_REFUSED, memory_order_release);
    atomic_fetch_add(&device->answered, 1);
}

st_status st_wgpu_readback_ask(st_wgpu_device *device, st_gpu_buffer *readback, uint64_t bytes) {
    const st_wgpu_table *call = device->opened.call;
    const st_status status = st_wgpu_device_check(device);
    if (status != ST_OK) return status;
    atomic_store(&readback->mapping, MAP_ASKED);
    st_wgpu_scope_enter(device);
    device->asked++;
    call->BufferMapAsync(readback->handle, WGPUMapMode_Read, 0, bytes,
                         (WGPUBufferMapCallbackInfo){.mode = WGPUCallbackMode_AllowSpontaneous,
                                                     .callback = hear_map,
                                                     .userdata1 = readback,
                                                     .userdata2 = device});
    return st_wgpu_scope_leave(device, "reading back");
}

int st_wgpu_readback_is_ready(st_wgpu_device *device, st_gpu_buffer *readback) {
    return st_wgpu_await(device, &readback->mapping, MAP_THERE, 0, 0) || st_wgpu_device_check(device) != ST_OK;
}

st_status st_wgpu_readback_map(void *device, st_gpu_buffer *readback, uint64_t bytes, const void **memory) {
    *memory = NULL;
    const st_status status = st_wgpu_readback_ask(device, readback, bytes);
    return status == ST_OK ? st_wgpu_readback_get(device, readback, bytes, memory) : status;
}

st_status st_wgpu_readback_get(st_wgpu_device *device, st_gpu_buffer *readback, uint64_t bytes, const void **memory) {
    const st_wgpu_table *call = device->opened.call;
    *memory = NULL;
    if (!st_wgpu_await(device, &readback->mapping, MAP_THERE, device->timeout, 0))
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
