/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * simt_device.h - the run-time state of a CUDA or HIP device. It is initialized at first use and shared by threads. Device loss is
 * permanent.
 *
 * All library work runs on one stream, except background work (gpu_calls.h). Driver calls happen inside a "visit", which makes the
 * device's context current and restores the previous one afterward. A visit also relaxes the capture mode, so that it cannot invalidate
 * another thread's graph capture.
 */
#ifndef ST_BACKENDS_SIMT_NATIVE_SIMT_DEVICE_H
#define ST_BACKENDS_SIMT_NATIVE_SIMT_DEVICE_H

#include <pthread.h>
#include <stdatomic.h>

#include "gpu/device/buffer_pool.h"
#include "simt/native/compile_ahead.h"
#include "simt/native/simt_library.h"
#include "simt/simt_backend.h"

enum { ST_SIMT_CLOSED = 0, ST_SIMT_OPEN = 1 };

/* The maximum number of submissions in flight. Each has an event; one more waits for the oldest. */
enum { ST_SIMT_EVENTS = 64 };

typedef struct st_simt_caller st_simt_caller; /* in_flight.c */
typedef struct st_simt_kept st_simt_kept;

struct st_simt_device {
    st_host host;
    st_simt_library *library;
    const st_simt_compiler *compiler; /* owned by the library */
    st_device_info info;
    unsigned char uuid[16];
    int32_t number; /* N of cuda:N, hip:N */

    pthread_mutex_t opening;
    _Atomic int32_t state; /* ST_SIMT_CLOSED... */
    uint32_t forks;        /* st_forks() when CUDA was initialized */
    int ordinal;
    void *context, *stream;
    int major, minor;       /* compute capability */
    char architecture[128]; /* HIP's, such as "gfx90a:sramecc+:xnack-" */
    int hip_version;        /* of hipDriverGetVersion, such as 60443484; 0 on CUDA */
    st_gpu_opened opened;
    _Atomic int32_t knows_caller; /* the driver has recognized one of the caller's pointers */

    _Atomic int32_t lost; /* 0: no; 1: `why` is being written; 2: yes, see `why` */
    char why[200];

    pthread_mutex_t calls; /* held to submit */
    uint64_t submitted;    /* tickets issued */
    _Atomic uint64_t completed;
    void *events[ST_SIMT_EVENTS];          /* created on demand */
    st_gpu_buffer *sent_first, *sent_last; /* staging blocks; see uploads.c */
    uint64_t sent_bytes;
    st_gpu_pool pool;
    st_simt_device *_Atomic background; /* the same GPU with another stream and pool, but this device's kernels; NULL until it is used */

    pthread_mutex_t using; /* guards the tracking of callers' streams and graphs */
    st_simt_caller *_Atomic callers;
    st_simt_kept *kept;

    st_gpu_kernels kernels;
    _Atomic int64_t compile_ns;
    st_simt_ahead ahead;
};

/* Creates a device without initializing CUDA. It retains the library until it is closed. Errors: ST_E_MEMORY. */
st_status st_simt_device_new(const st_host *host, st_simt_library *library, st_simt_device **device);

/* Finds the driver's number of a device, which need not be open. Returns 0 or the driver's error. */
int st_simt_find_ordinal(const st_simt_device *device, int *ordinal);

/* Initializes CUDA on the device if needed. ST_E_DEVICE is permanent; after ST_E_MEMORY the call may be retried. */
st_status st_simt_device_open(st_simt_device *device);

/* Creates and opens device->background if needed. The device must be open. Errors as for st_simt_device_open. */
st_status st_simt_open_background(st_simt_device *device);

/* Returns ST_E_DEVICE if the device was lost, or was initialized before a fork. */
st_status st_simt_device_check(const st_simt_device *device);

/* Whether a parent process initialized the device. If so, this process must not call CUDA. */
int st_simt_is_left_behind(const st_simt_device *device);

/*
 * A thread may call the driver between entering and leaving a visit. Entering returns 0 or the driver's error; do not leave after an error.
 * HIP keeps a per-thread last error. Leaving clears an error that we caused, and preserves one from another library.
 */
typedef struct st_simt_visit {
    int capture_mode, device, error; /* saved thread state; the last two only for HIP */
} st_simt_visit;
int st_simt_enter(const st_simt_device *device, st_simt_visit *visit);
void st_simt_leave(const st_simt_device *device, const st_simt_visit *visit);

/* For calls outside a visit: get the thread's last HIP error (0 for CUDA), and later clear any newer one. */
int st_simt_error_before(const st_simt_library *library);
void st_simt_error_after(const st_simt_library *library, int before);

/*
 * Maps a driver error to ST_OK, ST_E_MEMORY, ST_E_UNSUPPORTED (a kernel exceeds the device's limits) or ST_E_DEVICE (with the driver's
 * message). Unrecoverable errors mark the device as lost.
 */
st_status st_simt_answer(st_simt_device *device, int error, const char *what);

/* Returns a ticket for all work enqueued so far. */
st_status st_simt_mark(st_simt_device *device, st_gpu_ticket *ticket, const char *what);

/* Waits for up to `seconds`. Sets *done to 0 on timeout. */
st_status st_simt_wait(st_simt_device *device, st_gpu_ticket ticket, double seconds, int *done);

/* Within a visit: records a timer's start, unless it has started, or its end. Returns 0 or the driver's error. timer may be NULL. */
int st_simt_start_timer(const st_simt_device *device, st_gpu_timer *timer, void *stream);
int st_simt_stop_timer(const st_simt_device *device, st_gpu_timer *timer, void *stream);

/* The implementation of gpu_calls.h, and the buffer pool's allocator. */
extern const st_gpu_calls st_simt_calls;
extern const st_gpu_maker st_simt_maker;

#endif
