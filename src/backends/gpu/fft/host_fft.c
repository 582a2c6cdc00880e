/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * host_fft.c - GPU FFTs of host arrays. Each part is packed, uploaded, transformed and copied back. The output is written only after the
 * device reports valid results, so a part can be retried.
 */
#include <string.h>

#include "base/cancellation.h"
#include "base/fail.h"
#include "base/memory.h"
#include "gpu/check/self_check.h"
#include "gpu/device/packed_view.h"
#include "gpu/fft/fft_parts.h"
#include "gpu/select/fit.h"
#include "spectral/fft_request.h"

/* How a part's input and output in host memory map to their contiguous copies on the device, and the sizes of those copies. */
struct transfer {
    st_packed_view input, output;
    uint64_t input_bytes, output_bytes;
};

static void place_part(const void *argument, const st_fft_request *part, st_fft_request *placed, st_gpu_transform_layout *layout) {
    struct transfer *transfer = *(struct transfer *const *)argument;
    *placed = *part;
    st_packed_view_of(&part->input, st_fft_reads_complex(part) ? 8 : 4, &transfer->input, &placed->input);
    st_packed_view_of(&part->output, st_fft_writes_complex(part) ? 8 : 4, &transfer->output, &placed->output);
    transfer->input_bytes = transfer->input.count * transfer->input.number_bytes;
    transfer->output_bytes = transfer->output.count * transfer->output.number_bytes;
    *layout = (st_gpu_transform_layout){.input_bytes = transfer->input_bytes, .values_bytes = transfer->output_bytes};
}

static st_status upload(const st_gpu_self *self, const struct transfer *transfer, const void *array, st_gpu_workspace *workspace,
                        const st_gpu_buffer *buffer) {
    const void *contiguous = st_packed_view_in_place(&transfer->input, array);
    const size_t size = transfer->input.number_bytes, span = ST_GPU_PACK_BYTES / size;
    if (contiguous != NULL) return self->calls->begin_upload(self->device, buffer->handle, 0, contiguous, transfer->input_bytes);
    for (size_t first = 0; first < transfer->input.count; first += span) {
        const size_t count = transfer->input.count - first < span ? transfer->input.count - first : span;
        st_packed_view_read(&transfer->input, array, first, count, workspace->pack);
        const st_status status = self->calls->upload(self->device, buffer->handle, first * size, workspace->pack, count * size);
        if (status != ST_OK) return status;
    }
    return ST_OK;
}

static st_status submit(const st_gpu_self *self, const st_gpu_program *program, st_gpu_cargo *cargo, const st_gpu_buffer *readback,
                        st_gpu_ticket *ticket) {
    void *commands;
    st_status status = self->calls->begin(self->device, &commands);
    if (status != ST_OK) return status;
    status = st_gpu_record(self->calls, self->device, program, &cargo->bindings, commands, &cargo->buffers[ST_GPU_NUMBERS]);
    if (status == ST_OK) status = st_gpu_cargo_read_back(self, cargo, commands, readback);
    return st_gpu_submit_or_drop(self->calls, self->device, commands, status, "a transform", ticket);
}

/* Waits for a part, and stores the ST_GPU_FLAG_* bits that its kernels set in *flags. Writes the output only if none is set. */
static st_status receive(const st_gpu_self *self, const struct transfer *transfer, st_gpu_buffer *readback, st_gpu_ticket ticket,
                         void *output, uint32_t *flags) {
    const void *back;
    st_status status = self->calls->finish(self->device, ticket, "a transform");
    if (status == ST_OK) status = self->calls->map(self->device, readback, transfer->output_bytes + ST_GPU_STATE_WORDS * 4, &back);
    if (status != ST_OK) return status;
    memcpy(flags, (const char *)back + transfer->output_bytes + ST_GPU_STATE_FLAGS * 4, sizeof *flags);
    if (*flags == 0) st_packed_view_write(&transfer->output, output, 0, transfer->output.count, back);
    self->calls->unmap(self->device, readback);
    return ST_OK;
}

