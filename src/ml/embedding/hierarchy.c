/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* hierarchy.c - groups (child, ancestor) pairs by child. */
#include "embedding/hierarchy.h"

#include <math.h>

#include "base/fail.h"
#include "base/resources.h"
#include "base/splitmix.h"
#include "spiraltorch/rank.h"

static st_status no_memory(const st_hierarchy *of) {
    return st_fail(ST_E_MEMORY, "no memory for the pairs of %lld nodes", (long long)of->nodes);
}

static st_status check_pairs(int64_t nodes, int64_t count, const st_embedding_pair *pairs, int *weighted) {
    if (count > 0 && pairs == NULL) return st_fail(ST_E_ARGUMENT, "pairs is NULL; there should be %lld", (long long)count);
    *weighted = 0;
    for (int64_t i = 0; i < count; i++) {
        const st_embedding_pair *pair = &pairs[i];
        if (pair->child < 0 || pair->child >= nodes || pair->ancestor < 0 || pair->ancestor >= nodes)
            return st_fail(ST_E_ARGUMENT, "pairs[%lld] is (%lld, %lld); nodes are numbers from 0 to %lld", (long long)i,
                           (long long)pair->child, (long long)pair->ancestor, (long long)nodes - 1);
        if (!(pair->weight >= 0 && isfinite(pair->weight)))
            return st_fail(ST_E_ARGUMENT, "pairs[%lld]: its weight is %g; it must be above 0, or 0 for 1", (long long)i, pair->weight);
        *weighted |= pair->weight > 0 && pair->weight != pairs[0].weight;
        *weighted |= pair->weight <= 0 && pairs[0].weight > 0 && pairs[0].weight != 1;
    }
    return ST_OK;
}

static double weight_of(const st_embedding_pair *pair) { return pair->weight > 0 ? pair->weight : 1; }

/* Allocates *order, and fills it with the indices of the pairs, sorted by decreasing weight. */
static st_status order_by_weight(st_context *context, int64_t count, const st_embedding_pair *pairs, st_blocks *blocks, int64_t **order) {
    double *weights = st_blocks_take(blocks, count, sizeof *weights);
    *order = st_blocks_take(blocks, count, sizeof **order);
    if (weights == NULL || *order == NULL) return st_fail(ST_E_MEMORY, "no memory for %lld pairs", (long long)count);
    for (int64_t i = 0; i < count; i++) weights[i] = weight_of(&pairs[i]);
    return st_topk(context, ST_F64, weights, 1, count, count, NULL, *order);
}

/*
 * Groups the pairs by child with a counting sort, which fills above_start and above. The pairs are taken in the sequence `order`, or as
 * given if that is NULL. Pairs of a node with itself are counted and skipped. `next` is scratch: the next free position in each list.
 */
static void sort_pairs(st_hierarchy *of, int64_t count, const st_embedding_pair *pairs, const int64_t *order, int64_t *next) {
    for (int64_t i = 0; i < count; i++) of->above_start[pairs[i].child + 1] += pairs[i].child != pairs[i].ancestor;
    for (int64_t i = 0; i < of->nodes; i++) of->above_start[i + 1] += of->above_start[i];
    for (int64_t i = 0; i < of->nodes; i++) next[i] = of->above_start[i];
    for (int64_t i = 0; i < count; i++) {
        const st_embedding_pair *pair = &pairs[order == NULL ? i : order[i]];
        if (pair->child == pair->ancestor) {
            of->self_pairs++;
            continue;
        }
        if (of->importance != NULL) of->importance[next[pair->child]] = (float)fmin(fmax(weight_of(pair), 0x1p-100), 0x1p100);
        of->above[next[pair->child]++] = pair->ancestor;
    }
}

/*
 * Removes duplicate ancestors from each node's list, keeps the first of each, and compacts the lists. `seen` is zeroed scratch: seen[a] is
 * 1 + the last node whose list contained ancestor a.
 */
static void drop_duplicates(st_hierarchy *of, int64_t *seen) {
    int64_t kept = 0, begin = 0;
    for (int64_t i = 0; i < of->nodes; i++) {
        const int64_t end = of->above_start[i + 1];
        for (int64_t j = begin; j < end; j++) {
            const int64_t ancestor = of->above[j];
            if (seen[ancestor] == i + 1) {
                of->doubles++;
                continue;
            }
            seen[ancestor] = i + 1;
            if (of->importance != NULL) of->importance[kept] = of->importance[j];
            of->above[kept++] = ancestor;
        }
        begin = end;
        of->above_start[i + 1] = kept;
    }
}

