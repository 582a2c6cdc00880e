/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fft_dispatches.c - exposes FFT dispatches to callers that drive the device themselves. */

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "gpu/fft/fft_parts.h"
#include "gpu/select/dispatches.h"
#include "gpu_plan/planner.h"
#include "spectral/fft_request.h"

/*
 * The positions of the input [0] and the output [1] in their buffers. Each buffer starts at the lowest address that its view reaches, and
 * `places` holds the byte offset of the view's origin from there.
 */
struct placing {
    uint64_t places[2], alignment;
    st_gpu_slice *slices; /* receives the range of each buffer that the current part binds */
};

static void place_part(const void *argument, const st_fft_request *part, st_fft_request *placed, st_gpu_transform_layout *layout) {
    const struct placing *placing = argument;
    *placed = *part;
    st_gpu_transform_bind(part, placing->places, 0, placing->alignment, placing->slices, layout);
}

static uint64_t bytes_below(const st_view *view, int is_complex) {
    int64_t low, high;
    st_fft_extent(view, is_complex ? 8 : 4, &low, &high);
    return (uint64_t)-low;
}

/* Appends the steps of one part of a split FFT to the program, and shifts their bindings to that part's slices. */
static st_status append(const st_gpu_program *part, const st_gpu_slice slices[2], st_gpu_program *program) {
    if (part->count > ST_GPU_MOST_STEPS - program->count)
        return st_fail(ST_E_UNSUPPORTED, "request: it takes more than %d dispatches; transform parts of the array", ST_GPU_MOST_STEPS);
    if (part->scratch_bytes > program->scratch_bytes) program->scratch_bytes = part->scratch_bytes;
    for (uint32_t i = 0; i < part->count; i++) {
        st_gpu_step *step = &program->steps[program->count++];
        *step = part->steps[i];
        if (step->input.bytes > 0) step->input.offset += slices[0].offset;
        if (step->values.bytes > 0) step->values.offset += slices[1].offset;
    }
    return ST_OK;
}

static st_status compose(st_gpu_transform_run *run, st_gpu_program *part, st_gpu_program *program) {
    const st_fft_request *request = run->request;
    st_gpu_slice slices[2];
    const struct placing placing = {.places = {bytes_below(&request->input, st_fft_reads_complex(request)),
                                               bytes_below(&request->output, st_fft_writes_complex(request))},
                                    .alignment = run->limits.offset_alignment,
                                    .slices = slices};
    st_status status;
    st_transform_cut_start(request, &run->cut);
    do {
        status = st_gpu_transform_compose(run, place_part, &placing, part);
        if (status == ST_OK) status = append(part, slices, program);
    } while (status == ST_OK && st_transform_cut_next(request, &run->cut));
    return status;
}

/* Returns the default Choice (kernel configuration) for the axis request->axes[number], as the cost model picks it. */
static st_choice choice_for(const st_fft_request *request, int32_t number, const st_gpu_limits *limits) {
    const st_rank_request lines = st_transform_axis_request(request, number);
    const st_device_caps caps = st_caps_with_shared_mem(
        st_caps_wgpu(limits->lanes > 0 ? (int32_t)limits->lanes : 32, limits->lanes > 0, (int32_t)limits->invocations),
        limits->shared_bytes);
    st_choice choice;
    st_gpu_fallback(&lines, &caps, &choice);
    return choice;
}

static st_status fill(const st_fft_request *request, const st_choice *given, const st_dispatch_limits *limits, st_dispatches *made) {
    st_choice choices[ST_VIEW_DIMENSIONS];
    st_gpu_transform_run run = {.request = request, .choices = choices, .limits = st_dispatches_limits(limits, 0)};
    if (limits->avoid & ST_AVOID_LANES) run.limits.lanes = 0;
    for (int32_t i = 0; i < request->axis_count; i++) choices[i] = given != NULL ? given[i] : choice_for(request, i, &run.limits);
    st_status status = st_gpu_transform_shape_of(request, choices, &run.limits, &made->shape);
    if (status != ST_OK) return status;
    st_gpu_program *part = st_allocate(&made->host, sizeof *part);
    if (part == NULL) return st_fail(ST_E_MEMORY, "no memory for a transform's dispatches");
    status = compose(&run, part, &made->program);
    st_release(&made->host, part, sizeof *part);
    return status;
}

st_status st_dispatches_transform(const st_host *host, const st_fft_request *request, const st_choice *choices,
                                  const st_dispatch_limits *limits, st_dispatches **dispatches) {
    ST_PLAIN_FLOATS;
    st_fft_request resolved;
    st_dispatches *made = NULL;
    st_status status = st_dispatches_begin(host, limits, &made);
    if (made == NULL) return st_dispatches_finish(status, NULL, dispatches);
    status = st_fft_request_check(request, &resolved, &made->rows);
    if (status == ST_OK) status = st_gpu_transform_check(&resolved);
    if (status == ST_OK && made->rows > 0) status = fill(&resolved, choices, limits, made);
    return st_dispatches_finish(status, made, dispatches);
}

st_status st_dispatches_tables(const st_dispatches *dispatches, void *tables, uint64_t capacity, uint64_t *bytes) {
    ST_PLAIN_FLOATS;
    if (dispatches == NULL || bytes == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", dispatches == NULL ? "dispatches" : "bytes");
    *bytes = dispatches->shape.count == 0 ? 0 : st_gpu_transform_table_bytes(&dispatches->shape);
    if (*bytes == 0 || (tables == NULL && capacity == 0)) return ST_OK;
    if (tables == NULL) return st_fail(ST_E_ARGUMENT, "tables is NULL but capacity is %llu", (unsigned long long)capacity);
    if (capacity < *bytes)
        return st_fail(ST_E_CAPACITY, "capacity is %llu; the tables have %llu bytes", (unsigned long long)capacity,
                       (unsigned long long)*bytes);
    return st_gpu_transform_tables(&dispatches->host, &dispatches->shape, tables);
}
