/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* verification.h - compares a GPU's selection plan with the CPU, on data for which each of its dispatches matters. */
#ifndef ST_ENGINE_VERIFICATION_H
#define ST_ENGINE_VERIFICATION_H

#include "spiraltorch/plan.h"

/* Runs the CPU's default plan, without rules, tables or online autotuning. Errors as for st_execute_rank. */
st_status st_select_on_cpu(st_context *context, const st_rank_request *request, const st_rank_buffers *buffers);

/*
 * Runs a plan for contiguous rows on generated data. *wrong_on names the first kind of data with a wrong answer, or is NULL if there is
 * none. with_lengths adds a run with random row lengths. Errors as for st_execute_rank.
 */
st_status st_verify_plan(st_context *context, const st_plan *plan, int with_lengths, const char **wrong_on);

/*
 * Runs a GPU's plan once on the device's memory, so that its kernels are compiled. All rows share one row's memory, and the answer is
 * ignored. Errors as for st_memory_create and st_execute_rank_on.
 */
st_status st_compile_plan(st_context *context, const st_plan *plan);

#endif
