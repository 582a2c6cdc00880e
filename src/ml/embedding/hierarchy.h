/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* hierarchy.h - the ancestor lists of all nodes, in compressed sparse row form. */
#ifndef ST_EMBEDDING_HIERARCHY_H
#define ST_EMBEDDING_HIERARCHY_H

#include "embedding/scoped_arrays.h"
#include "spiraltorch/embedding.h"

/*
 * Node i's ancestors are above[above_start[i]] to above[above_start[i + 1] - 1]. The first learned[i] are for training, and the rest are
 * held out.
 */
typedef struct st_hierarchy {
    st_blocks blocks;
    int64_t nodes;
    int64_t *above_start, *above, *learned;
    float *importance; /* parallel to `above`: weights with a mean of 1 per node; NULL: all 1 */
    int64_t held;      /* number of held-out pairs */
    int64_t self_pairs, doubles;
    int64_t cycle_length, cycle[16];
    int64_t nodes_on_cycles;
    int64_t *component; /* equal for nodes on a common cycle; NULL if there is no cycle, or the pairs are used as given */
} st_hierarchy;

/* Whether rank and MAP count a pair. The nodes of a cycle are all ancestors of each other, so any order of them would score as right. */
static inline int st_hierarchy_ranks_pair(const st_hierarchy *hierarchy, int64_t node, int64_t ancestor) {
    return hierarchy->component == NULL || hierarchy->component[node] != hierarchy->component[ancestor];
}

/* Returns the first node that has such a pair, or -1. */
int64_t st_hierarchy_first_ranked(const st_hierarchy *hierarchy);

/*
 * Builds the hierarchy from pairs. Call st_hierarchy_release even after a failure.
 * Errors: ST_E_ARGUMENT (names the pair), ST_E_CAPACITY (more than most_bytes needed), ST_E_MEMORY.
 */
st_status st_hierarchy_read(st_context *context, int64_t nodes, int64_t pair_count, const st_embedding_pair *pairs,
                            const st_embedding_options *options, uint64_t most_bytes, st_hierarchy *hierarchy);
void st_hierarchy_release(st_hierarchy *hierarchy);

/* The steps of st_hierarchy_read, in order. */

/* Counts the nodes on cycles, and records one cycle. With direct links, also sets `component`. ST_E_MEMORY. */
st_status st_hierarchy_find_cycle(st_hierarchy *hierarchy, int has_direct_links);

/* Computes the transitive closure. An inferred ancestor gets the weight of the heaviest link that leads to it. */
st_status st_hierarchy_close(st_hierarchy *hierarchy, uint64_t most_bytes);

#endif
