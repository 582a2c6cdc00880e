/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* statistic_job.h - runs quantiles and order statistics by the methods of statistic_methods.h. */
#ifndef ST_ENGINE_STATISTIC_JOB_H
#define ST_ENGINE_STATISTIC_JOB_H

#include "engine/statistic_methods.h"
#include "spiraltorch/order_statistics.h"

/* Errors: those of st_order_statistics. Changes job->declined. */
st_status st_statistic_run(st_context *context, st_statistic_job *job);

/* The job of a resolved request. */
st_statistic_job st_order_statistics_job(const st_order_statistics_request *request, const void *input, const int64_t *ranks, void *values);

/* After ST_E_NAN of the rows from `first_row` on, names the NaN by its row in the whole job. */
st_status st_statistic_refuse_nan(const st_statistic_job *job, int64_t first_row);

/* ---- The methods that the engine itself has ---- */

/* Order statistics as windows of rank.h, on any device (order_statistics.c). */
st_status st_ranks_by_windows(st_context *context, const st_order_statistics_request *request, const void *input, const int64_t *ranks,
                              char *values);

/* Quantiles from the order statistics around them (quantiles.c). */
st_status st_quantiles_from_ranks(st_context *context, const st_statistic_job *job);

#endif
