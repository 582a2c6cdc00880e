/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* simt_device.c - device initialization, loss, shutdown and synchronization. */
#define _GNU_SOURCE /* nanosleep and clock.h */
#include "simt/native/simt_device.h"

#include <math.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/clock.h"
#include "base/fail.h"
#include "base/fork_detection.h"
#include "base/memory.h"
#include "simt/native/in_flight.h"
#include "simt/native/simt_kernels.h"
#include "simt/native/uploads.h"

/* ---- errors ------------------------------------------------------------------------------------------------------- */

static void lose(st_simt_device *device, const char *why) {
    int32_t not_yet = 0;
    if (!atomic_compare_exchange_strong(&device->lost, &not_yet, 1)) return;
    snprintf(device->why, sizeof device->why, "%s", why);
    atomic_store_explicit(&device->lost, 2, memory_order_release);
}

int st_simt_is_left_behind(const st_simt_device *device) {
    return atomic_load_explicit(&device->state, memory_order_acquire) == ST_SIMT_OPEN && device->forks != st_forks();
}

st_status st_simt_device_check(const st_simt_device *device) {
    if (st_simt_is_left_behind(device))
        return st_fail(ST_E_DEVICE,
                       "device %s was started before this process was forked, and works only in the parent; start processes with spawn",
                       device->info.id);
    const int32_t lost = atomic_load_explicit(&device->lost, memory_order_acquire);
    if (lost == 0) return ST_OK;
    return st_fail(ST_E_DEVICE, "device %s was lost: %s", device->info.id, lost == 2 ? device->why : "the cause is not known yet");
}

/*
 * Errors after which every call of the context fails: the driver or its server was shut down, the GPU is gone, or a kernel ended it.
 * Besides those, the list has each error for which cuda.h of CUDA 13.2 says that the process must be relaunched.
 */
static int is_final(int error) {
    static const int final[] = {4, 46, 214, 226, 700, 702, 709, 710, 714, 715, 716, 717, 718, 719, 721, 810, 911, 999};
    for (size_t i = 0; i < sizeof final / sizeof final[0]; i++)
        if (final[i] == error) return 1;
    return 0;
}

enum { LAUNCH_OUT_OF_RESOURCES = 701 };

static const char *text_of(const st_simt_library *library, int error) {
    const char *text = NULL;
    if (library->is_hip)
        text = library->hip.error_text(error);
    else if (library->cuda.error_text(error, &text) != ST_CUDA_SUCCESS)
        text = NULL;
    return text == NULL ? "an unknown error" : text;
}

st_status st_simt_answer(st_simt_device *device, int error, const char *what) {
    char why[sizeof device->why];
    if (error == ST_CUDA_SUCCESS) return ST_OK;
    const char *const name = device->library->name, *const text = text_of(device->library, error);
    if (error == ST_CUDA_OUT_OF_MEMORY) return st_fail(ST_E_MEMORY, "%s: device %s is out of memory", what, device->info.id);
    if (error == LAUNCH_OUT_OF_RESOURCES) return st_fail(ST_E_UNSUPPORTED, "%s: device %s: %s", what, device->info.id, text);
    if (is_final(error)) {
        snprintf(why, sizeof why, "%s: %s (%s error %d)", what, text, name, error);
        lose(device, why);
        return st_simt_device_check(device);
    }
    return st_fail(ST_E_DEVICE, "%s: device %s: %s (%s error %d)", what, device->info.id, text, name, error);
}

/* ---- visits ------------------------------------------------------------------------------------------------------- */

/* Makes the device current for this thread: CUDA pushes its context, and HIP selects its ordinal. restore_current undoes that. */
static int make_current(const st_simt_device *device, st_simt_visit *visit) {
    const st_simt_library *library = device->library;
    if (!library->is_hip) return library->cuda.context_push(device->context);
    const int error = library->hip.device_now(&visit->device);
    return error == ST_CUDA_SUCCESS ? library->hip.device_choose(device->ordinal) : error;
}

static void restore_current(const st_simt_device *device, const st_simt_visit *visit) {
    void *left;
    if (device->library->is_hip)
        device->library->hip.device_choose(visit->device);
    else
        device->library->cuda.context_pop(&left);
}

int st_simt_error_before(const st_simt_library *library) { return library->is_hip ? library->hip.peek_error() : ST_CUDA_SUCCESS; }

void st_simt_error_after(const st_simt_library *library, int before) {
    if (library->is_hip && library->hip.peek_error() != before) library->hip.last_error();
}

