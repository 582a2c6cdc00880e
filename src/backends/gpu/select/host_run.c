/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * host_run.c - a plan on host memory: rows go up in chunks, and while the device works on one, the next one is packed and
 * sent, and the one before it comes back.
 */
#include <string.h>

#include "gpu/select/fit.h"
#include "gpu/select/long_row.h"
#include "gpu/check/self_check.h"
#include "gpu/select/upload_rows.h"
#include "base/fail.h"
#include "base/cancellation.h"
#include "rank/request.h"

enum { IN_FLIGHT = 2 };

/* A chunk that was submitted: what comes back is values, then indices, then the state. */
struct flight {
    int64_t first, count;
    st_gpu_ticket ticket;
    st_gpu_buffer *readback; /* NULL: nothing in flight */
    uint64_t values_bytes, indices_bytes;
};

struct run {
    st_gpu_self *self;
    st_gpu_opened opened;
    const st_rank_request *request;
    const st_rank_buffers *buffers;
    const st_gpu_windows *windows; /* or NULL */
    st_rank_request packed; /* the request for rows that lie packed */
    st_choice choice;
    st_gpu_workspace *workspace;
    int64_t size, index_size, width, chunk;
    int is_long; /* no buffer holds a row: rows go one by one, and their columns step by step */
    struct flight flights[IN_FLIGHT];
    uint32_t avoided, met; /* ST_GPU_FLAG_*: what the Choice avoids, and what a flight came back with all the same */
};

/* Rows that fill a chunk, of what goes in and of what comes out; one at least. */
static int64_t rows_of_chunk(const struct run *run) {
    const uint64_t binding = run->opened.limits.binding_bytes, most = binding < ST_GPU_CHUNK_BYTES ? binding : ST_GPU_CHUNK_BYTES;
    const uint64_t in = (uint64_t)(run->request->cols * run->size), out = (uint64_t)(run->width * (run->index_size > run->size ? run->index_size : run->size));
    const uint64_t rows = most / (in > out ? in : out);
    return rows < 1 ? 1 : rows > INT32_MAX ? INT32_MAX : (int64_t)rows;
}

static st_status upload_lengths(const struct run *run, const st_gpu_rows *rows, int64_t count, void *buffer) {
    enum { SPAN = ST_GPU_PACK_BYTES / 4 };
    for (int64_t from = 0; from < count; from += SPAN) {
        const st_gpu_rows some = {rows->request, rows->buffers, rows->first + from};
        const int64_t lengths = count - from < SPAN ? count - from : SPAN;
        st_gpu_rows_lengths(&some, lengths, (uint32_t *)(void *)run->workspace->pack);
        const st_status status = run->self->calls->upload(run->self->device, buffer, (uint64_t)from * 4, run->workspace->pack, (uint64_t)lengths * 4);
        if (status != ST_OK) return status;
    }
    return ST_OK;
}

/* Takes the chunk's buffers, and fills those that the device reads. */
static st_status load(const struct run *run, const st_gpu_rows *rows, const st_gpu_layout *layout, st_gpu_cargo *cargo) {
    const int64_t count = (int64_t)layout->output_rows;
    const uint64_t bytes[ST_GPU_BINDINGS] = {[ST_GPU_INPUT] = run->is_long ? 0 : layout->input_bytes,
                                             [ST_GPU_LISTS] = layout->has_lengths ? layout->output_rows * 4 : 0,
                                             [ST_GPU_VALUES] = layout->values_bytes,
                                             [ST_GPU_INDICES] = layout->indices_bytes,
                                             [ST_GPU_SCRATCH] = run->workspace->program.scratch_bytes};
    st_status status = st_gpu_cargo_take(run->self, bytes, cargo);
    if (status == ST_OK && !run->is_long)
        status = st_gpu_upload_rows(run->self, rows, count, run->workspace->pack, cargo->buffers[ST_GPU_INPUT]->handle);
    return status == ST_OK && layout->has_lengths ? upload_lengths(run, rows, count, cargo->buffers[ST_GPU_LISTS]->handle) : status;
}

static st_status submit(const struct run *run, const st_gpu_rows *rows, struct flight *flight, st_gpu_cargo *cargo) {
    const uint64_t back = flight->values_bytes + flight->indices_bytes + ST_GPU_STATE_WORDS * 4;
    const st_gpu_program *program = &run->workspace->program;
    void *commands = NULL;
    st_status status = run->self->calls->take(run->self->device, ST_GPU_USE_READBACK, back, &flight->readback);
    if (status == ST_OK && run->is_long)
        status = st_gpu_submit_long_row(run->self, rows, program, &cargo->bindings, run->workspace->pack);
    if (status == ST_OK) status = run->self->calls->begin(run->self->device, &commands);
    if (status != ST_OK) return status;
    if (!run->is_long)
        status = st_gpu_record(run->self->calls, run->self->device, program, &cargo->bindings, commands, &cargo->buffers[ST_GPU_NUMBERS]);
    if (status == ST_OK) status = st_gpu_cargo_read_back(run->self, cargo, commands, flight->readback);
    return st_gpu_submit_or_drop(run->self->calls, run->self->device, commands, status, "a run", &flight->ticket);
}

static st_gpu_layout layout_of(const struct run *run, int64_t count) {
    return (st_gpu_layout){.row_stride = run->request->cols,
                           .col_stride = 1,
                           .values_stride = (uint64_t)run->width,
                           .indices_stride = (uint64_t)run->width,
                           .output_rows = (uint64_t)count,
                           .has_lengths = run->buffers->lengths != NULL,
                           .windows = run->windows};
}

