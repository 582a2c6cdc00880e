/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* quantiles.h - what the functions for quantiles and order statistics share. */
#ifndef ST_ENGINE_QUANTILES_H
#define ST_ENGINE_QUANTILES_H

#include "engine/context_state.h"
#include "spiraltorch/quantile.h"

/* ST_E_ARGUMENT names the invalid argument or request field. Pointers are not checked if there are no rows or no quantiles. */
st_status st_quantiles_check(const st_context *context, const st_quantile_request *request, const void *input, const double *q,
                             const void *values);

/* The same for a request whose rows are groups, so that its row_stride is ignored. It must not be NULL, and have a valid struct_size. */
st_status st_group_quantiles_check(const st_context *context, const st_quantile_request *request, const void *input, const double *q,
                                   const void *values);

/* Whether the CPU's own kernels compute order statistics and quantiles: the CPU is the named device, or auto may use it. */
int st_is_for_cpu(const st_context *context, const char *device);

#endif
