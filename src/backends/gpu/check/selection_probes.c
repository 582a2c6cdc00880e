/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * selection_probes.c - the self-checks of selections and bands.
 *
 * A selection's probe runs its very kernels on a few rows of random bits (program_probe.h), and programs with the same kernels share a
 * verdict. For very long rows, it runs the same kinds of kernels on shorter ones (probe_shapes.h).
 */
#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "gpu/check/probe_shapes.h"
#include "gpu/check/program_probe.h"
#include "gpu/check/self_check.h"
#include "gpu/select/fit.h"
#include "gpu/select/kernel_family.h"
#include "gpu_plan/planner.h"
#include "rank/order.h"
#include "rank/reference.h"
#include "rank/request.h"

enum { MAX_SMALL_SCRATCH = 16 << 20 };

typedef struct selection_probe {
    st_probed_selection selection;
    st_rank_request request; /* from which the program was composed, */
    st_gpu_layout layout;    /* likewise */
    st_gpu_program *program; /* overwritten */
    uint64_t number;
} selection_probe;

static uint32_t size_number(st_dtype dtype) { return (uint32_t)__builtin_ctzll((unsigned long long)st_dtype_size(dtype)); }

/* Random bits include NaN and subnormals. A quarter of the elements repeat an earlier one. */
static void fill_rows(uint64_t seed, char *elements, size_t count, size_t size) {
    st_gpu_probe_data(seed, elements, count * size);
    for (size_t i = 3; i < count; i += 4) memcpy(elements + i * size, elements + (i - 1 - i % 3) * size, size);
}

/* Outputs are all indices, then all values, so that they are aligned. */
static st_rank_buffers buffers_for(const st_rank_request *request, int64_t windows, const void *input, char *outputs) {
    const int64_t stride = st_request_width(request) * windows;
    return (st_rank_buffers){.input = input,
                             .row_list_count = request->rows,
                             .indices = outputs,
                             .indices_stride = stride,
                             .values = outputs + (size_t)(request->rows * stride) * sizeof(int64_t),
                             .values_stride = stride};
}

static st_status select_on_cpu(const st_host *host, st_rank_request request, const st_gpu_windows *windows, st_rank_buffers buffers) {
    const int64_t width = st_request_width(&request);
    st_status status = ST_OK;
    for (uint32_t i = 0; i < windows->count && status == ST_OK; i++) {
        request.lo = windows->first_ranks[i];
        request.hi = request.lo + width;
        status = st_reference_rank(host, &request, &buffers);
        buffers.indices = (int64_t *)buffers.indices + width;
        buffers.values = (char *)buffers.values + width * st_dtype_size(request.dtype);
    }
    return status;
}

static void name_kernel(const st_plan *plan, char fault[ST_PROBE_FAULT_BYTES]) {
    char kernel[64];
    st_gpu_describe(&plan->request, &plan->choice, &plan->caps, kernel);
    snprintf(fault, ST_PROBE_FAULT_BYTES, "the %s kernel for %s", strchr(kernel, '/') + 1, st_dtype_name(plan->request.dtype));
}

/* ---- the very kernels ---- */

/* Leaves neither NaN nor -0, which equals a number with other bits. */
static void keep_plain_numbers(st_dtype dtype, char *elements, size_t count) {
    const st_order order = st_order_of(dtype, 0, ST_NAN_LAST);
    const size_t size = order.bits / 8;
    for (size_t i = 0; i < count && order.negative_zero != 0; i++) {
        const uint64_t bits = st_element_bits(elements + i * size, order.bits);
        if (bits == order.negative_zero || (bits & order.mask >> 1) > order.infinity) memset(elements + i * size, 0, size);
    }
}

/* Writes packed rows, of which the first may mislead the method unless that is NULL, and spreads them to the probe's strides. */
static void fill_input(const st_program_probe *probe, uint64_t seed, const st_gpu_method *misled, char *packed, char *input) {
    const st_rank_request *request = &probe->request;
    const size_t size = (size_t)st_dtype_size(request->dtype), count = (size_t)(request->rows * request->cols);
    fill_rows(seed, packed, count, size);
    if (probe->counts_nans || request->nan_rule == ST_NAN_ERROR) keep_plain_numbers(request->dtype, packed, count);
    if (misled != NULL && misled->mislead != NULL) misled->mislead(request, packed);
    for (int64_t i = 0; i < (int64_t)count; i++) {
        const int64_t at = i / request->cols * request->row_stride + i % request->cols * request->col_stride;
        memcpy(input + (size_t)at * size, packed + (size_t)i * size, size);
    }
}

