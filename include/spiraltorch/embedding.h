/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * embedding.h - Poincare embeddings of hierarchies. Each node is placed in hyperbolic space so that its ancestors and descendants are
 * closer to it than other nodes are.
 *
 * Nodes are numbered from 0. Their points are the rows of a tensor, in the Poincare ball of the given curvature (poincare.h). Results are
 * bit-identical for any number of threads. In all functions, context is required, and options may be NULL for the defaults. Thread-safe.
 */
#ifndef SPIRALTORCH_EMBEDDING_H
#define SPIRALTORCH_EMBEDDING_H

#include <stdint.h>

#include "context.h"
#include "export.h"
#include "status.h"
#include "tensor.h"

#ifdef __cplusplus
extern "C" {
#endif

/* An is-a relation: child is a kind of ancestor. */
typedef struct st_embedding_pair {
    int64_t child, ancestor;
    double weight; /* positive weight relative to the child's other pairs; 0 means 1 */
} st_embedding_pair;

/* Initialize with st_embedding_options_init. Each comment gives the default first. */
typedef struct st_embedding_options {
    uint32_t struct_size;
    int64_t dimension;    /* 5 */
    double curvature;     /* -1 */
    int64_t epochs;       /* 300; passes over all nodes */
    int64_t negatives;    /* 50; negative samples per node and epoch */
    uint64_t seed;        /* 1 */
    int32_t direct_links; /* 1: the pairs list direct parents, and their transitive closure is used; 0: use them as given */
    double held_out;      /* 0; fraction of the pairs to hold out for evaluation, in [0, 1) */
    void *user;
    int32_t (*progress)(void *user, int64_t epoch, int64_t epochs,
                        double loss); /* NULL, or called after each epoch; return nonzero to end training early */
    int32_t (*stops)(void *user);     /* NULL, or polled several times a second, also during evaluation; return nonzero
                                         to cancel the call without a result */
} st_embedding_options;

/* Sets the default options. Thread-safe. */
ST_API void st_embedding_options_init(st_embedding_options *options);

/*
 * Reconstruction metrics, and statistics of the input pairs. Rank metrics use every node up to 44,000 nodes, and neighbor metrics up to
 * 10,000. Larger hierarchies are sampled at regular intervals.
 */
typedef struct st_embedding_quality {
    uint32_t struct_size;
    double mean_rank;              /* mean rank of a node's ancestors among all nodes by distance; 1 is perfect */
    double mean_average_precision; /* MAP; 1 is perfect */
    double kin;                    /* ancestors and descendants among each node's 5 nearest, as a fraction of the maximum */
    double held_out_rank;          /* mean rank of the held-out pairs; 0 if there are none */
    double loss;                   /* mean loss of the last epoch */
    int64_t epochs;                /* epochs completed */
    int64_t pairs;                 /* training pairs, including those from the transitive closure */
    int64_t self_pairs, doubles;   /* ignored pairs: self-loops and duplicates */
    int64_t cycle_length;          /* length of the first cycle found, or 0. Cycles do not prevent training */
    int64_t cycle[16];             /* the first nodes of that cycle */
    /*
     * The number of nodes on any cycle. With direct_links, the nodes of a cycle are all ancestors of each other, so the ranks and MAP leave
     * out the pairs on a common cycle. If no other pair remains, as with links in both directions, training fails with ST_E_ARGUMENT.
     */
    int64_t nodes_on_cycles;
} st_embedding_quality;

/*
 * Trains an embedding (nodes x dimension). Free *points with st_tensor_destroy. quality may be NULL. Nodes without pairs are placed far
 * from all others. Errors: ST_E_ARGUMENT (names the option or pair), ST_E_CAPACITY (too large for memory, or over 100 million pairs of
 * ancestors; checked before training), ST_E_STATE (canceled by options.stops), ST_E_MEMORY.
 */
ST_API st_status st_embedding_train(st_context *context, int64_t nodes, int64_t pair_count, const st_embedding_pair *pairs,
                                    const st_embedding_options *options, st_tensor **points, st_embedding_quality *quality);

/* A training run that advances one epoch at a time, for example to visualize progress. Only one thread at a time may use it. */
typedef struct st_embedding_epochs st_embedding_epochs;

/*
 * Starts a run of options->epochs epochs. The final points are bit-identical to those of st_embedding_train. options is copied, and its
 * progress callback is not called. Free *epochs with st_embedding_close before destroying the context. Errors: as for st_embedding_train.
 */
ST_API st_status st_embedding_open(st_context *context, int64_t nodes, int64_t pair_count, const st_embedding_pair *pairs,
                                   const st_embedding_options *options, st_embedding_epochs **epochs);

/*
 * Trains one epoch, and sets *more to 0 after the last one. loss may be NULL. Errors: ST_E_STATE (no epochs are left), and those of
 * st_embedding_train.
 */
ST_API st_status st_embedding_next(st_embedding_epochs *epochs, int32_t *more, double *loss);

/*
 * Returns the current points. The tensor is the same on every call, and the run owns it. With 5 or more dimensions, the points are in a
 * ball 2.5 times as large until the last epoch is done.
 */
ST_API const st_tensor *st_embedding_points(const st_embedding_epochs *epochs);

/* Frees a run, finished or not. NULL is allowed. */
ST_API void st_embedding_close(st_embedding_epochs *epochs);

/*
 * Finds the k nearest neighbors of each of `count` nodes by hyperbolic distance, excluding the node itself. They are sorted nearest first,
 * and ties go to the lowest node number. neighbours and distances are count x k; distances may be NULL.
 * Errors: ST_E_ARGUMENT, ST_E_RANGE (a point is outside the ball), ST_E_MEMORY.
 */
ST_API st_status st_embedding_nearest(st_context *context, const st_tensor *points, double curvature, int64_t count, const int64_t *nodes,
                                      int64_t k, int64_t *neighbours, double *distances);

/*
 * Embeds a new node without moving the existing points. kin lists its ancestors and descendants. place receives `dimension` floats.
 * Errors: as for st_embedding_nearest.
 */
ST_API st_status st_embedding_place(st_context *context, const st_tensor *points, double curvature, int64_t kin_count, const int64_t *kin,
                                    const st_embedding_options *options, float *place);

#ifdef __cplusplus
}
#endif

#endif