static st_status run_part(st_gpu_self *self, st_gpu_transform_run *run, const void *input, void *output, st_gpu_workspace *workspace,
                          uint32_t *flags) {
    struct transfer transfer, *const argument = &transfer;
    st_gpu_cargo cargo;
    st_gpu_buffer *readback = NULL;
    st_gpu_ticket ticket;
    st_status status = st_gpu_transform_compose(run, place_part, &argument, &workspace->program);
    if (status != ST_OK) return status;
    const uint64_t bytes[ST_GPU_BINDINGS] = {[ST_GPU_INPUT] = transfer.input_bytes,
                                             [ST_GPU_VALUES] = transfer.output_bytes,
                                             [ST_GPU_SCRATCH] = workspace->program.scratch_bytes};
    status = st_gpu_cargo_take(self, bytes, &cargo);
    cargo.bindings.span[ST_GPU_LISTS] = (st_gpu_span){run->tables->buffer->handle, 0, run->tables->bytes};
    if (status == ST_OK)
        status = self->calls->take(self->device, ST_GPU_USE_READBACK, transfer.output_bytes + ST_GPU_STATE_WORDS * 4, &readback);
    if (status == ST_OK) status = upload(self, &transfer, input, workspace, cargo.buffers[ST_GPU_INPUT]);
    if (status == ST_OK) status = submit(self, &workspace->program, &cargo, readback, &ticket);
    if (status == ST_OK) status = receive(self, &transfer, readback, ticket, output, flags);
    st_gpu_cargo_give(self, &cargo);
    self->calls->give(self->device, readback);
    return status;
}

/*
 * Reports a failure after an in-place transform has overwritten part of its input. The status becomes ST_E_DEVICE, because the call can no
 * longer be retried in another way.
 */
static st_status fail_midway(st_status status) {
    if (status == ST_E_DEVICE) return status;
    return st_fail(ST_E_DEVICE, "%s; part of the array was already transformed in place", st_last_message());
}

/*
 * Transforms the parts in turn. If a part's flags show that a device feature is unreliable, such as the reported subgroup size, the run is
 * set up again without that feature and resumes at the same part.
 */
static st_status run_parts(st_gpu_self *self, const st_gpu_opened *opened, st_gpu_transform_run *run, const void *input, void *output,
                           st_gpu_workspace *workspace) {
    const int in_place = st_fft_is_in_place(run->request, (uintptr_t)input, (uintptr_t)output);
    int parts = 0;
    for (;;) {
        uint32_t flags = 0;
        st_status status = run_part(self, run, input, output, workspace, &flags);
        if (status == ST_OK && (flags & ~run->avoided) != 0) {
            const st_transform_cut cut = run->cut;
            atomic_fetch_or(&self->met, flags);
            st_gpu_tables_drop(self, run->tables);
            status = st_gpu_transform_start(self, opened, run->request, run->choices, 0, run);
            run->cut = cut;
            run->is_cut = 1;
        } else if (status == ST_OK && flags != 0) {
            status = st_gpu_cut_loop();
        } else if (status == ST_OK) {
            if (!st_transform_cut_next(run->request, &run->cut)) return ST_OK;
            parts++;
            if (st_is_stopped()) return st_stopped();
        }
        if (status != ST_OK) return in_place && parts > 0 ? fail_midway(status) : status;
    }
}

st_status st_gpu_transform(st_gpu_self *self, const st_fft_request *request, const st_choice *choices, const void *input, void *output) {
    st_gpu_opened opened;
    st_gpu_transform_run run;
    struct transfer transfer, *const argument = &transfer;
    st_status status = st_gpu_open(self, &opened);
    if (status == ST_OK && input != NULL) status = st_gpu_self_check_fft(self, request, choices);
    if (status != ST_OK) return status;
    st_gpu_workspace *workspace = st_allocate(&self->host, sizeof *workspace);
    if (workspace == NULL) return st_fail(ST_E_MEMORY, "no memory for a transform's program");
    status = st_gpu_transform_start(self, &opened, request, choices, 0, &run);
    if (status == ST_OK && input == NULL)
        status = st_gpu_transform_compose(&run, place_part, &argument, &workspace->program);
    else if (status == ST_OK)
        status = run_parts(self, &opened, &run, input, output, workspace);
    if (status != ST_OK) self->calls->end_uploads(self->device);
    st_gpu_tables_drop(self, run.tables);
    st_release(&self->host, workspace, sizeof *workspace);
    return status;
}
