/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* accel_queue.c - batches dispatches, and waits for them. */
#include "primitives/gpu/accel_queue.h"

#include <string.h>

#include "gpu/check/self_check.h"
#include "primitives/gpu/accel_recording.h"

/* A batch with this many multiply-adds is submitted early. That keeps the GPU busy, and far from the watchdogs of operating systems. */
static double batch_work(const st_accelerator *device) { return device->max_work / 2; }

st_status st_accel_lock(st_accelerator *device) {
    st_status status = device->calls->check(device->driver); /* in a forked child, the lock may never be released */
    if (status == ST_OK) status = st_gpu_self_check_status(device->gpu);
    if (status != ST_OK) return status;
    pthread_mutex_lock(&device->lock);
    if (device->broken[0] == '\0') return ST_OK;
    return st_accel_unlock(device, st_fail(ST_E_DEVICE, "device %s has lost queued work: %s", device->info.id, device->broken));
}

/* ---- kernels ---- */

/* Binding 0 is the uniform block, and binding 1 the faults. The outputs come before the inputs. */
static void put_job(st_gpu_text *text) {
    st_accel_variant variant;
    memcpy(&variant, text->variant->own, sizeof variant);
    uint32_t outputs = 0, inputs = 0;
    for (int slot = 0; slot < ST_SLOTS; slot++) {
        outputs += variant.slots[slot].role == ST_ROLE_OUTPUT;
        inputs += variant.slots[slot].role == ST_ROLE_INPUT;
    }
    st_accel_text wgsl = {.bytes = text->bytes, .capacity = text->capacity};
    text->name = st_accel_kernel_name(&variant);
    text->signature = (st_gpu_signature){.count = 2 + outputs + inputs, .written = (4U << outputs) - 2};
    text->status = st_accel_kernel_text(&variant, &wgsl);
    text->length = wgsl.length;
}

/* A self-check has a queue of its own, which shares the cache. Its kernels count only once the user's tensors run them. */
static st_status keep_kernel(st_accelerator *device, const st_gpu_variant *variant, st_gpu_compiled **kernel) {
    const st_status status = st_gpu_kernel_take(device->calls->kernels(device->driver), variant, true, kernel);
    if (status != ST_OK || atomic_load(&device->gpu->tensors) != &device->client) return status;
    device->counts.kernels += !(*kernel)->is_counted;
    (*kernel)->is_counted = true;
    return ST_OK;
}

st_status st_accel_kernel_for(st_accelerator *device, const st_accel_variant *variant, const st_gpu_compiled **kernel) {
    static const st_gpu_kernel job = {.name = "tensors", .write = put_job};
    st_gpu_variant key = {.kernel = &job, .workgroup = variant->threads};
    st_gpu_compiled *found = NULL;
    ST_GPU_SET_OWN(&key, *variant);
    st_status status = st_accel_self_check(device, variant);
    if (status == ST_OK) status = keep_kernel(device, &key, &found);
    *kernel = found;
    return status;
}

/* ---- batches ---- */

/* Records the open batch. With a readback buffer, the span and then the faults are copied into that. */
static st_status record(st_accelerator *device, void *commands, const st_gpu_span *span, void *readback, st_gpu_buffer **uniforms) {
    st_launch_batch batch = {
        device->queued, device->started, device->launches, device->parameters, ST_LAUNCH_PARAMETER_BYTES, ST_LAUNCH_PARAMETER_BYTES, NULL};
    st_status status = batch.count > 0 ? device->calls->record(device->driver, &batch, commands, uniforms) : ST_OK;
    device->started = batch.started;
    if (status != ST_OK || readback == NULL) return status;
    const st_gpu_span faults = {device->faults, 0, sizeof(st_fault_words)};
    if (span->bytes > 0) status = device->calls->copy(device->driver, commands, "download", span, readback, 0);
    return status == ST_OK ? device->calls->copy(device->driver, commands, "download", &faults, readback, span->bytes) : status;
}

void st_accel_clear_batch(st_accelerator *device) {
    for (uint32_t i = 0; i < device->queued; i++) st_gpu_tables_drop(device->gpu, device->tables[i]);
    device->queued = device->started = 0;
    device->work = 0;
}

static st_status submit(st_accelerator *device, const st_gpu_span *span, void *readback) {
    const st_gpu_calls *calls = device->calls;
    st_gpu_ticket *ticket = &device->tickets[device->batch % ST_BATCHES_IN_FLIGHT];
    st_gpu_buffer *uniforms = NULL;
    void *commands = NULL;
    st_status status = *ticket != 0 ? calls->finish(device->driver, *ticket, "tensor operations") : ST_OK;
    if (status == ST_OK) status = calls->begin(device->driver, &commands);
    if (status != ST_OK) return status;
    status = record(device, commands, span, readback, &uniforms);
    status = st_gpu_submit_or_drop(calls, device->driver, commands, status, "tensor operations", ticket);
    calls->give(device->driver, uniforms);
    if (status == ST_E_MEMORY || status == ST_E_DEVICE) return status;
    if (status != ST_OK) { /* Earlier calls have already reported success, so nothing on the device can be trusted any more. */
        st_message_copy(device->broken);
        return ST_E_DEVICE;
    }
    device->counts.submissions++;
    device->batch++;
    st_accel_clear_batch(device);
    return ST_OK;
}

