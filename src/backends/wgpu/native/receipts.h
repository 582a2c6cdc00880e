/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* receipts.h - proof that our submissions ran; see receipts.c. All functions but open and close require the lock of calls. */
#ifndef ST_BACKENDS_WGPU_NATIVE_RECEIPTS_H
#define ST_BACKENDS_WGPU_NATIVE_RECEIPTS_H

#include "gpu/device/gpu_calls.h"
#include "wgpu/native/device.h"

enum { ST_WGPU_RECEIPTS = 64 }; /* submissions in flight */

/* Both numbers wrap around, on the GPU as on the host, and are compared only for equality. */
typedef struct st_wgpu_receipt {
    uint32_t count;  /* of passes, and of runs of copies before passes, since the device was opened */
    uint32_t serial; /* of the submission */
} st_wgpu_receipt;

typedef struct st_wgpu_receipt_slot {
    st_gpu_buffer readback;
    st_gpu_ticket ticket;
    st_wgpu_receipt expected;
} st_wgpu_receipt_slot;

/* What one of our encoders will add to the count, if it is submitted. */
typedef struct st_wgpu_tally {
    struct st_wgpu_tally *next;
    WGPUCommandEncoder encoder; /* NULL if the tally is unused */
    uint32_t count;
    int32_t has_copies; /* since the last pass */
} st_wgpu_tally;

typedef struct st_wgpu_receipts {
    WGPUComputePipeline pipeline;
    WGPUBindGroup bindings;
    WGPUBuffer counter;
    st_wgpu_tally *tallies;
    st_wgpu_receipt latest;
    uint64_t sent, compared; /* submissions; those between the two occupy the slots */
    st_wgpu_receipt_slot slots[ST_WGPU_RECEIPTS];
    _Atomic uint64_t verified; /* up to this ticket, all work has finished and had the right receipt; read without the lock */
    int32_t was_wrong;
} st_wgpu_receipts;

/* Makes all that receipts need on the GPU. Close even if that fails. Closing in a forked child frees only host memory. */
st_status st_wgpu_receipts_open(st_wgpu_device *device);
void st_wgpu_receipts_close(st_wgpu_device *device);

/* Registers an encoder as ours, or returns ST_E_MEMORY. Forget it before releasing it: a caller's encoder may get the same address. */
st_status st_wgpu_receipts_track(st_wgpu_device *device, WGPUCommandEncoder encoder);
void st_wgpu_receipts_forget(st_wgpu_device *device, WGPUCommandEncoder encoder);

/* Call these in a scope: after a copy, before beginning a pass, and before ending it. They add nothing to a caller's encoder. */
void st_wgpu_receipts_note_copy(st_wgpu_device *device, WGPUCommandEncoder encoder);
void st_wgpu_receipts_count_copies(st_wgpu_device *device, WGPUCommandEncoder encoder);
void st_wgpu_receipts_count_pass(st_wgpu_device *device, WGPUCommandEncoder encoder, WGPUComputePassEncoder pass);

/* Returns 0 if a slot is free, and otherwise the ticket to wait for. */
st_gpu_ticket st_wgpu_receipts_blocking_ticket(const st_wgpu_device *device);

/*
 * Call the first in a scope before finishing an encoder of ours, with a slot free. If the encoder is then submitted, call the second in
 * another scope, without having released the lock. It returns the submission's ticket.
 */
void st_wgpu_receipts_request(st_wgpu_device *device, WGPUCommandEncoder encoder);
st_gpu_ticket st_wgpu_receipts_expect(st_wgpu_device *device, WGPUCommandEncoder encoder);

/* Compares the receipts that have arrived, and advances `verified`. A wrong one loses the device. Call it outside a scope. */
void st_wgpu_receipts_compare(st_wgpu_device *device);

#endif
