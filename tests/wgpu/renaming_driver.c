/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* renaming_driver.c - wgpu-native on a Mac, as far as names go: its adapters are Metal's. All other functions are the real library's. */
#define _GNU_SOURCE /* RTLD_NEXT */
#include <dlfcn.h>
#include <string.h>

#pragma GCC visibility push(default)
#include <webgpu.h>

WGPUStatus wgpuAdapterGetInfo(WGPUAdapter adapter, WGPUAdapterInfo *info) {
    void *const symbol = dlsym(RTLD_NEXT, "wgpuAdapterGetInfo");
    WGPUProcAdapterGetInfo ask;
    memcpy(&ask, &symbol, sizeof ask);
    const WGPUStatus status = ask(adapter, info);
    info->backendType = WGPUBackendType_Metal;
    return status;
}
#pragma GCC visibility pop
