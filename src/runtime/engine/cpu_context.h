/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * cpu_context.h - contexts that have only the CPU: the one that stands for NULL, and those of the source bundle.
 *
 * Selection and statistics reach GPUs, rules, tables and online tuning only through st_extensions, which st_context_create fills. So a
 * program that passes NULL links none of them, and tools/make_bundle.py can leave them out.
 */
#ifndef ST_ENGINE_CPU_CONTEXT_H
#define ST_ENGINE_CPU_CONTEXT_H

#include "engine/default_context.h"
#include "engine/online_tuning.h"
#include "engine/planning.h"
#include "gpu/select/window_run.h"

/* A context with only the CPU has `decide`, and never calls the others. */
typedef struct st_extensions {
    st_status (*decide)(const st_context *context, const st_target *target, const st_cell_memo *memo, st_plan *plan);
    void (*warn_of_slow_rule)(const st_context *context, const st_target *target, const st_plan *plan);
    st_status (*discover_gpus)(const st_context *context);
    int (*plan_windows)(st_plan *plan, uint32_t windows);
    st_status (*run_windows)(const st_backend *backend, const st_plan *plan, const st_gpu_windows *windows, const void *input,
                             void *values);
    st_wish_board *(*wishes)(st_learner *learner);
    st_status (*run_learning)(const st_context *context, int32_t position, const st_plan *plan, uint64_t wanted,
                              const st_rank_buffers *checked, st_runner run);
} st_extensions;

/* Allocates a context with its threads, plan cache and CPU backend. The caller sets the rest. ST_E_ARGUMENT, ST_E_MEMORY. */
st_status st_context_open_cpu(const st_host *host, const st_settings *settings, st_context **context);

#endif