/* `outputs` is laid out as by buffers_for. *flags receives the ST_GPU_FLAG_* that the kernels report. */
static st_status run_program(st_gpu_self *gpu, const st_gpu_program *program, const st_gpu_layout *layout, const char *input, char *outputs,
                             uint32_t *flags) {
    const uint64_t sizes[ST_GPU_BINDINGS] = {[ST_GPU_INPUT] = layout->input_bytes,
                                             [ST_GPU_VALUES] = layout->values_bytes,
                                             [ST_GPU_INDICES] = layout->indices_bytes,
                                             [ST_GPU_SCRATCH] = program->scratch_bytes};
    char *values = outputs + layout->indices_bytes;
    st_gpu_cargo cargo;
    const st_gpu_span *spans = cargo.bindings.span;
    st_gpu_ticket ticket = 0;
    st_status status = st_gpu_cargo_take(gpu, sizes, &cargo);
    if (status == ST_OK) status = gpu->calls->upload(gpu->device, spans[ST_GPU_INPUT].buffer, 0, input, layout->input_bytes);
    if (status == ST_OK) status = st_gpu_submit_program(gpu, program, &cargo.bindings, "a run", &ticket);
    if (status == ST_OK) status = gpu->calls->finish(gpu->device, ticket, "a run");
    if (status == ST_OK) status = gpu->calls->download(gpu->device, spans[ST_GPU_STATE].buffer, 0, flags, sizeof *flags);
    if (status == ST_OK) status = gpu->calls->download(gpu->device, spans[ST_GPU_VALUES].buffer, 0, values, layout->values_bytes);
    if (status == ST_OK) status = gpu->calls->download(gpu->device, spans[ST_GPU_INDICES].buffer, 0, outputs, layout->indices_bytes);
    st_gpu_cargo_give(gpu, &cargo);
    return status;
}

static st_status run_few_rows(st_gpu_self *gpu, const selection_probe *real, const st_program_probe *probe, int round,
                              char fault[ST_PROBE_FAULT_BYTES]) {
    const st_gpu_layout *layout = &probe->layout;
    const st_rank_request *request = &probe->request;
    const size_t size = (size_t)st_dtype_size(request->dtype), indices_bytes = (size_t)layout->indices_bytes;
    const size_t output_bytes = 2 * indices_bytes;
    const size_t input_bytes = ((size_t)layout->input_bytes + 7) / 8 * 8, bytes = 2 * (output_bytes + input_bytes);
    char *found = st_allocate_zeroed(&gpu->host, bytes);
    if (found == NULL) return st_fail(ST_E_MEMORY, "no memory for a self-check");
    char *expected = found + output_bytes, *input = expected + output_bytes, *packed = input + input_bytes;
    fill_input(probe, real->number + (uint64_t)round, round == 0 ? st_gpu_method_of_plan(&real->selection.plan) : NULL, packed, input);
    uint32_t flags = 0;
    st_status status = run_program(gpu, real->program, layout, input, found, &flags);
    atomic_fetch_or(&gpu->met, flags & ~real->selection.avoided);
    if (status == ST_OK && flags == 0) {
        status = select_on_cpu(&gpu->host, *request, &probe->windows, buffers_for(request, probe->windows.count, input, expected));
        const size_t first = probe->counts_nans ? indices_bytes : 0;
        const size_t end = indices_bytes + indices_bytes / sizeof(int64_t) * size;
        if (status == ST_OK && memcmp(found + first, expected + first, end - first) != 0) name_kernel(&real->selection.plan, fault);
    } else if (status == ST_OK && (flags & ~real->selection.avoided) == 0) {
        status = st_gpu_cut_loop();
    }
    st_release(&gpu->host, found, bytes);
    return status;
}

/* ---- the same kinds of kernels ---- */

static st_status run_shape(st_gpu_self *gpu, const st_probe_shape *shape, uint64_t seed, char fault[ST_PROBE_FAULT_BYTES]) {
    const st_plan plan = shape->plan;
    const st_rank_request *request = &plan.request;
    const st_gpu_windows windows = shape->windows;
    const size_t size = (size_t)st_dtype_size(request->dtype), count = (size_t)(request->rows * request->cols);
    const size_t output_bytes = (size_t)(request->rows * st_request_width(request)) * windows.count * 2 * sizeof(int64_t);
    const size_t bytes = sizeof(st_gpu_workspace) + 2 * output_bytes + count * size;
    char *memory = st_allocate_zeroed(&gpu->host, bytes);
    if (memory == NULL) return st_fail(ST_E_MEMORY, "no memory for a self-check");
    char *found = memory + sizeof(st_gpu_workspace), *expected = found + output_bytes, *input = expected + output_bytes;
    fill_rows(seed, input, count, size);
    const st_gpu_method *method = st_gpu_method_of_plan(&plan);
    if (method->mislead != NULL) method->mislead(request, input);

    st_rank_buffers buffers = buffers_for(request, windows.count, input, found);
    buffers.workspace = memory;
    st_status status = st_gpu_run_with(gpu, &plan, windows.count > 1 ? &windows : NULL, &buffers);
    if (status == ST_OK) status = select_on_cpu(&gpu->host, *request, &windows, buffers_for(request, windows.count, input, expected));
    if (status == ST_OK && memcmp(found, expected, output_bytes) != 0) name_kernel(&plan, fault);
    st_release(&gpu->host, memory, bytes);
    return status;
}