static st_status take_pairs(st_context *context, int64_t count, const st_embedding_pair *pairs, int weighted, st_hierarchy *of) {
    st_blocks own = {.host = of->blocks.host};
    int64_t *order = NULL;
    st_status status = weighted ? order_by_weight(context, count, pairs, &own, &order) : ST_OK;
    int64_t *next = st_blocks_take(&own, of->nodes, sizeof *next), *seen = st_blocks_take(&own, of->nodes, sizeof *seen);
    of->above_start = st_blocks_take(&of->blocks, of->nodes + 1, sizeof *of->above_start);
    of->above = st_blocks_take(&of->blocks, count, sizeof *of->above);
    of->learned = st_blocks_take(&of->blocks, of->nodes, sizeof *of->learned);
    if (weighted) of->importance = st_blocks_take(&of->blocks, count, sizeof *of->importance);
    if (status == ST_OK && (own.failed || of->blocks.failed)) status = no_memory(of);
    if (status == ST_OK) {
        sort_pairs(of, count, pairs, order, next);
        drop_duplicates(of, seen);
    }
    st_blocks_release(&own);
    return status;
}

static void swap_pairs(st_hierarchy *of, int64_t a, int64_t b) {
    const int64_t ancestor = of->above[a];
    of->above[a] = of->above[b];
    of->above[b] = ancestor;
    if (of->importance == NULL) return;
    const float importance = of->importance[a];
    of->importance[a] = of->importance[b];
    of->importance[b] = importance;
}

/*
 * Holds out each pair for evaluation with probability `share`, by moving it to the end of its node's list. A node with ancestors keeps at
 * least one pair for training.
 */
static void hold_out(st_hierarchy *of, double share, uint64_t seed) {
    uint64_t random = ~seed;
    for (int64_t i = 0; i < of->nodes; i++) {
        const int64_t first = of->above_start[i];
        int64_t end = of->above_start[i + 1];
        for (int64_t j = end - 1; share > 0 && j >= first && end - first > 1; j--)
            if ((double)(st_random_bits(&random) >> 11) * 0x1p-53 < share) swap_pairs(of, j, --end);
        of->learned[i] = end - first;
        of->held += of->above_start[i + 1] - end;
    }
}

/* Normalizes the weights of each node's training pairs, so that their mean is 1. */
static void balance(st_hierarchy *of) {
    for (int64_t i = 0; i < of->nodes; i++) {
        float *importance = of->importance + of->above_start[i];
        double sum = 0;
        for (int64_t j = 0; j < of->learned[i]; j++) sum += (double)importance[j];
        for (int64_t j = 0; j < of->learned[i]; j++) importance[j] = (float)((double)importance[j] * (double)of->learned[i] / sum);
    }
}

int64_t st_hierarchy_first_ranked(const st_hierarchy *of) {
    for (int64_t node = 0; node < of->nodes; node++)
        for (int64_t i = of->above_start[node]; i < of->above_start[node + 1]; i++)
            if (st_hierarchy_ranks_pair(of, node, of->above[i])) return node;
    return -1;
}

st_status st_hierarchy_read(st_context *context, int64_t nodes, int64_t pair_count, const st_embedding_pair *pairs,
                            const st_embedding_options *options, uint64_t most_bytes, st_hierarchy *hierarchy) {
    int weighted = 0;
    *hierarchy = (st_hierarchy){.blocks = {.host = &st_resources_of(context)->host}, .nodes = nodes};
    st_status status = check_pairs(nodes, pair_count, pairs, &weighted);
    if (status == ST_OK) status = take_pairs(context, pair_count, pairs, weighted, hierarchy);
    if (status == ST_OK) status = st_hierarchy_find_cycle(hierarchy, options->direct_links);
    if (status == ST_OK && hierarchy->component != NULL && st_hierarchy_first_ranked(hierarchy) < 0)
        status =
            st_fail(ST_E_ARGUMENT, "pairs: every link is on a cycle, so there is no hierarchy; give each link only from child to parent");
    if (status == ST_OK && options->direct_links) status = st_hierarchy_close(hierarchy, most_bytes);
    if (status != ST_OK) return status;
    hold_out(hierarchy, options->held_out, options->seed);
    if (hierarchy->importance != NULL) balance(hierarchy);
    return ST_OK;
}

void st_hierarchy_release(st_hierarchy *hierarchy) { st_blocks_release(&hierarchy->blocks); }
