/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * wgsl_to_spirv.c - compiles each FILE as the library compiles its kernels. On recording_driver.c, that writes FILE.spv, which is the
 * SPIR-V that wgpu-native gives to a driver. naga's own CLI would add a counter to every loop.
 */
#define _GNU_SOURCE /* setenv */
#include <stdio.h>
#include <stdlib.h>

#include "engine/context_state.h"
#include "gpu/device/gpu_run.h"
#include "wgpu/native/pipelines.h"

static st_status compile_file(st_wgpu_device *device, const char *path) {
    static char text[1 << 20];
    char output[4096];
    const st_wgpu_opened *opened;
    WGPUComputePipeline pipeline;
    FILE *file = fopen(path, "rb");
    if (file == NULL) return st_fail(ST_E_IO, "%s cannot be read", path);
    const size_t length = fread(text, 1, sizeof text, file);
    fclose(file);
    st_status status = st_wgpu_device_open(device, &opened);
    snprintf(output, sizeof output, "%s.spv", path);
    setenv("ST_TEST_SPIRV", output, 1);
    if (status == ST_OK) status = st_wgpu_compile(device, path, text, length, NULL, &pipeline);
    if (status == ST_OK) opened->call->ComputePipelineRelease(pipeline);
    return status;
}

int main(int count, char **paths) {
    st_context *context = NULL;
    int32_t position;
    st_status status = st_context_create(NULL, &context);
    if (status == ST_OK) status = st_device_find(context, "wgpu:0", &position);
    for (int i = 1; i < count && status == ST_OK; i++) {
        const st_gpu_self *gpu = context->registry.items[position].backend.self;
        status = compile_file(gpu->device, paths[i]);
    }
    if (status != ST_OK) fprintf(stderr, "wgsl_to_spirv: %s\n", st_last_message());
    st_context_destroy(context);
    return status != ST_OK;
}
