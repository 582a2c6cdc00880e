/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* substitutes.h - the methods that run in place of the one that a GPU's Choice names. */
#ifndef ST_GPU_PLAN_SUBSTITUTES_H
#define ST_GPU_PLAN_SUBSTITUTES_H

#include "gpu_plan/method.h"
#include "gpu_plan/planner.h"

/*
 * If a rule asks for a heap or a k-way merge that the cost model prices at over twice the filter, sets *filter to the Choice that runs
 * instead, and returns 1. `choice` is normalized.
 */
int st_gpu_should_hand_over(const st_rank_request *request, const st_device_caps *caps, const st_choice *choice, st_choice *filter);

/* Whether the filter runs in place of the plan's Choice. A Choice that the caller gave or changed afterward runs as it is. */
static inline bool st_gpu_hands_over(const st_plan *plan) {
    return plan->hands_over && plan->source != ST_SOURCE_CALLER && st_gpu_method_of_plan(plan)->traits & ST_METHOD_SERIAL;
}

/* The plan's Choice, or that of the filter if it hands over. */
st_choice st_gpu_running_choice(const st_plan *plan);

/* What a driver may get wrong: the size of its subgroups, or long loops, which lavapipe ends early. */
enum { ST_GPU_AVOID_LANES = 1, ST_GPU_AVOID_LONG_LOOPS = 2, ST_GPU_HAZARDS = ST_GPU_AVOID_LANES | ST_GPU_AVOID_LONG_LOOPS };

/* Changes a Choice to one that has none of the `avoided` hazards, and normalizes it. `changes` may be NULL. */
void st_gpu_avoid(const st_rank_request *request, const st_device_caps *caps, uint32_t avoided, st_choice *choice, st_changes *changes);

/*
 * The findings about a device are the hazards that its driver has shown, and ST_GPU_UNCHECKED_LANES if the self-check does not vouch for
 * its lane queues. They are 0 for a device that is only described.
 */
enum { ST_GPU_UNCHECKED_LANES = 4 };

/* For longer rows, the self-check runs only similar kernels. */
enum { ST_PROBE_MAX_COLS = 1 << 19 };

/* Changes a selection's plan to the one that arrays run after these findings, if that is another. `changes` may be NULL. */
void st_gpu_fit_to_findings(uint32_t findings, st_plan *plan, st_changes *changes);

/*
 * A call on an array waits for its result, and repeats with a more cautious Choice if the driver has misbehaved. The queue of tensors
 * cannot wait. So on WebGPU it runs lane queues only if the self-check tries those very kernels, and on a software driver no long loops.
 */
uint32_t st_gpu_hazards_of_tensors(const st_device_info *device, uint32_t findings, const st_plan *plan);

/* Like st_gpu_fit_to_findings, for tensors. */
void st_gpu_fit_to_tensors(const st_device_info *device, uint32_t findings, st_plan *plan, st_changes *changes);

/* Changes a request to that of a tensor as a GPU reads it: narrow integers have 32 bits, and long rows are contiguous. */
void st_gpu_request_of_tensor(st_rank_request *request);

/* Whether the rows of a tensor are read with their strides. Longer rows are copied first, unless they are contiguous. */
bool st_gpu_tensors_keep_strides(const st_rank_request *request);

/* Changes a plan to a method that can count NaNs while it selects, if it has none. */
void st_gpu_plan_counting(st_plan *plan);

/*
 * Whether so many windows of the same rows should share the passes of radix select by many workgroups, given the plan of the innermost
 * one. If that is a default plan, which would serve one window at a time, its Choice changes where sharing is faster. If they
 * share, the plan's predicted time becomes that of them all.
 */
int st_gpu_plan_shared_windows(st_plan *plan, uint32_t windows);

#endif
