/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* resident_band.c - a band on data that lies on the device: one program, whose starts are copied to where they are
 * wanted. */
#include "gpu/band/band_program.h"
#include "gpu/device/device_memory.h"
#include "base/fail.h"
#include "gpu/check/self_check.h"
#include "spiraltorch/device.h"

static st_status compose(const st_gpu_opened *opened, const st_band_request *request, const st_backend_band *band,
                         int two_passes, st_gpu_program *program) {
    const uint64_t size = (uint64_t)st_dtype_size(request->dtype), index_size = request->index_dtype == ST_I32 ? 4 : 8;
    const st_gpu_layout layout = {.input_bytes = st_gpu_place_span(&band->input).bytes,
                                  .values_bytes = st_gpu_place_span(&band->values).bytes,
                                  .indices_bytes = st_gpu_place_span(&band->indices).bytes,
                                  .input_base = st_gpu_place_offset(&band->input) / size,
                                  .row_stride = request->row_stride,
                                  .col_stride = request->col_stride,
                                  .values_base = st_gpu_place_offset(&band->values) / size,
                                  .indices_base = st_gpu_place_offset(&band->indices) / index_size,
                                  .output_rows = (uint64_t)request->rows};
    const st_status status =
        st_gpu_compose_band(request, two_passes, &opened->limits, &layout, (uint64_t)band->capacity, program);
    if (status != ST_E_CAPACITY) return status;
    return st_fail(ST_E_UNSUPPORTED, "%s%s", st_last_message(), request->rows > 1 ? "; pass fewer rows at a time" : "");
}

/* Records the program, and the copy of where rows start, and submits both. */
static st_status submit(st_gpu_self *self, int64_t rows, const st_backend_band *band,
                        const st_gpu_program *program, st_gpu_cargo *cargo) {
    void *commands = NULL;
    const uint64_t bytes[ST_GPU_BINDINGS] = {[ST_GPU_SCRATCH] = program->scratch_bytes};
    st_status status = st_gpu_cargo_take(self, bytes, cargo);
    if (status == ST_OK) status = self->calls->begin(self->device, &commands);
    if (status != ST_OK) return status;
    cargo->bindings.span[ST_GPU_INPUT] = st_gpu_place_span(&band->input);
    cargo->bindings.span[ST_GPU_VALUES] = st_gpu_place_span(&band->values);
    cargo->bindings.span[ST_GPU_INDICES] = st_gpu_place_span(&band->indices);
    status = st_gpu_record(self->calls, self->device, program, &cargo->bindings, commands, &cargo->buffers[ST_GPU_NUMBERS]);
    const st_gpu_span starts = {cargo->buffers[ST_GPU_SCRATCH]->handle, 0, ((uint64_t)rows + 1) * 4};
    if (status == ST_OK)
        status = self->calls->copy(self->device, commands, "starts", &starts, st_gpu_place_span(&band->starts).buffer, st_gpu_place_offset(&band->starts));
    return st_gpu_submit_or_drop(self->calls, self->device, commands, status, "a band", NULL);
}

/* *flags is what the device met, *found how much it found. */
static st_status run(st_gpu_self *self, const st_gpu_opened *opened, const st_band_request *request,
                     const st_backend_band *band, int two_passes, uint32_t *flags, uint32_t *found) {
    st_gpu_program program;
    uint32_t state[ST_GPU_STATE_WORDS];
    st_gpu_cargo cargo = {0};
    st_status status = compose(opened, request, band, two_passes, &program);
    if (status == ST_OK) status = submit(self, request->rows, band, &program, &cargo);
    if (status == ST_OK) status = self->calls->download(self->device, cargo.buffers[ST_GPU_STATE]->handle, 0, state, sizeof state);
    if (status == ST_OK) *flags = state[ST_GPU_STATE_FLAGS];
    if (status == ST_OK)
        status =
            self->calls->download(self->device, cargo.buffers[ST_GPU_SCRATCH]->handle, (uint64_t)request->rows * 4, found, sizeof *found);
    st_gpu_cargo_give(self, &cargo);
    return status;
}

st_status st_gpu_band_on(void *argument, const st_band_request *request, const st_backend_band *band) {
    st_gpu_self *self = argument;
    st_gpu_opened opened;
    st_device_info info = {.struct_size = sizeof info};
    uint32_t flags = 0, found = 0;
    st_status status = st_gpu_open(self, &opened);
    if (status == ST_OK)
        status = st_gpu_memory_needs(((const st_gpu_memory *)band->starts.memory)->no_upload, "starts");
    if (status == ST_OK) status = st_gpu_place_check(&band->input, (uint64_t)st_dtype_size(request->dtype), "input");
    if (status == ST_OK) status = st_gpu_place_check(&band->values, (uint64_t)st_dtype_size(request->dtype), "values");
    if (status == ST_OK) status = st_gpu_place_check(&band->indices, request->index_dtype == ST_I32 ? 4 : 8, "indices");
    if (status != ST_OK) return status;
    self->calls->info(self->device, &info);
    const int two_passes = request->passes == 0 ? st_caps_prefers_two_stage(&info.caps, request->rows, request->cols, 1)
                                                : request->passes == 2;
    status = st_gpu_self_check_band(self, request->dtype, two_passes);
    if (status == ST_OK) status = run(self, &opened, request, band, two_passes, &flags, &found);
    /* Where a driver ended loops before their time: two passes have shorter ones. */
    if (status == ST_OK && flags != 0 && !two_passes) status = run(self, &opened, request, band, 1, &flags, &found);
    if (status == ST_OK && flags != 0) return st_gpu_cut_loop();
    if (status == ST_OK && (band->values.memory != NULL || band->indices.memory != NULL) && found > band->capacity)
        return st_fail(ST_E_CAPACITY, "capacity is %lld; the band holds %u elements", (long long)band->capacity, found);
    return status;
}
