/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * idle_driver.c - wgpu-native whose adapters claim to be discrete GPUs, for measuring what the host does. While a program has set
 * st_test_is_idle, as through ctypes, every dispatch has no workgroups. All other functions are the real library's.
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

void wgpuComputePassEncoderDispatchWorkgroups(WGPUComputePassEncoder pass, uint32_t x, uint32_t y, uint32_t z) {
    static _Thread_local WGPUProcComputePassEncoderDispatchWorkgroups dispatch;
    if (dispatch == NULL) {
        void *const symbol = dlsym(RTLD_NEXT, "wgpuComputePassEncoderDispatchWorkgroups");
        memcpy(&dispatch, &symbol, sizeof dispatch);
    }
    dispatch(pass, st_test_is_idle ? 0 : x, y, z);
}
#pragma GCC visibility pop
