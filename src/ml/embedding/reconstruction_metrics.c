/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* reconstruction_metrics.c - embedding quality: ranks of ancestors, and the fraction of nearest neighbors that are related. */
#include <string.h>

#include "base/fail.h"
#include "embedding/training.h"
#include "spiraltorch/ranking_loss.h"

enum { NEAREST = 5 };

/*
 * The maximum number of distances that the rank metrics and the nearest-neighbor metric compute. If nodes x nodes is larger, a metric is
 * estimated from every n-th node.
 */
#define MOST_RANKED 2e9
#define MOST_SEARCHED 1e8

/* The number of distances to compute between two checks for cancellation. They take a few tenths of a second. */
enum { MOST_AT_ONCE = 50000000 };

static int64_t stride_for(int64_t nodes, double most) {
    const double all = (double)nodes * (double)nodes;
    return all <= most ? 1 : (int64_t)(all / most) + 1;
}

static int is_above(const st_hierarchy *of, int64_t node, int64_t other) {
    for (int64_t i = of->above_start[node]; i < of->above_start[node + 1]; i++)
        if (of->above[i] == other) return 1;
    return 0;
}

/* Returns how many nodes to evaluate between two checks for cancellation. Each needs its distance to all `nodes` nodes. */
static int64_t part_for(int64_t nodes) { return 1 + MOST_AT_ONCE / nodes; }

/* Running totals for the rank metrics. Index 0 of the arrays is for training pairs, and index 1 for held-out pairs. */
typedef struct rank_sums {
    double ranks[2], precisions;
    int64_t pairs[2], lists; /* lists that have a pair */
} rank_sums;

/*
 * Adds the average precision of one list to *sums, unless all its `count` ranks are 0, which marks a pair that is left out. A rank is 1 +
 * the number of closer nodes that are no ancestors.
 */
static void add_precision(const int64_t *ranks, int64_t count, rank_sums *sums) {
    double precision = 0;
    int64_t ranked = 0;
    for (int64_t i = 0; i < count; i++) {
        if (ranks[i] == 0) continue;
        int64_t position = 0;
        for (int64_t j = 0; j < count; j++) position += ranks[j] > 0 && (ranks[j] < ranks[i] || (ranks[j] == ranks[i] && j <= i));
        precision += (double)position / (double)(position + ranks[i] - 1);
        ranked++;
    }
    if (ranked == 0) return;
    sums->precisions += precision / (double)ranked;
    sums->lists++;
}

/*
 * Adds to *sums the ranks of the ancestors of `count` nodes: first, first + stride, and so on. Each node gets a list of itself and its
 * ancestors. The lists need no negatives, because st_ranking_ranks compares with all points.
 */
static st_status add_ranks(st_context *context, const st_hierarchy *of, double curvature, const st_tensor *points, int64_t first,
                           int64_t stride, int64_t count, rank_sums *sums) {
    int64_t size = count;
    for (int64_t i = 0; i < count; i++) size += of->above_start[first + i * stride + 1] - of->above_start[first + i * stride];
    st_blocks own = {.host = of->blocks.host};
    int64_t *starts = st_blocks_take(&own, count + 1, sizeof *starts), *positives = st_blocks_take(&own, count, sizeof *positives);
    int64_t *rows = st_blocks_take(&own, size, sizeof *rows), *ranks = st_blocks_take(&own, size, sizeof *ranks);
    st_status status = own.failed ? st_fail(ST_E_MEMORY, "no memory to rank %lld nodes", (long long)of->nodes) : ST_OK;
    int64_t lists_with_pairs = 0;
    for (int64_t i = 0; i < count && status == ST_OK; i++) {
        const int64_t node = first + i * stride, above = of->above_start[node + 1] - of->above_start[node];
        rows[starts[i]] = node;
        memcpy(rows + starts[i] + 1, of->above + of->above_start[node], (size_t)above * sizeof *rows);
        positives[i] = above;
        starts[i + 1] = starts[i] + 1 + above;
        lists_with_pairs += above > 0;
    }
    st_ranking_quality ranked = {1, 1};
    const st_ranking_lists lists = {sizeof lists, count, starts, positives, rows};
    if (status == ST_OK) status = st_ranking_ranks(context, points, curvature, &lists, ranks, &ranked);
    for (int64_t i = 0; i < count && status == ST_OK; i++) {
        const int64_t node = rows[starts[i]];
        int64_t *const list = ranks + starts[i] + 1;
        for (int64_t j = 0; j < positives[i]; j++) {
            const int is_held = j >= of->learned[node];
            if (!st_hierarchy_ranks_pair(of, node, rows[starts[i] + 1 + j])) list[j] = 0;
            sums->ranks[is_held] += (double)list[j];
            sums->pairs[is_held] += list[j] > 0;
        }
        if (of->component != NULL) add_precision(list, positives[i], sums);
    }
    if (of->component == NULL) {
        sums->precisions += ranked.mean_average_precision * (double)lists_with_pairs;
        sums->lists += lists_with_pairs;
    }
    st_blocks_release(&own);
    return status;
}

