/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * ranking_kernels.inc - the kernels in plain C whose loops over lanes become vector code; included once per instruction set, with
 * KERNELS naming the table. Every lane does the same operations in the same order, and sums over candidates are taken in their
 * order: so all instruction sets give the same bits.
 */
#include "zspace/ranking_kernels.h"

#include <math.h>
#include <string.h>

#include "base/lane_math.h"

enum { LANES = 64, STEP = 16, COLUMNS = 16 };

/* What a candidate v is to an anchor u. With d for the distance: */
typedef struct relation {
    float distance[LANES];
    float pull[LANES];        /* the derivative of d by v is pull (v - u) + push v, */
    float push[LANES];
    float push_anchor[LANES]; /* and that by u is pull (u - v) + push_anchor u */
} relation;

/* |x|^2 in double: near the shell, what is left of 1 - c |x|^2 is all that counts. */
static double square_of(const float *x, size_t cols) {
    double sum = 0;
    for (size_t k = 0; k < cols; k++) sum += (double)x[k] * (double)x[k];
    return sum;
}

static float gap_of(const st_ranking_points *points, double square) {
    const double gap = 1 - points->c * square;
    return (float)(gap > points->least_gap ? gap : points->least_gap);
}

typedef float four __attribute__((vector_size(16)));

/* Four elements from `column` on of four points, turned into four lanes of four columns. */
static void turn_four(const float *const *points, size_t column, float (*turned)[LANES], size_t lane) {
    four a, b, c, d;
    memcpy(&a, points[0] + column, sizeof a);
    memcpy(&b, points[1] + column, sizeof b);
    memcpy(&c, points[2] + column, sizeof c);
    memcpy(&d, points[3] + column, sizeof d);
    const four ab = __builtin_shufflevector(a, b, 0, 4, 1, 5), cd = __builtin_shufflevector(c, d, 0, 4, 1, 5);
    const four ab_later = __builtin_shufflevector(a, b, 2, 6, 3, 7), cd_later = __builtin_shufflevector(c, d, 2, 6, 3, 7);
    const four columns[4] = {__builtin_shufflevector(ab, cd, 0, 1, 4, 5), __builtin_shufflevector(ab, cd, 2, 3, 6, 7),
                             __builtin_shufflevector(ab_later, cd_later, 0, 1, 4, 5),
                             __builtin_shufflevector(ab_later, cd_later, 2, 3, 6, 7)};
    for (size_t k = 0; k < 4; k++) memcpy(&turned[column + k][lane], &columns[k], sizeof columns[k]);
}

/*
 * The lanes' candidates by column, up to COLUMNS columns from `from` on. Lanes without one repeat the last. Four columns are
 * taken at a time, the last four perhaps overlapping those before.
 */
static size_t turn(const st_ranking_points *points, const int64_t *rows, size_t count, size_t lanes, size_t from,
                   float (*turned)[LANES]) {
    const size_t width = points->cols - from < COLUMNS ? points->cols - from : COLUMNS;
    const float *starts[LANES];
    for (size_t l = 0; l < count; l++) starts[l] = points->data + (size_t)rows[l] * points->stride + from;
    for (size_t l = count; l < lanes; l++) starts[l] = starts[count - 1];
    for (size_t next = 0; next < width && width >= 4; next += 4)
        for (size_t l = 0; l < lanes; l += 4) turn_four(starts + l, next + 4 <= width ? next : width - 4, turned, l);
    for (size_t k = 0; k < width && width < 4; k++)
        for (size_t l = 0; l < lanes; l++) turned[k][l] = starts[l][k];
    return width;
}

static size_t whole_steps(size_t count) { return (count + STEP - 1) / STEP * STEP; }

