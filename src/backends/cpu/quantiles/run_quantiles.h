/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* run_quantiles.h - the CPU's dedicated quantile kernels, for short rows and for a few quantiles of long rows. */
#ifndef ST_CPU_RUN_QUANTILES_H
#define ST_CPU_RUN_QUANTILES_H

#include "base/processor.h"
#include "spiraltorch/backend.h"
#include "spiraltorch/quantile.h"

/*
 * Runs a validated request with at least one row and quantile. If *is_done is 0 on success, the values are unspecified and the caller must
 * compute them from order statistics. That happens for many quantiles of long rows, for several of rows that are nearly all one value, for
 * a NaN that is an error, and if sampling gives up.
 * Errors: ST_E_MEMORY, and ST_E_STATE if the call was canceled.
 */
st_status st_cpu_run_quantiles(st_isa isa, const st_quantile_request *request, const void *input, const double *q, void *values,
                               const st_backend_services *services, int *is_done);

#endif
