/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rule_weight.h - finds the fields and the weight of a rule that makes the planner pick a winning Choice throughout its bucket. */
#ifndef ST_ONLINE_RULE_WEIGHT_H
#define ST_ONLINE_RULE_WEIGHT_H

#include "plan/decide.h"
#include "spiralk/learned_line.h"

/* Lists requests with the bounds and the middle of the rows, columns and k of a request's bucket, and returns their number. */
enum { ST_GRID_POINTS = 27 };
int32_t st_bucket_grid(const st_rank_request *inside, st_rank_request grid[ST_GRID_POINTS]);

/* Known requests of one bucket. The winner was tried on the first `tried_count`, which is at least 1. */
typedef struct st_rule_scope {
    const st_rank_request *requests;
    int32_t tried_count, count;
} st_rule_scope;

/*
 * Fills line->choice, ->fields and ->weight. The fields are those in which the winner differs from the default heuristic, or from `loser`
 * if the winner is the default, and those that other rules change. With that weight the planner, given all sources, picks the winner for
 * the requests on which it was tried. In the rest of the bucket it picks those fields of the winner, wherever any weight could.
 * Errors: ST_E_RANGE if no weight suffices for a tried request (the message names it), ST_E_MEMORY.
 */
st_status st_rule_weigh(const st_registered *device, const st_device_caps *caps, const st_sources *sources, const st_rule_scope *scope,
                        const st_choice *winner, const st_choice *loser, st_learned_line *line);

#endif
