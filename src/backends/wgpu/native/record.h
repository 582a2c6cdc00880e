/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * record.h - launches into commands, commands into the queue, and waiting for them.
 *
 * An execution: st_wgpu_device_open, buffers, st_wgpu_encoder, st_wgpu_record (and st_wgpu_calls.copy),
 * st_wgpu_submit, st_wgpu_finish. From any thread, outside a scope; one encoder belongs to one thread at a time.
 */
#ifndef ST_BACKENDS_WGPU_NATIVE_RECORD_H
#define ST_BACKENDS_WGPU_NATIVE_RECORD_H

#include "wgpu/native/buffers.h"
#include "wgpu/native/pipelines.h"

/* A command encoder of one's own, for st_wgpu_submit or st_wgpu_encoder_drop. */
st_status st_wgpu_encoder(st_wgpu_device *device, WGPUCommandEncoder *encoder);
void st_wgpu_encoder_drop(st_wgpu_device *device, WGPUCommandEncoder encoder);

/*
 * `record`, `bind` and `unbind` of gpu_calls.h. A batch is one compute pass in an encoder, one's own or a caller's. With a caller's, give
 * *uniforms back when its commands will not run again.
 */
st_status st_wgpu_record(void *device, st_launch_batch *batch, void *encoder, st_gpu_buffer **uniforms);
st_status st_wgpu_bind(void *device, st_launch *launch, st_gpu_span parameters);
void st_wgpu_unbind(void *device, void *bindings);

/*
 * Finishes an encoder and submits it; the encoder is gone in any case. *ticket may be NULL. Submissions of one device run
 * in order. With ST_WGPU_RECEIPTS of them in flight, it waits for the oldest. ST_E_UNSUPPORTED: what was recorded is refused; the
 * message begins with what.
 */
st_status st_wgpu_submit(st_wgpu_device *device, WGPUCommandEncoder encoder, const char *what, st_gpu_ticket *ticket);

/*
 * A ticket for all that is on the queue now, a caller's own submissions included. Submits nothing.
 */
st_status st_wgpu_mark(st_wgpu_device *device, st_gpu_ticket *ticket);

/*
 * Waits up to `seconds` (0: only looks). *done is 1 where the submission is done, 0 where the time is over first, with ST_OK.
 * ST_E_DEVICE if the driver dropped a part of it, or of an earlier one of ours. Sleeps rather than spins, but for the first microseconds.
 */
st_status st_wgpu_wait(st_wgpu_device *device, st_gpu_ticket ticket, double seconds, int *done);

/* Waits for a submission. One that takes longer than the device's timeout counts as a lost device: ST_E_DEVICE, beginning with what. */
st_status st_wgpu_finish(st_wgpu_device *device, st_gpu_ticket ticket, const char *what);

#endif
