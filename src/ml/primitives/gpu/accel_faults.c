/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* accel_faults.c - see accel_faults.h. */
#define _GNU_SOURCE /* the monotonic clock */
#include "primitives/gpu/accel_faults.h"

#include <string.h>

#include "base/clock.h"
#include "primitives/gpu/accel_queue.h"

/* ---- threads ---- */

static st_thread_fault of_this_thread(st_fault fault) {
    static _Thread_local int64_t start;
    if (start == 0) start = st_clock_ns();
    return (st_thread_fault){.thread = &start, .thread_start = start, .fault = fault};
}

static void remove_due(st_fault_tracker *tracker, uint32_t i) {
    tracker->due_count--;
    memmove(&tracker->due[i], &tracker->due[i + 1], (tracker->due_count - i) * sizeof *tracker->due);
}

/* Removes and returns the error that is due to a thread. */
static st_fault take_due(st_fault_tracker *tracker, st_thread_fault owner) {
    for (uint32_t i = 0; i < tracker->due_count; i++) {
        const st_thread_fault due = tracker->due[i];
        if (due.thread != owner.thread || due.thread_start != owner.thread_start) continue;
        remove_due(tracker, i);
        return due.fault;
    }
    return ST_FAULT_NONE;
}

static void add_due(st_fault_tracker *tracker, st_thread_fault found) {
    const st_fault earlier = take_due(tracker, found);
    if (earlier != ST_FAULT_NONE) found.fault = earlier;
    if (tracker->due_count == ST_DUE_THREADS) remove_due(tracker, 0);
    tracker->due[tracker->due_count++] = found;
}

/* ---- calls ---- */

st_status st_faults_add_check(st_accelerator *device, st_fault fault, st_provenance *sources, uint32_t *number) {
    st_fault_tracker *tracker = &device->tracker;
    const st_status status = tracker->check_count == ST_CHECKS ? st_accel_wait(device, &(st_gpu_span){0}, NULL, NULL) : ST_OK;
    if (status != ST_OK) return status;
    *number = tracker->check_count++;
    tracker->checks[*number] = of_this_thread(fault);
    sources->checks[*number / 32] |= 1u << *number % 32;
    return ST_OK;
}

void st_faults_read(const st_accelerator *device, const st_accel_buffer *input, st_provenance *sources) {
    const st_provenance *own = &input->provenance;
    if (sources->fault == ST_FAULT_NONE) sources->fault = own->fault;
    if (own->waits != device->tracker.waits) return;
    for (int i = 0; i < ST_CHECK_WORDS; i++) sources->checks[i] |= own->checks[i];
}

void st_faults_write(const st_accelerator *device, st_accel_buffer *output, const st_provenance *sources) {
    const st_provenance old = output->provenance;
    st_provenance updated = *sources;
    if (!old.is_reported) st_faults_read(device, output, &updated); /* the call may keep some elements */
    updated.waits = device->tracker.waits;
    updated.is_rewritten = old.is_written;
    updated.is_written = 1;
    output->provenance = updated;
}

/* ---- waits ---- */

/* The fault of the first check that is in both sets. */
static st_fault first_common(const st_fault_tracker *tracker, const uint32_t *a, const uint32_t *b) {
    for (int i = 0; i < ST_CHECK_WORDS; i++)
        if ((a[i] & b[i]) != 0) return tracker->checks[32 * i + __builtin_ctz(a[i] & b[i])].fault;
    return ST_FAULT_NONE;
}

int st_faults_resolve(st_accelerator *device, const st_fault_words *words) {
    st_fault_tracker *tracker = &device->tracker;
    /* A faulty driver does not tell which call it got wrong, so every result since the last wait is in doubt. */
    const int has_driver_fault = words->state[ST_GPU_STATE_FLAGS] != 0;
    const int has_fault = has_driver_fault || first_common(tracker, words->checks, words->checks) != ST_FAULT_NONE;
    if (has_driver_fault) {
        add_due(tracker, of_this_thread(ST_FAULT_DRIVER));
        atomic_fetch_or(&device->gpu->met, words->state[ST_GPU_STATE_FLAGS]); /* later calls choose other kernels */
    }
    for (uint32_t i = 0; has_fault && i < tracker->check_count; i++)
        if (words->checks[i / 32] >> i % 32 & 1) add_due(tracker, tracker->checks[i]);
    for (st_accel_buffer *buffer = device->allocated; has_fault && buffer != NULL; buffer = buffer->older) {
        st_provenance *own = &buffer->provenance;
        if (!own->is_written || own->waits != tracker->waits || own->fault != ST_FAULT_NONE) continue;
        own->fault = has_driver_fault ? ST_FAULT_DRIVER : first_common(tracker, own->checks, words->checks);
    }
    tracker->waits++;
    tracker->check_count = 0;
    return has_fault;
}

st_status st_faults_report(st_accelerator *device, const st_accel_buffer *buffer) {
    st_fault fault = device->tracker.due_count > 0 ? take_due(&device->tracker, of_this_thread(ST_FAULT_NONE)) : ST_FAULT_NONE;
    if (buffer != NULL && buffer->provenance.fault != ST_FAULT_NONE) fault = buffer->provenance.fault;
    if (fault == ST_FAULT_NONE) return ST_OK;
    for (st_accel_buffer *each = device->allocated; each != NULL; each = each->older) {
        st_provenance *own = &each->provenance;
        if (own->is_rewritten) own->fault = ST_FAULT_NONE;
        own->is_reported = own->fault != ST_FAULT_NONE;
    }
    if (fault == ST_FAULT_DRIVER)
        return st_fail(ST_E_DEVICE, "the driver of device %s did not run a kernel as written, so recent results are wrong",
                       device->info.id);
    return st_fail(ST_E_RANGE, "%s was out of range in an earlier operation on device %s; run it on the CPU to find which",
                   fault == ST_FAULT_INDEX ? "an index" : "a class label", device->info.id);
}
