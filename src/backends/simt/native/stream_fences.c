/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* stream_fences.c - fences in callers' streams. The handle of each is an event of its own. */
#define _GNU_SOURCE /* clock.h */
#include <sched.h>

#include "base/clock.h"
#include "base/fail.h"
#include "gpu/select/fit.h"
#include "simt/interop.h"
#include "simt/native/simt_device.h"

static st_simt_device *device_of(void *self) { return ((st_gpu_self *)self)->device; }

/* Begins a visit, unless the stream captures a graph: an event would then be a part of the graph, and mean nothing outside of it. */
static st_status enter_stream(st_simt_device *device, void *stream, st_simt_visit *visit) {
    int captures = ST_CUDA_CAPTURE_NONE;
    st_status status = st_simt_device_open(device);
    if (status == ST_OK) status = st_simt_answer(device, st_simt_enter(device, visit), "a fence");
    if (status != ST_OK) return status;
    const int error = device->library->cuda.stream_captures(stream, &captures);
    if (error == ST_CUDA_SUCCESS && captures == ST_CUDA_CAPTURE_NONE) return ST_OK;
    st_simt_leave(device, visit);
    if (error != ST_CUDA_SUCCESS && error != ST_CUDA_CAPTURE_IMPLICIT) return st_simt_answer(device, error, "a caller's stream");
    return st_fail(ST_E_STATE, "stream captures a graph, which cannot be ordered with work outside of it");
}

int st_simt_is_capturing(const st_backend *backend, void *stream) {
    st_simt_device *device = device_of(backend->self);
    st_simt_visit visit;
    if (enter_stream(device, stream, &visit) != ST_OK) return 1;
    st_simt_leave(device, &visit);
    return 0;
}

st_status st_simt_record(const st_backend *backend, void *stream, void **event) {
    st_simt_device *device = device_of(backend->self);
    const st_cuda_table *call = &device->library->cuda;
    st_simt_visit visit;
    const st_status status = enter_stream(device, stream, &visit);
    if (status != ST_OK) return status;
    int error = call->event_make(event, ST_CUDA_EVENT_NO_TIMING);
    if (error == ST_CUDA_SUCCESS) error = call->event_record(*event, stream);
    st_simt_leave(device, &visit);
    return st_simt_answer(device, error, "a fence");
}

st_status st_simt_await(const st_backend *backend, void *event, void *stream) {
    st_simt_device *device = device_of(backend->self);
    st_simt_visit visit;
    const st_status status = enter_stream(device, stream, &visit);
    if (status != ST_OK) return status;
    const int error = device->library->cuda.stream_await(stream, event, 0);
    st_simt_leave(device, &visit);
    return st_simt_answer(device, error, "a fence");
}

static st_status wait_for_event(void *self, void *event, uint64_t timeout_ns, int32_t *done) {
    st_simt_device *device = device_of(self);
    const st_cuda_table *call = &device->library->cuda;
    const int64_t start = st_clock_ns();
    st_simt_visit visit;
    st_status status = st_simt_device_check(device);
    if (status == ST_OK) status = st_simt_answer(device, st_simt_enter(device, &visit), "a fence");
    if (status != ST_OK) return status;
    int error = timeout_ns == UINT64_MAX ? call->event_finish(event) : call->event_query(event);
    while (error == ST_CUDA_NOT_READY && (uint64_t)(st_clock_ns() - start) < timeout_ns) {
        sched_yield();
        error = call->event_query(event);
    }
    st_simt_leave(device, &visit);
    *done = error == ST_CUDA_SUCCESS;
    return error == ST_CUDA_NOT_READY ? ST_OK : st_simt_answer(device, error, "a fence");
}

static void free_event(void *self, void *event) {
    const st_simt_device *device = device_of(self);
    st_simt_visit visit;
    if (st_simt_is_left_behind(device) || st_simt_enter(device, &visit) != ST_CUDA_SUCCESS) return;
    device->library->cuda.event_free(event);
    st_simt_leave(device, &visit);
}

const st_backend_memory st_simt_event_calls = {.wait = wait_for_event, .release = free_event};
