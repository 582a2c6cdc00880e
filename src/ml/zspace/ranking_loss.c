/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* ranking_loss.c - the loss of lists and its gradient, list by list. */
#include "base/fail.h"
#include "base/fp_env.h"
#include "zspace/ranking_lists.h"

typedef struct grading {
    st_ranking_call call;
    float *gradients, *losses;
} grading;

static void grade_item(void *argument, int64_t item, int32_t worker) {
    const grading *all = argument;
    const st_ranking_lists *lists = &all->call.lists;
    const int64_t start = lists->starts[item], positives = lists->positives[item];
    const int64_t negatives = lists->starts[item + 1] - start - positives - 1;
    (void)worker;
    const float loss = all->call.kernels->grade(&all->call.points, lists->rows + start, (size_t)positives, (size_t)negatives,
                                                NULL, all->gradients + (size_t)start * all->call.points.cols);
    if (all->losses != NULL) all->losses[item] = loss;
}

st_status st_ranking_loss(st_context *context, const st_tensor *points, double curvature, const st_ranking_lists *lists,
                          float *gradients, float *losses) {
    ST_PLAIN_FLOATS;
    grading all = {.gradients = gradients, .losses = losses};
    const st_status status = st_ranking_begin(context, points, curvature, lists, &all.call);
    if (status != ST_OK || lists->count == 0) return status;
    if (all.call.points.cols == 0) return st_fail(ST_E_ARGUMENT, "points has no columns");
    if (gradients == NULL) return st_fail(ST_E_ARGUMENT, "gradients is NULL; give room for a row of floats for each of the lists'");
    st_resources_run(all.call.resources, lists->count, grade_item, &all);
    return ST_OK;
}
