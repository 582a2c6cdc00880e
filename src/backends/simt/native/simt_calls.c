/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * simt_calls.c - implements gpu_calls.h on one stream. Recording launches immediately, and submitting only marks the end of the work.
 * Buffer handles are device addresses, or host addresses for readback buffers.
 */
#include <math.h>
#include <stdint.h>

#include "base/fail.h"
#include "simt/native/compile.h"
#include "simt/native/in_flight.h"
#include "simt/native/simt_kernels.h"
#include "simt/native/uploads.h"

static void *handle_of(uint64_t address) { return (void *)(uintptr_t)address; }
static uint64_t address_of(const void *handle) { return (uint64_t)(uintptr_t)handle; }

static _Thread_local const st_simt_device *in_background;

/* The device whose stream, tickets and pool this thread uses. */
static st_simt_device *for_thread(st_simt_device *device) { return device == in_background ? device->background : device; }

static st_status begin_background(void *device) {
    st_status status = st_simt_device_open(device);
    if (status == ST_OK) status = st_simt_open_background(device);
    if (status == ST_OK) in_background = device;
    return status;
}

/* Later calls of the same plans then find their scratch memory, and can free it if the GPU is full. */
static void end_background(void *argument) {
    st_simt_device *device = argument, *background = device->background;
    in_background = NULL;
    st_simt_finish_quietly(background);
    st_simt_uploads_close(background);
    st_gpu_pool_merge(&device->pool, &background->pool);
}

static st_status open_device(void *argument, st_gpu_opened *opened) {
    const st_simt_device *device = argument;
    const st_status status = st_simt_device_open(argument);
    if (status == ST_OK) *opened = device->opened;
    return status;
}

static st_status check(const void *device) { return st_simt_device_check(device); }

static void info_of(const void *device, st_device_info *info) { *info = ((const st_simt_device *)device)->info; }

static void close_device(void *device) { st_simt_device_close(device); }

/* ---- buffers ------------------------------------------------------------------------------------------------------ */

static st_status make_use(void *argument, int32_t use, uint64_t bytes, void **handle) {
    st_simt_device *device = argument;
    const st_cuda_table *call = &device->library->cuda;
    st_simt_visit visit;
    uint64_t address = 0;
    *handle = NULL;
    const st_status status = st_simt_device_check(device);
    if (status != ST_OK) return status;
    int error = st_simt_enter(device, &visit);
    if (error == ST_CUDA_SUCCESS) {
        if (use != ST_GPU_USE_READBACK)
            error = call->memory_make(&address, bytes);
        else
            error = device->library->is_hip ? device->library->hip.host_make(handle, bytes, 0) : call->host_make(handle, bytes);
        if (use != ST_GPU_USE_READBACK) *handle = handle_of(address);
        st_simt_leave(device, &visit);
    }
    return st_simt_answer(device, error, "a buffer");
}

/* Frees a buffer. Kernels and copies in flight may still use it, so this first waits for them, or hipFree does. */
static void free_use(void *argument, int32_t use, void *handle) {
    st_simt_device *device = argument;
    const st_cuda_table *call = &device->library->cuda;
    st_simt_visit visit;
    if (handle == NULL || st_simt_is_left_behind(device) || st_simt_enter(device, &visit) != ST_CUDA_SUCCESS) return;
    call->stream_finish(device->stream);
    if (use != ST_GPU_USE_READBACK) st_simt_finish_callers(device);
    if (use == ST_GPU_USE_READBACK)
        call->host_free(handle);
    else
        call->memory_free(address_of(handle));
    st_simt_leave(device, &visit);
}

static st_status make(void *device, uint64_t bytes, void **buffer) {
    st_simt_forget_graphs(for_thread(device));
    return make_use(device, ST_GPU_USE_STORAGE, bytes, buffer);
}

static void free_buffer(void *device, void *buffer) { free_use(for_thread(device), ST_GPU_USE_STORAGE, buffer); }

