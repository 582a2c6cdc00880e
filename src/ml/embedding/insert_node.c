/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * insert_node.c - embeds one new node while the other points stay fixed. The node starts at the center of its ancestors and descendants,
 * and is optimized with the training loss. The negatives are the nearest unrelated points, because distant ones contribute little.
 */
#include <math.h>
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "embedding/distance_keys.h"
#include "embedding/scoped_arrays.h"
#include "embedding/training.h"
#include "spiraltorch/hypergrad.h"
#include "spiraltorch/poincare.h"
#include "spiraltorch/rank.h"
#include "tensor/operands.h"

/* The nearest unrelated points, which serve as negatives, are searched again after this many optimizer steps. */
enum { SEARCH_EVERY = 10 };

typedef struct placing {
    st_context *context;
    const st_tensor *points;
    double curvature;
    const int64_t *kin;
    int64_t kin_count, negatives;
    double *gaps, *keys;
    int64_t *rows, *near;
    float *gradients;
    st_tensor *list;  /* one row per point: the new node, then its relatives (`kin`), then the negatives */
    st_tensor *place; /* a view of the first row: the new node's embedding */
} placing;

static void copy_rows(const placing *of, const int64_t *from, int64_t count, int64_t to) {
    const size_t cols = of->points->cols;
    for (int64_t i = 0; i < count; i++)
        memcpy(of->list->data + (size_t)(to + i) * cols, of->points->data + (size_t)from[i] * of->points->row_stride, cols * sizeof(float));
}

static st_status find_negatives(const placing *of) {
    st_distance_keys(of->points, of->gaps, of->place->data, of->keys);
    for (int64_t i = 0; i < of->kin_count; i++) of->keys[of->kin[i]] = INFINITY;
    const st_status status = st_bottomk(of->context, ST_F64, of->keys, 1, (int64_t)of->points->rows, of->negatives, NULL, of->near);
    if (status == ST_OK) copy_rows(of, of->near, of->negatives, 1 + of->kin_count);
    return status;
}

static st_status move(const placing *of, const st_embedding_options *options) {
    const double rate = st_embedding_unit(of->curvature) * fmin(0.1, 15 / (double)options->epochs);
    const int64_t starts[2] = {0, 1 + of->kin_count + of->negatives}, first = 0;
    const st_ranking_lists lists = {sizeof lists, 1, starts, &of->kin_count, of->rows};
    st_hypergrad_options tape_options;
    st_hypergrad *tape;
    st_hypergrad_options_init(&tape_options, 1, (int64_t)of->points->cols, of->curvature, rate);
    tape_options.optimiser = ST_OPTIMISER_ADAM;
    st_status status = st_hypergrad_create(of->context, &tape_options, &tape);
    for (int64_t i = 0; i < options->epochs && status == ST_OK; i++) {
        if (i % SEARCH_EVERY == 0) status = find_negatives(of);
        if (status == ST_OK) status = st_hypergrad_set_rate(tape, rate * (1 - (double)i / (double)options->epochs));
        if (status == ST_OK) status = st_ranking_loss(of->context, of->list, of->curvature, &lists, of->gradients, NULL);
        if (status == ST_OK) status = st_hypergrad_accumulate_rows(tape, 1, &first, of->gradients);
        if (status == ST_OK) status = st_hypergrad_apply_and_reset(tape, of->place);
    }
    st_hypergrad_destroy(tape);
    return status;
}

static st_status check(const st_context *context, const st_tensor *points, int64_t kin_count, const int64_t *kin, const float *place) {
    if (context == NULL) return st_fail(ST_E_ARGUMENT, "context is NULL; st_context_create makes one");
    if (!st_operand_has_floats(points)) return st_operand_refused("points", points);
    if (points->cols == 0) return st_fail(ST_E_ARGUMENT, "points has no columns");
    if (place == NULL) return st_fail(ST_E_ARGUMENT, "place is NULL; pass a buffer of %zu floats", points->cols);
    if (kin_count < 1 || kin == NULL) return st_fail(ST_E_ARGUMENT, "kin: give at least one node to place the new one near");
    for (int64_t i = 0; i < kin_count; i++)
        if (kin[i] < 0 || (uint64_t)kin[i] >= points->rows)
            return st_fail(ST_E_ARGUMENT, "kin[%lld] is %lld; there are %zu points", (long long)i, (long long)kin[i], points->rows);
    return ST_OK;
}

