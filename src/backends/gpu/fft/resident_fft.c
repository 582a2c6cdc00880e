/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* resident_fft.c - FFTs of device-resident arrays. */
#include <string.h>

#include "gpu/check/self_check.h"
#include "gpu/device/execution.h"
#include "gpu/fft/fft_parts.h"

/* The execution of a transform. */
struct transform {
    st_gpu_execution execution;
    st_fft_request request;
    st_choice choices[ST_VIEW_DIMENSIONS];
    st_backend_place input, output;
};

/* Where a part is bound. */
struct placing {
    const struct transform *transform;
    uint64_t alignment;
    st_gpu_span *input, *values;
};

static void place_part(const void *argument, const st_fft_request *part, st_fft_request *placed, st_gpu_transform_layout *layout) {
    const struct placing *placing = argument;
    const st_backend_place *input = &placing->transform->input, *output = &placing->transform->output;
    const uint64_t places[] = {st_gpu_place_offset(input), st_gpu_place_offset(output)};
    st_gpu_slice slices[2];
    *placed = *part;
    st_gpu_transform_bind(part, places, input->memory == output->memory, placing->alignment, slices, layout);
    *placing->input = (st_gpu_span){st_gpu_place_span(input).buffer, slices[0].offset, slices[0].bytes};
    *placing->values = (st_gpu_span){st_gpu_place_span(output).buffer, slices[1].offset, slices[1].bytes};
    if (slices[0].bytes == 0) placing->input->buffer = NULL;
}

static st_status record_parts(st_gpu_self *self, struct transform *transform, st_gpu_transform_run *run, void *commands) {
    const st_gpu_execution *execution = &transform->execution;
    st_gpu_bindings bindings = {.span = {[ST_GPU_LISTS] = {run->tables->buffer->handle, 0, run->tables->bytes},
                                         [ST_GPU_STATE] = {execution->state->handle, 0, ST_GPU_STATE_WORDS * 4}}};
    const struct placing placing = {transform, run->limits.offset_alignment, &bindings.span[ST_GPU_INPUT], &bindings.span[ST_GPU_VALUES]};
    st_gpu_program program;
    st_status status;
    do {
        status = st_gpu_transform_compose(run, place_part, &placing, &program);
        if (status == ST_OK) status = st_gpu_execution_add(self, &transform->execution, &program, &bindings, commands);
    } while (status == ST_OK && st_transform_cut_next(&transform->request, &run->cut));
    return status;
}

static st_status record(st_gpu_self *self, const st_gpu_opened *opened, st_gpu_execution *execution, void *commands) {
    struct transform *transform = (struct transform *)(void *)execution;
    const int in_place = transform->input.memory == transform->output.memory;
    st_gpu_transform_run run;
    st_status status = st_gpu_transform_start(self, opened, &transform->request, transform->choices, in_place, &run);
    execution->avoided = run.avoided;
    execution->tables = run.tables;
    return status == ST_OK ? record_parts(self, transform, &run, commands) : status;
}

st_status st_gpu_transform_on(void *argument, const st_fft_request *request, const st_choice *choices, const st_backend_place *input,
                              const st_backend_place *output, void **fence) {
    st_gpu_self *self = argument;
    const st_backend_place *const places[] = {input, output};
    st_gpu_opened opened;
    st_gpu_execution *execution;
    st_status status = st_gpu_open(self, &opened);
    if (status == ST_OK) status = st_gpu_place_check(input, 4, "input");
    if (status == ST_OK) status = st_gpu_place_check(output, 4, "output");
    if (status == ST_OK) status = st_gpu_self_check_fft(self, request, choices);
    if (status == ST_OK) status = st_gpu_execution_make(self, sizeof(struct transform), places, 2, &execution);
    if (status != ST_OK) return status;
    struct transform *transform = (struct transform *)(void *)execution;
    transform->request = *request;
    memcpy(transform->choices, choices, (size_t)request->axis_count * sizeof *choices);
    transform->input = *input;
    transform->output = *output;
    execution->record = record;
    return st_gpu_execution_begin(self, &opened, execution, NULL, fence);
}
