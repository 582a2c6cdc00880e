/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * selection_probes.c - the self-checks of selections and bands.
 *
 * A selection's probe is the plan itself, on a few short rows of random bits (probe_shapes.h). Plans that run the same kinds of kernels,
 * and agree in the other properties of `probe_number`, share a verdict.
 */
#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "base/hash64.h"
#include "base/memory.h"
#include "device/gpu_model.h"
#include "device/gpu_rules.h"
#include "gpu/fit.h"
#include "gpu/probe_shapes.h"
#include "gpu/self_check.h"
#include "rank/reference.h"
#include "rank/request.h"

typedef struct selection_probe {
    st_probed_selection selection;
    st_kernel_set kernels;
    st_gpu_program *scratch;
    uint64_t number;
} selection_probe;

static uint32_t size_number(st_dtype dtype) { return (uint32_t)__builtin_ctzll((unsigned long long)st_dtype_size(dtype)); }

static uint64_t probe_number(const selection_probe *probe) {
    const st_rank_request *request = &probe->selection.plan.request;
    const int64_t width = st_request_width(request);
    const int properties[] = {(int)size_number(request->dtype), (width > 1) + (width > 32) + (width > 1024), st_gpu_kept(request) > width,
                              request->order == ST_UNSORTED};
    return st_hash64_of(&probe->kernels, sizeof probe->kernels, st_hash64_of(properties, sizeof properties, 0)) | ST_PROBE_SELECTION;
}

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
    if (st_gpu_uses_filter(&plan.choice)) st_probe_mislead(request, input);

    st_rank_buffers buffers = buffers_for(request, windows.count, input, found);
    buffers.workspace = memory;
    st_status status = st_gpu_run_with(gpu, &plan, windows.count > 1 ? &windows : NULL, &buffers);
    if (status == ST_OK) status = select_on_cpu(&gpu->host, *request, &windows, buffers_for(request, windows.count, input, expected));
    if (status == ST_OK && memcmp(found, expected, output_bytes) != 0) {
        char kernel[64];
        st_gpu_describe(request, &plan.choice, &plan.caps, kernel);
        snprintf(fault, ST_PROBE_FAULT_BYTES, "the %s kernel for %s", strchr(kernel, '/') + 1, st_dtype_name(request->dtype));
    }
    st_release(&gpu->host, memory, bytes);
    return status;
}

/* One shape nearly always runs all the kernels. The rest of a probe is pointless once the device has had to fall back. */
static st_status probe_selection(st_gpu_self *gpu, const void *argument, char fault[ST_PROBE_FAULT_BYTES]) {
    const selection_probe *probe = argument;
    const uint32_t met = atomic_load(&gpu->met);
    st_kernel_set missing = probe->kernels;
    st_probe_shape shape;
    st_status status = ST_OK;
    for (uint64_t seed = probe->number; status == ST_OK && fault[0] == '\0' && atomic_load(&gpu->met) == met; seed++) {
        if (!st_probe_shape_next(&probe->selection, &missing, probe->scratch, &shape)) break;
        status = run_shape(gpu, &shape, seed, fault);
    }
    return status;
}

static st_status check_selection(st_gpu_self *self, const st_probed_selection *fitted, const st_gpu_selection *selection) {
    const int64_t rows = selection->rows, chunk = selection->chunk > 0 ? selection->chunk : rows;
    if (!self->checks.is_enabled || rows == 0 || st_request_width(&fitted->plan.request) == 0) return st_gpu_self_check_status(self);
    selection_probe probe = {.selection = *fitted, .scratch = selection->scratch};
    if (rows >= chunk) st_kernel_set_add(&probe.kernels, fitted, chunk, probe.scratch);
    st_kernel_set_add(&probe.kernels, fitted, rows % chunk, probe.scratch);
    probe.number = probe_number(&probe);
    return st_gpu_self_check(self, probe.number, probe_selection, &probe);
}

st_status st_gpu_fit_and_check(st_gpu_self *self, const st_gpu_opened *opened, const st_gpu_selection *selection, uint32_t *avoided,
                               st_choice *choice) {
    st_probed_selection fitted = {.opened = opened, .plan = *selection->plan, .windows = selection->windows};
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
