/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_model.h - what a plan means and should cost on a GPU backend, present or not. */
#ifndef ST_DEVICE_GPU_MODEL_H
#define ST_DEVICE_GPU_MODEL_H

#include "spiraltorch/backend.h"

/*
 * How many of so many rows one program should take, so that it is predicted to last at most 100 ms on an integrated GPU. Longer dispatches
 * stall the display, and may trip the driver's watchdog. All rows on a device with more compute units than such a GPU; units 0: unknown.
 */
int64_t st_gpu_rows_within_watchdog(const st_rank_request *request, const st_choice *choice, int64_t units, int64_t rows);

/* The kernel's name, such as "wgpu/shared_filter" or "cuda/radix_2pass". */
void st_gpu_describe(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps, char name[64]);

/* Predicted nanoseconds, from the bandwidth (an assumed one where the caps know none), instructions, barriers and launches. */
double st_gpu_estimate(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps);

/* Bytes that a device reads a second: what the caps say, or what a mid-range one of the backend does. */
double st_gpu_bandwidth(const st_device_caps *caps);

/* Legal Choices worth measuring, normalised, each once. */
int32_t st_gpu_candidates(const st_rank_request *request, const st_device_caps *caps, st_choice *choices, int32_t capacity);

/* A safe Choice with no measurement, normalised. */
void st_gpu_fallback(const st_rank_request *request, const st_device_caps *caps, st_choice *choice);

/* The same within radix selection. */
void st_gpu_use_radix(const st_rank_request *request, const st_device_caps *caps, st_choice *choice);

/* Changes a plan to a family that can count NaNs while it selects, if it has none: the network, the filter or radix select. */
void st_gpu_plan_counting(st_plan *plan);

/*
 * Whether so many windows of the same rows should share the passes of radix select by many workgroups, given the plan of the innermost
 * one. If that is the default plan of the filter, which serves one window at a time, its Choice may change to that end.
 */
int st_gpu_plan_shared_windows(st_plan *plan, uint32_t windows);

#endif