int st_simt_enter(const st_simt_device *device, st_simt_visit *visit) {
    visit->error = st_simt_error_before(device->library);
    visit->capture_mode = ST_CUDA_CAPTURE_RELAXED;
    int error = make_current(device, visit);
    if (error == ST_CUDA_SUCCESS) {
        error = device->library->cuda.capture_mode(&visit->capture_mode);
        if (error != ST_CUDA_SUCCESS) restore_current(device, visit);
    }
    if (error != ST_CUDA_SUCCESS) st_simt_error_after(device->library, visit->error);
    return error;
}

void st_simt_leave(const st_simt_device *device, const st_simt_visit *visit) {
    int mode = visit->capture_mode;
    device->library->cuda.capture_mode(&mode);
    restore_current(device, visit);
    st_simt_error_after(device->library, visit->error);
}

/* ---- opening and closing ------------------------------------------------------------------------------------------ */

st_status st_simt_device_new(const st_host *host, st_simt_library *library, st_simt_device **out) {
    st_simt_device *device = st_allocate_zeroed(host, sizeof *device);
    *out = device;
    if (device == NULL) return st_fail(ST_E_MEMORY, "no memory for a %s device", library->name);
    device->host = *host;
    device->library = library;
    device->compiler = library->compilers;
    atomic_fetch_add(&library->users, 1);
    device->info.struct_size = sizeof device->info;
    pthread_mutex_init(&device->opening, NULL);
    pthread_mutex_init(&device->calls, NULL);
    pthread_mutex_init(&device->using, NULL);
    pthread_mutex_init(&device->ahead.lock, NULL);
    st_gpu_kernels_open(host, &st_simt_kernel_compiler, device, &device->kernels);
    st_gpu_pool_open(host, &st_simt_maker, device, &device->pool);
    return ST_OK;
}

/*
 * Finds the driver's ordinal for the device by matching its UUID. If no UUID matches, uses the device's position in our own list. That
 * position is also tried first, because on older kernels all partitions of an MI300 have the same UUID.
 */
int st_simt_find_ordinal(const st_simt_device *device, int *ordinal) {
    const st_cuda_table *call = &device->library->cuda;
    unsigned char uuid[16];
    int count = 0, error = call->device_count(&count);
    *ordinal = device->number;
    for (int i = 0; i < count && error == ST_CUDA_SUCCESS; i++) {
        const int position = (device->number + i) % count;
        int candidate;
        error = call->device_get(&candidate, position);
        if (error != ST_CUDA_SUCCESS || call->device_uuid(uuid, candidate) != ST_CUDA_SUCCESS ||
            memcmp(uuid, device->uuid, sizeof uuid) != 0)
            continue;
        *ordinal = position;
        return ST_CUDA_SUCCESS;
    }
    return error == ST_CUDA_SUCCESS && *ordinal >= count ? ST_CUDA_NO_DEVICE : error;
}

/*
 * Reads the architecture to compile for, such as "gfx90a", from hipDeviceProp_t. That struct's layout differs between HIP versions, so this
 * searches its bytes for "gfx", with which no other field begins.
 */
static int read_architecture(st_simt_device *device, int handle) {
    static const char begins[] = "gfx";
    char facts[ST_HIP_FACTS_BYTES] = {0};
    const int error = device->library->hip.device_facts(facts, handle);
    for (size_t at = 256; at + sizeof device->architecture < sizeof facts && error == ST_CUDA_SUCCESS; at++) { /* skips the GPU's name */
        if (memcmp(facts + at, begins, sizeof begins - 1) != 0) continue;
        snprintf(device->architecture, sizeof device->architecture, "%.127s", facts + at);
        return error;
    }
    return error == ST_CUDA_SUCCESS ? ST_CUDA_NO_BINARY : error;
}

/* Up to ROCm 7.2, hipEventQuery ignores the relaxed capture mode (ROCm/rocm-systems#3176). */
static int ignores_relaxed_mode(const st_simt_library *library) {
    char *rest;
    const long major = strtol(library->version, &rest, 10), minor = *rest == '.' ? strtol(rest + 1, NULL, 10) : 0;
    return library->is_hip && !library->is_emulator && 100 * major + minor <= 702;
}

