/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* planning.h - what a plan asks for, checked: shared by planning and executing. */
#ifndef ST_ENGINE_PLANNING_H
#define ST_ENGINE_PLANNING_H

#include "engine/context_state.h"
#include "plan/decide.h"

/* A request, resolved, and the device and caps to plan it for. */
typedef struct st_target {
    st_rank_request request;
    int32_t position;
    int32_t automatic; /* 1: auto picked the device */
    int32_t has_lengths;
    st_device_caps caps;
} st_target;

/*
 * Checks the arguments that all planning calls share, and finds the device: for auto the one on which the request on host
 * memory is expected to take least time, copies included. ST_E_ARGUMENT, ST_E_DEVICE, ST_E_MEMORY.
 */
st_status st_target_find(const st_context *context, const st_rank_request *request, const char *device,
                         const st_device_caps *caps, st_target *target);

/*
 * Moves a target to one of auto's devices, by its number there, and predicts how long it takes on host memory: 0 where the device
 * was lost, or has no plan for it. `copied` says what goes there and back.
 */
int st_target_ns(const st_context *context, int32_t choice, const st_rank_request *copied, st_target *target, double *ns);

/*
 * The plan of a target, from the cache where it is there. *workspace, which may be NULL: the scratch bytes of an execution, or
 * ST_WORKSPACE_ASKED. May warn of a slow rule (slow_rules.h). Errors as st_decide.
 */
st_status st_target_plan(const st_context *context, const st_target *target, st_plan *plan, uint64_t *workspace);

/* The plan of a target from all sources, by way of its cell. Errors as st_decide. */
st_status st_target_decide(const st_context *context, const st_target *target, const st_cell_memo *memo, st_plan *plan);

/* Decides a target by itself, with a report of how the plan came about. */
st_status st_target_decision(const st_context *context, const st_target *target, st_plan *plan, st_decision *decision);

/* st_target_find and st_target_plan, with fewer cache lookups. *position is the device's. On failure, *plan may have been written. */
st_status st_request_plan(const st_context *context, const st_rank_request *request, const char *device, const st_device_caps *caps,
                          st_plan *plan, int32_t *position, uint64_t *workspace);

/* The same on auto's device, for a call with lengths. */
st_status st_request_plan_with_lengths(const st_context *context, const st_rank_request *request, st_plan *plan, int32_t *position,
                                       uint64_t *workspace);

/*
 * The first step of auto. If the GPUs are not discovered yet, and none could beat the CPU, moves the target to the CPU, plans it as
 * st_target_plan does but without its warning, and sets *is_planned. Otherwise the GPUs are discovered on return. `copied` is as for
 * st_target_ns. ST_E_MEMORY.
 */
st_status st_plan_without_gpus(const st_context *context, const st_rank_request *copied, st_target *target, st_plan *plan,
                               uint64_t *workspace, int *is_planned);

/*
 * The plan as it will run here: request resolved for this context, caps the device's own, Choice normalised to them (it may
 * have been made for another machine's caps). A plan is a plain value that may come from anywhere, so everything in it that
 * steers memory is checked again; that costs nanoseconds. *position is the device's. ST_E_ARGUMENT, ST_E_DEVICE.
 */
st_status st_plan_revise(const st_context *context, const st_plan *plan, st_plan *revised, int32_t *position);

/*
 * Scratch bytes of one execution of a plan that was revised or just made. The CPU's depend on the plan alone. Those of others, a caller's
 * among them, may on what they hold just then: ST_WORKSPACE_ASKED.
 */
uint64_t st_plan_workspace(const st_context *context, const st_registered *registered, const st_plan *plan);

/*
 * A request does not say whether its call has lengths. For one that has, this replaces the planner's own plan, once revised, with the one
 * that was tuned with lengths. Returns 0 if the plan stays.
 */
int st_plan_for_lengths(const st_context *context, int32_t position, const st_plan *plan, st_plan *tuned);

/* What plans for the device at a position may draw on. Lives as long as the context, unless that is reloaded. */
st_sources st_sources_of(const st_context *context, int32_t position);

/* The same without what other machines found. */
st_sources st_own_sources_of(const st_context *context, int32_t position);

/* Makes the plan without rules and tables, which all stored gains are relative to. Errors as st_plan_request. */
st_status st_plan_fallback(st_context *context, const st_rank_request *request, const char *device, st_plan *plan);

#endif
