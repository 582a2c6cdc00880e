/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rolling_checks.h - the argument checks that all calls on rolling windows share. Errors: ST_E_ARGUMENT. */
#ifndef ST_ROLLING_CHECKS_H
#define ST_ROLLING_CHECKS_H

#include "base/overlap.h"
#include "rolling/rolling_job.h"

/* Checks the request, except for the fields that place windows and min_count. Sets the job's element sizes and threads. */
st_status st_rolling_check_request(st_rolling_job *job);

/* Checks that no output stride of 0 loses results. `init` names the function that initializes the caller's request. */
st_status st_rolling_check_strides(const st_rolling_request *request, int64_t windows, const char *init);

/* Checks the pointers and quantiles of a job that has outputs, and that these overlap neither its input nor the `count` others. */
st_status st_rolling_check_arrays(const st_rolling_job *job, const st_piece *others, int count);

#endif
