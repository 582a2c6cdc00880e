/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* caps.h - what the library itself asks of a device's capabilities. */
#ifndef ST_DEVICE_CAPS_H
#define ST_DEVICE_CAPS_H

#include "base/processor.h"
#include "spiraltorch/device.h"

/* The caps of a processor for calls of up to `threads` workers. */
st_device_caps st_caps_of_processor(const st_processor *processor, int32_t threads);

/* Most lanes, and most threads of a workgroup, that caps may say: far more than any device has. */
enum { ST_MOST_WORKGROUP = 1 << 16 };

/* Shortest and longest tile of a row that is chosen for a GPU. */
enum { ST_LEAST_TILE = 64, ST_MOST_TILE = 1 << 16 };

/* Checks caps that a caller made. ST_E_ARGUMENT names the field. */
st_status st_caps_check(const st_device_caps *caps);

/*
 * Shared memory per workgroup that a plan may count on: what the caps say, or, where they say nothing, what every device
 * of the backend has.
 */
int64_t st_caps_shared_budget(const st_device_caps *caps);

/* Compute units that plans count on: what the caps say, or, where they say nothing, those of a large device. */
int32_t st_caps_units(const st_device_caps *caps);

/*
 * Workgroups that keep the device busy. Measured units are such workgroups. Those of CUDA, HIP and an unknown device are
 * multiprocessors, each of which runs other workgroups while some wait for memory.
 */
int64_t st_caps_enough_groups(const st_device_caps *caps);

/*
 * 1 where a workgroup's threads take turns: a processor that plays a GPU. Nothing else reads so little for each of its units. There
 * a workgroup of more than one subgroup hides no latency, and at every barrier its subgroups wait for each other.
 */
int st_caps_takes_turns(const st_device_caps *caps);

/* 1 for wgpu, cuda, hip and mps. */
int st_is_gpu(int32_t backend);

static inline int st_gpu_is_simt(int32_t backend) { return backend == ST_BACKEND_CUDA || backend == ST_BACKEND_HIP; }

/* "cpu", "wgpu", "cuda", "hip", "mps" for ST_BACKEND_CPU to ST_BACKEND_MPS; NULL for any other number. */
const char *st_backend_name(int32_t backend);

#endif
