/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * prepared_plan.c - plans with precomposed programs and preloaded kernels. The programs assume contiguous data at an aligned address. A run
 * only adds its data's offset from that address to the step parameters.
 */
#include "base/fail.h"
#include "base/memory.h"
#include "gpu/check/self_check.h"
#include "gpu/device/device_memory.h"
#include "gpu/select/fit.h"
#include "gpu_plan/method.h"
#include "rank/request.h"
#include "simt/interop.h"
#include "simt/native/in_flight.h"
#include "simt/native/simt_kernels.h"

struct step {
    st_gpu_step step;
    st_gpu_compiled *kernel;
};

struct st_simt_prepared {
    st_host host;
    _Atomic int32_t users; /* the caller, and each graph that was given a run of it */
    st_gpu_self *self;
    st_simt_device *device;
    st_rank_request request;
    int64_t low;       /* the byte offset of the input's lowest address from its first element; 0 or negative */
    int32_t is_sliced; /* 1: the outputs exceed one binding, and are bound in slices whose offsets assume packed rows */
    uint64_t scratch_bytes;
    uint64_t selected_bytes; /* of quantiles: the selected elements, which lie in scratch between the state and the rest */
    uint64_t counts_bytes;   /* and the counts of their windows, which follow them */
    st_dtype result;         /* of quantiles */
    struct step *steps;
    size_t steps_bytes;
    uint32_t count;
};

/* The first STATE_BYTES of the caller's scratch memory hold the kernels' state. Bindings start at multiples of ALIGNMENT bytes. */
enum { STATE_BYTES = 256, ALIGNMENT = 16 };

void st_simt_prepared_hold(st_simt_prepared *prepared) { atomic_fetch_add(&prepared->users, 1); }

void st_simt_prepared_drop(st_simt_prepared *prepared, int stays) {
    const st_host host = prepared->host;
    for (uint32_t i = 0; i < prepared->count && stays; i++) prepared->steps[i].kernel->handles[ST_SIMT_MODULE] = NULL;
    if (atomic_fetch_sub(&prepared->users, 1) > 1) return;
    for (uint32_t i = 0; i < prepared->count; i++) st_gpu_kernel_give(&prepared->device->kernels, prepared->steps[i].kernel);
    st_release(&host, prepared->steps, prepared->steps_bytes);
    st_release(&host, prepared, sizeof *prepared);
}

void st_simt_prepared_close(st_simt_prepared *prepared) {
    if (prepared == NULL) return;
    st_simt_device *device = prepared->device;
    st_simt_prepared_drop(prepared, 0);
    st_simt_forget_graphs(device);
}

static st_status add_steps(st_simt_prepared *prepared, const st_gpu_program *program) {
    st_status status = st_grow(&prepared->host, (void **)&prepared->steps, &prepared->steps_bytes,
                               (prepared->count + program->count) * sizeof *prepared->steps);
    if (program->scratch_bytes > prepared->scratch_bytes) prepared->scratch_bytes = program->scratch_bytes;
    for (uint32_t i = 0; i < program->count && status == ST_OK; i++) {
        struct step *added = &prepared->steps[prepared->count];
        added->step = program->steps[i];
        status = st_gpu_kernel_take(&prepared->device->kernels, &program->steps[i].variant, false, &added->kernel);
        prepared->count += status == ST_OK;
    }
    return status;
}

/* Which windows of each row a plan selects, if not only its own. */
struct windowing {
    uint32_t count;                       /* side by side in an output row */
    uint64_t base;                        /* the first output element */
    const st_gpu_windows *windows;        /* or NULL, */
    const st_gpu_row_quantiles *counting; /* likewise */
    const st_gpu_variant *interpolation;  /* likewise */
};

