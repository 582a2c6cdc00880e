/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fit.c - from a plan to a program that this device runs. */
#include "gpu/select/fit.h"

#include <stdlib.h>

#include "base/fail.h"
#include "gpu_plan/planner.h"
#include "gpu_plan/substitutes.h"

_Static_assert((int)ST_GPU_FLAG_LANES == ST_GPU_AVOID_LANES && (int)ST_GPU_FLAG_LOOPS == ST_GPU_AVOID_LONG_LOOPS,
               "a kernel's flag names the hazard to avoid");

st_choice st_gpu_fit_to(const st_plan *plan, const st_gpu_limits *limits, uint32_t avoided) {
    st_choice choice = st_gpu_running_choice(plan);
    st_device_caps caps = plan->caps;
    caps.subgroup = limits->lanes > 0;
    if (limits->lanes > 0) caps.lanes = (int32_t)limits->lanes;
    if (caps.max_workgroup > (int32_t)limits->invocations) caps.max_workgroup = (int32_t)limits->invocations;
    caps.shared_mem = limits->shared_bytes;
    st_gpu_avoid(&plan->request, &caps, avoided, &choice, NULL);
    return choice;
}

static void size_packed(const st_rank_request *request, st_gpu_layout *layout) {
    const uint64_t rows = layout->output_rows, size = (uint64_t)st_dtype_size(request->dtype), index_size = request->index_dtype == ST_I32 ? 4 : 8;
    layout->input_bytes = st_gpu_words(rows * (uint64_t)request->cols * size);
    layout->values_bytes = request->outputs & ST_OUT_VALUES ? st_gpu_words(rows * layout->values_stride * size) : 0;
    layout->indices_bytes = request->outputs & ST_OUT_INDICES ? rows * layout->indices_stride * index_size : 0;
}

/*
 * Where rows interleave, as along axis 0, a binding holds only a few of them, or a part of one. The dispatches for all of them would take
 * minutes, and the host's memory.
 */
static st_status check_dispatches(const st_rank_request *request, const st_gpu_limits *limits, const st_gpu_layout *layout, uint64_t rows,
                                  const st_gpu_program *program) {
    enum { MAX_DISPATCHES = 1 << 16 };
    const uint64_t row_bytes = (uint64_t)(request->cols * llabs(layout->col_stride) * st_dtype_size(request->dtype));
    if (llabs(layout->col_stride) <= 1 || row_bytes <= st_gpu_most_bound(limits) || limits->backend != 0) return ST_OK;
    if (layout->first_listed > 0) return ST_OK; /* the first round was checked for all */
    const uint64_t rounds = layout->listed_rows > 0 ? (uint64_t)request->rows / layout->listed_rows : 1;
    if (rows / layout->output_rows * program->count <= MAX_DISPATCHES / rounds) return ST_OK;
    return st_fail(ST_E_UNSUPPORTED, "each strided row spans %llu bytes, and this GPU's kernels reach %llu; make the rows contiguous first",
                   (unsigned long long)row_bytes, (unsigned long long)st_gpu_most_bound(limits));
}

st_status st_gpu_compose_some(const st_rank_request *request, const st_choice *choice, const st_gpu_opened *opened, int packed,
                              st_gpu_layout *layout, st_gpu_program *program) {
    const uint64_t rows = layout->output_rows;
    if (layout->output_rows > 1)
        layout->output_rows = (uint64_t)st_gpu_rows_within_watchdog(request, choice, opened->limits.units, (int64_t)layout->output_rows);
    for (;;) {
        st_rank_request some = *request;
        if (packed) {
            some.rows = (int64_t)layout->output_rows;
            size_packed(request, layout);
        }
        const st_status status = st_gpu_compose(&some, choice, &opened->limits, layout, program);
        if (status == ST_OK && layout->output_rows > 0) return check_dispatches(request, &opened->limits, layout, rows, program);
        if (status != ST_E_CAPACITY) return status;
        if (layout->output_rows == 1) break;
        layout->output_rows = (layout->output_rows + 1) / 2;
    }
    return st_fail(ST_E_UNSUPPORTED, "%s", st_last_message());
}

st_status st_gpu_state_take(st_gpu_self *self, st_gpu_buffer **state) {
    static const uint32_t fresh[ST_GPU_STATE_WORDS] = {[ST_GPU_STATE_NAN_ROW] = UINT32_MAX, [ST_GPU_STATE_NAN_COLUMN] = UINT32_MAX};
    st_status status = self->calls->take(self->device, ST_GPU_USE_STORAGE, sizeof fresh, state);
    if (status != ST_OK) return status;
    if ((status = self->calls->upload(self->device, (*state)->handle, 0, fresh, sizeof fresh)) == ST_OK) return ST_OK;
    self->calls->give(self->device, *state);
    *state = NULL;
    return status;
}

st_status st_gpu_cargo_take(st_gpu_self *self, const uint64_t bytes[ST_GPU_BINDINGS], st_gpu_cargo *cargo) {
    *cargo = (st_gpu_cargo){0};
    for (int i = 0; i < ST_GPU_STATE; i++) {
        if (bytes[i] == 0) continue;
        const st_status status = self->calls->take(self->device, ST_GPU_USE_STORAGE, bytes[i], &cargo->buffers[i]);
        if (status != ST_OK) return status;
        cargo->bindings.span[i] = (st_gpu_span){cargo->buffers[i]->handle, 0, bytes[i]};
    }
    st_gpu_buffer **state = &cargo->buffers[ST_GPU_STATE];
    const st_status status = st_gpu_state_take(self, state);
    if (status == ST_OK) cargo->bindings.span[ST_GPU_STATE] = (st_gpu_span){(*state)->handle, 0, ST_GPU_STATE_WORDS * 4};
    return status;
}

void st_gpu_cargo_give(const st_gpu_self *self, const st_gpu_cargo *cargo) {
    for (int i = 0; i < ST_GPU_BINDINGS; i++) self->calls->give(self->device, cargo->buffers[i]);
}

st_status st_gpu_cargo_read_back(const st_gpu_self *self, const st_gpu_cargo *cargo, void *commands, const st_gpu_buffer *readback) {
    static const int results[] = {ST_GPU_VALUES, ST_GPU_INDICES, ST_GPU_STATE};
    st_status status = ST_OK;
    uint64_t at = 0;
    for (size_t i = 0; i < sizeof results / sizeof results[0] && status == ST_OK; i++) {
        const st_gpu_span *span = &cargo->bindings.span[results[i]];
        if (span->bytes > 0) status = self->calls->copy(self->device, commands, "download", span, readback->handle, at);
        at += span->bytes;
    }
    return status;
}

st_status st_gpu_cut_loop(void) {
    return st_fail(ST_E_UNSUPPORTED, "this device's driver cut a kernel's loops short, even with the most threads; a smaller window or shorter rows may run");
}

st_status st_gpu_submit_program(const st_gpu_self *self, const st_gpu_program *program, const st_gpu_bindings *bindings, const char *what,
                                st_gpu_ticket *ticket) {
    void *commands;
    st_gpu_buffer *numbers = NULL;
    st_status status = self->calls->begin(self->device, &commands);
    if (status != ST_OK) return status;
    status = st_gpu_record(self->calls, self->device, program, bindings, commands, &numbers);
    status = st_gpu_submit_or_drop(self->calls, self->device, commands, status, what, ticket);
    self->calls->give(self->device, numbers);
    return status;
}
