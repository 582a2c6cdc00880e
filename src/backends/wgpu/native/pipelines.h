/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* pipelines.h - compiles kernels to pipelines. */
#ifndef ST_BACKENDS_WGPU_NATIVE_PIPELINES_H
#define ST_BACKENDS_WGPU_NATIVE_PIPELINES_H

#include "gpu/device/compiled_kernels.h"
#include "wgpu/native/device.h"

enum { ST_WGPU_PIPELINE, ST_WGPU_BINDINGS }; /* the handles of a kernel */

extern const st_gpu_compiler st_wgpu_compiler;

/*
 * Compiles WGSL whose entry point is "main", for any layout, bypassing the cache. The pipeline is the caller's, who releases it with
 * call->ComputePipelineRelease. ST_E_UNSUPPORTED: wgpu-native refuses the text, and the message has the name; ST_E_MEMORY; ST_E_DEVICE.
 * From any thread, outside a scope.
 */
st_status st_wgpu_compile(st_wgpu_device *device, const char *name, const char *text, size_t length, WGPUPipelineLayout layout,
                          WGPUComputePipeline *pipeline);

#endif
