/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* context_state.h - what a context holds, and how a device is found in it. */
#ifndef ST_ENGINE_CONTEXT_STATE_H
#define ST_ENGINE_CONTEXT_STATE_H

#include <stdatomic.h>

#include "base/fail.h"
#include "base/resources.h"
#include "device/registry.h"
#include "engine/automatic.h"
#include "engine/gpu_discovery.h"
#include "engine/gpus.h"
#include "engine/plan_cache.h"
#include "engine/rules.h"
#include "engine/scratch.h"
#include "engine/settings.h"
#include "engine/tables.h"
#include "online/learner.h"

typedef struct st_resident_tuning st_resident_tuning;

struct st_context {
    st_resources resources; /* first: st_resources_of finds them there */
    uint64_t number;        /* from 1; no other context of this process has it, before or after */
    _Atomic int64_t users;  /* the program, until it destroys the context, and each memory and fence */
    const struct st_extensions *extensions; /* cpu_context.h */
    int32_t is_default;                     /* 1: it stands for NULL and is never destroyed, so it keeps no scratch memory */
    st_plan_cache *plans;
    st_gpu_discovery discovery; /* guards the GPUs' part of automatic, registry and tables */
    st_automatic automatic;
    st_registry registry;
    st_json_parser parser; /* the program's; struct_size 0: the build's own reads tables */
    st_tables tables;
    int32_t heuristics; /* ST_HEURISTICS_* */
    st_rules rules;
    _Atomic int32_t slow_rule; /* ST_SLOW_RULE_* of slow_rules.h */
    double table_weights[ST_BACKEND_CALLER]; /* settings.h */
    st_gpus gpus;
    st_learner *learner;           /* NULL: nothing is learned */
    st_resident_tuning *resident;  /* NULL: nothing is learned from calls on a GPU's own memory */
    _Atomic(st_scratch *) scratch; /* what the last run worked in; NULL: none is kept, or a run has it */
    _Atomic(st_context *) tensor_planner; /* st_context_plan_matmul_with; read under the lock of an accelerator */
};

/* What uses a context from now on, and what does no longer: the last to go frees its devices. */
void st_context_hold(st_context *context);
void st_context_drop(st_context *context);

/* The services for a call of `threads` threads. */
st_backend_services st_services_of(const st_context *context, int32_t threads);

/*
 * Around a call that executes: a caller's backend may fail without a message, and an older one, kept in `before`, must not stand
 * for it. Returns the status.
 */
void st_executor_begin(const st_registered *registered, char before[ST_MESSAGE_BYTES]);
st_status st_executor_end(const st_registered *registered, const char *before, st_status status);

/*
 * Swaps the context's rules and tables with those that are not NULL, and takes over an empty plan cache. Restarts the learner, whose thread
 * reads them between calls too.
 */
void st_context_exchange(st_context *context, st_rules *rules, st_tables *tables, st_plan_cache *plans);

/*
 * The position of a device that can run: an id, or "auto" (also NULL). Discovers the GPUs unless it can only be the CPU. ST_E_DEVICE says
 * what is wrong with it; ST_E_MEMORY.
 */
st_status st_device_find(const st_context *context, const char *id, int32_t *position);

/* The same for data that stays on the device. Auto then also means GPUs that have passed no check. */
st_status st_device_find_for_memory(const st_context *context, const char *id, int32_t *position);

#endif
