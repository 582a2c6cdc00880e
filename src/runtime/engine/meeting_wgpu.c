/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* meeting_wgpu.c - a program's own WebGPU device, buffers and encoders in a context. */
#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "engine/memories.h"
#include "engine/planning.h"
#include "gpu/device/gpu_run.h"
#include "rank/request.h"
#include "spiraltorch/wgpu.h"
#include "wgpu/wgpu_backend.h"
#include "wgpu/wgpu_probe.h"

/* A recording is the fence of an execution that the caller submits. */
struct st_wgpu_recording {
    st_fence fence;
};

/* Whether a device's backend is the library's own for WebGPU, so that its handles are known. */
static int is_wgpu(const st_device_info *info) { return info->caps.backend == ST_BACKEND_WGPU || info->caps.backend == ST_BACKEND_MPS; }

static st_status check_wgpu(const st_context *context, int32_t position) {
    const st_device_info *info = &context->registry.items[position].info;
    if (is_wgpu(info)) return ST_OK;
    return st_fail(ST_E_ARGUMENT, "device %s is not a WebGPU device; use one whose id begins with wgpu", info->id);
}

/* Ids count on from the devices that were found here. */
static int32_t next_number(const st_registry *registry) {
    char id[32];
    int32_t number = 0;
    do
        snprintf(id, sizeof id, "wgpu:%d", number++);
    while (st_registry_find(registry, id) >= 0);
    return number - 1;
}

st_status st_wgpu_add_device(st_context *context, void *instance, void *device, char id[32]) {
    ST_PLAIN_FLOATS;
    st_backend backend;
    st_device_info info = {.struct_size = sizeof info};
    int32_t position;
    if (context == NULL) return st_fail(ST_E_ARGUMENT, "context is NULL");
    if (id == NULL) return st_fail(ST_E_ARGUMENT, "id is NULL");
    if (instance == NULL) return st_fail(ST_E_ARGUMENT, "instance is NULL");
    if (device == NULL) return st_fail(ST_E_ARGUMENT, "device is NULL");
    st_status status = st_gpus_discover(context); /* they come first in the list */
    if (status != ST_OK) return status;
    status = st_wgpu_backend_adopt(&context->resources.host, st_gpus_settings(&context->gpus, &st_wgpu_probe), instance, device, &backend);
    if (status != ST_OK) return status;
    status = backend.device(backend.self, &info);
    snprintf(info.id, sizeof info.id, "wgpu:%d", next_number(&context->registry));
    snprintf(info.reason, sizeof info.reason, "the application's own, which auto never picks");
    if (status == ST_OK) status = st_registry_place_further(&context->registry, &backend, &info, &position);
    if (status == ST_OK) {
        status = st_tables_see(&context->tables, &context->registry, position);
        if (status != ST_OK) context->registry.count--;
    }
    if (status != ST_OK) {
        backend.close(backend.self);
        return status;
    }
    memcpy(id, info.id, sizeof info.id);
    return ST_OK;
}

st_status st_wgpu_wrap_buffer(st_context *context, const char *device, void *buffer, st_memory **memory) {
    ST_PLAIN_FLOATS;
    int32_t position;
    void *handle = NULL;
    uint64_t bytes = 0;
    if (memory == NULL) return st_fail(ST_E_ARGUMENT, "memory is NULL; give the address of a pointer");
    *memory = NULL;
    if (context == NULL) return st_fail(ST_E_ARGUMENT, "context is NULL");
    if (buffer == NULL) return st_fail(ST_E_ARGUMENT, "buffer is NULL");
    st_status status = st_device_find_for_memory(context, device, &position);
    if (status == ST_OK) status = check_wgpu(context, position);
    if (status != ST_OK) return status;
    const st_backend *backend = &context->registry.items[position].backend;
    if ((status = st_wgpu_backend_wrap(backend, buffer, &handle, &bytes)) != ST_OK) return status;
    return st_memory_open(context, position, handle, bytes, memory);
}

/* auto may have picked the GPU by its CUDA name, or another device: then the plan is made anew for where the data lies. */
static st_status follow_data(st_context *context, const st_memory_buffers *buffers, st_plan *revised, int32_t *position) {
    const st_memory *input = buffers == NULL ? NULL : buffers->input.memory;
    if (!revised->automatic || input == NULL || input->context != context || input->position == *position) return ST_OK;
    const st_device_info *info = &context->registry.items[input->position].info;
    st_plan own;
    if (!is_wgpu(info)) return ST_OK;
    const st_status status = st_plan_request(context, &revised->request, info->id, NULL, &own);
    return status == ST_OK ? st_plan_revise(context, &own, revised, position) : status;
}

st_status st_wgpu_record_rank(st_context *context, const st_plan *plan, const st_memory_buffers *buffers, void *encoder,
                              st_wgpu_recording **recording) {
    ST_PLAIN_FLOATS;
    st_plan revised;
    st_backend_buffers checked;
    int32_t position;
    if (recording == NULL) return st_fail(ST_E_ARGUMENT, "recording is NULL; give the address of a pointer");
    *recording = NULL;
    if (encoder == NULL) return st_fail(ST_E_ARGUMENT, "encoder is NULL");
    st_status status = st_plan_revise(context, plan, &revised, &position);
    if (status == ST_OK) status = follow_data(context, buffers, &revised, &position);
    if (status == ST_OK) status = check_wgpu(context, position);
    if (status == ST_OK) status = st_memory_buffers_check(context, position, &revised.request, buffers, &checked);
    if (status != ST_OK) return status;
    st_fence *made;
    if ((status = st_fence_open(context, position, &made)) != ST_OK) return status;
    if (checked.output_rows > 0 && st_request_width(&revised.request) > 0)
        status = st_gpu_record_on(context->registry.items[position].backend.self, &revised, &checked, encoder, &made->handle);
    if (status != ST_OK) {
        st_fence_destroy(made);
        return status;
    }
    *recording = (st_wgpu_recording *)made;
    return ST_OK;
}

st_status st_wgpu_recording_wait(st_wgpu_recording *recording, uint64_t timeout_ns, int32_t *done) {
    ST_PLAIN_FLOATS;
    if (recording == NULL) return st_fail(ST_E_ARGUMENT, "recording is NULL");
    return st_fence_wait(&recording->fence, timeout_ns, done);
}

void st_wgpu_recording_destroy(st_wgpu_recording *recording) {
    if (recording != NULL) st_fence_destroy(&recording->fence);
}
