/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* resident.c - plans on data that lies on the device. */
#include <stdlib.h>
#include <string.h>

#include "gpu/device/execution.h"
#include "base/fail.h"
#include "gpu/check/self_check.h"
#include "rank/request.h"

/* The execution of a plan. */
struct selection {
    st_gpu_execution execution;
    st_plan plan;
    st_backend_buffers buffers;
    st_gpu_timer *timer; /* until it is recorded: a repetition is not timed */
};

static st_gpu_layout layout_of(const st_rank_request *request, const st_backend_buffers *buffers) {
    const uint64_t size = (uint64_t)st_dtype_size(request->dtype), index_size = request->index_dtype == ST_I32 ? 4 : 8;
    const int listed = buffers->row_list.memory != NULL;
    return (st_gpu_layout){.input_bytes = st_gpu_place_span(&buffers->input).bytes,
                           .values_bytes = st_gpu_place_span(&buffers->values).bytes,
                           .indices_bytes = st_gpu_place_span(&buffers->indices).bytes,
                           .input_base = st_gpu_place_offset(&buffers->input) / size,
                           .row_stride = request->row_stride,
                           .col_stride = request->col_stride,
                           .values_base = st_gpu_place_offset(&buffers->values) / size,
                           .values_stride = (uint64_t)buffers->values_stride,
                           .indices_base = st_gpu_place_offset(&buffers->indices) / index_size,
                           .indices_stride = (uint64_t)buffers->indices_stride,
                           .lengths_base = listed ? (uint64_t)buffers->output_rows : 0,
                           .has_list = listed,
                           .has_lengths = buffers->lengths.memory != NULL};
}

static st_status copy_list(st_gpu_self *self, void *commands, const st_backend_place *list, uint64_t bytes, const st_gpu_buffer *target,
                           uint64_t offset) {
    const st_gpu_span from = {st_gpu_place_span(list).buffer, st_gpu_place_offset(list), bytes};
    return bytes == 0 ? ST_OK : self->calls->copy(self->device, commands, "row_list and lengths", &from, target->handle, offset);
}

/* The row list and the lengths, in one buffer. */
static st_status record_lists(st_gpu_self *self, const st_gpu_opened *opened, struct selection *selection, void *commands,
                              uint64_t *bytes) {
    const st_backend_place *list = &selection->buffers.row_list, *lengths = &selection->buffers.lengths;
    const uint64_t list_bytes = list->memory == NULL ? 0 : (uint64_t)selection->buffers.output_rows * 4;
    const uint64_t length_bytes = lengths->memory == NULL ? 0 : (uint64_t)selection->plan.request.rows * 4;
    *bytes = list_bytes + length_bytes;
    if (*bytes == 0) return ST_OK;
    if (*bytes > opened->limits.binding_bytes)
        return st_fail(ST_E_UNSUPPORTED, "row_list and lengths have %llu bytes; the device binds %llu", (unsigned long long)*bytes,
                       (unsigned long long)opened->limits.binding_bytes);
    st_status status = self->calls->take(self->device, ST_GPU_USE_STORAGE, *bytes, &selection->execution.lists);
    if (status != ST_OK) return status;
    status = copy_list(self, commands, list, list_bytes, selection->execution.lists, 0);
    return status == ST_OK ? copy_list(self, commands, lengths, length_bytes, selection->execution.lists, list_bytes) : status;
}

/* Appends a program for the layout's rows, or for as many of them as fit. */
static st_status record_piece(st_gpu_self *self, const st_gpu_opened *opened, struct selection *selection, const st_choice *choice,
                              st_gpu_bindings *bindings, st_gpu_layout *layout, void *commands) {
    st_gpu_program program;
    const st_status status = st_gpu_compose_some(&selection->plan.request, choice, opened, 0, layout, &program);
    return status == ST_OK ? st_gpu_execution_add(self, &selection->execution, &program, bindings, commands) : status;
}

/*
 * A row list may name any row of the input. Where no binding holds all of them, each program serves those of one binding: how
 * many, at least 1. 0: all are held.
 */
static uint64_t rows_of_binding(const st_rank_request *request, const st_gpu_limits *limits, uint64_t input_bytes) {
    const uint64_t size = (uint64_t)st_dtype_size(request->dtype), aside = 2 * (uint64_t)limits->offset_alignment + 8;
    const uint64_t binding = st_gpu_most_bound(limits);
    const uint64_t across = (uint64_t)llabs(request->row_stride) * size, along = (uint64_t)(request->cols - 1) * (uint64_t)llabs(request->col_stride) * size;
    if (input_bytes <= binding || across == 0 || st_gpu_reaches_any_offset(limits, request->col_stride)) return 0;
    return along + aside + size >= binding ? 1 : (binding - aside - size - along) / across + 1;
}

