/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* record.c - launches, as commands. */
#include "wgpu/native/record.h"

#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "wgpu/native/device_state.h"
#include "wgpu/native/timestamps.h"

enum { BLOCK = ST_LAUNCH_PARAMETER_BYTES };

static st_status upload_parameters(st_wgpu_device *device, const st_launch_batch *batch, st_gpu_buffer **uniforms) {
    const size_t bytes = (size_t)batch->count * BLOCK;
    st_status status = st_wgpu_buffer_take(device, ST_GPU_USE_UNIFORM, bytes, uniforms);
    if (status != ST_OK) return status;
    if (batch->stride == BLOCK) return st_wgpu_upload(device, (*uniforms)->handle, 0, batch->parameters, bytes);
    char *all = st_allocate_zeroed(&device->host, bytes);
    if (all == NULL) return st_fail(ST_E_MEMORY, "no memory for the parameters of %u steps", batch->count);
    for (size_t i = 0; i < batch->count; i++) memcpy(all + i * BLOCK, (const char *)batch->parameters + i * batch->stride, batch->bytes);
    status = st_wgpu_upload(device, (*uniforms)->handle, 0, all, bytes);
    st_release(&device->host, all, bytes);
    return status;
}

/* In a scope. NULL where wgpu-native refuses it. A binding that is not used gets a stand-in, of which those that are written have a part each. */
static WGPUBindGroup bind(st_wgpu_device *device, const st_launch *launch, st_gpu_span parameters) {
    const st_gpu_signature *signature = &launch->kernel->signature;
    WGPUBindGroupEntry entries[1 + ST_LAUNCH_SPANS];
    for (uint32_t i = 0; i < signature->count; i++) {
        const uint32_t position = i - (i > signature->uniform), is_written = signature->written >> i & 1;
        st_gpu_span span = i == signature->uniform ? parameters : launch->spans[position];
        if (span.buffer == NULL)
            span = (st_gpu_span){device->nothing[is_written], is_written * position * ST_WGPU_STAND_IN_BYTES, ST_WGPU_STAND_IN_BYTES};
        entries[i] = (WGPUBindGroupEntry){.binding = i, .buffer = span.buffer, .offset = span.offset, .size = span.bytes};
    }
    const WGPUBindGroupDescriptor descriptor = {
        .layout = launch->kernel->handles[ST_WGPU_BINDINGS], .entryCount = signature->count, .entries = entries};
    return device->opened.call->DeviceCreateBindGroup(device->opened.device, &descriptor);
}

void st_wgpu_unbind(void *argument, void *bindings) {
    const st_wgpu_device *device = argument;
    if (bindings != NULL && !st_wgpu_is_left_behind(device->connection)) device->opened.call->BindGroupRelease(bindings);
}

st_status st_wgpu_bind(void *device, st_launch *launch, st_gpu_span parameters) {
    st_wgpu_scope_enter(device);
    WGPUBindGroup group = bind(device, launch, parameters);
    const st_status status = st_wgpu_scope_leave(device, "binding");
    if (status == ST_OK)
        launch->bindings = group;
    else
        st_wgpu_unbind(device, group);
    return status;
}

/* WebGPU takes layouts with the same entries for the same. */
static bool binds_the_same(const st_launch *a, const st_launch *b) {
    const st_gpu_signature *signature = &a->kernel->signature;
    if (memcmp(signature, &b->kernel->signature, sizeof *signature) != 0) return false;
    for (uint32_t i = 0; i + 1 < signature->count; i++)
        if (a->spans[i].buffer != b->spans[i].buffer || a->spans[i].offset != b->spans[i].offset || a->spans[i].bytes != b->spans[i].bytes)
            return false;
    return true;
}

/* Launches that bind the same share a bind group; each finds its parameters by an offset. */
st_status st_wgpu_record(void *argument, st_launch_batch *batch, void *encoder, st_gpu_buffer **uniforms) {
    st_wgpu_device *device = argument;
    const st_wgpu_table *call = device->opened.call;
    *uniforms = NULL;
    if (batch->count == 0) return ST_OK;
    const st_status status = upload_parameters(device, batch, uniforms);
    if (status != ST_OK) return status;

    st_wgpu_scope_enter(device);
    WGPUComputePassEncoder pass = st_wgpu_begin_pass(device, encoder, batch->timer);
    WGPUBindGroup group = NULL;
    for (const st_launch *launch = batch->launches, *bound = NULL; launch < batch->launches + batch->count; launch++) {
        if (launch->bindings == NULL && (bound == NULL || !binds_the_same(launch, bound))) {
            if (group != NULL) call->BindGroupRelease(group);
            if ((group = bind(device, bound = launch, (st_gpu_span){(*uniforms)->handle, 0, BLOCK})) == NULL) break;
        }
        const uint32_t offset = launch->bindings == NULL ? (uint32_t)(launch - batch->launches) * BLOCK : 0;
        call->ComputePassEncoderSetPipeline(pass, launch->kernel->handles[ST_WGPU_PIPELINE]);
        call->ComputePassEncoderSetBindGroup(pass, 0, launch->bindings == NULL ? group : launch->bindings, 1, &offset);
        call->ComputePassEncoderDispatchWorkgroups(pass, launch->groups[0], launch->groups[1], 1);
    }
    if (group != NULL) call->BindGroupRelease(group);
    st_wgpu_end_pass(device, encoder, pass);
    return st_wgpu_scope_leave(device, "recording");
}