/* Adds a plan's programs for all rows, as many as it takes. */
static st_status compose(st_simt_prepared *prepared, const st_gpu_opened *opened, const st_plan *plan, struct windowing windowing) {
    uint32_t avoided = 0;
    st_choice choice;
    const st_rank_request *request = &plan->request;
    const uint64_t rows = (uint64_t)request->rows, width = (uint64_t)st_request_width(request) * windowing.count,
                   size = (uint64_t)st_dtype_size(request->dtype);
    const uint64_t index_size = request->index_dtype == ST_I32 ? 4 : 8;
    int64_t low, high;
    st_gpu_program program;
    if (!st_request_extent(request, &low, &high)) return st_fail(ST_E_ARGUMENT, "input: the strides reach outside the address space");
    prepared->low = low;
    st_gpu_layout layout = {
        .input_bytes = st_gpu_words((uint64_t)(high - low) + ALIGNMENT),
        .values_bytes = request->outputs & ST_OUT_VALUES ? st_gpu_words((windowing.base + rows * width) * size + ALIGNMENT) : 0,
        .indices_bytes = request->outputs & ST_OUT_INDICES ? (windowing.base + rows * width) * index_size + ALIGNMENT : 0,
        .input_base = (uint64_t)-low / size,
        .row_stride = request->row_stride,
        .col_stride = request->col_stride,
        .values_base = windowing.base,
        .values_stride = width,
        .indices_base = windowing.base,
        .indices_stride = width,
        .output_rows = rows,
        .windows = windowing.windows,
        .quantiles = windowing.counting};
    const uint64_t most = st_gpu_most_bound(&opened->limits);
    prepared->is_sliced = layout.values_bytes > most || layout.indices_bytes > most;
    const st_gpu_selection selection = {.plan = plan, .layout = layout, .scratch = &program, .next_kernel = windowing.interpolation};
    st_status status = st_gpu_fit_and_check(prepared->self, opened, &selection, &avoided, &choice);
    while (layout.first_row < rows && status == ST_OK) {
        layout.output_rows = rows - layout.first_row;
        status = st_gpu_compose_some(request, &choice, opened, 0, &layout, &program);
        if (status == ST_OK) status = add_steps(prepared, &program);
        layout.first_row += layout.output_rows;
    }
    return status;
}

static st_status begin(const st_backend *backend, st_gpu_opened *opened, st_simt_prepared **prepared) {
    st_gpu_self *self = backend->self;
    const st_status status = st_gpu_open(self, opened);
    if (status != ST_OK) return status;
    *prepared = st_allocate_zeroed(&self->host, sizeof **prepared);
    if (*prepared == NULL) return st_fail(ST_E_MEMORY, "no memory for a prepared plan");
    **prepared = (st_simt_prepared){.host = self->host, .users = 1, .self = self, .device = self->device};
    return ST_OK;
}

static st_status hand_over(st_simt_prepared *prepared, st_status status, st_simt_prepared **out) {
    if (status != ST_OK) {
        st_simt_prepared_close(prepared);
        return status;
    }
    st_simt_expect_caller(prepared->device);
    *out = prepared;
    return ST_OK;
}

st_status st_simt_prepare(const st_backend *backend, const st_plan *plan, st_simt_prepared **out, uint64_t *scratch_bytes) {
    st_gpu_opened opened;
    st_simt_prepared *prepared;
    st_status status = begin(backend, &opened, &prepared);
    if (status != ST_OK) return status;
    prepared->request = plan->request;
    if (plan->request.rows > 0 && st_request_width(&plan->request) > 0)
        status = compose(prepared, &opened, plan, (struct windowing){.count = 1});
    *scratch_bytes = STATE_BYTES + prepared->scratch_bytes;
    return hand_over(prepared, status, out);
}

static void reserve(uint64_t *reserved, uint64_t bytes) {
    const uint64_t aligned = (bytes + STATE_BYTES - 1) / STATE_BYTES * STATE_BYTES;
    if (aligned > *reserved) *reserved = aligned;
}

