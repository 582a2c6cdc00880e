/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* extreme_quantiles.h - the quantiles 0 and 1 of long rows, as the top-1 selections that they are. */
#ifndef ST_ENGINE_EXTREME_QUANTILES_H
#define ST_ENGINE_EXTREME_QUANTILES_H

#include "engine/statistic_methods.h"
#include "spiraltorch/context.h"

/* The browser modules omit them, to stay small. */
#ifdef __wasm__
enum { ST_HAS_EXTREME_QUANTILES = 0 };
#else
enum { ST_HAS_EXTREME_QUANTILES = 1 };
#endif

/* Whether every quantile of a job is an end of its row, however many NaNs that has. */
int st_wants_extremes(const st_statistic_job *job);

/* Runs such a job. Errors: those of st_order_statistics. */
st_status st_extreme_quantiles(st_context *context, const st_statistic_job *job);

#endif