static st_status take(void *argument, int32_t use, uint64_t bytes, st_gpu_buffer **buffer) {
    st_simt_device *device = for_thread(argument);
    return st_gpu_pool_take(&device->pool, use, bytes, device->opened.buffer_bytes, buffer);
}

static void give(void *argument, st_gpu_buffer *buffer) {
    st_simt_device *device = for_thread(argument);
    if (buffer != NULL && st_simt_is_left_behind(device))
        st_gpu_pool_dispose(&device->pool, buffer);
    else
        st_gpu_pool_give(&device->pool, buffer);
}

/* ---- copies ------------------------------------------------------------------------------------------------------- */

static st_status upload_for_pool(void *device, void *buffer, uint64_t offset, const void *memory, uint64_t bytes) {
    return st_simt_upload(device, address_of(buffer) + offset, memory, bytes);
}

const st_gpu_maker st_simt_maker = {make_use, free_use, upload_for_pool};

static st_status upload(void *device, void *buffer, uint64_t offset, const void *memory, uint64_t bytes) {
    return upload_for_pool(for_thread(device), buffer, offset, memory, bytes);
}

static st_status begin_upload(void *device, void *buffer, uint64_t offset, const void *memory, uint64_t bytes) {
    return st_simt_begin_upload(for_thread(device), address_of(buffer) + offset, memory, bytes);
}

static void end_uploads(void *device) { st_simt_finish_quietly(for_thread(device)); }

static st_status download(void *device, void *buffer, uint64_t offset, void *memory, uint64_t bytes) {
    return st_simt_download(for_thread(device), address_of(buffer) + offset, memory, bytes);
}

/* ---- commands ----------------------------------------------------------------------------------------------------- */

/* Commands are launched immediately, so a command list has no state. Any non-NULL pointer serves as its handle. */
static st_status begin(void *device, void **commands) {
    *commands = device;
    return st_simt_device_check(device);
}

static void drop(void *device, void *commands) {
    (void)device;
    (void)commands;
}

static st_gpu_kernels *kernels_of(void *device) { return &((st_simt_device *)device)->kernels; }

static st_status record(void *argument, st_launch_batch *batch, void *commands, st_gpu_buffer **uniforms) {
    st_simt_device *device = argument;
    void *const stream = for_thread(device)->stream;
    st_simt_visit visit;
    (void)commands;
    *uniforms = NULL;
    int error = st_simt_enter(device, &visit);
    if (error != ST_CUDA_SUCCESS) return st_simt_answer(device, error, "a launch");
    error = st_simt_start_timer(device, batch->timer, stream);
    for (; batch->started < batch->count && error == ST_CUDA_SUCCESS; batch->started += error == ST_CUDA_SUCCESS)
        error = st_simt_launch(device, &batch->launches[batch->started], (const char *)batch->parameters + batch->started * batch->stride,
                               stream);
    if (error == ST_CUDA_SUCCESS) error = st_simt_stop_timer(device, batch->timer, stream);
    st_simt_leave(device, &visit);
    return st_simt_answer(device, error, "a launch");
}

static st_status copy(void *argument, void *commands, const char *what, const st_gpu_span *from, void *to, uint64_t offset) {
    st_simt_device *device = for_thread(argument);
    st_simt_visit visit;
    (void)commands;
    int error = st_simt_enter(device, &visit);
    if (error == ST_CUDA_SUCCESS) {
        error = device->library->cuda.copy_across(address_of(to) + offset, address_of(from->buffer) + from->offset, from->bytes,
                                                  device->stream);
        st_simt_leave(device, &visit);
    }
    return st_simt_answer(device, error, what);
}

static st_status submit(void *device, void *commands, const char *what, st_gpu_ticket *ticket) {
    st_gpu_ticket made;
    (void)commands;
    return st_simt_mark(for_thread(device), ticket == NULL ? &made : ticket, what);
}

static st_status mark(void *device, st_gpu_ticket *ticket) { return st_simt_mark(for_thread(device), ticket, "a run"); }

static st_status wait_for(void *device, st_gpu_ticket ticket, double seconds, int *done) {
    return st_simt_wait(for_thread(device), ticket, seconds, done);
}