st_status st_simt_add_quantiles(const st_backend *backend, const st_gpu_quantiles *quantiles, st_simt_prepared **out,
                                uint64_t *scratch_bytes) {
    const st_quantile_request *request = &quantiles->request;
    const int shares_passes = quantiles->is_shared && !(st_gpu_method_of_plan(&quantiles->plans[0])->traits & ST_METHOD_THREAD_PER_ROW);
    st_gpu_row_quantiles counting = quantiles->counting;
    st_gpu_opened opened;
    st_status status = *out == NULL ? begin(backend, &opened, out) : st_gpu_open(backend->self, &opened);
    st_simt_prepared *prepared = *out;
    if (status != ST_OK || prepared == NULL) return status;
    const uint64_t selected = (uint64_t)(request->rows * quantiles->width) * quantiles->windows.count;
    prepared->request = quantiles->plans[0].request;
    prepared->result = st_quantile_dtype(request->dtype, request->method);
    reserve(&prepared->selected_bytes, selected * (uint64_t)st_dtype_size(request->dtype));
    reserve(&prepared->counts_bytes, counting.windows > 0 ? selected * sizeof(int64_t) : 0);
    const st_gpu_variant interpolation = st_gpu_interpolation_variant();
    struct windowing windowing = {.count = quantiles->is_shared ? quantiles->windows.count : 1,
                                  .windows = shares_passes ? &quantiles->windows : NULL,
                                  .counting = counting.windows > 0 ? &counting : NULL,
                                  .interpolation = &interpolation};
    for (; counting.window < quantiles->windows.count && status == ST_OK; counting.window += windowing.count) {
        windowing.base = st_gpu_window_base(quantiles, counting.window);
        status = compose(prepared, &opened, &quantiles->plans[counting.window], windowing);
    }
    st_gpu_program program = {.count = 1};
    for (int64_t first = 0; first < request->count && status == ST_OK;) {
        first += st_gpu_compose_interpolation(quantiles, first, &opened.limits, &program.steps[0]);
        status = add_steps(prepared, &program);
    }
    *scratch_bytes = STATE_BYTES + prepared->selected_bytes + prepared->counts_bytes + prepared->scratch_bytes;
    if (status == ST_OK) st_simt_expect_caller(prepared->device);
    return status;
}

st_status st_simt_prepare_kernel(const st_backend *backend, const st_gpu_variant *variant, st_simt_prepared **out) {
    st_gpu_opened opened;
    st_simt_prepared *prepared;
    st_status status = begin(backend, &opened, &prepared);
    if (status != ST_OK) return status;
    status = st_grow(&prepared->host, (void **)&prepared->steps, &prepared->steps_bytes, sizeof *prepared->steps);
    if (status == ST_OK) status = st_gpu_kernel_take(&prepared->device->kernels, variant, false, &prepared->steps[0].kernel);
    prepared->count = status == ST_OK;
    return hand_over(prepared, status, out);
}

/* The device may have been lost, or have failed a self-check, since the plan was prepared. */
static st_status check_device(const st_simt_prepared *prepared) {
    const st_status status = st_simt_device_check(prepared->device);
    return status == ST_OK ? st_gpu_self_check_status(prepared->self) : status;
}

/* A visit that puts kernels on a caller's stream. */
struct launching {
    st_simt_visit visit;
    int is_inside, captures, error;
};

static struct launching begin_launches(st_simt_prepared *prepared, const st_backend_place places[ST_SIMT_PLACES], void *stream) {
    struct launching at = {.captures = ST_CUDA_CAPTURE_NONE};
    at.error = st_simt_enter(prepared->device, &at.visit);
    at.is_inside = at.error == ST_CUDA_SUCCESS;
    if (at.is_inside) at.error = prepared->device->library->cuda.stream_captures(stream, &at.captures);
    if (at.captures != ST_CUDA_CAPTURE_NONE && at.error == ST_CUDA_SUCCESS)
        at.error = st_simt_keep_for_graph(prepared->self, stream, prepared, places);
    return at;
}

static st_status end_launches(st_simt_prepared *prepared, const struct launching *at, int has_launched, void *stream, const char *what) {
    if (has_launched && at->captures == ST_CUDA_CAPTURE_NONE) st_simt_note_caller(prepared->device, stream);
    if (at->is_inside) st_simt_leave(prepared->device, &at->visit);
    return st_simt_answer(prepared->device, at->error, what);
}

