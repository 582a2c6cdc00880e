/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* timestamps.h - the timers of gpu_calls.h, by WebGPU's timestamp queries. */
#ifndef ST_BACKENDS_WGPU_NATIVE_TIMESTAMPS_H
#define ST_BACKENDS_WGPU_NATIVE_TIMESTAMPS_H

#include "wgpu/native/record.h"

st_status st_wgpu_open_timer(void *device, st_gpu_timer *timer);
int st_wgpu_read_timer(void *device, st_gpu_timer *timer, double *ns);
void st_wgpu_close_timer(void *device, st_gpu_timer *timer);

/* Begins a compute pass, which the timer includes unless it is NULL. Requires a scope. */
WGPUComputePassEncoder st_wgpu_begin_pass(st_wgpu_device *device, WGPUCommandEncoder encoder, st_gpu_timer *timer);

/* Ends and releases such a pass, which then counts toward the receipt of an encoder of ours. Requires a scope. */
void st_wgpu_end_pass(st_wgpu_device *device, WGPUCommandEncoder encoder, WGPUComputePassEncoder pass);

#endif
