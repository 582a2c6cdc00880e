/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * ranking_loss.h - learning points of the Poincare ball by what should lie near what: a loss over lists of rows with its gradient,
 * and how well distances rank in the end.
 *
 * Points are the rows of a tensor, and every row that is asked for must lie inside the ball: finite, -curvature |x|^2 < 1.
 * Distances are geodesic, as st_poincare_distance_f32 has them. With the curvature -1e-12 the ball is flat as far as floats can
 * tell, and distances are twice the Euclidean ones.
 *
 * ST_E_ARGUMENT: a NULL, a wrong size or curvature, a row that the points do not have; ST_E_RANGE: a point outside the ball. The
 * message names what is wrong, and outputs are as they were. Thread-safe. Results have the same bits for any number of threads.
 */
#ifndef SPIRALTORCH_RANKING_LOSS_H
#define SPIRALTORCH_RANKING_LOSS_H

#include <stdint.h>

#include "context.h"
#include "export.h"
#include "status.h"
#include "tensor.h"

#ifdef __cplusplus
extern "C" {
#endif

/*
 * Lists of rows, one after another. A list is an anchor, then the rows that should lie near it (its positives), then rows that
 * should lie farther away (its negatives).
 */
typedef struct st_ranking_lists {
    uint32_t struct_size;     /* sizeof(st_ranking_lists) */
    int64_t count;            /* of lists */
    const int64_t *starts;    /* count + 1: list i is rows[starts[i]] up to, without, rows[starts[i + 1]]; starts[0] is 0 */
    const int64_t *positives; /* count: how many positives each list has */
    const int64_t *rows;      /* starts[count] */
} st_ranking_lists;

/*
 * The loss of each list, and its gradient by every point in it.
 *
 * For an anchor u, a positive v and the negatives N(u) it is the softmax cross-entropy over minus distances of Nickel and Kiela,
 * Poincare Embeddings for Learning Hierarchical Representations, 2017:
 *     -log(exp(-d(u, v)) / (exp(-d(u, v)) + sum of exp(-d(u, n)) over n in N(u)))
 * and a list's loss is its mean over the positives; 0 without positives or negatives. A point more than 87 farther from the anchor
 * than the nearest positive, or more than 48 nearer, counts as just that; only balls of a curvature above -0.41 have such points.
 *
 * gradients: starts[count] x columns floats, the i-th row being the partial derivatives by the point rows[i], as
 * st_hypergrad_accumulate_rows takes them. losses: count floats, or NULL. Neither may overlap the points. Nothing is allocated.
 */
ST_API st_status st_ranking_loss(st_context *context, const st_tensor *points, double curvature, const st_ranking_lists *lists,
                                 float *gradients, float *losses);

/* How near the positives are, among all rows of the points. */
typedef struct st_ranking_quality {
    double mean_rank;              /* over all positives; a rank is 1 + how many other rows that are no positives lie as near */
    double mean_average_precision; /* over the lists with positives, in (0, 1] */
} st_ranking_quality;

/*
 * Ranks each list's positives by their distance from its anchor, among all rows but the anchor; the lists' negatives are not looked
 * at. Rows that are equally near count as nearer than each other. A positive that is the anchor is left out, and one that its list
 * names twice counts once. Without positives the quality is 1 and 1. All rows of the points are asked for, where there are lists.
 * ST_E_MEMORY.
 */
ST_API st_status st_ranking_evaluate(st_context *context, const st_tensor *points, double curvature,
                                     const st_ranking_lists *lists, st_ranking_quality *quality);

#ifdef __cplusplus
}
#endif

#endif