static int read_limits(st_simt_device *device, int handle) {
    enum { FACTS = 7 };
    static const int wanted[2][FACTS] = {
        {ST_CUDA_MAX_THREADS, ST_CUDA_SHARED_BYTES, ST_CUDA_WARP_SIZE, ST_CUDA_MULTIPROCESSORS, ST_CUDA_MAJOR, ST_CUDA_MINOR,
         ST_CUDA_L2_BYTES},
        {ST_HIP_MAX_THREADS, ST_HIP_SHARED_BYTES, ST_HIP_WARP_SIZE, ST_HIP_MULTIPROCESSORS, ST_HIP_MAJOR, ST_HIP_MINOR, ST_HIP_L2_BYTES}};
    const int is_hip = device->library->is_hip;
    int has[FACTS] = {0}, error = is_hip ? read_architecture(device, handle) : ST_CUDA_SUCCESS;
    for (int i = 0; i < FACTS && error == ST_CUDA_SUCCESS; i++)
        error = device->library->cuda.device_attribute(&has[i], wanted[is_hip][i], handle);
    device->major = has[4];
    device->minor = has[5];
    device->opened = (st_gpu_opened){.limits = {.binding_bytes = UINT64_MAX / 2,
                                                .invocations = (uint32_t)has[0],
                                                .shared_bytes = (uint32_t)has[1],
                                                .groups = 65535,
                                                .lanes = (uint32_t)has[2],
                                                .units = (uint32_t)has[3],
                                                .offset_alignment = 256,
                                                .backend = device->info.caps.backend,
                                                .architecture = is_hip ? (int32_t)device->info.caps.architecture : 10 * has[4] + has[5]},
                                     .buffer_bytes = UINT64_MAX / 2,
                                     .cache_bytes = (uint64_t)has[6],
                                     .breaks_captures = ignores_relaxed_mode(device->library),
                                     .timeout = INFINITY /* CUDA and HIP report a failed kernel themselves */};
    return error;
}

/*
 * Initializes the driver, reads the device's limits, and acquires its context and a stream. Returns the driver's error code. After a
 * failure, close_context releases whatever was acquired.
 */
static int start(st_simt_device *device) {
    const st_cuda_table *call = &device->library->cuda;
    int handle = 0, error = call->init(0);
    if (error == ST_CUDA_SUCCESS) error = st_simt_find_ordinal(device, &device->ordinal);
    if (error == ST_CUDA_SUCCESS) error = call->device_get(&handle, device->ordinal);
    if (error == ST_CUDA_SUCCESS) error = read_limits(device, handle);
    if (error == ST_CUDA_SUCCESS && device->library->is_hip) error = call->driver_version(&device->hip_version);
    /* HIP has no context, so any non-NULL value tells close_context that there is something to close. */
    device->context = device;
    if (error == ST_CUDA_SUCCESS && !device->library->is_hip) error = call->context_retain(&device->context, handle);
    if (error != ST_CUDA_SUCCESS) {
        device->context = NULL;
        return error;
    }
    st_simt_visit visit;
    if ((error = st_simt_enter(device, &visit)) != ST_CUDA_SUCCESS) return error;
    error = call->stream_make(&device->stream, ST_CUDA_STREAM_NON_BLOCKING);
    st_simt_leave(device, &visit);
    return error;
}

/*
 * Frees the device's driver objects, and releases its context. Errors are ignored: if the context was lost, the calls fail, and the objects
 * are destroyed with it.
 */
static void close_context(st_simt_device *device) {
    const st_cuda_table *call = &device->library->cuda;
    st_simt_visit visit;
    int handle;
    if (device->context == NULL) return;
    /* Try twice to make the context current, because anything not freed here leaks for as long as another library uses that context. */
    const int inside = st_simt_enter(device, &visit) == ST_CUDA_SUCCESS || st_simt_enter(device, &visit) == ST_CUDA_SUCCESS;
    if (device->stream != NULL) call->stream_finish(device->stream);
    st_simt_finish_callers(device);
    st_simt_in_use_close(device);
    st_gpu_kernels_clear(&device->kernels, st_simt_unload);
    for (int i = 0; i < ST_SIMT_EVENTS; i++)
        if (device->events[i] != NULL) call->event_free(device->events[i]);
    if (device->stream != NULL) call->stream_free(device->stream);
    if (inside) st_simt_leave(device, &visit);
    if (!device->library->is_hip && call->device_get(&handle, device->ordinal) == ST_CUDA_SUCCESS) call->context_release(handle);
    memset(device->events, 0, sizeof device->events);
    device->context = device->stream = NULL;
}

st_status st_simt_device_open(st_simt_device *device) {
    st_status status = st_simt_device_check(device);
    if (status != ST_OK || atomic_load_explicit(&device->state, memory_order_acquire) == ST_SIMT_OPEN) return status;
    pthread_mutex_lock(&device->opening);
    if (atomic_load(&device->state) == ST_SIMT_CLOSED) {
        const int before = st_simt_error_before(device->library), error = start(device);
        st_simt_error_after(device->library, before);
        status = st_simt_answer(device, error, device->library->is_hip ? "starting HIP" : "starting CUDA");
        if (status == ST_OK) {
            device->forks = st_forks();
            atomic_store_explicit(&device->state, ST_SIMT_OPEN, memory_order_release);
        } else {
            close_context(device);
            if (status != ST_E_MEMORY) lose(device, st_last_message());
        }
    }
    pthread_mutex_unlock(&device->opening);
    return status;
}

