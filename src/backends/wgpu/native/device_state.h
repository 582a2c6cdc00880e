/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* device_state.h - what a device holds, for the files of this folder alone. */
#ifndef ST_BACKENDS_WGPU_NATIVE_DEVICE_STATE_H
#define ST_BACKENDS_WGPU_NATIVE_DEVICE_STATE_H

#include <pthread.h>
#include <stdatomic.h>

#include "gpu/device/buffer_pool.h"
#include "wgpu/native/buffers.h"
#include "wgpu/native/pipelines.h"
#include "wgpu/native/receipts.h"
#include "wgpu/native/record.h"

/* The library and its instance, shared by the devices that were found together. */
typedef struct st_wgpu_connection {
    st_host host;
    uint32_t forks; /* st_forks() where the driver was opened */
    _Atomic int32_t users;
    st_wgpu_library library;
    WGPUInstance instance;
} st_wgpu_connection;

enum { ST_WGPU_CLOSED = 0, ST_WGPU_OPEN = 1, ST_WGPU_BROKEN = 2 };

enum { ST_WGPU_STAND_IN_BYTES = 256 };

struct st_wgpu_device {
    st_host host;
    st_wgpu_connection *connection;
    WGPUAdapter adapter; /* NULL for a caller's device */
    uint32_t pci;
    st_device_info info;
    WGPULimits wanted; /* what is asked of the adapter */
    int32_t subgroups; /* 1 where the device has them, and they are not refused */
    int32_t is_discrete; /* 0 for a caller's device: wgpu-native does not tell its adapter */
    double timeout;

    pthread_mutex_t opening;
    _Atomic int32_t state; /* ST_WGPU_CLOSED... */
    st_wgpu_opened opened;

    /* How it was lost: 0 not at all, 1 being written down, 2 as said in `why`. */
    _Atomic int32_t lost;
    char why[256];

    pthread_mutex_t calls; /* held in a scope, to submit and to poll */
    WGPUErrorType heard;   /* in this scope; under calls, like all down to `mapped` but for what is atomic */
    char error[400];
    uint64_t submitted; /* tickets given out */
    _Atomic uint64_t completed;
    uint64_t asked;            /* callbacks that are to come */
    _Atomic uint64_t answered; /* those that have come */
    uint64_t mapped;           /* readbacks that are being read */
    pthread_cond_t unmapped;
    uint64_t uploaded;     /* bytes since the last submission of st_wgpu_upload's own, */
    _Atomic uint64_t sent; /* which has this ticket */
    int32_t has_uploads;   /* that no submission of ours has carried yet; under calls */

    st_wgpu_receipts receipts;

    st_gpu_pool pool;

    st_gpu_kernels kernels;
    WGPUBuffer nothing[2]; /* for bindings that are not used: read only, and written */
};

/* A device that is neither open nor known to any adapter. ST_E_MEMORY. */
st_status st_wgpu_device_new(const st_host *host, st_wgpu_connection *connection, const st_wgpu_settings *settings,
                             st_wgpu_device **device);

st_status st_wgpu_connection_open(const st_host *host, const char *library, st_wgpu_connection **connection);
void st_wgpu_connection_drop(st_wgpu_connection *connection);

/*
 * Whether the driver was opened by a parent of this process: what it has in memory, on the device and in threads is the parent's, so
 * it is never called from here. st_wgpu_device_check and st_wgpu_device_open refuse, and what frees leaves the driver's part.
 */
int st_wgpu_is_left_behind(const st_wgpu_connection *connection);

/* Writes down how the device was lost, unless it is known already. From any thread, callbacks too. */
void st_wgpu_device_lose(st_wgpu_device *device, const char *why, size_t length);

/* What opening and closing do for the other files' parts. The first is undone by the second, even where it failed. */
st_status st_wgpu_pipelines_open(st_wgpu_device *device);
void st_wgpu_pipelines_close(st_wgpu_device *device);
extern const st_gpu_maker st_wgpu_maker;

/* Runs the callbacks that are due, and compares the receipts. Under the lock of calls, outside a scope. */
void st_wgpu_poll_locked(st_wgpu_device *device);

/* In a scope, which then fails if a poll has found the device lost, or if it was destroyed. */
void st_wgpu_ask_validity(st_wgpu_device *device);

/* The states of a readback's `mapping`. */
enum { ST_WGPU_MAP_ASKED = 0, ST_WGPU_MAP_THERE = 1, ST_WGPU_MAP_REFUSED = 2 };

/* As st_wgpu_readback_ask, but in a scope. */
void st_wgpu_map_in_scope(st_wgpu_device *device, st_gpu_buffer *readback, uint64_t bytes);

/* Asks for a callback when all that is on the queue is done. Under the lock of calls. */
st_gpu_ticket st_wgpu_mark_locked(st_wgpu_device *device);

/* As st_wgpu_scope_enter and st_wgpu_scope_leave, but the caller holds the lock of calls: the result still holds for its next call. */
void st_wgpu_scope_begin(st_wgpu_device *device);
st_status st_wgpu_scope_end(st_wgpu_device *device, const char *what);

/* As st_wgpu_scope_end, but leaves the thread's message alone. Returns 1 if no call in the scope failed. */
int st_wgpu_scope_end_quietly(st_wgpu_device *device);

/*
 * Polls until *answer is at least `least`, or so many seconds are over: 1 where it is. Stops early when the device is lost,
 * unless even_lost is 1.
 */
int st_wgpu_await(st_wgpu_device *device, _Atomic uint64_t *answer, uint64_t least, double seconds, int even_lost);

/* Measures the size of a subgroup: 0 where it is not one number. */
st_status st_wgpu_lanes_measure(st_wgpu_device *device, uint32_t *lanes);

/* A WebGPU string. */
static inline WGPUStringView st_wgpu_string(const char *text) { return (WGPUStringView){text, WGPU_STRLEN}; }

#endif
