/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* kdsl_cost.h - the slowdown that a rule program causes for one request, for kdsl check. */
#ifndef ST_CLI_PLANNER_KDSL_COST_H
#define ST_CLI_PLANNER_KDSL_COST_H

#include <stdint.h>

#include "planner/kdsl_command.h"
#include "spiraltorch/plan.h"
#include "support/caps_option.h"

/* The request given on the command line. There is no request if none of the first three fields is set. */
typedef struct st_cost_wish {
    int32_t has_rows, has_cols, has_k, kind;
    int64_t rows, cols, k;
    const char *dtype, *device, *caps;
    st_rank_request request; /* st_cost_check sets this and the target */
    st_plan_target target;
} st_cost_wish;

/* Checks that the options are consistent. Prints errors, and returns an exit status or ST_CLI_OK. */
int st_cost_check(const char *command, st_cost_wish *want);

/* Estimates the slowdown from the program's hard statements. The factor is 1 without a request. Returns as st_cost_check does. */
int st_cost_find(const char *command, const st_cost_wish *want, const st_program_text *text, st_rules_cost *cost);

#endif
