/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* launches.c - turns the steps of a program into launches. */
#include "base/fast_paths.h"
#include "gpu/device/gpu_calls.h"
#include "gpu/text/kernel_dump.h"
#include "gpu_plan/method.h"

static st_gpu_span slice_of(const st_gpu_span *span, const st_gpu_slice *slice) {
    return slice->bytes > 0 ? (st_gpu_span){span->buffer, span->offset + slice->offset, slice->bytes} : (st_gpu_span){};
}

void st_gpu_make_launch(const st_gpu_step *step, const st_gpu_compiled *kernel, const st_gpu_bindings *bindings, st_launch *launch) {
    const st_gpu_span *span = bindings->span;
    launch->kernel = kernel;
    launch->groups[0] = step->groups[0];
    launch->groups[1] = step->groups[1];
    launch->bindings = nullptr;
    launch->spans[0] = slice_of(&span[ST_GPU_INPUT], &step->input);
    launch->spans[1] = span[ST_GPU_LISTS];
    launch->spans[2] = slice_of(&span[ST_GPU_VALUES], &step->values);
    launch->spans[3] = slice_of(&span[ST_GPU_INDICES], &step->indices);
    launch->spans[4] = span[ST_GPU_SCRATCH];
    launch->spans[5] = span[ST_GPU_STATE];

    if (step->method != nullptr) ST_NOTE_PATH(step->method->name);
    if (step->variant.kernel->note_paths != nullptr) step->variant.kernel->note_paths(&step->variant);
    st_dump_launch(launch, step->own, sizeof step->own);
}

st_status st_gpu_record(const st_gpu_calls *calls, void *device, const st_gpu_program *program, const st_gpu_bindings *bindings,
                        void *commands, st_gpu_buffer **uniforms) {
    st_gpu_kernels *kernels = calls->kernels(device);
    st_gpu_compiled *taken[ST_GPU_MOST_STEPS];
    st_launch launches[ST_GPU_MOST_STEPS];
    st_launch_batch batch = {
        0, 0, launches, program->steps[0].own, sizeof program->steps[0].own, sizeof program->steps[0], bindings->timer};
    *uniforms = nullptr;
    st_status status = calls->check(device);
    while (status == ST_OK && batch.count < program->count) {
        status = st_gpu_kernel_take(kernels, &program->steps[batch.count].variant, false, &taken[batch.count]);
        batch.count += status == ST_OK;
    }
    for (uint32_t i = 0; i < batch.count && status == ST_OK; i++) st_gpu_make_launch(&program->steps[i], taken[i], bindings, &launches[i]);
    if (status == ST_OK) status = calls->record(device, &batch, commands, uniforms);
    while (batch.count > 0) st_gpu_kernel_give(kernels, taken[--batch.count]);
    if (status == ST_OK) return ST_OK;
    calls->give(device, *uniforms);
    *uniforms = nullptr;
    return status;
}