/* Sends a chunk, of as many rows from `first` on as the device takes; flight->count says how many. */
static st_status send(struct run *run, int64_t first, struct flight *flight) {
    const int64_t rest = run->buffers->row_list_count - first, count = rest < run->chunk ? rest : run->chunk;
    st_gpu_layout layout = layout_of(run, count);
    st_status status = st_gpu_compose_some(&run->packed, &run->choice, &run->opened, 1, &layout, &run->workspace->program);
    if (status != ST_OK) return status;
    if ((int64_t)layout.output_rows < count) run->chunk = (int64_t)layout.output_rows;
    *flight = (struct flight){.first = first,
                              .count = (int64_t)layout.output_rows,
                              .values_bytes = layout.values_bytes,
                              .indices_bytes = layout.indices_bytes};
    const st_gpu_rows rows = {run->request, run->buffers, first};
    st_gpu_cargo cargo;
    status = load(run, &rows, &layout, &cargo);
    if (status == ST_OK) status = submit(run, &rows, flight, &cargo);
    st_gpu_cargo_give(run->self, &cargo);
    if (status != ST_OK) {
        run->self->calls->give(run->self->device, flight->readback);
        flight->readback = NULL;
    }
    return status;
}

static st_status unpack(struct run *run, const struct flight *flight, const char *back) {
    uint32_t state[ST_GPU_STATE_WORDS];
    int64_t row, column;
    memcpy(state, back + flight->values_bytes + flight->indices_bytes, sizeof state);
    const uint32_t flags = state[ST_GPU_STATE_FLAGS];
    if (flags != 0) {
        run->met |= flags & ~run->avoided;
        return run->met != 0 ? ST_OK : st_gpu_cut_loop();
    }
    /* Chunks, and rows within one, come in the order of the list; the lowest row of all may be another. */
    if (run->request->nan_rule == ST_NAN_ERROR && state[ST_GPU_STATE_NAN_ROW] != UINT32_MAX &&
        st_gpu_rows_find_nan(run->request, run->buffers, &row, &column))
        return st_fail(ST_E_NAN, "row %lld, column %lld is NaN, and the NaN policy is error", (long long)row, (long long)column);
    const st_gpu_rows rows = {run->request, run->buffers, flight->first};
    if (flight->values_bytes > 0) st_gpu_rows_put_values(&rows, flight->count, back);
    if (flight->indices_bytes > 0) st_gpu_rows_put_indices(&rows, flight->count, back + flight->values_bytes);
    return ST_OK;
}

/* Waits for a chunk, and puts its outputs where they belong, unless the run has failed already. */
static st_status receive(struct run *run, struct flight *flight, st_status so_far) {
    const void *back = NULL;
    if (flight->readback == NULL) return so_far;
    st_status status = so_far;
    if (status == ST_OK) {
        status = run->self->calls->finish(run->self->device, flight->ticket, "a run");
        if (status == ST_OK)
            status = run->self->calls->map(run->self->device, flight->readback,
                                          flight->values_bytes + flight->indices_bytes + ST_GPU_STATE_WORDS * 4, &back);
        if (status == ST_OK) {
            status = unpack(run, flight, back);
            run->self->calls->unmap(run->self->device, flight->readback);
        }
    }
    run->self->calls->give(run->self->device, flight->readback);
    flight->readback = NULL;
    return status;
}

static st_status run_chunks(struct run *run) {
    st_status status = ST_OK;
    int64_t first = 0;
    int turn = 0;
    while (first < run->buffers->row_list_count && status == ST_OK && run->met == 0) {
        struct flight *flight = &run->flights[turn];
        status = receive(run, flight, status);
        if (status == ST_OK && run->met == 0) status = send(run, first, flight);
        if (status == ST_OK) first += flight->count;
        if (status == ST_OK && st_is_stopped()) status = st_stopped();
        turn = (turn + 1) % IN_FLIGHT;
    }
    for (int i = 0; i < IN_FLIGHT; i++) status = receive(run, &run->flights[(turn + i) % IN_FLIGHT], status);
    return status;
}

st_status st_gpu_run_with(st_gpu_self *self, const st_plan *plan, const st_gpu_windows *windows, const st_rank_buffers *buffers) {
    st_rank_request outputs = plan->request; /* with the width of all windows */
    if (windows != NULL) outputs.hi = outputs.lo + (outputs.hi - outputs.lo) * windows->count;
    struct run run = {.self = self, .request = &outputs, .buffers = buffers, .windows = windows, .workspace = buffers->workspace};
    st_status status = st_gpu_open(self, &run.opened);
    if (status != ST_OK) return status;
    run.size = st_dtype_size(plan->request.dtype);
    run.index_size = plan->request.index_dtype == ST_I32 ? 4 : 8;
    run.width = st_request_width(&outputs);
    run.packed = plan->request;
    run.packed.row_stride = plan->request.cols;
    run.packed.col_stride = 1;
    run.chunk = rows_of_chunk(&run);
    run.is_long = (uint64_t)(plan->request.cols * run.size) > run.opened.buffer_bytes;
    do {
        run.met = 0;
        const st_gpu_selection selection = {plan, layout_of(&run, buffers->row_list_count), 1, run.chunk, &run.workspace->program, NULL};
        status = st_gpu_fit_and_check(self, &run.opened, &selection, &run.avoided, &run.choice);
        if (status == ST_OK) status = run_chunks(&run);
        atomic_fetch_or(&self->met, run.met);
    } while (status == ST_OK && run.met != 0);
    if (status != ST_OK) self->calls->end_uploads(self->device);
    return status;
}