/* One shape nearly always runs all the kernels. The rest of a probe is pointless once the device has had to fall back. */
static st_status probe_similar_kernels(st_gpu_self *gpu, const void *argument, char fault[ST_PROBE_FAULT_BYTES]) {
    const selection_probe *probe = argument;
    const uint32_t met = atomic_load(&gpu->met);
    st_kernel_set missing = {0};
    st_probe_shape shape;
    st_status status = ST_OK;
    st_kernel_set_add(&missing, &probe->selection, (int64_t)probe->layout.output_rows, probe->program);
    for (uint64_t seed = probe->number; status == ST_OK && fault[0] == '\0' && atomic_load(&gpu->met) == met; seed++) {
        if (!st_probe_shape_next(&probe->selection, &missing, probe->program, &shape)) break;
        status = run_shape(gpu, &shape, seed, fault);
    }
    return status;
}

/* ---- a selection's programs ---- */

/* A program for one row runs twice, so that it gets an ordinary row too. A caller's own scratch may fit where a second one does not. */
static st_status probe_very_kernels(st_gpu_self *gpu, const void *argument, char fault[ST_PROBE_FAULT_BYTES]) {
    const selection_probe *real = argument;
    const st_probed_selection *selection = &real->selection;
    const uint32_t met = atomic_load(&gpu->met);
    st_program_probe probe;
    if (!st_program_probe_of(&real->request, &selection->plan.choice, selection->opened, &real->layout, real->program, &probe))
        return ST_E_UNSUPPORTED;
    st_status status = run_few_rows(gpu, real, &probe, 0, fault);
    const int goes_on = status == ST_OK && fault[0] == '\0' && atomic_load(&gpu->met) == met;
    if (goes_on && probe.request.rows == 1 && st_gpu_method_of_plan(&selection->plan)->mislead != NULL)
        status = run_few_rows(gpu, real, &probe, 1, fault);
    return status == ST_E_MEMORY && real->program->scratch_bytes > MAX_SMALL_SCRATCH ? ST_E_UNSUPPORTED : status;
}

/* The two probes have different numbers, so that a pass of similar kernels never counts for the program's own. */
static st_status check_program(st_gpu_self *self, selection_probe *probe) {
    const st_probed_selection *fitted = &probe->selection;
    probe->number = st_program_hash(probe->program) | ST_PROBE_HASHED;
    if (probe->request.cols <= ST_PROBE_MAX_COLS) {
        const st_status status = st_gpu_self_check(self, probe->number, probe_very_kernels, probe);
        const int has_fallen_back = (atomic_load(&self->met) & ~fitted->avoided) != 0;
        if (status != ST_OK || has_fallen_back || st_gpu_has_passed(self, probe->number)) return status;
        if (st_gpu_method_of_plan(&fitted->plan)->traits & ST_METHOD_LANES) atomic_store(&self->checks.skipped_lanes, 1);
    }

    probe->number = (probe->number + 1) | ST_PROBE_HASHED;
    return st_gpu_self_check(self, probe->number, probe_similar_kernels, probe);
}

/* Where the driver allows it, compiles a program's kernels at once, before a probe or the call takes them one by one. */
static st_status compile_program(st_gpu_self *self, const st_probed_selection *fitted, const st_gpu_selection *selection) {
    if (self->calls->compile_ahead == NULL) return ST_OK;
    const st_gpu_variant *variants[ST_GPU_MOST_STEPS + 1];
    uint32_t count = 0;
    for (; count < selection->scratch->count; count++) variants[count] = &selection->scratch->steps[count].variant;
    if (selection->next_kernel != NULL) variants[count++] = selection->next_kernel;
    bool has_stalled;
    const st_status status = st_gpu_kernels_compile(self->calls->kernels(self->device), variants, count, &has_stalled);
    if (status != ST_OK || !has_stalled || self->checks.is_probe) return status;
    st_gpu_family family;
    if (st_gpu_family_of(&fitted->plan, fitted->opened, &selection->layout, self->checks.is_enabled, &family))
        self->calls->compile_ahead(self->device, &family);
    return ST_OK;
}