/* Launches the kernel of the step at a position, with the parameters of `step`. */
static int launch(const st_simt_prepared *prepared, uint32_t position, const st_gpu_step *step, const st_gpu_bindings *bindings,
                  void *stream) {
    st_launch made;
    st_gpu_make_launch(step, prepared->steps[position].kernel, bindings, &made);
    return st_simt_launch(prepared->device, &made, step->own, stream);
}

st_status st_simt_launch_kernel(st_simt_prepared *prepared, const st_gpu_step *step, const st_gpu_bindings *bindings,
                                const st_backend_place places[ST_SIMT_PLACES], void *stream, const char *what) {
    const st_status status = check_device(prepared);
    if (status != ST_OK) return status;
    struct launching at = begin_launches(prepared, places, stream);
    if (at.error == ST_CUDA_SUCCESS) at.error = launch(prepared, 0, step, bindings, stream);
    return end_launches(prepared, &at, at.error == ST_CUDA_SUCCESS, stream, what);
}

st_status st_simt_launch_merge(st_simt_prepared *prepared, const st_gpu_merging *merging, const st_backend_place places[ST_MERGE_PLACES],
                               void *stream) {
    _Static_assert((int)ST_MERGE_PLACES == (int)ST_SIMT_PLACES, "graphs keep all of them");
    st_gpu_step step;
    st_gpu_bindings bindings;
    const st_status status = st_gpu_compose_merge(merging, places, &prepared->device->opened.limits, &step, &bindings);
    return status == ST_OK ? st_simt_launch_kernel(prepared, &step, &bindings, places, stream, "a merge") : status;
}

/*
 * Splits the address of `place`, plus `low` bytes, into an aligned address (span->buffer) and an offset from there in elements of `size`
 * bytes (*base). Returns ST_E_ARGUMENT if the address is not a multiple of the element size.
 */
static st_status align(const char *name, const st_backend_place *place, int64_t low, int64_t size, st_gpu_span *span, uint32_t *base) {
    if (place->memory == NULL) return ST_OK;
    const uint64_t address = (uint64_t)(uintptr_t)st_gpu_place_span(place).buffer + st_gpu_place_offset(place) + (uint64_t)low;
    if (address % (uint64_t)size != 0)
        return st_fail(ST_E_ARGUMENT, "%s: the pointer is not aligned to its %lld-byte element", name, (long long)size);
    span->buffer = (void *)(uintptr_t)(address / ALIGNMENT * ALIGNMENT);
    *base = (uint32_t)(address % ALIGNMENT / (uint64_t)size);
    return ST_OK;
}

