/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * idle_driver.c - wgpu-native whose adapters claim to be discrete GPUs, for measuring what the host does. While a program has set
 * st_test_is_idle, as through ctypes, no dispatch has workgroups, except the one that counts a pass for its receipt. All other functions
 * are the real library's.
 */
#define _GNU_SOURCE /* RTLD_NEXT */
#include <dlfcn.h>
#include <string.h>

#pragma GCC visibility push(default)
#include <webgpu.h>

extern int st_test_is_idle;
int st_test_is_idle;

WGPUStatus wgpuAdapterGetInfo(WGPUAdapter adapter, WGPUAdapterInfo *info) {
    void *const symbol = dlsym(RTLD_NEXT, "wgpuAdapterGetInfo");
    WGPUProcAdapterGetInfo ask;
    memcpy(&ask, &symbol, sizeof ask);
    const WGPUStatus status = ask(adapter, info);
    info->adapterType = WGPUAdapterType_DiscreteGPU;
    return status;
}

static _Thread_local int is_receipt;
static WGPUComputePipeline receipt; /* of the device that was opened last */

WGPUComputePipeline wgpuDeviceCreateComputePipeline(WGPUDevice device, const WGPUComputePipelineDescriptor *descriptor) {
    void *const symbol = dlsym(RTLD_NEXT, "wgpuDeviceCreateComputePipeline");
    WGPUProcDeviceCreateComputePipeline create;
    memcpy(&create, &symbol, sizeof create);
    WGPUComputePipeline pipeline = create(device, descriptor);
    if (descriptor->label.data != NULL && strcmp(descriptor->label.data, "receipt") == 0) receipt = pipeline;
    return pipeline;
}

void wgpuComputePassEncoderSetPipeline(WGPUComputePassEncoder pass, WGPUComputePipeline pipeline) {
    static _Thread_local WGPUProcComputePassEncoderSetPipeline set;
    if (set == NULL) {
        void *const symbol = dlsym(RTLD_NEXT, "wgpuComputePassEncoderSetPipeline");
        memcpy(&set, &symbol, sizeof set);
    }
    is_receipt = pipeline == receipt;
    set(pass, pipeline);
}

void wgpuComputePassEncoderDispatchWorkgroups(WGPUComputePassEncoder pass, uint32_t x, uint32_t y, uint32_t z) {
    static _Thread_local WGPUProcComputePassEncoderDispatchWorkgroups dispatch;
    if (dispatch == NULL) {
        void *const symbol = dlsym(RTLD_NEXT, "wgpuComputePassEncoderDispatchWorkgroups");
        memcpy(&dispatch, &symbol, sizeof dispatch);
    }
    dispatch(pass, st_test_is_idle && !is_receipt ? 0 : x, y, z);
}
#pragma GCC visibility pop
