/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * plan.h - planner introspection: plan for hardware that is not present, try out SpiralK rules, and estimate what they cost.
 *
 * Applications that only run selections need just rank.h.
 *
 * On a GPU, a rule's heap or k-way merge may hand over to the filter. The plan's `kernel` then names the filter, and its Choice has no
 * effect. To run exactly a Choice, use st_plan_with_choice.
 */
#ifndef SPIRALTORCH_PLAN_H
#define SPIRALTORCH_PLAN_H

#include <stdint.h>

#include "choice.h"
#include "context.h"
#include "device.h"
#include "export.h"
#include "rank.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

/*
 * The target of a plan.
 * - device: a device id, "auto" or NULL, as for st_plan_request.
 * - caps: describes hardware that need not be present. If it is set, device must be NULL.
 * - identity: the string that SpiralK's device("key") is matched against, as st_plan_identity reports it on the target machine. NULL means
 *   the device's own identity, or the backend's name if caps matches no local device.
 * - for_tensors: 1 gives the plan with which tensors on that GPU run a selection. Their queue cannot repeat a call, so on WebGPU it avoids
 *   lane queues that the self-check does not try, and on a software driver long loops. It has no effect on a CPU, or on other kinds.
 * - has_lengths: 1 gives the plan of calls with row lengths, which are tuned separately. Only a plan for st_gpu_prepare needs it: other
 *   calls switch to that plan when they are given lengths.
 */
typedef struct st_plan_place {
    uint32_t struct_size; /* sizeof(st_plan_place) */
    const char *device;
    const st_device_caps *caps;
    const char *identity;
    int64_t for_tensors;
    int64_t has_lengths;
} st_plan_place;

/*
 * Replaces all of a context's SpiralK rules with `text` until st_context_reload. If text is NULL, no rules apply. name labels the rules in
 * explanations, and is typically a file path. Soft rules apply unless SPIRAL_HEUR_SOFT was 0. No other call may be using the context. On
 * failure, the context is unchanged.
 *
 * The rules that Self-Rewrite has learned are replaced too, at every start of a program that calls this. Self-Rewrite then recovers a clear
 * winner from its log, in about 3 calls.
 * Errors: ST_E_FORMAT (the message gives the position and reason), ST_E_CAPACITY (the text is too long), ST_E_ARGUMENT, ST_E_MEMORY.
 */
ST_API st_status st_context_set_rules(st_context *context, const char *name, const char *text, uint64_t bytes);

/* Writes the NUL-terminated string that device("key") is matched against for a target. Errors: ST_E_ARGUMENT, ST_E_DEVICE. Thread-safe. */
ST_API st_status st_plan_identity(st_context *context, const st_rank_request *request, const st_plan_place *place, char text[256]);

/*
 * st_plan_request for a target, without the plan cache. The plan can run only if its device is present. If online autotuning has switched
 * the request to another Choice, this is the plan with that Choice, which is also the one that the explanations describe.
 */
ST_API st_status st_plan_for(st_context *context, const st_rank_request *request, const st_plan_place *place, st_plan *plan);

/* st_plan_explain for a target. */
ST_API st_status st_plan_explain_for(st_context *context, const st_rank_request *request, const st_plan_place *place, int32_t json,
                                     char *text, uint64_t capacity, uint64_t *length);

/* A kernel that can run a request, with its predicted fastest configuration. */
typedef struct st_plan_family {
    char kernel[64];
    st_choice choice;
    double predicted_ns; /* 0: the backend has no estimate */
} st_plan_family;

/*
 * Lists the kernels worth trying for a request, fastest prediction first. Writes up to `capacity` of them to families, and the total to
 * *count. To query only the count, pass NULL and a capacity of 0.
 * Errors: ST_E_ARGUMENT, ST_E_DEVICE, ST_E_CAPACITY (count > capacity > 0). Thread-safe.
 */
ST_API st_status st_plan_families(st_context *context, const st_rank_request *request, const st_plan_place *place, st_plan_family *families,
                                  int32_t capacity, int32_t *count);

/* The predicted slowdown that hard rules cause in one plan. */
typedef struct st_rules_cost {
    uint32_t struct_size; /* sizeof(st_rules_cost) */
    int32_t line;         /* 1-based line of the most costly statement; 0: no significant slowdown */
    double factor;        /* predicted time relative to the default heuristic if above 1.5; otherwise 1 */
    char rules[256];      /* the rule source that contains the line, such as "SPIRAL_HEUR_K" */
} st_rules_cost;

/*
 * Reports whether hard rules make a plan over 1.5 times as slow as the default heuristic, by the cost model's prediction.
 * Errors: ST_E_ARGUMENT, ST_E_DEVICE.
 */
ST_API st_status st_plan_rules_cost(st_context *context, const st_rank_request *request, const st_plan_place *place, st_rules_cost *cost);

/*
 * Makes the tensors on the GPUs of `context` plan their matrix products and selections with the rules and table of `planner`; NULL restores
 * its own. This applies new tuning results without moving any tensor. `planner` must live until it is replaced, or until no more of these
 * are computed. When the call returns, the previous planner is no longer in use. Thread-safe. Builds with ST_BUILD_ML=OFF do not have it.
 */
ST_API void st_context_plan_matmul_with(st_context *context, st_context *planner);

#ifdef __cplusplus
}
#endif

#endif
