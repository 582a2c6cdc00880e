/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* training.h - the stages of embedding training: sampling, epochs and evaluation. */
#ifndef ST_EMBEDDING_TRAINING_H
#define ST_EMBEDDING_TRAINING_H

#include "embedding/hierarchy.h"
#include "zspace/ranking_lists.h"

/* A curvature so small that the center of the ball is flat in single precision. */
#define ST_FLAT_CURVATURE (-1e-12)

/* The unit of length: the radius of curvature, unless the space is flat. It lets one learning rate suit all curvatures. */
double st_embedding_unit(double curvature);

/* The sampler for training lists, shared by several threads. */
typedef struct st_sampler {
    const st_hierarchy *hierarchy;
    int64_t negatives;
    int64_t *below_start, *below; /* descendants: the transpose of above_start and above, for training pairs only */
    int64_t words;
    uint64_t *kin; /* `words` words of scratch per worker, all 0 between calls */
} st_sampler;

st_status st_sampler_open(st_blocks *blocks, const st_hierarchy *hierarchy, int64_t negatives, int32_t workers, st_sampler *sampler);

/* The capacity in rows that a node's lists need; 0 for a node without pairs. */
int64_t st_sampler_room(const st_sampler *sampler, int64_t anchor);

/* Training phases: angular layout, then ancestors and descendants, then mostly ancestors. See negative_sampling.c. */
typedef enum st_phase { ST_PHASE_ANGLES, ST_PHASE_KIN, ST_PHASE_ANCESTORS } st_phase;

/* Samples depend only on the per-epoch key and the node. `worker` just selects the scratch memory. */
typedef struct st_draw_turn {
    st_phase phase;
    uint64_t key;
    int32_t worker;
} st_draw_turn;

/* The concatenated lists of one anchor node. The ancestor list, if any, comes first. */
typedef struct st_node_lists {
    int32_t count;
    int64_t positives[2], ends[2]; /* per list: the number of positives after the anchor, and its end in `rows` */
    int64_t *rows;
} st_node_lists;

void st_sampler_draw(const st_sampler *sampler, int64_t anchor, st_draw_turn turn, st_node_lists *lists);

/*
 * A training run that advances one epoch at a time, from random points near the origin. Call st_training_close even if opening fails, and
 * keep the arguments valid until then. At the end, st_training_shrink scales the points from the training ball into the caller's ball.
 * Rounding may leave a point on the boundary.
 */
typedef struct st_training st_training;
st_status st_training_open(st_context *context, const st_hierarchy *hierarchy, const st_embedding_options *options, st_tensor *points,
                           st_training **training);
st_status st_training_next(st_training *training, double *loss);
st_status st_training_shrink(const st_training *training);
void st_training_close(st_training *training);

/* ST_E_ARGUMENT names the option. */
st_status st_embedding_check_options(const st_embedding_options *options);

/* Validates the arguments, builds the hierarchy and allocates the points. After ST_OK, call st_hierarchy_release. */
st_status st_embedding_prepare(st_context *context, int64_t nodes, int64_t pair_count, const st_embedding_pair *pairs,
                               const st_embedding_options *options, st_hierarchy *hierarchy, st_tensor **points);

/* Runs all epochs. Writes their number to *epochs, and the last one's mean loss to *loss. */
st_status st_training_run(st_context *context, const st_hierarchy *hierarchy, const st_embedding_options *options, st_tensor *points,
                          int64_t *epochs, double *loss);

/* The approximate memory for training in bytes, excluding the input pairs. */
double st_training_bytes(const st_embedding_options *options, int64_t nodes, int64_t pairs);

/* Fills the metrics in *quality. */
st_status st_embedding_measure(st_context *context, const st_hierarchy *hierarchy, const st_embedding_options *options,
                               const st_tensor *points, st_embedding_quality *quality);

/* Polls options->stops, if it is set. Returns ST_E_STATE if the caller cancels. */
st_status st_embedding_ask(const st_embedding_options *options);

#endif