st_status st_accel_flush(st_accelerator *device) { return device->queued > 0 ? submit(device, NULL, NULL) : ST_OK; }

/* A full batch is submitted before the next dispatch, not after its last one, so that a dispatch that fails is not queued. */
st_status st_accel_enqueue(st_accelerator *device, const st_launch *launch, const st_accel_parameters *parameters, double work,
                           const st_accel_uses *uses) {
    if (device->queued == ST_BATCH_DISPATCHES || device->work + work > batch_work(device)) {
        const st_status status = st_accel_flush(device);
        if (status != ST_OK) return status;
    }
    st_gpu_tables_hold(device->gpu, uses->tables);
    device->tables[device->queued] = uses->tables;
    device->launches[device->queued] = *launch;
    device->parameters[device->queued++] = *parameters;
    device->work += work;
    device->counts.dispatches++;
    for (int i = 0; i < uses->count; i++) uses->buffers[i]->batch = device->batch;
    st_recording *recording = st_recording_on(device);
    if (recording != NULL) st_recording_add_launch(recording, launch, parameters, work, uses);
    return ST_OK;
}

st_status st_accel_enqueue_program(st_accelerator *device, const st_gpu_program *program, st_gpu_bindings bindings, double ns,
                                   st_accel_uses uses) {
    static const double batch_ns = 10e6;
    st_gpu_compiled *kernels[ST_GPU_MOST_STEPS];
    st_accel_buffer *scratch = NULL;
    st_status status = ST_OK;
    for (uint32_t i = 0; i < program->count && status == ST_OK; i++) status = keep_kernel(device, &program->steps[i].variant, &kernels[i]);
    if (status == ST_OK && program->scratch_bytes > 0)
        status = st_accel_pool_take(device, ST_I32, (int64_t)program->scratch_bytes / 4, 0, &scratch);
    if (scratch != NULL) {
        bindings.span[ST_GPU_SCRATCH] = (st_gpu_span){scratch->handle, 0, program->scratch_bytes};
        uses.buffers[uses.count++] = uses.buffers[uses.written];
        uses.buffers[uses.written++] = scratch;
    }
    for (uint32_t i = 0; i < program->count && status == ST_OK; i++) {
        st_launch launch = {};
        st_accel_parameters parameters = {};
        memcpy(&parameters, program->steps[i].own, sizeof program->steps[i].own);
        st_gpu_make_launch(&program->steps[i], kernels[i], &bindings, &launch);
        status = st_accel_enqueue(device, &launch, &parameters, batch_work(device) * ns / batch_ns / program->count, &uses);
    }
    st_accel_pool_give(device, scratch);
    return status;
}

/* ---- waiting ---- */

st_status st_accel_wait(st_accelerator *device, const st_gpu_span *span, void (*consume)(void *argument, const void *memory),
                        void *argument) {
    const st_gpu_calls *calls = device->calls;
    const uint64_t bytes = span->bytes + sizeof(st_fault_words);
    st_gpu_buffer *readback = NULL;
    const void *memory = NULL;
    st_fault_words faults;
    st_status status = calls->take(device->driver, ST_GPU_USE_READBACK, bytes, &readback);
    if (status == ST_OK) status = submit(device, span, readback->handle);
    device->counts.waits += status == ST_OK;
    /* From the oldest batch on, so that the device's timeout applies to each. */
    for (uint64_t i = 0; i < ST_BATCHES_IN_FLIGHT && status == ST_OK; i++) {
        st_gpu_ticket *ticket = &device->tickets[(device->batch + i) % ST_BATCHES_IN_FLIGHT];
        if (*ticket != 0) status = calls->finish(device->driver, *ticket, "tensor operations");
        *ticket = 0;
    }
    if (status == ST_OK) status = calls->map(device->driver, readback, bytes, &memory);
    if (status == ST_OK) {
        if (span->bytes > 0) consume(argument, memory);
        memcpy(&faults, (const char *)memory + span->bytes, sizeof faults);
        calls->unmap(device->driver, readback);
    }
    calls->give(device->driver, readback);
    if (status != ST_OK || !st_faults_resolve(device, &faults)) return status;
    status = calls->upload(device->driver, device->faults, 0, &(st_fault_words){0}, sizeof faults);
    if (status != ST_OK) st_message_copy(device->broken); /* later checks would inherit these bits */
    return status;
}

st_status st_accel_finish(st_accelerator *device) {
    st_status status = st_accel_lock(device);
    if (status != ST_OK) return status;
    status = st_accel_wait(device, &(st_gpu_span){0}, NULL, NULL);
    return st_accel_unlock(device, status == ST_OK ? st_faults_report(device, NULL) : status);
}