static size_t count_inside(const st_ranking_points *points, const int64_t *rows, size_t count) {
    for (size_t done = 0; done < count; done += LANES) {
        const size_t here = count - done < LANES ? count - done : LANES, lanes = whole_steps(here);
        float turned[COLUMNS][LANES];
        double squares[LANES] = {0};
        int outside = 0;
        for (size_t from = 0; from < points->cols; from += COLUMNS) {
            const size_t width = turn(points, rows + done, here, lanes, from, turned);
            for (size_t k = 0; k < width; k++)
                for (size_t l = 0; l < lanes; l++) squares[l] += (double)turned[k][l] * (double)turned[k][l];
        }
        for (size_t l = 0; l < lanes; l++) outside |= !(points->c * squares[l] < 1);
        if (!outside) continue;
        for (size_t l = 0; l < here; l++)
            if (!(points->c * squares[l] < 1)) return done + l;
    }
    return count;
}

/*
 * With a and b for the gaps of u and v, e = |u - v|, x = sqrt(c / (a b)) e and y = sqrt(1 + x^2):
 *     d = 2 asinh(x) / sqrt(c) = 2 log(x + y) / sqrt(c), and log(x + y) = log1p(x + x^2 / (1 + y))
 * Derived by v, the way to x goes through e and through b: pull = 2 / (sqrt(a b) e y), push = 2 sqrt(c) x / (b y).
 */
static void relate_lanes(float root, float anchor_gap, const float *restrict squares_apart, const float *restrict gaps, size_t lanes,
                         relation *restrict to) {
    const float least = 0x1p-100f; /* keeps e from 0, so that points on top of each other pull by nothing instead of 0 / 0 */
    const float scale = 2 / root;
    for (size_t l = 0; l < lanes; l++) {
        const float mean_gap = sqrtf(anchor_gap * gaps[l]), e = sqrtf(squares_apart[l] + least);
        const float x = root * e / mean_gap, y = sqrtf(1 + x * x);
        const float push = 2 * root * x / y;
        to->distance[l] = scale * st_log1p(x + x * x / (1 + y));
        to->pull[l] = 2 / (mean_gap * e * y);
        to->push[l] = push / gaps[l];
        to->push_anchor[l] = push / anchor_gap;
    }
}

static void relate(const st_ranking_points *points, const float *anchor, float anchor_gap, const int64_t *rows, size_t count,
                   relation *to) {
    const size_t lanes = whole_steps(count);
    float turned[COLUMNS][LANES], squares_apart[LANES] = {0}, gaps[LANES];
    double squares[LANES] = {0};
    for (size_t from = 0; from < points->cols; from += COLUMNS) {
        const size_t width = turn(points, rows, count, lanes, from, turned);
        for (size_t k = 0; k < width; k++) {
            const float u = anchor[from + k];
            for (size_t l = 0; l < lanes; l++) {
                const float v = turned[k][l], way = v - u;
                squares_apart[l] += way * way;
                squares[l] += (double)v * (double)v;
            }
        }
    }
    for (size_t l = 0; l < lanes; l++) gaps[l] = gap_of(points, squares[l]);
    relate_lanes(points->root, anchor_gap, squares_apart, gaps, lanes, to);
}

/* Writes a list's gradients by some candidates, each distance weighing `weights`, and adds to the anchor's. */
static void write_gradients(const st_ranking_points *points, const float *anchor, const int64_t *rows, size_t count,
                            const relation *to, const float *weights, float *restrict gradients, float *restrict of_anchor) {
    const size_t cols = points->cols;
    float pushed = 0;
    for (size_t l = 0; l < count; l++) {
        const float *x = points->data + (size_t)rows[l] * points->stride;
        const float weight = weights[l], pull = to->pull[l], push = weight * to->push[l];
        float *gradient = gradients + l * cols;
        pushed += weights[l] * to->push_anchor[l];
        for (size_t k = 0; k < cols; k++) {
            /* Near the anchor, weight times pull may be beyond the floats. */
            const float pulled = weight * (pull * (x[k] - anchor[k]));
            gradient[k] = pulled + push * x[k];
            of_anchor[k] -= pulled;
        }
    }
    for (size_t k = 0; k < cols; k++) of_anchor[k] += pushed * anchor[k];
}