/* Rows that do not fit one program are split into equal programs and a remainder. The caller reports those that fit none. */
static st_status check_rows(st_gpu_self *self, const st_probed_selection *fitted, const st_gpu_selection *selection, uint64_t rows) {
    selection_probe probe = {*fitted, fitted->plan.request, selection->layout, selection->scratch, 0};
    st_status status = ST_OK;
    probe.request.row_stride = selection->layout.row_stride;
    probe.request.col_stride = selection->layout.col_stride;
    for (; rows > 0 && status == ST_OK; rows %= probe.layout.output_rows) {
        probe.layout.output_rows = rows;
        if (st_gpu_compose_some(&probe.request, &fitted->plan.choice, fitted->opened, selection->is_packed, &probe.layout, probe.program))
            break;
        if (selection->is_packed) probe.request.rows = (int64_t)probe.layout.output_rows;
        status = compile_program(self, fitted, selection);
        if (status == ST_OK && self->checks.is_enabled) status = check_program(self, &probe);
    }
    return status;
}

static st_status check_selection(st_gpu_self *self, const st_probed_selection *fitted, const st_gpu_selection *selection) {
    const uint64_t rows = selection->layout.output_rows, chunk = selection->chunk > 0 ? (uint64_t)selection->chunk : rows;
    const bool has_work = self->checks.is_enabled || self->calls->compile_ahead != NULL;
    if (!has_work || rows == 0 || st_request_width(&fitted->plan.request) == 0) return st_gpu_self_check_status(self);
    st_status status = rows >= chunk ? check_rows(self, fitted, selection, chunk) : ST_OK;
    if (status == ST_OK) status = check_rows(self, fitted, selection, rows % chunk);
    return status == ST_OK ? st_gpu_self_check_status(self) : status;
}

st_status st_gpu_fit_and_check(st_gpu_self *self, const st_gpu_opened *opened, const st_gpu_selection *selection, uint32_t *avoided,
                               st_choice *choice) {
    st_probed_selection fitted = {.opened = opened, .plan = *selection->plan, .windows = selection->layout.windows};
    st_status status;
    do {
        fitted.avoided = *avoided |= atomic_load(&self->met);
        fitted.plan.choice = *choice = st_gpu_fit_to(selection->plan, &opened->limits, *avoided);
        status = check_selection(self, &fitted, selection);
    } while (status == ST_OK && (atomic_load(&self->met) & ~*avoided) != 0);
    return status;
}

/* ---- bands ---- */

enum { BAND_ROWS = 2, BAND_COLS = 2311, BAND_ELEMENTS = BAND_ROWS * BAND_COLS };

typedef struct band_outputs {
    int64_t counts[BAND_ROWS], indices[BAND_ELEMENTS], values[BAND_ELEMENTS];
} band_outputs;

static st_band_buffers band_buffers_for(const void *input, band_outputs *outputs) {
    return (st_band_buffers){
        .input = input, .counts = outputs->counts, .values = outputs->values, .indices = outputs->indices, .capacity = BAND_ELEMENTS};
}

static st_status probe_band(st_gpu_self *gpu, const void *argument, char fault[ST_PROBE_FAULT_BYTES]) {
    const st_band_request *request = argument;
    struct {
        int64_t input[BAND_ELEMENTS];
        band_outputs found, expected;
    } *memory = st_allocate_zeroed(&gpu->host, sizeof *memory);
    if (memory == NULL) return st_fail(ST_E_MEMORY, "no memory for a self-check");
    st_gpu_probe_data((uint64_t)request->passes << 32, memory->input, sizeof memory->input);
    const st_band_buffers found = band_buffers_for(memory->input, &memory->found);
    const st_band_buffers expected = band_buffers_for(memory->input, &memory->expected);
    st_status status = st_reference_band(request, &expected);
    if (status == ST_OK) status = st_gpu_band(gpu, request, &found);
    if (status == ST_E_CAPACITY || (status == ST_OK && memcmp(&memory->found, &memory->expected, sizeof memory->found) != 0)) {
        snprintf(fault, ST_PROBE_FAULT_BYTES, "the band kernel for %s", st_dtype_name(request->dtype));
        status = ST_OK;
    }
    st_release(&gpu->host, memory, sizeof *memory);
    return status;
}

st_status st_gpu_self_check_band(st_gpu_self *self, st_dtype dtype, int two_passes) {
    static const uint64_t lower = 0x1010101010101010, upper = 0x5050505050505050; /* positive and finite in every dtype */
    st_band_request request;
    st_band_request_init(&request, dtype, BAND_ROWS, BAND_COLS, &lower, &upper);
    st_status status = ST_OK;
    /* A band falls back to two passes if it only counts, if scratch is short, or if the driver ends long loops. */
    for (request.passes = 1 + (two_passes != 0); request.passes <= 2 && status == ST_OK; request.passes++)
        status = st_gpu_self_check(self, ST_PROBE_BAND + 2 * size_number(dtype) + (request.passes == 2), probe_band, &request);
    return status;
}
