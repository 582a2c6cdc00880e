/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * receipts.c - detects work that a driver dropped but reported as finished.
 *
 * wgpu takes a failed Metal command buffer for a finished one (gfx-rs/wgpu#9545), and Mesa reports no reset to a poll. wgpu splits a
 * submission into command buffers, which Metal fails separately. So each of them leaves a trace in one small buffer, the counter:
 *
 *     command buffer          what we add to it
 *     the queue's uploads     write the submission's serial number, and set `no_copies`
 *     copies before a pass    clear `no_copies`
 *     a pass                  its last dispatch adds 1 to the count, or 2 if `no_copies` is clear, and sets that again
 *     the final copies        copy the count and the serial number, which are the receipt, to a readback buffer
 *
 * For example, a submission of a copy and two passes turns the receipt {7, 4} into {10, 5}. Without its uploads it gives {10, 4}, without
 * the copy {9, 5}, and without the final copies whatever an earlier submission left in the readback buffer.
 *
 * The host adds an encoder's share to the expected count only as it submits that encoder, under the lock of calls. So the order of
 * recording does not matter, and neither do encoders that are dropped.
 */
#include "wgpu/native/receipts.h"

#include <stddef.h>
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "wgpu/native/device_state.h"

typedef struct counter_words {
    st_wgpu_receipt receipt;
    uint32_t no_copies;
} counter_words;

static const char COUNTING_KERNEL[] = "struct Counter { count: u32, serial: u32, no_copies: u32 }\n"
                                      "@group(0) @binding(0) var<storage, read_write> counter: Counter;\n"
                                      "@compute @workgroup_size(1) fn main() {\n"
                                      "    counter.count += 2u - counter.no_copies;\n"
                                      "    counter.no_copies = 1u;\n"
                                      "}\n";

/* ---- opening and closing ---- */

static st_status make_counting_kernel(st_wgpu_device *device) {
    const st_wgpu_table *call = device->opened.call;
    st_wgpu_receipts *receipts = &device->receipts;
    const WGPUBindGroupLayoutEntry slot = {.visibility = WGPUShaderStage_Compute, .buffer.type = WGPUBufferBindingType_Storage};
    const WGPUBindGroupEntry counter = {.buffer = receipts->counter, .size = sizeof(counter_words)};
    WGPUPipelineLayout layout = NULL;
    st_wgpu_scope_enter(device);
    WGPUBindGroupLayout slots =
        call->DeviceCreateBindGroupLayout(device->opened.device, &(WGPUBindGroupLayoutDescriptor){.entryCount = 1, .entries = &slot});
    if (slots != NULL) {
        const WGPUPipelineLayoutDescriptor groups = {.bindGroupLayoutCount = 1, .bindGroupLayouts = &slots};
        const WGPUBindGroupDescriptor bindings = {.layout = slots, .entryCount = 1, .entries = &counter};
        layout = call->DeviceCreatePipelineLayout(device->opened.device, &groups);
        receipts->bindings = call->DeviceCreateBindGroup(device->opened.device, &bindings);
        call->BindGroupLayoutRelease(slots);
    }
    st_status status = st_wgpu_scope_leave(device, "receipt");
    if (status == ST_OK)
        status = st_wgpu_compile(device, "receipt", COUNTING_KERNEL, sizeof COUNTING_KERNEL - 1, layout, &receipts->pipeline);
    if (layout != NULL) call->PipelineLayoutRelease(layout);
    return status;
}

st_status st_wgpu_receipts_open(st_wgpu_device *device) {
    const WGPUBufferUsage usage = WGPUBufferUsage_Storage | WGPUBufferUsage_CopySrc | WGPUBufferUsage_CopyDst;
    st_wgpu_receipts *receipts = &device->receipts;
    st_status status = st_wgpu_buffer_make(device, usage, sizeof(counter_words), &receipts->counter); /* WebGPU zeroes it */
    for (int i = 0; i < ST_WGPU_RECEIPTS && status == ST_OK; i++)
        status = st_wgpu_maker.make(device, ST_GPU_USE_READBACK, sizeof(st_wgpu_receipt), &receipts->slots[i].readback.handle);
    return status == ST_OK ? make_counting_kernel(device) : status;
}

void st_wgpu_receipts_close(st_wgpu_device *device) {
    st_wgpu_receipts *receipts = &device->receipts;
    for (st_wgpu_tally *tally = receipts->tallies, *next; tally != NULL; tally = next) {
        next = tally->next;
        st_release(&device->host, tally, sizeof *tally);
    }
    if (st_wgpu_is_left_behind(device->connection)) return;
    if (receipts->pipeline != NULL) device->opened.call->ComputePipelineRelease(receipts->pipeline);
    if (receipts->bindings != NULL) device->opened.call->BindGroupRelease(receipts->bindings);
    st_wgpu_buffer_free(device, receipts->counter);
    for (int i = 0; i < ST_WGPU_RECEIPTS; i++) st_wgpu_buffer_free(device, receipts->slots[i].readback.handle);
}

/* ---- recording ---- */

/* Returns NULL for a caller's encoder. A NULL encoder finds an unused tally. */
static st_wgpu_tally *tally_of(const st_wgpu_device *device, WGPUCommandEncoder encoder) {
    st_wgpu_tally *tally = device->receipts.tallies;
    while (tally != NULL && tally->encoder != encoder) tally = tally->next;
    return tally;
}

st_status st_wgpu_receipts_track(st_wgpu_device *device, WGPUCommandEncoder encoder) {
    st_wgpu_tally *tally = tally_of(device, NULL);
    if (tally == NULL) {
        tally = st_allocate_zeroed(&device->host, sizeof *tally);
        if (tally == NULL) return st_fail(ST_E_MEMORY, "no memory to keep track of an encoder");
        tally->next = device->receipts.tallies;
        device->receipts.tallies = tally;
    }
    tally->encoder = encoder;
    return ST_OK;
}

void st_wgpu_receipts_forget(st_wgpu_device *device, WGPUCommandEncoder encoder) {
    st_wgpu_tally *tally = tally_of(device, encoder);
    if (tally != NULL) *tally = (st_wgpu_tally){.next = tally->next};
}

void st_wgpu_receipts_note_copy(st_wgpu_device *device, WGPUCommandEncoder encoder) {
    st_wgpu_tally *tally = tally_of(device, encoder);
    if (tally != NULL) tally->has_copies = 1;
}

void st_wgpu_receipts_count_copies(st_wgpu_device *device, WGPUCommandEncoder encoder) {
    st_wgpu_tally *tally = tally_of(device, encoder);
    if (tally == NULL || !tally->has_copies) return;
    device->opened.call->CommandEncoderClearBuffer(encoder, device->receipts.counter, offsetof(counter_words, no_copies), sizeof(uint32_t));
    tally->has_copies = 0;
    tally->count++;
}

void st_wgpu_receipts_count_pass(st_wgpu_device *device, WGPUCommandEncoder encoder, WGPUComputePassEncoder pass) {
    const st_wgpu_table *call = device->opened.call;
    st_wgpu_tally *tally = tally_of(device, encoder);
    if (tally == NULL) return;
    call->ComputePassEncoderSetPipeline(pass, device->receipts.pipeline);
    call->ComputePassEncoderSetBindGroup(pass, 0, device->receipts.bindings, 0, NULL);
    call->ComputePassEncoderDispatchWorkgroups(pass, 1, 1, 1);
    tally->count++;
}

/* ---- submitting ---- */

st_gpu_ticket st_wgpu_receipts_blocking_ticket(const st_wgpu_device *device) {
    const st_wgpu_receipts *receipts = &device->receipts;
    return receipts->sent - receipts->compared < ST_WGPU_RECEIPTS ? 0 : receipts->slots[receipts->compared % ST_WGPU_RECEIPTS].ticket;
}

void st_wgpu_receipts_request(st_wgpu_device *device, WGPUCommandEncoder encoder) {
    const st_wgpu_table *call = device->opened.call;
    st_wgpu_receipts *receipts = &device->receipts;
    const st_wgpu_receipt_slot *slot = &receipts->slots[receipts->sent % ST_WGPU_RECEIPTS];
    /* The upload stays on the queue even if the encoder turns out to be invalid, so no serial number is used twice. */
    const uint32_t serial_and_no_copies[] = {++receipts->latest.serial, 1};
    call->QueueWriteBuffer(device->opened.queue, receipts->counter, offsetof(counter_words, receipt.serial), serial_and_no_copies,
                           sizeof serial_and_no_copies);
    call->CommandEncoderCopyBufferToBuffer(encoder, receipts->counter, 0, slot->readback.handle, 0, sizeof(st_wgpu_receipt));
}

st_gpu_ticket st_wgpu_receipts_expect(st_wgpu_device *device, WGPUCommandEncoder encoder) {
    st_wgpu_receipts *receipts = &device->receipts;
    st_wgpu_receipt_slot *slot = &receipts->slots[receipts->sent++ % ST_WGPU_RECEIPTS];
    receipts->latest.count += tally_of(device, encoder)->count;
    slot->expected = receipts->latest;
    /* Asked for now, the mapping arrives with the poll that finds the submission finished. */
    st_wgpu_map_in_scope(device, &slot->readback, sizeof(st_wgpu_receipt));
    slot->ticket = st_wgpu_mark_locked(device);
    return slot->ticket;
}

/* ---- comparing ---- */

/* Returns NULL if all receipts have been compared. */
static st_wgpu_receipt_slot *oldest_slot(st_wgpu_receipts *receipts) {
    return receipts->compared == receipts->sent ? NULL : &receipts->slots[receipts->compared % ST_WGPU_RECEIPTS];
}

static int has_arrived(st_wgpu_receipt_slot *slot) { return slot != NULL && atomic_load(&slot->readback.mapping) != ST_WGPU_MAP_ASKED; }

/* Requires a scope. Unmaps the slot. */
static int is_as_expected(st_wgpu_device *device, st_wgpu_receipt_slot *slot) {
    const st_wgpu_table *call = device->opened.call;
    if (atomic_load(&slot->readback.mapping) != ST_WGPU_MAP_THERE) return 0;
    const void *found = call->BufferGetConstMappedRange(slot->readback.handle, 0, sizeof slot->expected);
    const int is_equal = found != NULL && memcmp(found, &slot->expected, sizeof slot->expected) == 0;
    call->BufferUnmap(slot->readback.handle);
    return is_equal;
}

static void compare_arrived(st_wgpu_device *device) {
    static const char dropped[] = "its driver dropped work, as after a GPU reset or when out of memory; restart the program";
    st_wgpu_receipts *receipts = &device->receipts;
    /* A caller may have destroyed its device, and the mappings with it. Reading one would then end the process. */
    st_wgpu_scope_begin(device);
    st_wgpu_ask_validity(device);
    if (!st_wgpu_scope_end_quietly(device)) return;

    st_wgpu_scope_begin(device);
    while (!receipts->was_wrong && has_arrived(oldest_slot(receipts))) {
        if (is_as_expected(device, oldest_slot(receipts)))
            receipts->compared++;
        else
            receipts->was_wrong = 1;
    }
    st_wgpu_scope_end_quietly(device);
    if (receipts->was_wrong) st_wgpu_device_lose(device, dropped, sizeof dropped);
}

/* This goes on after a timeout has lost the device, because closing must know whether the late work was dropped. */
void st_wgpu_receipts_compare(st_wgpu_device *device) {
    st_wgpu_receipts *receipts = &device->receipts;
    if (!receipts->was_wrong && has_arrived(oldest_slot(receipts))) compare_arrived(device);
    /* Callbacks run in any thread that polls the instance, so a ticket may complete before its receipt has arrived. */
    const st_wgpu_receipt_slot *awaited = oldest_slot(receipts);
    const uint64_t completed = atomic_load(&device->completed);
    atomic_store(&receipts->verified, awaited != NULL && awaited->ticket <= completed ? awaited->ticket - 1 : completed);
}
