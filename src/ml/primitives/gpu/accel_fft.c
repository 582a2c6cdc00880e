/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* accel_fft.c - queues FFTs of device arrays, with the planner, the self-check and the kernels of the engine. */
#include "engine/fft_devices.h"
#include "gpu/check/self_check.h"
#include "gpu/fft/fft_parts.h"
#include "gpu_plan/gpu_fft_model.h"
#include "gpu_plan/rates.h"
#include "primitives/gpu/accel_queue.h"
#include "spectral/fft_request.h"

/*
 * Plans as for an array. But a queue cannot repeat a call, and the probe of a subgroup FFT runs only a similar kernel, so on WebGPU the
 * threads exchange numbers through shared memory.
 */
static st_status plan_axes(st_accelerator *device, const st_fft_request *request, st_choice *choices) {
    st_status status = st_accel_lock(device);
    if (status != ST_OK) return status;
    status = st_transform_device_choices(st_accel_planning_context(device), device->position, request, NULL, choices);
    if (st_accel_unlock(device, status) != ST_OK || st_gpu_is_simt(device->info.caps.backend)) return status;

    for (int32_t i = 0; i < request->axis_count; i++) {
        if (choices[i].mk != ST_MK_WARP) continue;
        const st_rank_request lines = st_transform_axis_request(request, i);
        choices[i] = (st_choice){.mk = ST_MK_SHARED, .radix = choices[i].radix, .segments = choices[i].segments};
        st_gpu_transform_normalise(&lines, &device->info.caps, &choices[i], NULL);
    }
    return ST_OK;
}

typedef struct placing {
    uint64_t places[2]; /* the byte offsets of the input and the output in their buffers */
    uint64_t alignment;
    st_gpu_slice *slices; /* receives what a part binds of each */
} placing;

static void place_part(const void *argument, const st_fft_request *part, st_fft_request *placed, st_gpu_transform_layout *layout) {
    const placing *arrays = argument;
    *placed = *part;
    st_gpu_transform_bind(part, arrays->places, 0, arrays->alignment, arrays->slices, layout);
}

/* Queues a program for each part that fits the bindings. It requires the lock. */
static st_status queue_parts(st_accelerator *device, st_gpu_transform_run *run, const st_accel_uses *uses, int64_t first) {
    st_gpu_slice slices[2];
    const placing arrays = {{(uint64_t)first * sizeof(float), 0}, run->limits.offset_alignment, slices};
    st_gpu_bindings bindings = {.span = {[ST_GPU_LISTS] = {run->tables->buffer->handle, 0, run->tables->bytes},
                                         [ST_GPU_STATE] = {device->faults, 0, ST_GPU_STATE_WORDS * sizeof(uint32_t)}}};
    const double bytes_per_ns = 1e-9 * st_gpu_bandwidth(&device->info.caps);
    st_gpu_program program;
    do {
        st_status status = st_gpu_transform_compose(run, place_part, &arrays, &program);
        if (status != ST_OK) return status;

        bindings.span[ST_GPU_INPUT] = (st_gpu_span){uses->buffers[1]->handle, slices[0].offset, slices[0].bytes};
        bindings.span[ST_GPU_VALUES] = (st_gpu_span){uses->buffers[0]->handle, slices[1].offset, slices[1].bytes};
        status = st_accel_enqueue_program(device, &program, bindings,
                                          program.count * (double)(slices[0].bytes + slices[1].bytes) / bytes_per_ns, *uses);
        if (status != ST_OK) return status;
    } while (st_transform_cut_next(run->request, &run->cut));
    return ST_OK;
}

static int uses_lanes(const st_gpu_transform_run *run) {
    for (int32_t i = 0; i < run->request->axis_count; i++)
        if (run->choices[i].mk == ST_MK_WARP) return run->limits.lanes > 0;
    return 0;
}

static st_status queue(st_accelerator *device, st_gpu_transform_run *run, st_accel_buffer *input, int64_t first, st_accel_buffer *output) {
    const st_accel_uses uses = {
        .count = 2, .written = 1, .buffers = {output, input}, .tables = run->tables, .hazards = uses_lanes(run) ? ST_GPU_FLAG_LANES : 0};
    st_status status = st_accel_lock(device);
    if (status != ST_OK) return status;

    st_provenance sources = {0};
    st_faults_read(device, input, &sources);
    st_faults_write(device, output, &sources);
    return st_accel_unlock(device, queue_parts(device, run, &uses, first));
}

st_status st_accel_fft(st_accelerator *device, const st_fft_request *request, st_accel_buffer *input, int64_t first,
                       st_accel_buffer *output) {
    st_choice choices[ST_VIEW_DIMENSIONS];
    st_gpu_transform_run run = {0};
    st_status status = plan_axes(device, request, choices);
    if (status == ST_OK) status = st_gpu_self_check_fft(device->gpu, request, choices);
    if (status == ST_OK) status = st_gpu_transform_start(device->gpu, &device->opened, request, choices, 0, &run);
    if (status == ST_OK) status = queue(device, &run, input, first, output);
    st_gpu_tables_drop(device->gpu, run.tables);
    return status;
}
