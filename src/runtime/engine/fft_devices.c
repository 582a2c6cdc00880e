/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fft_devices.c - dispatches FFTs to the backends that run them. */
#include "engine/fft_devices.h"

#include "base/fail.h"
#include "device/normalise.h"
#include "engine/memories.h"
#include "engine/planning.h"
#include "gpu/fft/fft_calls.h"
#include "spectral/fft_request.h"

enum { CPU = ST_BACKEND_CPU - 1 };

static const st_registered *registered_at(const st_context *context, int32_t position) { return &context->registry.items[position]; }

static st_fft_calls calls_of(const st_backend *backend) {
    const st_fft_calls *built_in = st_gpu_fft_calls(backend);
    if (built_in != NULL) return *built_in;
    return (st_fft_calls){backend->transform, backend->memory != NULL ? backend->memory->transform : NULL};
}

static st_status no_kernels(const st_registered *registered) {
    return st_fail(ST_E_UNSUPPORTED, "device: %s has no FFT kernels; use \"cpu\" or \"auto\"", registered->info.id);
}

/* ---- plans ------------------------------------------------------------------------------------------------------------ */

static st_status plan_axis(const st_context *context, int32_t position, const st_fft_request *request, int32_t number, st_plan *plan) {
    st_rank_request asked = st_transform_axis_request(request, number);
    asked.threads = request->threads;
    return st_request_plan(context, &asked, registered_at(context, position)->info.id, NULL, plan, &position, NULL);
}

st_status st_transform_device_choices(const st_context *context, int32_t position, const st_fft_request *request, const st_choice *chosen,
                                      st_choice *choices) {
    const st_registered *registered = registered_at(context, position);
    if (calls_of(&registered->backend).on_host_memory == NULL) return no_kernels(registered);
    for (int32_t i = 0; i < request->axis_count; i++) {
        const st_rank_request asked = st_transform_axis_request(request, i);
        st_plan plan;
        const st_status status = chosen == NULL ? plan_axis(context, position, request, i, &plan) : ST_OK;
        if (status != ST_OK) return status;
        choices[i] = chosen == NULL ? plan.choice : *chosen;
        st_choice_normalise(&registered->backend, &asked, &registered->info.caps, &choices[i], NULL);
    }
    return ST_OK;
}

/* ---- auto --------------------------------------------------------------------------------------------------------------- */

/* Returns the predicted time in nanoseconds, summed over all axes, or 0 if the device has no plan or no prediction for some axis. */
static double predict(const st_context *context, int32_t position, const st_fft_request *request) {
    double sum = 0;
    for (int32_t i = 0; i < request->axis_count; i++) {
        st_plan plan;
        if (plan_axis(context, position, request, i, &plan) != ST_OK || plan.predicted_ns <= 0) return 0;
        sum += plan.predicted_ns;
    }
    return sum;
}

static int32_t fastest_device(const st_context *context, const st_fft_request *request, const st_rank_request *copied) {
    const st_automatic *automatic = &context->automatic;
    int32_t best = CPU;
    double least = 0;
    for (int32_t i = 0; i < automatic->count; i++) {
        const st_auto_device *device = &automatic->devices[i];
        const int is_cpu = device->position == CPU;
        if (!is_cpu && (calls_of(&registered_at(context, device->position)->backend).on_host_memory == NULL ||
                        atomic_load(&automatic->failures[device->position].lost)))
            continue;
        if (automatic->count == 1) return device->position;
        double ns = predict(context, device->position, request);
        if (ns <= 0) continue;
        if (!is_cpu) ns += st_transfer_ns(&device->transfer, copied);
        if (least > 0 && ns >= least) continue;
        least = ns;
        best = device->position;
    }
    return best;
}

st_status st_transform_device_pick(const st_context *context, const st_fft_request *request, int32_t *position) {
    *position = CPU;
    if (request->dtype != ST_F32 || request->form > ST_FFT_REAL) return ST_OK; /* GPUs have no others */
    const st_rank_request copied = st_transform_axis_request(request, request->axis_count - 1);
    if (!st_gpus_are_discovered(&context->discovery) &&
        !st_automatic_may_pick_gpu(&context->automatic, &copied, predict(context, CPU, request)))
        return ST_OK;
    const st_status status = st_gpus_discover(context);
    if (status == ST_OK) *position = fastest_device(context, request, &copied);
    return status;
}

/* ---- runs --------------------------------------------------------------------------------------------------------------- */

st_status st_transform_device_run(const st_device_transform *transform, const void *input, void *output) {
    const st_registered *registered = registered_at(transform->context, transform->position);
    const st_backend_services services = st_services_of(transform->context, transform->request->threads);
    const st_backend *backend = &registered->backend;
    char before[ST_MESSAGE_BYTES];
    st_executor_begin(registered, before);
    const st_status status =
        calls_of(backend).on_host_memory(backend->self, transform->request, transform->choices, input, output, &services);
    return st_executor_end(registered, before, status);
}

/* Validates both device buffers. The input and the output must be different buffers, unless the transform is in place. */
static st_status check_places(const st_device_transform *transform, const st_memory_place *input, const st_memory_place *output,
                              st_backend_place checked[2]) {
    const st_fft_request *request = transform->request;
    const int64_t size = st_dtype_size((st_dtype)request->dtype);
    int64_t low, high;
    st_fft_extent(&request->input, size * (st_fft_reads_complex(request) ? 2 : 1), &low, &high);
    st_status status = st_memory_place_check(transform->context, transform->position, "input", input, low, high, size, &checked[0]);
    if (status != ST_OK) return status;
    st_fft_extent(&request->output, size * (st_fft_writes_complex(request) ? 2 : 1), &low, &high);
    status = st_memory_place_check(transform->context, transform->position, "output", output, low, high, size, &checked[1]);
    if (status != ST_OK || input->memory != output->memory || st_fft_is_in_place(request, input->offset, output->offset)) return status;
    return st_fail(ST_E_ARGUMENT, "input and output share one buffer; give output its own, or the same offset as the input");
}

st_status st_transform_device_run_on(const st_device_transform *transform, const st_memory_place *input, const st_memory_place *output,
                                     st_fence **fence) {
    st_context *const context = transform->context;
    const st_registered *registered = registered_at(context, transform->position);
    const st_backend *backend = &registered->backend;
    const st_fft_calls calls = calls_of(backend);
    st_backend_place places[2];
    st_fence *made;
    if (backend->memory == NULL)
        return st_fail(ST_E_UNSUPPORTED, "device %s has no memory of its own; run its transforms with st_fft_run", registered->info.id);
    if (calls.on_device_memory == NULL)
        return st_fail(ST_E_UNSUPPORTED, "device %s has no FFT kernels for device memory; use st_fft_run", registered->info.id);
    st_status status = check_places(transform, input, output, places);
    if (status == ST_OK) status = st_fence_open(context, transform->position, &made);
    if (status != ST_OK) return status;
    status = calls.on_device_memory(backend->self, transform->request, transform->choices, &places[0], &places[1], &made->handle);
    return st_fence_hand_over(made, status, fence);
}
