/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * timestamps.c - a run's own compute passes write the timestamps, because on Metal an empty pass writes none (gfx-rs/wgpu-native#625). They
 * are resolved only after the run has ended, because Metal may otherwise give zeros or old values (gfx-rs/wgpu#9414).
 */
#include "wgpu/native/timestamps.h"

#include <string.h>

#include "base/fail.h"
#include "wgpu/native/device_state.h"

enum { QUERIES, RESOLVED };                      /* the handles */
enum { SUBMITTED, RUNNING, RESOLVING, MAPPING }; /* the stages */
enum { STAMPS = 2, BYTES = STAMPS * sizeof(uint64_t) };

st_status st_wgpu_open_timer(void *argument, st_gpu_timer *timer) {
    st_wgpu_device *device = argument;
    const st_wgpu_opened *opened = &device->opened;
    const WGPUQuerySetDescriptor queries = {.type = WGPUQueryType_Timestamp, .count = STAMPS};
    WGPUBuffer resolved = NULL;
    if (!opened->call->DeviceHasFeature(opened->device, WGPUFeatureName_TimestampQuery))
        return st_fail(ST_E_UNSUPPORTED, "device %s has no timestamp queries", device->info.id);
    st_wgpu_scope_enter(device);
    timer->handles[QUERIES] = opened->call->DeviceCreateQuerySet(opened->device, &queries);
    st_status status = st_wgpu_scope_leave(device, "a timer");
    if (status == ST_OK) status = st_wgpu_buffer_make(device, WGPUBufferUsage_QueryResolve | WGPUBufferUsage_CopySrc, BYTES, &resolved);
    timer->handles[RESOLVED] = resolved;
    return status == ST_OK ? st_wgpu_buffer_take(device, ST_GPU_USE_READBACK, BYTES, &timer->readback) : status;
}

WGPUComputePassEncoder st_wgpu_begin_pass(st_wgpu_device *device, WGPUCommandEncoder encoder, st_gpu_timer *timer) {
    st_wgpu_receipts_count_copies(device, encoder);
    if (timer == NULL) return device->opened.call->CommandEncoderBeginComputePass(encoder, NULL);
    const WGPUPassTimestampWrites writes = {.querySet = timer->handles[QUERIES],
                                            .beginningOfPassWriteIndex = timer->is_started ? WGPU_QUERY_SET_INDEX_UNDEFINED : 0,
                                            .endOfPassWriteIndex = 1};
    timer->is_started = 1;
    return device->opened.call->CommandEncoderBeginComputePass(encoder, &(WGPUComputePassDescriptor){.timestampWrites = &writes});
}

void st_wgpu_end_pass(st_wgpu_device *device, WGPUCommandEncoder encoder, WGPUComputePassEncoder pass) {
    st_wgpu_receipts_count_pass(device, encoder, pass);
    device->opened.call->ComputePassEncoderEnd(pass);
    device->opened.call->ComputePassEncoderRelease(pass);
}

static st_status resolve(st_wgpu_device *device, st_gpu_timer *timer) {
    const st_wgpu_table *call = device->opened.call;
    WGPUCommandEncoder encoder;
    const st_status status = st_wgpu_encoder(device, &encoder);
    if (status != ST_OK) return status;
    st_wgpu_scope_enter(device);
    call->CommandEncoderResolveQuerySet(encoder, timer->handles[QUERIES], 0, STAMPS, timer->handles[RESOLVED], 0);
    call->CommandEncoderCopyBufferToBuffer(encoder, timer->handles[RESOLVED], 0, timer->readback->handle, 0, BYTES);
    (void)st_wgpu_scope_leave(device, "a timer"); /* an invalid encoder fails again when it is submitted */
    return st_wgpu_submit(device, encoder, "a timer", &timer->ticket);
}

static double read_mapped(st_wgpu_device *device, const st_gpu_timer *timer) {
    const void *mapped;
    uint64_t ticks[STAMPS];
    if (st_wgpu_readback_get(device, timer->readback, BYTES, &mapped) != ST_OK) return 0;
    memcpy(ticks, mapped, BYTES);
    st_wgpu_readback_unmap(device, timer->readback);
    if (ticks[0] == 0 || ticks[1] <= ticks[0]) return 0;
    return (double)(ticks[1] - ticks[0]) * (double)device->opened.call->QueueGetTimestampPeriod(device->opened.queue);
}

int st_wgpu_read_timer(void *argument, st_gpu_timer *timer, double *ns) {
    st_wgpu_device *device = argument;
    st_status status = ST_OK;
    *ns = 0;
    if (timer->stage == SUBMITTED) {
        status = st_wgpu_mark(device, &timer->ticket);
        timer->stage = RUNNING;
    }
    for (int is_done; status == ST_OK && timer->stage < MAPPING; timer->stage += status == ST_OK) {
        status = st_wgpu_wait(device, timer->ticket, 0, &is_done);
        if (status == ST_OK && !is_done) return 0;
        if (status == ST_OK)
            status = timer->stage == RUNNING ? resolve(device, timer) : st_wgpu_readback_ask(device, timer->readback, BYTES);
    }
    if (status == ST_OK && !st_wgpu_readback_is_ready(device, timer->readback)) return 0;
    if (status == ST_OK) *ns = read_mapped(device, timer);
    timer->stage = SUBMITTED;
    timer->is_started = 0;
    return 1;
}

void st_wgpu_close_timer(void *argument, st_gpu_timer *timer) {
    st_wgpu_device *device = argument;
    const int is_ours = !st_wgpu_is_left_behind(device->connection);
    if (is_ours && timer->stage == MAPPING) (void)read_mapped(device, timer); /* the pool takes no mapped buffer */
    if (is_ours && timer->handles[QUERIES] != NULL) device->opened.call->QuerySetRelease(timer->handles[QUERIES]);
    st_wgpu_buffer_free(device, timer->handles[RESOLVED]);
    st_wgpu_buffer_give(device, timer->readback);
}
