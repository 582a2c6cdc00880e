/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * ranking_operation.c - the ranking loss as a tape operation. f32 uses the kernels of ranking_loss.h. f64 is computed here, one list at a
 * time, with the same formula but without those kernels' limits.
 */
#include <math.h>
#include <string.h>

#include "autograd/device/placement.h"
#include "autograd/inverse_index.h"
#include "base/fp_env.h"
#include "spiraltorch/hyperbolic.h"
#include "spiraltorch/poincare.h"
#include "zspace/ball_decompositions.h"
#include "zspace/ball_maps.h"
#include "zspace/ranking_lists.h"

/* ---- doubles ---------------------------------------------------------------------------------------------------------- */

/*
 * Returns the loss of one list, given the distances from its anchor, with those of the positives first. Overwrites each distance with the
 * derivative of the loss with respect to it.
 */
static double grade_distances(size_t positives, size_t count, double *distances) {
    double nearest = INFINITY, others = 0, loss = 0, inverses = 0;
    for (size_t i = 0; i < count; i++) nearest = fmin(nearest, distances[i]);
    for (size_t i = positives; i < count; i++) others += exp(nearest - distances[i]);
    for (size_t i = 0; i < positives; i++) {
        const double share = exp(nearest - distances[i]), sum = share + others;
        loss += log(sum) + distances[i] - nearest;
        distances[i] = others / sum / (double)positives;
        inverses += 1 / sum;
    }
    for (size_t i = positives; i < count; i++) distances[i] = -exp(nearest - distances[i]) * inverses / (double)positives;
    return loss / (double)positives;
}

/* The loss of a list, and the gradient of each of its points. distances is scratch, with one element per point. */
static st_status grade_list(const st_tensor *points, const st_ball *ball, const int64_t *rows, size_t positives, size_t count,
                            double *distances, double *gradients, double *loss) {
    const size_t cols = points->cols;
    const double *elements = points->elements, *anchor = elements + (size_t)rows[0] * cols;
    memset(gradients, 0, count * cols * sizeof *gradients);
    for (size_t i = 0; i < count; i++) {
        const double *point = elements + (size_t)rows[i] * cols;
        double square = 0;
        for (size_t j = 0; j < cols; j++) square += point[j] * point[j];
        if (!(ball->c * square < 1)) return st_ranking_outside(rows[i]);
        const st_status status = st_poincare_distance_f64(1, (int64_t)cols, -ball->c, anchor, point, &distances[i]);
        if (status != ST_OK) return status;
    }
    if (positives == 0 || positives + 1 == count) return ST_OK;
    *loss += grade_distances(positives, count - 1, distances + 1);
    for (size_t i = 1; i < count; i++)
        st_ball_back(ST_BALL_DISTANCE, ball, ST_F64, cols, anchor, elements + (size_t)rows[i] * cols, &distances[i], gradients,
                     gradients + i * cols);
    return ST_OK;
}

static st_status grade_f64(const st_tensor *points, double curvature, const st_ranking_lists *lists, double *distances, double *gradients,
                           double *sum) {
    st_ball ball;
    st_status status = st_ball_of(curvature, ST_BALL_MARGIN_F64(points->cols), &ball);
    for (int64_t i = 0; i < lists->count && status == ST_OK; i++) {
        const size_t start = (size_t)lists->starts[i], end = (size_t)lists->starts[i + 1];
        status = grade_list(points, &ball, lists->rows + start, (size_t)lists->positives[i], end - start, distances,
                            gradients + start * points->cols, sum);
    }
    return status;
}

/* ---- the operation: `kept` has the lists' starts and positives, their rows, then each row's gradient ---- */

static int64_t *rows_of(const st_value *value) { return (int64_t *)value->kept + 2 * value->params.ranking.lists + 1; }

static void back_ranking_loss(st_value *value) {
    st_tape *tape = value->tape;
    st_value *points = value->inputs[0];
    const size_t count = value->params.ranking.rows, cols = points->tensor.cols;
    const int64_t *rows = rows_of(value);
    const double factor = st_number_at(tape, value->gradient.elements, 0) * value->params.ranking.share;
    st_inverse_index users;
    void *to = count == 0 ? NULL : st_gradient_rows(tape, points),
         *weights = to == NULL ? NULL : st_tape_alloc(tape, "ranking_loss", count * tape->size);
    if (weights == NULL) return;
    tape->kernels->fill(count, factor, weights, 0);
    if (st_inverse_index_find(tape, "ranking_loss", count, rows, points->tensor.rows, &users)) {
        st_inverse_index_add(value, &users, cols, weights, rows + count, 1, points, to);
        st_tape_free(tape, users.memory);
    }
    st_tape_free(tape, weights);
}

/* All lists as rows of one width, behind their anchors. What is not there is the anchor again, and counts for nothing. */
typedef struct padded_lists {
    st_value *anchors, *others, *positive, *negative; /* positive: each one's share of the loss; negative: 1 */
} padded_lists;