/* Copies the distinct nodes of `kin` to `kept`, and returns their number. `marks` is zeroed scratch, with one entry per point. */
static int64_t read_kin(int64_t count, const int64_t *kin, double *marks, int64_t *kept) {
    int64_t found = 0;
    for (int64_t i = 0; i < count; i++) {
        if (marks[kin[i]] > 0) continue;
        marks[kin[i]] = 1;
        kept[found++] = kin[i];
    }
    return found;
}

static st_status prepare(placing *of, st_blocks *blocks, int64_t kin_count, const int64_t *kin, const st_embedding_options *options) {
    const int64_t rows = (int64_t)of->points->rows, cols = (int64_t)of->points->cols;
    int64_t *kept = st_blocks_take(blocks, kin_count, sizeof *kept);
    of->gaps = st_blocks_take(blocks, rows, sizeof *of->gaps);
    of->keys = st_blocks_take(blocks, rows, sizeof *of->keys);
    if (!blocks->failed) of->kin_count = read_kin(kin_count, kin, of->keys, kept);
    of->kin = kept;
    of->negatives = rows - of->kin_count < options->negatives ? rows - of->kin_count : options->negatives;
    const int64_t all = 1 + of->kin_count + of->negatives;
    of->rows = st_blocks_take(blocks, all, sizeof *of->rows);
    of->near = st_blocks_take(blocks, of->negatives, sizeof *of->near);
    of->gradients = st_blocks_take(blocks, all, (size_t)cols * sizeof *of->gradients);
    if (blocks->failed) return st_fail(ST_E_MEMORY, "no memory to place a node among %lld", (long long)rows);
    for (int64_t i = 0; i < all; i++) of->rows[i] = i;
    st_status status = st_tensor_create(of->context, all, cols, &of->list);
    if (status == ST_OK) status = st_tensor_view(of->context, 1, cols, cols, of->list->data, &of->place);
    return status;
}

st_status st_embedding_place(st_context *context, const st_tensor *points, double curvature, int64_t kin_count, const int64_t *kin,
                             const st_embedding_options *options, float *place) {
    ST_PLAIN_FLOATS;
    placing of = {.context = context, .points = points, .curvature = curvature};
    st_embedding_options defaults;
    st_ball ball;
    st_embedding_options_init(&defaults);
    if (options == NULL) options = &defaults;
    st_status status = check(context, points, kin_count, kin, place);
    if (status == ST_OK) status = st_embedding_check_options(options);
    if (status == ST_OK) status = st_ball_of(curvature, ST_BALL_MARGIN_F32, &ball);
    if (status != ST_OK) return status;
    st_blocks blocks = {.host = &st_resources_of(context)->host};
    status = prepare(&of, &blocks, kin_count, kin, options);
    /* This cannot happen. The test only makes it explicit that both tensors exist after a successful `prepare`. */
    if (status == ST_OK && (of.list == NULL || of.place == NULL)) status = ST_E_MEMORY;
    if (status == ST_OK) status = st_distance_gaps(points, &ball, of.gaps);
    if (status == ST_OK) {
        copy_rows(&of, of.kin, of.kin_count, 1);
        status =
            st_poincare_midpoint_f32(of.kin_count, (int64_t)points->cols, curvature, of.list->data + points->cols, NULL, of.list->data);
    }
    if (status == ST_OK) status = move(&of, options);
    if (status == ST_OK) memcpy(place, of.list->data, points->cols * sizeof *place);
    st_tensor_destroy(of.place);
    st_tensor_destroy(of.list);
    st_blocks_release(&blocks);
    return status;
}