st_status st_simt_launch_prepared(st_simt_prepared *prepared, const st_backend_buffers *buffers, const st_backend_place *scratch,
                                  st_gpu_timer *timer, void *stream) {
    const st_rank_request *request = &prepared->request;
    const int64_t width = st_request_width(request), size = st_dtype_size(request->dtype),
                  index_size = request->index_dtype == ST_I32 ? 4 : 8;
    uint32_t input = 0, values = 0, indices = 0, lengths = 0, room = 0;
    st_gpu_bindings bindings = {0};
    st_status status = check_device(prepared);
    if (status == ST_OK) status = align("input", &buffers->input, prepared->low, size, &bindings.span[ST_GPU_INPUT], &input);
    if (status == ST_OK) status = align("values", &buffers->values, 0, size, &bindings.span[ST_GPU_VALUES], &values);
    if (status == ST_OK) status = align("indices", &buffers->indices, 0, index_size, &bindings.span[ST_GPU_INDICES], &indices);
    if (status == ST_OK) status = align("lengths", &buffers->lengths, 0, 4, &bindings.span[ST_GPU_LISTS], &lengths);
    if (status == ST_OK) status = align("scratch", scratch, 0, ALIGNMENT, &bindings.span[ST_GPU_STATE], &room);
    if (status != ST_OK || prepared->count == 0) return status;
    if (prepared->is_sliced && ((buffers->values.memory != NULL && buffers->values_stride != width) ||
                                (buffers->indices.memory != NULL && buffers->indices_stride != width)))
        return st_fail(ST_E_UNSUPPORTED, "outputs of more than 4 GiB must be packed for a prepared plan");
    bindings.span[ST_GPU_SCRATCH].buffer = (char *)bindings.span[ST_GPU_STATE].buffer + STATE_BYTES;
    uint32_t launched = 0;
    const st_backend_place places[ST_SIMT_PLACES] = {buffers->input, buffers->lengths, buffers->values, buffers->indices, *scratch};
    struct launching at = begin_launches(prepared, places, stream);
    if (at.error == ST_CUDA_SUCCESS) at.error = st_simt_start_timer(prepared->device, timer, stream);
    for (; launched < prepared->count && at.error == ST_CUDA_SUCCESS; launched += at.error == ST_CUDA_SUCCESS) {
        st_gpu_step step = prepared->steps[launched].step;
        st_gpu_numbers *numbers = &step.numbers;
        numbers->input_base += input;
        numbers->values_base += values;
        numbers->indices_base += indices;
        if (numbers->flags & ST_GPU_NUMBERS_VALUES) numbers->values_stride = (uint32_t)buffers->values_stride;
        if (numbers->flags & ST_GPU_NUMBERS_INDICES) numbers->indices_stride = (uint32_t)buffers->indices_stride;
        if (buffers->lengths.memory != NULL) {
            numbers->flags |= ST_GPU_NUMBERS_LENGTHS;
            numbers->lengths_base = lengths;
        }
        at.error = launch(prepared, launched, &step, &bindings, stream);
    }
    if (at.error == ST_CUDA_SUCCESS) at.error = st_simt_stop_timer(prepared->device, timer, stream);
    return end_launches(prepared, &at, launched > 0, stream, "a prepared plan");
}

st_status st_simt_launch_quantiles(st_simt_prepared *prepared, const st_backend_buffers *buffers, const st_backend_place *scratch,
                                   void *stream) {
    const int64_t size = st_dtype_size(prepared->request.dtype), result_size = st_dtype_size(prepared->result);
    uint32_t input = 0, values = 0, unused = 0, launched = 0;
    st_gpu_bindings selection = {0}, interpolation = {0};
    st_status status = check_device(prepared);
    if (status == ST_OK) status = align("input", &buffers->input, prepared->low, size, &selection.span[ST_GPU_INPUT], &input);
    if (status == ST_OK) status = align("values", &buffers->values, 0, result_size, &interpolation.span[ST_GPU_VALUES], &values);
    if (status == ST_OK) status = align("scratch", scratch, 0, ALIGNMENT, &selection.span[ST_GPU_STATE], &unused);
    if (status != ST_OK) return status;
    char *const selected = (char *)selection.span[ST_GPU_STATE].buffer + STATE_BYTES;
    selection.span[ST_GPU_VALUES].buffer = interpolation.span[ST_GPU_INPUT].buffer = selected;
    selection.span[ST_GPU_INDICES].buffer = interpolation.span[ST_GPU_INDICES].buffer = selected + prepared->selected_bytes;
    selection.span[ST_GPU_SCRATCH].buffer = selected + prepared->selected_bytes + prepared->counts_bytes;
    const st_backend_place places[ST_SIMT_PLACES] = {buffers->input, buffers->values, *scratch};
    struct launching at = begin_launches(prepared, places, stream);
    for (; launched < prepared->count && at.error == ST_CUDA_SUCCESS; launched += at.error == ST_CUDA_SUCCESS) {
        st_gpu_step step = prepared->steps[launched].step;
        const int selects = step.method != NULL;
        if (selects)
            step.numbers.input_base += input;
        else
            step.own[offsetof(st_gpu_interpolation, values_base) / sizeof values] = values;
        at.error = launch(prepared, launched, &step, selects ? &selection : &interpolation, stream);
    }
    return end_launches(prepared, &at, launched > 0, stream, "prepared quantiles");
}