static padded_lists pad_lists(const st_value *y) {
    const int64_t count = y->params.ranking.lists, *starts = y->kept, *positives = starts + count + 1, *rows = rows_of(y);
    int64_t width = 1;
    for (int64_t i = 0; i < count; i++) width = starts[i + 1] - starts[i] - 1 > width ? starts[i + 1] - starts[i] - 1 : width;
    const int64_t shape[] = {count, width};
    const padded_lists all = {st_zeros(y->tape, ST_I64, 2, (int64_t[]){count, 1}), st_zeros(y->tape, ST_I64, 2, shape),
                              st_zeros(y->tape, 0, 2, shape), st_zeros(y->tape, 0, 2, shape)};
    for (int64_t i = 0; i < count && !st_tape_failed(y->tape); i++) {
        const int64_t others = starts[i + 1] - starts[i] - 1, counted = positives[i] > 0 && positives[i] < others ? others : 0;
        st_integers_of(all.anchors)[i] = rows[starts[i]];
        for (int64_t j = 0, at = i * width; j < width; j++, at++) {
            st_integers_of(all.others)[at] = rows[starts[i] + (j < counted ? 1 + j : 0)];
            if (j < counted && j < positives[i]) st_set_number(all.positive, (size_t)at, y->params.ranking.share / (double)positives[i]);
            if (j < counted && j >= positives[i]) st_set_number(all.negative, (size_t)at, 1);
        }
    }
    return all;
}

/* A positive at distance d adds log(1 + exp(d + s)), where s is the logarithm of the sum of exp(-d) over the negatives. */
static st_value *ranking_formula(const st_value *y, st_value *const *x) {
    if (y->params.ranking.rows == 0) return st_number_like(y, 0);
    const padded_lists all = pad_lists(y);
    st_value *anchors = st_value_rows(x[0], all.anchors);
    st_value *d =
        st_shaped_like(st_ball_distance_formula(anchors, st_value_rows(x[0], all.others), y->params.ranking.curvature), all.others);
    st_value *nearness = st_value_where(all.negative, st_value_scale(d, -1), st_number_like(y, -1e30));
    st_value *most = st_as_rows(st_value_max(nearness, -1), d->tensor.rows, 1);
    st_value *s = st_value_add(most, st_value_log(st_sum_keeping(st_value_exp(st_value_subtract(nearness, most)), -1)));
    st_value *u = st_only_where(all.positive, st_value_add(d, s)), *larger = st_value_relu(u),
             *rest = st_value_exp(st_value_scale(larger, -1));
    st_value *losses = st_value_add(larger, st_value_log(st_value_add(rest, st_value_exp(st_value_subtract(u, larger)))));
    return st_value_sum(st_value_multiply(losses, all.positive), ST_ALL_AXES);
}

static const st_operation ranking_loss_operation = {.name = "ranking_loss", .back = back_ranking_loss, .formula = ranking_formula};

/* Sums the losses, and writes the gradient of each listed row. */
static st_status grade(const st_tape *tape, const st_tensor *points, double curvature, const st_ranking_lists *lists, void *work,
                       void *gradients, double *sum) {
    if (points->dtype == ST_F64) return grade_f64(points, curvature, lists, work, gradients, sum);
    const st_status status = st_ranking_loss(st_context_of(st_tape_workers(tape)), points, curvature, lists, gradients, work);
    for (int64_t i = 0; i < lists->count && status == ST_OK; i++) *sum += (double)((const float *)work)[i];
    return status;
}

st_value *st_value_ranking_loss(st_tape *tape, st_value *points, double curvature, const st_ranking_lists *given) {
    ST_PLAIN_FLOATS;
    st_ranking_lists lists;
    double sum = 0;
    if (tape == NULL) return st_fail(ST_E_ARGUMENT, "ranking_loss: tape is NULL; create one with st_tape_create"), NULL;
    if (st_tape_failed(tape)) return st_error_value(tape);
    if (points != NULL && points->tape != NULL && points->tape->graph == tape->graph) tape = points->tape;
    if (points == NULL || (points->tape != NULL && (points->tape != tape || st_is_error_value(points))) || points->tensor.axes != 2 ||
        points->tensor.cols == 0 || points->tensor.dtype != tape->options.dtype)
        return st_tape_set_error(tape, "ranking_loss", ST_E_ARGUMENT,
                                 "points: expected a parameter, or a value of this tape, of rows x cols in %s",
                                 st_dtype_name(tape->options.dtype));
    st_status status = st_ranking_read(given, points->tensor.rows, &lists);
    if (status != ST_OK) return st_tape_adopt_error(tape, "ranking_loss", status);
    if (!st_fall_back(tape, "ranking_loss", 1, &points, 1)) return st_error_value(tape);
    const size_t count = lists.count == 0 ? 0 : (size_t)lists.starts[lists.count], cols = points->tensor.cols;
    st_value *result = st_record(tape, &ranking_loss_operation, 1, &points, 0, 0, NULL);
    if (st_is_error_value(result)) return result;
    const size_t head = 2 * (size_t)lists.count + 1;
    int64_t *starts = result->kept = st_tape_alloc(tape, "ranking_loss", (head + count) * sizeof *starts + count * cols * tape->size);
    int64_t *rows = starts != NULL ? starts + head : NULL;
    void *work = st_tape_alloc(tape, "ranking_loss", (count + 1) * sizeof(double));
    if (count > 0 && rows != NULL) {
        memcpy(starts, lists.starts, ((size_t)lists.count + 1) * sizeof *starts);
        memcpy(starts + lists.count + 1, lists.positives, (size_t)lists.count * sizeof *starts);
        memcpy(rows, lists.rows, count * sizeof *rows);
    }
    if (rows != NULL && work != NULL) status = grade(tape, &points->tensor, curvature, &lists, work, rows + count, &sum);
    if (status != ST_OK) st_tape_adopt_error(tape, "ranking_loss", status);
    st_tape_free(tape, work);
    if (st_tape_failed(tape)) return st_abandon_result(result);
    result->params.ranking.rows = count;
    result->params.ranking.lists = lists.count;
    result->params.ranking.curvature = curvature;
    result->params.ranking.share = lists.count > 0 ? 1 / (double)lists.count : 0;
    tape->kernels->fill(1, sum * result->params.ranking.share, result->tensor.elements, 0);
    return st_finish(result);
}
