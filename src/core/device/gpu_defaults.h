/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_defaults.h - the candidates and the default Choice of a GPU backend, present or not. */
#ifndef ST_DEVICE_GPU_DEFAULTS_H
#define ST_DEVICE_GPU_DEFAULTS_H

#include "spiraltorch/backend.h"

/*
 * Lists the kernel configurations (Choices) that are worth benchmarking for a request. They are valid, normalized and distinct. Writes up
 * to `capacity` of them, and returns their total number.
 */
int32_t st_gpu_candidates(const st_rank_request *request, const st_device_caps *caps, st_choice *choices, int32_t capacity);

/* Sets *choice to the default configuration, which is used when there are no measurements. It is valid and normalized. */
void st_gpu_fallback(const st_rank_request *request, const st_device_caps *caps, st_choice *choice);

/* The same for the filter. It is another family if the filter does not fit in shared memory. */
st_choice st_gpu_default_filter(const st_rank_request *request, const st_device_caps *caps);

/* Changes a plan to a family that can count NaNs while it selects, if it has none: a thread per row, the filter or radix select. */
void st_gpu_plan_counting(st_plan *plan);

/*
 * Whether so many windows of the same rows should share the passes of radix select by many workgroups, given the plan of the innermost
 * one. If that is a default plan, which would serve one window at a time, its Choice changes where sharing is faster. If they
 * share, the plan's predicted time becomes that of them all.
 */
int st_gpu_plan_shared_windows(st_plan *plan, uint32_t windows);

#endif
