/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* accel_queue.c - caches kernels, batches dispatches, and waits for them. */
#include "primitives/gpu/accel_queue.h"

#include <string.h>

#include "base/memory.h"
#include "gpu/self_check.h"
#include "primitives/gpu/accel_recording.h"

/* A batch with this many multiply-adds is submitted early. That keeps the GPU busy, and far from the watchdogs of operating systems. */
static const double BATCH_WORK = 4e9;

st_status st_accel_lock(st_accelerator *device) {
    st_status status = device->calls->check(device->driver); /* in a forked child, the lock may never be released */
    if (status == ST_OK) status = st_gpu_self_check_status(device->gpu);
    if (status != ST_OK) return status;
    pthread_mutex_lock(&device->lock);
    if (device->broken[0] == '\0') return ST_OK;
    return st_accel_unlock(device, st_fail(ST_E_DEVICE, "device %s has lost queued work: %s", device->info.id, device->broken));
}

/* ---- kernels ---- */

static st_status compile(st_accelerator *device, st_accel_kernel *kernel) {
    const st_accel_variant *variant = &kernel->variant;
    kernel->compiled = (st_launch_kernel){.threads = variant->threads, .writable = 1, .spans = 1};
    for (int slot = 0; slot < ST_SLOTS; slot++) {
        kernel->compiled.writable += variant->slots[slot].role == ST_ROLE_OUTPUT;
        kernel->compiled.spans += variant->slots[slot].role >= ST_ROLE_OUTPUT;
    }
    st_accel_text text = {.bytes = st_allocate(&device->host, ST_ACCEL_TEXT_BYTES), .capacity = ST_ACCEL_TEXT_BYTES};
    if (text.bytes == NULL) return st_fail(ST_E_MEMORY, "no memory for the text of a kernel");
    st_status status = st_accel_kernel_text(variant, &text);
    if (status == ST_OK) status = st_dump_text(st_accel_dumped(variant), "wgsl", text.bytes);
    if (status == ST_OK) status = device->launcher->compile(device->driver, st_accel_kernel_name(variant), text.bytes, &kernel->compiled);
    st_release(&device->host, text.bytes, text.capacity);
    return status;
}

static uint32_t bucket_of(const st_accel_variant *variant) {
    uint32_t words[sizeof *variant / 4], hash = 0;
    memcpy(words, variant, sizeof words);
    for (size_t i = 0; i < sizeof words / 4; i++) hash = (hash + words[i]) * 0x9e3779b9u;
    return (hash >> 24) % ST_KERNEL_BUCKETS;
}

static st_accel_kernel *find_kernel(st_accel_kernel *kernel, const st_accel_variant *variant) {
    while (kernel != NULL && memcmp(&kernel->variant, variant, sizeof *variant) != 0) kernel = kernel->next;
    return kernel;
}

void st_accel_take_over_kernels(st_accelerator *device, st_accelerator *probe) {
    for (int i = 0; i < ST_KERNEL_BUCKETS; i++)
        for (st_accel_kernel **link = &probe->kernels[i], *kernel; (kernel = *link) != NULL;) {
            if (kernel->variant.kernel != ST_ACCEL_KERNEL_ROWS || find_kernel(device->kernels[i], &kernel->variant) != NULL) {
                link = &kernel->next;
                continue;
            }
            *link = kernel->next;
            kernel->next = device->kernels[i];
            device->kernels[i] = kernel;
            device->counts.kernels++;
        }
}

st_status st_accel_kernel_for(st_accelerator *device, const st_accel_variant *variant, const st_launch_kernel **compiled) {
    st_accel_kernel **bucket = &device->kernels[bucket_of(variant)], *kernel = find_kernel(*bucket, variant);
    if (kernel == NULL) {
        kernel = st_allocate(&device->host, sizeof *kernel);
        if (kernel == NULL) return st_fail(ST_E_MEMORY, "no memory to keep track of a kernel");
        *kernel = (st_accel_kernel){.variant = *variant, .next = *bucket};
        st_status status = st_accel_self_check(device, variant);
        if (status == ST_OK) status = compile(device, kernel);
        if (status != ST_OK) {
            st_release(&device->host, kernel, sizeof *kernel);
            return status;
        }
        *bucket = kernel;
        device->counts.kernels++;
    }
    *compiled = &kernel->compiled;
    return ST_OK;
}

/* ---- batches ---- */

/* Records the open batch. With a readback buffer, the span and then the faults are copied into that. */
static st_status record(st_accelerator *device, void *commands, const st_gpu_span *span, void *readback, st_gpu_buffer **uniforms) {
    st_launch_batch batch = {device->queued, device->started, device->launches, device->parameters};
    st_status status = batch.count > 0 ? device->launcher->record(device->driver, &batch, commands, uniforms) : ST_OK;
    device->started = batch.started;
    if (status != ST_OK || readback == NULL) return status;
    const st_gpu_span faults = {device->faults, 0, sizeof(st_fault_words)};
    if (span->bytes > 0) status = device->calls->copy(device->driver, commands, "download", span, readback, 0);
    return status == ST_OK ? device->calls->copy(device->driver, commands, "download", &faults, readback, span->bytes) : status;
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
    device->queued = device->started = 0;
    device->work = 0;
    return ST_OK;
}

st_status st_accel_flush(st_accelerator *device) { return device->queued > 0 ? submit(device, NULL, NULL) : ST_OK; }

/* A full batch is submitted before the next dispatch, not after its last one, so that a call that fails has queued nothing. */
st_status st_accel_enqueue(st_accelerator *device, const st_launch *launch, const st_accel_parameters *parameters, double work, int count,
                           st_accel_buffer *const *buffers) {
    if (device->queued == ST_BATCH_DISPATCHES || device->work + work > BATCH_WORK) {
        const st_status status = st_accel_flush(device);
        if (status != ST_OK) return status;
    }
    device->launches[device->queued] = *launch;
    device->parameters[device->queued++] = *parameters;
    device->work += work;
    device->counts.dispatches++;
    for (int i = 0; i < count; i++) buffers[i]->batch = device->batch;
    st_recording *recording = st_recording_on(device);
    if (recording != NULL) st_recording_add_launch(recording, launch, parameters, work, count, buffers);
    return ST_OK;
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