/*
 * Weights are exp(near - d), `near` being the nearest positive's distance. With S for the sum of the negatives' weights, positive p
 * has the loss log(1 + S / w(p)); its distance has the derivative S / (w(p) + S), and a negative n's -w(n) T, with T the sum of
 * 1 / (w(p) + S) over the positives. So the negatives' gradients are written before T is known, and multiplied by it.
 */
static float grade(const st_ranking_points *points, const int64_t *rows, size_t positives, size_t negatives, const float *importance,
                   float *gradients) {
    const size_t cols = points->cols;
    const float *anchor = points->data + (size_t)rows[0] * points->stride;
    const float anchor_gap = gap_of(points, square_of(anchor, cols));
    float *of_positives = gradients + cols, *of_negatives = of_positives + positives * cols;
    relation to;
    float weights[LANES], near = INFINITY;
    if (positives == 0 || negatives == 0) {
        memset(gradients, 0, (1 + positives + negatives) * cols * sizeof *gradients);
        return 0;
    }
    /* A positive's distance waits where its gradient will be. */
    for (size_t done = 0; done < positives; done += LANES) {
        const size_t here = positives - done < LANES ? positives - done : LANES;
        relate(points, anchor, anchor_gap, rows + 1 + done, here, &to);
        for (size_t l = 0; l < here; l++) {
            of_positives[(done + l) * cols] = to.distance[l];
            near = to.distance[l] < near ? to.distance[l] : near;
        }
    }
    double sum = 0;
    memset(gradients, 0, cols * sizeof *gradients);
    for (size_t done = 0; done < negatives; done += LANES) {
        const size_t here = negatives - done < LANES ? negatives - done : LANES;
        const int64_t *these = rows + 1 + positives + done;
        relate(points, anchor, anchor_gap, these, here, &to);
        for (size_t l = 0; l < whole_steps(here); l++) weights[l] = st_exp(near - to.distance[l]);
        for (size_t l = 0; l < here; l++) sum += (double)weights[l];
        write_gradients(points, anchor, these, here, &to, weights, of_negatives + done * cols, gradients);
    }
    const float share = 1 / (float)positives;
    double loss = 0, inverses = 0;
    for (size_t p = 0; p < positives; p++) {
        const double weight = (double)st_exp(near - of_positives[p * cols]);
        const double counts = importance == NULL ? 1 : (double)importance[p];
        inverses += counts / (weight + sum);
        loss += counts * log1p(sum / weight);
    }
    /* With many positives far off, the inverses' sum is beyond the floats; their mean never is. */
    const float back = inverses < 0x1p127 ? -(float)inverses * share : -(float)(inverses * (double)share);
    for (size_t k = 0; k < cols; k++) gradients[k] *= back;
    for (size_t i = 0; i < negatives * cols; i++) of_negatives[i] *= back;
    for (size_t done = 0; done < positives; done += LANES) {
        const size_t here = positives - done < LANES ? positives - done : LANES;
        relate(points, anchor, anchor_gap, rows + 1 + done, here, &to);
        for (size_t l = 0; l < here; l++)
            weights[l] = share * (float)(sum / ((double)st_exp(near - to.distance[l]) + sum));
        for (size_t l = 0; l < here && importance != NULL; l++) weights[l] *= importance[done + l];
        write_gradients(points, anchor, rows + 1 + done, here, &to, weights, of_positives + done * cols, gradients);
    }
    return (float)(loss * (double)share);
}

static void count_near(const st_turned_points *points, size_t first, size_t count, const float *anchor, const float *limits,
                       size_t limit_count, int64_t *near) {
    float far[ST_RANKING_TILE] = {0};
    const float *column = points->data + first;
    for (size_t k = 0; k < points->cols; k++, column += points->stride)
        for (size_t l = 0; l < count; l++) far[l] += (column[l] - anchor[k]) * (column[l] - anchor[k]);
    for (size_t l = 0; l < count; l++) far[l] *= column[l];
    for (size_t i = 0; i < limit_count; i++) {
        int32_t found = 0;
        for (size_t l = 0; l < count; l++) found += far[l] <= limits[i];
        near[i] += found;
    }
}

const st_ranking_kernels KERNELS = {count_inside, grade, count_near};
