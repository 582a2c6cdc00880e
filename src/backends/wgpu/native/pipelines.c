/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* pipelines.c - compiles kernels to pipelines, each with the layout of its bindings. */
#include "wgpu/native/pipelines.h"

#include <stdio.h>

#include "gpu/text/wgsl_origin.h"
#include "wgpu/native/device_state.h"

st_status st_wgpu_pipelines_open(st_wgpu_device *device) {
    const WGPUBufferUsage usage = WGPUBufferUsage_Storage;
    const st_status status = st_wgpu_buffer_make(device, usage, ST_WGPU_STAND_IN_BYTES, &device->nothing[0]);
    return status == ST_OK ? st_wgpu_buffer_make(device, usage, ST_WGPU_STAND_IN_BYTES * ST_LAUNCH_SPANS, &device->nothing[1]) : status;
}

static void release(void *argument, const st_gpu_compiled *kernel) {
    const st_wgpu_device *device = argument;
    if (kernel->handles[ST_WGPU_PIPELINE] != NULL) device->opened.call->ComputePipelineRelease(kernel->handles[ST_WGPU_PIPELINE]);
    if (kernel->handles[ST_WGPU_BINDINGS] != NULL) device->opened.call->BindGroupLayoutRelease(kernel->handles[ST_WGPU_BINDINGS]);
}

void st_wgpu_pipelines_close(st_wgpu_device *device) {
    st_gpu_kernels_clear(&device->kernels, release);
    for (int i = 0; i < 2; i++)
        if (device->nothing[i] != NULL) device->opened.call->BufferRelease(device->nothing[i]);
}

/*
 * Our kernels' loops end, so the counters that wgpu-native adds to loops in case they do not are left out; that reads
 * and writes stay inside their buffers is still its to see to.
 */
st_status st_wgpu_compile(st_wgpu_device *device, const char *name, const char *text, size_t length, WGPUPipelineLayout layout,
                          WGPUComputePipeline *pipeline) {
    const st_wgpu_table *call = device->opened.call;
    WGPUShaderSourceWGSL source = {.chain = {.sType = WGPUSType_ShaderSourceWGSL}, .code = {text, length}};
    /* Errors repeat the label, and put it before the number of a line. */
    const WGPUShaderModuleDescriptor descriptor = {.nextInChain = &source.chain, .label = st_wgpu_string("wgsl")};
    st_status status = st_wgpu_device_check(device);
    if (status != ST_OK) return status;
    st_wgpu_scope_enter(device);
    WGPUShaderModule module =
        call->DeviceCreateShaderModuleTrusted(device->opened.device, &descriptor, WGPUShaderRuntimeChecks_BoundsChecks);
    status = st_wgpu_scope_leave(device, name);
    *pipeline = NULL;
    if (status == ST_E_UNSUPPORTED) st_wgsl_locate_message(text);
    if (status == ST_OK) {
        st_wgpu_scope_enter(device);
        *pipeline = call->DeviceCreateComputePipeline(
            device->opened.device, &(WGPUComputePipelineDescriptor){.label = st_wgpu_string(name),
                                                                    .layout = layout,
                                                                    .compute = {.module = module, .entryPoint = st_wgpu_string("main")}});
        status = st_wgpu_scope_leave(device, name);
    }
    if (module != NULL) call->ShaderModuleRelease(module);
    if (status == ST_OK || *pipeline == NULL) return status;
    call->ComputePipelineRelease(*pipeline);
    *pipeline = NULL;
    return status;
}

static st_status compile(void *argument, const st_gpu_text *wgsl, st_gpu_compiled *kernel) {
    st_wgpu_device *device = argument;
    const st_wgpu_table *call = device->opened.call;
    const st_gpu_signature *signature = &kernel->signature;
    char name[128];
    snprintf(name, sizeof name, "WGSL kernel %s%s (%u threads)", wgsl->name, wgsl->suffix, kernel->variant.workgroup);
    WGPUBindGroupLayoutEntry entries[1 + ST_LAUNCH_SPANS];
    for (uint32_t i = 0; i < signature->count; i++) {
        entries[i] = (WGPUBindGroupLayoutEntry){.binding = i, .visibility = WGPUShaderStage_Compute};
        entries[i].buffer.hasDynamicOffset = i == signature->uniform;
        entries[i].buffer.type = i == signature->uniform        ? WGPUBufferBindingType_Uniform
                                 : signature->written >> i & 1 ? WGPUBufferBindingType_Storage
                                                                : WGPUBufferBindingType_ReadOnlyStorage;
    }
    WGPUPipelineLayout layout = NULL;
    WGPUComputePipeline pipeline = NULL;
    st_status status = st_wgpu_device_check(device);
    if (status != ST_OK) return status;
    st_wgpu_scope_enter(device);
    WGPUBindGroupLayout bindings = call->DeviceCreateBindGroupLayout(
        device->opened.device, &(WGPUBindGroupLayoutDescriptor){.entryCount = signature->count, .entries = entries});
    if (bindings != NULL)
        layout = call->DeviceCreatePipelineLayout(
            device->opened.device, &(WGPUPipelineLayoutDescriptor){.bindGroupLayoutCount = 1, .bindGroupLayouts = &bindings});
    status = st_wgpu_scope_leave(device, name);
    if (status == ST_OK) status = st_wgpu_compile(device, name, wgsl->bytes, wgsl->length, layout, &pipeline);
    if (layout != NULL) call->PipelineLayoutRelease(layout);
    kernel->handles[ST_WGPU_PIPELINE] = pipeline;
    kernel->handles[ST_WGPU_BINDINGS] = bindings;
    if (status != ST_OK) release(device, kernel);
    return status;
}

/* Commands that use a pipeline hold it. */
const st_gpu_compiler st_wgpu_compiler = {compile, release};