st_status st_simt_open_background(st_simt_device *device) {
    st_simt_device *made;
    if (device->background != NULL) return st_simt_device_check(device->background);
    st_status status = st_simt_device_new(&device->host, device->library, &made);
    if (status != ST_OK) return status;
    made->info = device->info;
    made->number = device->number;
    memcpy(made->uuid, device->uuid, sizeof made->uuid);
    status = st_simt_device_open(made);
    if (status == ST_OK)
        device->background = made;
    else
        st_simt_device_close(made);
    return status;
}

void st_simt_device_close(st_simt_device *device) {
    if (device == NULL) return;
    st_simt_device_close(device->background);
    const st_host host = device->host;
    st_simt_library *library = device->library;
    const int left_behind = st_simt_is_left_behind(device);
    st_simt_ahead_close(&device->ahead, &host, left_behind);
    st_simt_uploads_close(device);
    st_gpu_pool_close(&device->pool);
    if (left_behind) {
        st_simt_in_use_close(device);
        st_gpu_kernels_clear(&device->kernels, NULL);
    } else {
        close_context(device);
        pthread_mutex_destroy(&device->opening);
        pthread_mutex_destroy(&device->calls);
        pthread_mutex_destroy(&device->using);
        st_gpu_kernels_close(&device->kernels);
    }
    st_release(&host, device, sizeof *device);
    st_simt_library_drop(library);
}

/* ---- tickets ------------------------------------------------------------------------------------------------------ */

static void complete(st_simt_device *device, st_gpu_ticket ticket) {
    uint64_t completed = atomic_load(&device->completed);
    while (completed < ticket && !atomic_compare_exchange_weak(&device->completed, &completed, ticket)) continue;
}

/*
 * Polls the event of a ticket, and marks the ticket complete if the event has occurred. Returns the driver's code. The event may have been
 * reused for a later ticket, which is harmless: tickets complete in order.
 */
static int poll_ticket(st_simt_device *device, st_gpu_ticket ticket) {
    st_simt_visit visit;
    int error = st_simt_enter(device, &visit);
    if (error != ST_CUDA_SUCCESS) return error;
    error = device->library->cuda.event_query(device->events[ticket % ST_SIMT_EVENTS]);
    st_simt_leave(device, &visit);
    if (error == ST_CUDA_SUCCESS) complete(device, ticket);
    return error;
}

/*
 * In seconds. st_simt_wait polls without sleeping for the first SPIN_TIME, which covers short kernels. After that, it sleeps between polls
 * for an eighth of the time waited so far, up to LONGEST_SLEEP.
 */
static const double SPIN_TIME = 200e-6, LONGEST_SLEEP = 2e-3;

st_status st_simt_wait(st_simt_device *device, st_gpu_ticket ticket, double seconds, int *done) {
    const int64_t start = st_clock_ns();
    *done = 0;
    for (;;) {
        *done = atomic_load_explicit(&device->completed, memory_order_acquire) >= ticket;
        const st_status status = st_simt_device_check(device);
        if (status != ST_OK || *done) return status;
        const int error = poll_ticket(device, ticket);
        if (error == ST_CUDA_SUCCESS) continue;
        if (error != ST_CUDA_NOT_READY) return st_simt_answer(device, error, "a run");
        const double waited = (double)(st_clock_ns() - start) * 1e-9;
        if (waited >= seconds) return ST_OK;
        if (waited < SPIN_TIME) {
            sched_yield();
            continue;
        }
        const double sleep = fmin(fmin(waited / 8, LONGEST_SLEEP), seconds - waited);
        const struct timespec time = {.tv_nsec = (long)(sleep * 1e9)};
        nanosleep(&time, NULL);
    }
}

st_status st_simt_mark(st_simt_device *device, st_gpu_ticket *ticket, const char *what) {
    st_simt_visit visit;
    int done;
    st_status status = ST_OK;
    pthread_mutex_lock(&device->calls);
    const st_gpu_ticket next = device->submitted + 1;
    if (next > ST_SIMT_EVENTS) status = st_simt_wait(device, next - ST_SIMT_EVENTS, INFINITY, &done);
    if (status == ST_OK) {
        int error = st_simt_enter(device, &visit);
        if (error == ST_CUDA_SUCCESS) {
            void **event = &device->events[next % ST_SIMT_EVENTS];
            if (*event == NULL) error = device->library->cuda.event_make(event, ST_CUDA_EVENT_NO_TIMING);
            if (error == ST_CUDA_SUCCESS) error = device->library->cuda.event_record(*event, device->stream);
            st_simt_leave(device, &visit);
        }
        status = st_simt_answer(device, error, what);
    }
    if (status == ST_OK) device->submitted = next;
    pthread_mutex_unlock(&device->calls);
    *ticket = status == ST_OK ? next : 0;
    return status;
}
