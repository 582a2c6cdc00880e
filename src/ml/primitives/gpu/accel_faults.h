/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * accel_faults.h - delivers the errors that kernels find, such as an index out of range, to those whom they concern.
 *
 * The host learns of a fault only at the next wait, which may be another thread's. So each call that checks indices or labels gets a
 * number, and its kernel reports in the bit of that number. Each buffer has the set of checks that its elements depend on, which a call
 * passes from its inputs to its outputs. A wait reads the bits, marks the buffers that depend on a failed check, and starts the numbers
 * over:
 *
 *     thread A   y = x[i]    check 0    y {0}
 *     thread A   z = y + 1              z {0}
 *     thread B   w = x[j]    check 1    w {1}
 *     thread B   reads w     bit 0 is set: y and z fail, and A is due an error. B gets w.
 *
 * Reading a failed buffer is an error in any thread, and so is reading what is computed from it later. A buffer that was written more than
 * once, such as a weight, is the exception: it recovers when an error has been returned, so that a program can skip a batch and go on.
 * The thread that queued a failed check also gets an error at its next wait, whatever it reads.
 */
#ifndef ST_PRIMITIVES_GPU_ACCEL_FAULTS_H
#define ST_PRIMITIVES_GPU_ACCEL_FAULTS_H

#include "gpu_plan/gpu_program.h"

/* A call that would need one more check waits first. Errors that are due to more threads than ST_DUE_THREADS replace the oldest. */
enum { ST_CHECK_WORDS = 8, ST_CHECKS = 32 * ST_CHECK_WORDS, ST_DUE_THREADS = 64 };

/* What kernels report in, as `faults` in kernels/tensor/parameters.wgsl. Selections use `state`, whose first word has the flags. */
typedef struct st_fault_words {
    uint32_t state[ST_GPU_STATE_WORDS], checks[ST_CHECK_WORDS];
} st_fault_words;

typedef enum st_fault { ST_FAULT_NONE, ST_FAULT_INDEX, ST_FAULT_LABEL, ST_FAULT_DRIVER } st_fault;

/* What a buffer's elements depend on. All zero for a buffer that was just taken. */
typedef struct st_provenance {
    uint64_t waits;                  /* st_fault_tracker.waits at the last write. If that has grown since, `checks` is obsolete. */
    uint32_t checks[ST_CHECK_WORDS]; /* a set of bits */
    st_fault fault;
    int is_written, is_rewritten;
    int is_reported; /* an error was returned since `fault` was set */
} st_provenance;

/* A fault, possible or found, and the thread that queued its call. A later thread may get the same address, but not the same time. */
typedef struct st_thread_fault {
    const void *thread;
    int64_t thread_start;
    st_fault fault;
} st_thread_fault;

typedef struct st_fault_tracker {
    uint64_t waits;
    uint32_t check_count, due_count;
    st_thread_fault checks[ST_CHECKS], due[ST_DUE_THREADS];
} st_fault_tracker;

typedef struct st_accelerator st_accelerator;
typedef struct st_accel_buffer st_accel_buffer;

/* All functions require the device's lock. */

/* Assigns a number to a check by the calling thread, and adds it to *sources. It may wait, and fail as st_accel_wait does. */
st_status st_faults_add_check(st_accelerator *device, st_fault fault, st_provenance *sources, uint32_t *number);

/* For one call: st_faults_read collects what its inputs depend on in *sources, and st_faults_write passes that on to an output. */
void st_faults_read(const st_accelerator *device, const st_accel_buffer *input, st_provenance *sources);
void st_faults_write(const st_accelerator *device, st_accel_buffer *output, const st_provenance *sources);

/* Takes in the words that a wait has read. Returns whether any was set, so that the device's copy must be cleared. */
int st_faults_resolve(st_accelerator *device, const st_fault_words *words);

/* After a wait: returns the error of a buffer, which may be NULL, or that is due to the calling thread. */
st_status st_faults_report(st_accelerator *device, const st_accel_buffer *buffer);

#endif