static st_status measure_ranks(st_context *context, const st_hierarchy *of, const st_embedding_options *options, const st_tensor *points,
                               st_embedding_quality *quality) {
    const int64_t stride = stride_for(of->nodes, MOST_RANKED), part = part_for(of->nodes);
    /* If most pairs are on cycles, a sample must not miss all others. */
    const int64_t first = of->component != NULL ? st_hierarchy_first_ranked(of) % stride : 0;
    const int64_t count = (of->nodes - first + stride - 1) / stride;
    rank_sums sums = {{0}, 0, {0}, 0};
    st_status status = ST_OK;
    for (int64_t done = 0; done < count && status == ST_OK; done += part) {
        status = st_embedding_ask(options);
        if (status == ST_OK)
            status = add_ranks(context, of, options->curvature, points, first + done * stride, stride,
                               count - done < part ? count - done : part, &sums);
    }
    quality->mean_rank = sums.pairs[0] > 0 ? sums.ranks[0] / (double)sums.pairs[0] : 1;
    quality->held_out_rank = sums.pairs[1] > 0 ? sums.ranks[1] / (double)sums.pairs[1] : 0;
    quality->mean_average_precision = sums.lists > 0 ? sums.precisions / (double)sums.lists : 1;
    return status;
}

/* Counts each node's ancestors and descendants into the zeroed array `kin`. In a cycle, a node can be both, and then counts once. */
static void count_kin(const st_hierarchy *of, int64_t *kin) {
    for (int64_t node = 0; node < of->nodes; node++)
        for (int64_t i = of->above_start[node]; i < of->above_start[node + 1]; i++) {
            kin[node]++;
            kin[of->above[i]] += of->cycle_length == 0 || !is_above(of, of->above[i], node);
        }
}

static st_status measure_kin(st_context *context, const st_hierarchy *of, const st_embedding_options *options, const st_tensor *points,
                             st_embedding_quality *quality) {
    const int64_t stride = stride_for(of->nodes, MOST_SEARCHED), k = of->nodes > NEAREST ? NEAREST : of->nodes - 1;
    const int64_t part = part_for(of->nodes);
    st_blocks own = {.host = of->blocks.host};
    int64_t *kin = st_blocks_take(&own, of->nodes, sizeof *kin), *nodes = st_blocks_take(&own, of->nodes / stride + 1, sizeof *nodes);
    int64_t *near = st_blocks_take(&own, (of->nodes / stride + 1) * NEAREST, sizeof *near);
    int64_t count = 0, found = 0, possible = 0;
    st_status status = own.failed ? st_fail(ST_E_MEMORY, "no memory to look at %lld nodes' neighbors", (long long)of->nodes) : ST_OK;
    if (status == ST_OK) count_kin(of, kin);
    for (int64_t i = 0; i < of->nodes && status == ST_OK; i += stride)
        if (kin[i] > 0) nodes[count++] = i;
    for (int64_t done = 0; done < count && status == ST_OK; done += part) {
        const int64_t here = count - done < part ? count - done : part;
        status = st_embedding_ask(options);
        if (status == ST_OK)
            status = st_embedding_nearest(context, points, options->curvature, here, nodes + done, k, near + done * k, NULL);
    }
    for (int64_t i = 0; i < count && status == ST_OK; i++) {
        possible += kin[nodes[i]] < k ? kin[nodes[i]] : k;
        for (int64_t j = 0; j < k; j++) found += is_above(of, nodes[i], near[i * k + j]) || is_above(of, near[i * k + j], nodes[i]);
    }
    quality->kin = possible > 0 ? (double)found / (double)possible : 1;
    st_blocks_release(&own);
    return status;
}

st_status st_embedding_measure(st_context *context, const st_hierarchy *hierarchy, const st_embedding_options *options,
                               const st_tensor *points, st_embedding_quality *quality) {
    const st_status status = measure_ranks(context, hierarchy, options, points, quality);
    return status == ST_OK ? measure_kin(context, hierarchy, options, points, quality) : status;
}
