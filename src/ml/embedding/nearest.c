/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* nearest.c - nearest neighbors of a node, by a selection over the distance keys of all points. */
#include <math.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "embedding/distance_keys.h"
#include "embedding/scoped_arrays.h"
#include "spiraltorch/rank.h"
#include "tensor/operands.h"
#include "zspace/ranking_lists.h"

enum { BLOCK_KEYS = 1 << 19 };

typedef struct search {
    const st_tensor *points;
    const double *gaps;   /* of the points */
    const int64_t *nodes; /* of this block */
    double *keys;
} search;

void st_distance_keys(const st_tensor *points, const double *gaps, const float *anchor, double *keys) {
    for (size_t i = 0; i < points->rows; i++) {
        const float *x = points->data + i * points->row_stride;
        double square = 0;
        for (size_t k = 0; k < points->cols; k++) {
            const double apart = (double)x[k] - (double)anchor[k];
            square += apart * apart;
        }
        keys[i] = square / gaps[i];
    }
}

static void search_item(void *argument, int64_t item, int32_t worker) {
    const search *of = argument;
    double *keys = of->keys + (size_t)item * of->points->rows;
    (void)worker;
    st_distance_keys(of->points, of->gaps, of->points->data + (size_t)of->nodes[item] * of->points->row_stride, keys);
    keys[of->nodes[item]] = INFINITY;
}

static st_status check(const st_context *context, const st_tensor *points, int64_t count, const int64_t *nodes, int64_t k,
                       const int64_t *neighbours) {
    if (context == NULL) return st_fail(ST_E_ARGUMENT, "context is NULL; st_context_create makes one");
    if (!st_operand_has_floats(points)) return st_operand_refused("points", points);
    const int64_t rows = (int64_t)points->rows;
    if (count < 0) return st_fail(ST_E_ARGUMENT, "count is %lld", (long long)count);
    if (k < 0 || k > (rows > 0 ? rows - 1 : 0))
        return st_fail(ST_E_ARGUMENT, "k is %lld; each of %lld nodes has from 0 to %lld neighbors", (long long)k, (long long)rows,
                       (long long)(rows > 0 ? rows - 1 : 0));
    if (count > 0 && (nodes == NULL || (neighbours == NULL && k > 0)))
        return st_fail(ST_E_ARGUMENT, "%s is NULL", nodes == NULL ? "nodes" : "neighbours");
    for (int64_t i = 0; i < count; i++)
        if (nodes[i] < 0 || nodes[i] >= rows)
            return st_fail(ST_E_ARGUMENT, "nodes[%lld] is %lld; there are %lld points", (long long)i, (long long)nodes[i], (long long)rows);
    return ST_OK;
}

st_status st_distance_gaps(const st_tensor *points, const st_ball *ball, double *gaps) {
    for (size_t i = 0; i < points->rows; i++) {
        const float *x = points->data + i * points->row_stride;
        double square = 0;
        for (size_t k = 0; k < points->cols; k++) square += (double)x[k] * (double)x[k];
        const double gap = 1 - ball->c * square;
        if (!(gap > 0)) return st_ranking_outside((int64_t)i);
        gaps[i] = fmax(gap, ball->least_gap);
    }
    return ST_OK;
}

st_status st_embedding_nearest(st_context *context, const st_tensor *points, double curvature, int64_t count, const int64_t *nodes,
                               int64_t k, int64_t *neighbours, double *distances) {
    ST_PLAIN_FLOATS;
    st_ball ball;
    st_status status = check(context, points, count, nodes, k, neighbours);
    if (status == ST_OK) status = st_ball_of(curvature, ST_BALL_MARGIN_F32, &ball);
    if (status != ST_OK || count == 0 || k == 0) return status;
    const st_resources *resources = st_resources_of(context);
    const int64_t rows = (int64_t)points->rows, fitting = 1 + BLOCK_KEYS / rows, block = fitting < count ? fitting : count;
    st_blocks blocks = {.host = &resources->host};
    double *gaps = st_blocks_take(&blocks, rows, sizeof *gaps), *keys = st_blocks_take(&blocks, block * rows, sizeof *keys);
    double *least = st_blocks_take(&blocks, block * k, sizeof *least);
    status = blocks.failed ? st_fail(ST_E_MEMORY, "no memory to look among %lld points", (long long)rows)
                           : st_distance_gaps(points, &ball, gaps);
    st_stoppable call;
    st_stoppable_begin(&call, &resources->stops);
    for (int64_t done = 0; done < count && status == ST_OK && !st_is_stopped(); done += block) {
        const int64_t here = count - done < block ? count - done : block;
        search of = {points, gaps, nodes + done, keys};
        st_resources_run(resources, here, search_item, &of);
        status = st_bottomk(context, ST_F64, keys, here, rows, k, least, neighbours + done * k);
        for (int64_t i = 0; i < here * k && distances != NULL && status == ST_OK; i++)
            distances[done * k + i] = 2 / ball.root * asinh(ball.root * sqrt(least[i] / gaps[nodes[done + i / k]]));
    }
    status = st_stoppable_end(&call, status);
    st_blocks_release(&blocks);
    return status;
}
