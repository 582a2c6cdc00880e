/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* ranking_lists.h - what the loss and the evaluation of lists both begin with. */
#ifndef ST_ZSPACE_RANKING_LISTS_H
#define ST_ZSPACE_RANKING_LISTS_H

#include "base/resources.h"
#include "spiraltorch/ranking_loss.h"
#include "zspace/ranking_kernels.h"

typedef struct st_ranking_call {
    const st_resources *resources;
    const st_ranking_kernels *kernels;
    st_ranking_points points;
    size_t point_count;
    st_ranking_lists lists;
} st_ranking_call;

/* Checks lists of rows of so many points, and copies their struct. ST_E_ARGUMENT. */
st_status st_ranking_read(const st_ranking_lists *given, size_t point_count, st_ranking_lists *lists);

/* What a call needs beside its lists, for who has checked them, and the points, himself. ST_E_ARGUMENT. */
st_status st_ranking_open(st_context *context, const st_tensor *points, double curvature, st_ranking_call *call);

/* Checks all that a caller gives, the points that the lists' rows name included. ST_E_ARGUMENT, ST_E_RANGE. */
st_status st_ranking_begin(st_context *context, const st_tensor *points, double curvature, const st_ranking_lists *lists,
                           st_ranking_call *call);

/*
 * st_ranking_evaluate that also writes each positive's rank beside its row in ranks (starts[count]; 0 where it was left out, and
 * beside other rows nothing of use).
 */
st_status st_ranking_ranks(st_context *context, const st_tensor *points, double curvature, const st_ranking_lists *lists,
                           int64_t *ranks, st_ranking_quality *quality);

/* ST_E_RANGE for a row of the points that is not inside the ball. */
st_status st_ranking_outside(int64_t row);

#endif