/* Appends the whole plan to the commands, in as many programs as it takes. */
static st_status record(st_gpu_self *self, const st_gpu_opened *opened, st_gpu_execution *execution, void *commands) {
    struct selection *selection = (struct selection *)(void *)execution;
    execution->avoided = atomic_load(&self->met);
    const st_choice choice = st_gpu_fit_to(&selection->plan, &opened->limits, execution->avoided);
    const uint64_t rows = (uint64_t)selection->buffers.output_rows;
    uint64_t list_bytes = 0;
    st_status status = record_lists(self, opened, selection, commands, &list_bytes);
    if (status != ST_OK) return status;
    st_gpu_bindings bindings = {.span = {[ST_GPU_INPUT] = st_gpu_place_span(&selection->buffers.input),
                                         [ST_GPU_VALUES] = st_gpu_place_span(&selection->buffers.values),
                                         [ST_GPU_INDICES] = st_gpu_place_span(&selection->buffers.indices),
                                         [ST_GPU_STATE] = {execution->state->handle, 0, ST_GPU_STATE_WORDS * 4}}};
    bindings.timer = selection->timer;
    selection->timer = NULL;
    if (list_bytes > 0) bindings.span[ST_GPU_LISTS] = (st_gpu_span){execution->lists->handle, 0, list_bytes};
    st_gpu_layout layout = layout_of(&selection->plan.request, &selection->buffers);
    const uint64_t input_rows = (uint64_t)selection->plan.request.rows;
    const uint64_t listed = layout.has_list ? rows_of_binding(&selection->plan.request, &opened->limits, layout.input_bytes) : 0;
    do {
        layout.listed_rows = listed < input_rows - layout.first_listed ? listed : input_rows - layout.first_listed;
        layout.first_row = 0;
        while (layout.first_row < rows) {
            layout.output_rows = rows - layout.first_row;
            status = record_piece(self, opened, selection, &choice, &bindings, &layout, commands);
            if (status != ST_OK) return status;
            layout.first_row += layout.output_rows;
        }
        layout.first_listed += listed;
    } while (listed > 0 && layout.first_listed < input_rows);
    return ST_OK;
}

static st_status check_places(const st_rank_request *request, const st_backend_buffers *buffers) {
    const st_gpu_memory *list = buffers->row_list.memory, *lengths = buffers->lengths.memory;
    const uint64_t size = (uint64_t)st_dtype_size(request->dtype);
    st_status status = st_gpu_place_check(&buffers->input, size, "input");
    if (status == ST_OK) status = st_gpu_place_check(&buffers->values, size, "values");
    if (status == ST_OK) status = st_gpu_place_check(&buffers->indices, request->index_dtype == ST_I32 ? 4 : 8, "indices");
    if (status == ST_OK && list != NULL) status = st_gpu_memory_needs(list->no_download, "row_list");
    return status == ST_OK && lengths != NULL ? st_gpu_memory_needs(lengths->no_download, "lengths") : status;
}

/* Not inlined, so that its program and that of `record` are never on the stack together. */
__attribute__((noinline)) static st_status self_check(st_gpu_self *self, const st_gpu_opened *opened, const st_plan *plan,
                                                      const st_backend_buffers *buffers) {
    uint32_t avoided = 0;
    st_choice choice;
    st_gpu_program scratch;
    st_gpu_selection selection = {.plan = plan, .layout = layout_of(&plan->request, buffers), .scratch = &scratch};
    st_gpu_layout *layout = &selection.layout;
    layout->output_rows = (uint64_t)buffers->output_rows;
    if (layout->has_list) layout->listed_rows = rows_of_binding(&plan->request, &opened->limits, layout->input_bytes);
    if (layout->listed_rows > (uint64_t)plan->request.rows) layout->listed_rows = (uint64_t)plan->request.rows;
    return st_gpu_fit_and_check(self, opened, &selection, &avoided, &choice);
}

static st_status check_fallback(st_gpu_self *self, const st_gpu_opened *opened, const st_gpu_execution *execution) {
    const struct selection *selection = (const struct selection *)(const void *)execution;
    return self_check(self, opened, &selection->plan, &selection->buffers);
}

static st_status begin(st_gpu_self *self, const st_plan *plan, const st_backend_buffers *buffers, void *commands, st_gpu_timer *timer,
                       void **fence) {
    const st_backend_place *const places[ST_GPU_PLACES] = {&buffers->input, &buffers->row_list, &buffers->lengths, &buffers->values,
                                                           &buffers->indices};
    st_gpu_opened opened;
    st_gpu_execution *execution = NULL;
    st_status status = st_gpu_open(self, &opened);
    if (status == ST_OK) status = check_places(&plan->request, buffers);
    if (status == ST_OK) status = self_check(self, &opened, plan, buffers);
    if (status == ST_OK) status = st_gpu_execution_make(self, sizeof(struct selection), places, ST_GPU_PLACES, &execution);
    if (status != ST_OK) return status;
    struct selection *selection = (struct selection *)(void *)execution;
    selection->plan = *plan;
    selection->buffers = *buffers;
    selection->timer = timer;
    execution->record = record;
    execution->check_fallback = check_fallback;
    execution->finds_nan = plan->request.nan_rule == ST_NAN_ERROR;
    return st_gpu_execution_begin(self, &opened, execution, commands, fence);
}

static st_status begin_run(void *self, const st_plan *plan, const st_backend_buffers *buffers, void **fence) {
    return begin(self, plan, buffers, NULL, NULL, fence);
}

st_status st_gpu_run_timed(void *self, const st_plan *plan, const st_backend_buffers *buffers, st_gpu_timer *timer, void **fence) {
    return begin(self, plan, buffers, NULL, timer, fence);
}

const st_backend_memory st_gpu_memory_calls = {.struct_size = sizeof(st_backend_memory),
                                               .create = st_gpu_memory_create,
                                               .destroy = st_gpu_memory_destroy,
                                               .upload = st_gpu_memory_upload,
                                               .download = st_gpu_memory_download,
                                               .run = begin_run,
                                               .wait = st_gpu_execution_wait,
                                               .release = st_gpu_execution_release,
                                               .band = st_gpu_band_on,
                                               .view = st_gpu_view_on};

st_status st_gpu_record_on(st_gpu_self *self, const st_plan *plan, const st_backend_buffers *buffers, void *commands, void **recording) {
    return begin(self, plan, buffers, commands, NULL, recording);
}