static st_status finish(void *device, st_gpu_ticket ticket, const char *what) {
    int done;
    (void)what;
    return st_simt_wait(for_thread(device), ticket, INFINITY, &done);
}

static st_status map(void *device, st_gpu_buffer *readback, uint64_t bytes, const void **memory) {
    (void)bytes;
    *memory = readback->handle;
    return st_simt_device_check(device);
}

static void unmap(void *device, st_gpu_buffer *readback) {
    (void)device;
    (void)readback;
}

/* ---- timers: two events ------------------------------------------------------------------------------------------- */

enum { START, END };

static st_status open_timer(void *argument, st_gpu_timer *timer) {
    st_simt_device *device = argument;
    st_simt_visit visit;
    if (device->library->event_elapsed == NULL) return st_fail(ST_E_UNSUPPORTED, "device %s cannot time events", device->info.id);
    int error = st_simt_enter(device, &visit);
    if (error != ST_CUDA_SUCCESS) return st_simt_answer(device, error, "a timer");
    for (int i = START; i <= END && error == ST_CUDA_SUCCESS; i++) error = device->library->cuda.event_make(&timer->handles[i], 0);
    st_simt_leave(device, &visit);
    return st_simt_answer(device, error, "a timer");
}

int st_simt_start_timer(const st_simt_device *device, st_gpu_timer *timer, void *stream) {
    if (timer == NULL || timer->is_started) return ST_CUDA_SUCCESS;
    timer->is_started = 1;
    return device->library->cuda.event_record(timer->handles[START], stream);
}

int st_simt_stop_timer(const st_simt_device *device, st_gpu_timer *timer, void *stream) {
    return timer == NULL ? ST_CUDA_SUCCESS : device->library->cuda.event_record(timer->handles[END], stream);
}

static int read_timer(void *argument, st_gpu_timer *timer, double *ns) {
    const st_simt_device *device = argument;
    st_simt_visit visit;
    float milliseconds = 0;
    int error = st_simt_enter(device, &visit);
    if (error == ST_CUDA_SUCCESS) {
        error = device->library->cuda.event_query(timer->handles[END]);
        if (error == ST_CUDA_SUCCESS) error = device->library->event_elapsed(&milliseconds, timer->handles[START], timer->handles[END]);
        st_simt_leave(device, &visit);
    }
    *ns = error == ST_CUDA_SUCCESS && milliseconds > 0 ? 1e6 * (double)milliseconds : 0;
    timer->is_started = error == ST_CUDA_NOT_READY;
    return !timer->is_started;
}

static void close_timer(void *argument, st_gpu_timer *timer) {
    const st_simt_device *device = argument;
    st_simt_visit visit;
    if (timer->handles[START] == NULL || st_simt_is_left_behind(device) || st_simt_enter(device, &visit) != ST_CUDA_SUCCESS) return;
    for (int i = START; i <= END && timer->handles[i] != NULL; i++) device->library->cuda.event_free(timer->handles[i]);
    st_simt_leave(device, &visit);
}

const st_gpu_calls st_simt_calls = {.open = open_device,
                                    .check = check,
                                    .info = info_of,
                                    .close = close_device,
                                    .compiler_key = st_simt_compiler_key,
                                    .kernels = kernels_of,
                                    .compile_ahead = st_simt_compile_ahead,
                                    .make = make,
                                    .free = free_buffer,
                                    .take = take,
                                    .give = give,
                                    .upload = upload,
                                    .begin_upload = begin_upload,
                                    .end_uploads = end_uploads,
                                    .download = download,
                                    .begin = begin,
                                    .record = record,
                                    .copy = copy,
                                    .submit = submit,
                                    .drop = drop,
                                    .mark = mark,
                                    .wait = wait_for,
                                    .finish = finish,
                                    .map = map,
                                    .unmap = unmap,
                                    .open_timer = open_timer,
                                    .read_timer = read_timer,
                                    .close_timer = close_timer,
                                    .begin_background = begin_background,
                                    .end_background = end_background};
