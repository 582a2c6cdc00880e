/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* online_tuning.h - connects selection calls to the online autotuner (the learner). */
#ifndef ST_ENGINE_ONLINE_TUNING_H
#define ST_ENGINE_ONLINE_TUNING_H

#include "engine/context_state.h"
#include "plan/decide.h"

/*
 * Starts the context's learner if the environment enables it and rules come from the configuration directory. If it cannot start, warns
 * once and continues without it.
 */
void st_learning_open(st_context *context, const st_settings *settings);

/* Tells the learner, if there is one, that the registry now has its GPUs. Thread-safe. */
void st_learning_add_gpus(st_context *context);

/* Stops the learner. Call before changing rules or tables, and before closing devices. */
void st_learning_close(st_context *context);

/* Closes the learner, and writes the settings with which st_learning_resume opens a new one. Returns 0 if the context has no learner. */
int st_learning_pause(st_context *context, st_learner_setup *setup);
void st_learning_resume(st_context *context, const st_learner_setup *setup);

/* The alignment of the workspace passed to a backend, regardless of how the caller's memory is aligned. */
enum { ST_WORKSPACE_ALIGNMENT = 64 };

/* `wanted` is the workspace size in bytes, or ST_WORKSPACE_ASKED if it is unknown. */
typedef st_status (*st_runner)(const st_context *context, const st_registered *registered, const st_plan *plan, uint64_t wanted,
                               st_rank_buffers checked);

/* Whether a plan is the library's own, for contiguous rows. The time of a plan that hands over says nothing about its Choice. */
int st_is_learnable(const st_plan *plan);

/* Calls `run` on validated buffers with the revised plan, a learned replacement for it, or a trial plan. */
st_status st_learning_run(const st_context *context, int32_t position, const st_plan *plan, uint64_t wanted, const st_rank_buffers *checked,
                          st_runner run);

/*
 * Updates a plan that st_decide just made from `sources`, and its decision unless that is NULL, to what calls run after the learner has
 * adopted or withdrawn a plan. Errors as st_decide.
 */
st_status st_learning_amend(const st_context *context, int32_t position, const st_sources *sources, st_plan *plan, st_decision *decision);

/* Passes "what: why" to the host. */
void st_learning_warn(const st_context *context, const char *what, const char *why);

/* Warns that a trial plan on the device at `position` gave different results from the current plan. */
void st_learning_tell_wrong(const st_context *context, int32_t position, const st_plan *plan);

#endif
