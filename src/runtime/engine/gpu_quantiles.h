/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_quantiles.h - plans the selections behind quantiles of device memory. */
#ifndef ST_ENGINE_GPU_QUANTILES_H
#define ST_ENGINE_GPU_QUANTILES_H

#include "gpu/select/quantile_program.h"
#include "spiraltorch/context.h"

/* The selection of ranks [lo, hi) from the rows of a quantile request. */
st_rank_request st_gpu_quantile_selection(const st_quantile_request *request, int64_t lo, int64_t hi);

/*
 * Chooses the windows and plans of `quantiles`, whose request, q and first are set, and all else 0. The request names a GPU. Unless it may
 * sort, it lowers the request's count to the quantiles that have a window each. Errors: those of st_plan_request, and ST_E_UNSUPPORTED if
 * an index does not fit 32 bits.
 */
st_status st_gpu_plan_quantiles(st_context *context, bool may_sort, st_gpu_quantiles *quantiles);

#endif
