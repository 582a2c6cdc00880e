/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* lanes.c - measures how many lanes a subgroup has, by asking from inside a kernel. */
#include "wgpu/native/device_state.h"
#include "wgpu/wgpu_backend.h"

enum { THREADS = 128, LARGEST = 1, SMALLEST = 2 }; /* words of the state: the second starts at ~0 */

static void put_lanes(st_gpu_text *text) {
    st_gpu_put(text, "@group(0) @binding(6) var<storage, read_write> state: array<atomic<u32>>;\n"
                     "@compute @workgroup_size(128) fn main(@builtin(subgroup_size) size: u32) {\n"
                     "    atomicMax(&state[1], size);\n"
                     "    atomicMin(&state[2], size);\n"
                     "}\n");
}

static const st_gpu_kernel kernel = {.name = "lanes", .write = put_lanes};

st_status st_wgpu_lanes_measure(st_wgpu_device *device, uint32_t *lanes) {
    const uint32_t before[ST_GPU_STATE_WORDS] = {[SMALLEST] = UINT32_MAX};
    uint32_t after[ST_GPU_STATE_WORDS];
    const st_gpu_step step = {.variant = {.kernel = &kernel, .workgroup = THREADS}, .groups = {4, 1}};
    st_gpu_program program = {.count = 1, .steps = {step}};
    st_gpu_buffer *state, *numbers = NULL;
    WGPUCommandEncoder encoder = NULL;
    *lanes = 0;
    st_status status = st_wgpu_buffer_take(device, ST_GPU_USE_STORAGE, sizeof before, &state);
    if (status != ST_OK) return status;
    const st_gpu_bindings bindings = {.span = {[ST_GPU_STATE] = {state->handle, 0, state->bytes}}};
    status = st_wgpu_upload(device, state->handle, 0, before, sizeof before);
    if (status == ST_OK) status = st_wgpu_encoder(device, &encoder);
    if (status == ST_OK) {
        status = st_gpu_record(&st_wgpu_calls, device, &program, &bindings, encoder, &numbers);
        status = st_gpu_submit_or_drop(&st_wgpu_calls, device, encoder, status, "measuring subgroups", NULL);
    }
    if (status == ST_OK) status = st_wgpu_download(device, state->handle, 0, after, sizeof after);
    if (status == ST_OK && after[LARGEST] == after[SMALLEST]) *lanes = after[LARGEST];
    st_wgpu_buffer_give(device, numbers);
    st_wgpu_buffer_give(device, state);
    return status;
}
