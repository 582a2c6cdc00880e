/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* wgpu_calls.c - implements gpu_calls.h for WebGPU. */
#include "wgpu/native/device_state.h"
#include "wgpu/native/timestamps.h"
#include "wgpu/wgpu_backend.h"

static st_status open_device(void *argument, st_gpu_opened *opened) {
    const st_wgpu_device *device = argument;
    const st_status status = st_wgpu_device_open(argument, NULL);
    if (status != ST_OK) return status;
    *opened = (st_gpu_opened){.limits = device->opened.limits, .buffer_bytes = device->opened.buffer_bytes, .timeout = device->timeout};
    opened->cache_bytes = device->info.software ? 1 << 20 : 64 << 20; /* WebGPU does not report it */
    opened->is_discrete = device->is_discrete;
    return status;
}

static st_status check(const void *device) { return st_wgpu_device_check(device); }

static void info_of(const void *device, st_device_info *info) { st_wgpu_device_info(device, info); }

static void close_device(void *device) { st_wgpu_device_close(device); }

static st_status make(void *device, uint64_t bytes, void **buffer) { return st_wgpu_maker.make(device, ST_GPU_USE_STORAGE, bytes, buffer); }

static void free_buffer(void *device, void *buffer) { st_wgpu_buffer_free(device, buffer); }

static st_status take(void *device, int32_t use, uint64_t bytes, st_gpu_buffer **buffer) {
    return st_wgpu_buffer_take(device, use, bytes, buffer);
}

static void give(void *device, st_gpu_buffer *buffer) { st_wgpu_buffer_give(device, buffer); }

/* WebGPU has read the memory when it returns. */
static void end_uploads(void *device) { (void)device; }

static st_status begin(void *device, void **commands) {
    WGPUCommandEncoder encoder;
    const st_status status = st_wgpu_encoder(device, &encoder);
    *commands = encoder;
    return status;
}

static st_gpu_kernels *kernels_of(void *device) { return &((st_wgpu_device *)device)->kernels; }

static st_status copy(void *argument, void *commands, const char *what, const st_gpu_span *from, void *to, uint64_t offset) {
    st_wgpu_device *device = argument;
    st_wgpu_scope_enter(device);
    device->opened.call->CommandEncoderCopyBufferToBuffer(commands, from->buffer, from->offset, to, offset, from->bytes);
    st_wgpu_receipts_note_copy(device, commands);
    return st_wgpu_scope_leave(device, what);
}

static st_status submit(void *device, void *commands, const char *what, st_gpu_ticket *ticket) {
    return st_wgpu_submit(device, commands, what, ticket);
}

static void drop(void *device, void *commands) { st_wgpu_encoder_drop(device, commands); }

static st_status mark(void *device, st_gpu_ticket *ticket) { return st_wgpu_mark(device, ticket); }

static st_status wait_for(void *device, st_gpu_ticket ticket, double seconds, int *done) {
    return st_wgpu_wait(device, ticket, seconds, done);
}

static st_status finish(void *device, st_gpu_ticket ticket, const char *what) { return st_wgpu_finish(device, ticket, what); }

static void unmap(void *device, st_gpu_buffer *readback) { st_wgpu_readback_unmap(device, readback); }

const st_gpu_calls st_wgpu_calls = {.open = open_device,
                                    .check = check,
                                    .info = info_of,
                                    .close = close_device,
                                    .kernels = kernels_of,
                                    .make = make,
                                    .free = free_buffer,
                                    .take = take,
                                    .give = give,
                                    .upload = st_wgpu_upload,
                                    .begin_upload = st_wgpu_upload,
                                    .end_uploads = end_uploads,
                                    .download = st_wgpu_download,
                                    .begin = begin,
                                    .record = st_wgpu_record,
                                    .copy = copy,
                                    .submit = submit,
                                    .drop = drop,
                                    .bind = st_wgpu_bind,
                                    .unbind = st_wgpu_unbind,
                                    .mark = mark,
                                    .wait = wait_for,
                                    .finish = finish,
                                    .map = st_wgpu_readback_map,
                                    .unmap = unmap,
                                    .open_timer = st_wgpu_open_timer,
                                    .read_timer = st_wgpu_read_timer,
                                    .close_timer = st_wgpu_close_timer};
