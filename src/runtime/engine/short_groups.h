/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* short_groups.h - runs many short groups through the kernels for matrices, which process one row per SIMD lane. */
#ifndef ST_ENGINE_SHORT_GROUPS_H
#define ST_ENGINE_SHORT_GROUPS_H

#include "cpu/group_rows.h"
#include "engine/context_state.h"
#include "spiraltorch/quantile.h"
#include "spiraltorch/rank.h"

/*
 * If there are enough short groups, these compute their results and set groups->batched, so that the caller's kernels skip them. Requests
 * and buffers must be validated, with threads resolved and no NaN left to report. Errors: ST_E_MEMORY, ST_E_STATE (canceled).
 */
st_status st_rank_short_groups(st_context *context, const st_rank_request *request, st_group_rows *groups, const st_rank_buffers *buffers);
st_status st_short_group_quantiles(st_context *context, const st_quantile_request *request, st_group_rows *groups, const void *input,
                                   const double *q, void *values);

#endif
