/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* wgpu_launcher.c - implements launcher.h for WebGPU. A batch is one compute pass. */
#include <string.h>

#include "gpu/launcher.h"
#include "wgpu/native/device_state.h"
#include "wgpu/native/timestamps.h"

enum { PIPELINE, BINDINGS }; /* the handles of a kernel */

static void release(void *argument, st_launch_kernel *kernel) {
    const st_wgpu_device *device = argument;
    if (st_wgpu_is_left_behind(device->connection)) return;
    if (kernel->handles[PIPELINE] != NULL) device->opened.call->ComputePipelineRelease(kernel->handles[PIPELINE]);
    if (kernel->handles[BINDINGS] != NULL) device->opened.call->BindGroupLayoutRelease(kernel->handles[BINDINGS]);
}

static st_status compile(void *argument, const char *name, const char *wgsl, st_launch_kernel *kernel) {
    st_wgpu_device *device = argument;
    const st_wgpu_table *call = device->opened.call;
    WGPUBindGroupLayoutEntry entries[1 + ST_LAUNCH_SPANS];
    memset(entries, 0, sizeof entries);
    for (uint32_t i = 0; i <= kernel->spans; i++) {
        entries[i].binding = i;
        entries[i].visibility = WGPUShaderStage_Compute;
        entries[i].buffer.type = i == 0                  ? WGPUBufferBindingType_Uniform
                                 : i <= kernel->writable ? WGPUBufferBindingType_Storage
                                                         : WGPUBufferBindingType_ReadOnlyStorage;
    }
    WGPUPipelineLayout layout = NULL;
    WGPUComputePipeline pipeline = NULL;
    st_wgpu_scope_enter(device);
    WGPUBindGroupLayout bindings = call->DeviceCreateBindGroupLayout(
        device->opened.device, &(WGPUBindGroupLayoutDescriptor){.entryCount = 1 + kernel->spans, .entries = entries});
    if (bindings != NULL)
        layout = call->DeviceCreatePipelineLayout(
            device->opened.device, &(WGPUPipelineLayoutDescriptor){.bindGroupLayoutCount = 1, .bindGroupLayouts = &bindings});
    st_status status = st_wgpu_scope_leave(device, name);
    if (status == ST_OK) status = st_wgpu_compile(device, name, wgsl, strlen(wgsl), layout, &pipeline);
    if (layout != NULL) call->PipelineLayoutRelease(layout);
    kernel->handles[PIPELINE] = pipeline;
    kernel->handles[BINDINGS] = bindings;
    if (status != ST_OK) release(device, kernel);
    return status;
}

/* Returns NULL if wgpu-native rejects the bindings. Requires a scope. */
static WGPUBindGroup bind(st_wgpu_device *device, const st_launch *launch, st_gpu_span parameters) {
    WGPUBindGroupEntry entries[1 + ST_LAUNCH_SPANS];
    for (uint32_t i = 0; i <= launch->kernel->spans; i++) {
        const st_gpu_span span = i == 0 ? parameters : launch->spans[i - 1];
        entries[i] = (WGPUBindGroupEntry){.binding = i, .buffer = span.buffer, .offset = span.offset, .size = span.bytes};
    }
    const WGPUBindGroupDescriptor descriptor = {
        .layout = launch->kernel->handles[BINDINGS], .entryCount = 1 + launch->kernel->spans, .entries = entries};
    return device->opened.call->DeviceCreateBindGroup(device->opened.device, &descriptor);
}

static void unbind(void *argument, void *bindings) {
    const st_wgpu_device *device = argument;
    if (!st_wgpu_is_left_behind(device->connection)) device->opened.call->BindGroupRelease(bindings);
}

static st_status bind_once(void *device, st_launch *launch, st_gpu_span parameters) {
    st_wgpu_scope_enter(device);
    WGPUBindGroup group = bind(device, launch, parameters);
    const st_status status = st_wgpu_scope_leave(device, "binding");
    if (status == ST_OK)
        launch->bindings = group;
    else if (group != NULL)
        unbind(device, group);
    return status;
}

static st_status record(void *argument, st_launch_batch *batch, void *commands, st_gpu_buffer **uniforms) {
    st_wgpu_device *device = argument;
    const st_wgpu_table *call = device->opened.call;
    const uint64_t block = ST_LAUNCH_PARAMETER_BYTES;
    st_status status = st_wgpu_buffer_take(device, ST_GPU_USE_UNIFORM, batch->count * block, uniforms);
    if (status == ST_OK) status = st_wgpu_upload(device, (*uniforms)->handle, 0, batch->parameters, batch->count * block);
    if (status != ST_OK) return status;

    st_wgpu_scope_enter(device);
    WGPUComputePassEncoder pass = st_wgpu_begin_pass(device, commands, NULL);
    for (uint32_t i = 0; i < batch->count; i++) {
        const st_launch *launch = &batch->launches[i];
        WGPUBindGroup group = launch->bindings;
        if (group == NULL) group = bind(device, launch, (st_gpu_span){(*uniforms)->handle, i * block, block});
        if (group == NULL) break;
        call->ComputePassEncoderSetPipeline(pass, launch->kernel->handles[PIPELINE]);
        call->ComputePassEncoderSetBindGroup(pass, 0, group, 0, NULL);
        call->ComputePassEncoderDispatchWorkgroups(pass, launch->groups[0], launch->groups[1], 1);
        if (launch->bindings == NULL) call->BindGroupRelease(group);
    }
    st_wgpu_end_pass(device, commands, pass);
    return st_wgpu_scope_leave(device, "recording");
}

const st_launcher st_wgpu_launcher = {compile, release, record, bind_once, unbind};
