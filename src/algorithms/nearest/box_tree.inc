/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * box_tree.inc - the traversal of tree_search.c, for the instruction set configured for filter_tile.inc. In the test of a box, each lane
 * serves one query, and in a leaf one row. Both add the same terms in the same order, which the proof in tree_search.c relies on.
 */
#include "base/min_max.h"
#include "nearest/box_tree.h"

/* Eight independent sums hide the latency of a multiply-add. After each LEAF_STEP columns, a leaf that is already too far is abandoned. */
enum { LEAF_VECTORS = ST_LEAF / LANES, LEAF_QUERIES = 8 / LEAF_VECTORS, LEAF_STEP = 16 };

/* The result of a comparison of vector i, as bits of a mask over a leaf or a packet. */
INLINE uint32_t lane_mask(signs comparison, int i) { return (uint32_t)SIGNS(comparison) << (i * LANES); }

static void add_candidates(st_packet *packet, size_t query, const uint32_t *numbers, const vector *sums, uint32_t rows) {
    st_shortlist *list = &packet->lists[query];
    size_t count = list->count;
    ST_INVARIANT(count <= list->room);
    for (; rows != 0; rows &= rows - 1) {
        const size_t row = (size_t)__builtin_ctz(rows);
        list->entries[count++] = st_filter_entry(((const float *)sums)[row], numbers[row]);
    }
    packet->work += (double)(count - list->count) * ST_CANDIDATE_NS;
    list->count = count;
    if (count > list->room) packet->tighten(packet, query);
}

/* Compares a leaf with LEAF_QUERIES queries, of which only the first `count` are distinct. */
INLINE void compare_with_leaf(st_packet *packet, size_t leaf, const size_t *queries, size_t count) {
    const size_t cols = packet->tree->cols;
    const vector *panel = (const vector *)packet->tree->panels + leaf * cols * LEAF_VECTORS;
    vector sums[LEAF_QUERIES][LEAF_VECTORS] = {{{0}}}, stored[LEAF_QUERIES][LEAF_VECTORS];
    uint32_t rows[LEAF_QUERIES], any_rows;
    size_t col = 0;
    do {
        for (const size_t end = st_min(col + LEAF_STEP, cols); col < end; col++, panel += LEAF_VECTORS)
#pragma GCC unroll 4
            for (int query = 0; query < LEAF_QUERIES; query++)
#pragma GCC unroll 8
                for (int i = 0; i < LEAF_VECTORS; i++) {
                    const vector difference = panel[i] - broadcast(packet->queries[col][queries[query]]);
                    sums[query][i] = MULTIPLY_ADD(difference, difference, sums[query][i]);
                }
        any_rows = 0;
#pragma GCC unroll 4
        for (int query = 0; query < LEAF_QUERIES; query++) {
            rows[query] = 0;
#pragma GCC unroll 8
            for (int i = 0; i < LEAF_VECTORS; i++) {
                rows[query] |= lane_mask(sums[query][i] < broadcast(packet->limits[queries[query]]), i);
                stored[query][i] = sums[query][i]; /* taking the address of the sums would keep them out of registers */
            }
            any_rows |= rows[query];
        }
    } while (col < cols && any_rows != 0);
    packet->work += ST_LEAF_NS + (double)col * ST_LEAF_COLUMN_NS;
    for (size_t i = 0; any_rows != 0 && i < count; i++)
        if (rows[i] != 0) add_candidates(packet, queries[i], packet->tree->numbers + leaf * ST_LEAF, stored[i], rows[i]);
}

static __attribute__((noinline)) void visit_leaf(st_packet *packet, uint32_t leaf, uint32_t active) {
    for (int i = 0; i < LEAF_VECTORS; i++) active &= ~lane_mask((words)load(packet->homes + i * LANES) == leaf, i);
    while (active != 0) {
        size_t queries[LEAF_QUERIES], count = 0;
        const uint32_t last = 1U << (31 - __builtin_clz(active));
        for (int i = 0; i < LEAF_QUERIES; i++, active &= active - 1) {
            queries[i] = (size_t)__builtin_ctz(active | last);
            count += active != 0;
        }
        compare_with_leaf(packet, leaf, queries, count);
        packet->visits += count;
    }
}

/* Visits the leaves of a node that may hold a candidate for any of the `active` queries. */
static void traverse(st_packet *packet, uint32_t first, uint32_t end, uint32_t active) {
    const st_tree_node node = {first, end}, children[2] = {st_child_of(node, 0), st_child_of(node, 1)};
    if (packet->work > packet->max_work) return;
    if (st_is_leaf(node)) {
        visit_leaf(packet, first, active);
        return;
    }
    const size_t cols = packet->tree->box_cols;
    const float *boxes[2] = {st_box_of(packet->tree, children[0]), st_box_of(packet->tree, children[1])};
    vector distances[2][LEAF_VECTORS];
    uint32_t prefer_left = 0, prefer_right = 0;
    for (int i = 0; i < LEAF_VECTORS; i++) {
        vector sums[2] = {{0}};
        const int has_queries = (active >> (i * LANES)) % (1U << LANES) != 0;
        for (size_t col = 0; has_queries && col < cols; col++)
#pragma GCC unroll 2
            for (int side = 0; side < 2; side++) {
                const vector query = load(packet->queries[col] + i * LANES), raised = MAXIMUM(query, broadcast(boxes[side][col]));
                const vector difference = MINIMUM(raised, broadcast(boxes[side][cols + col])) - query;
                sums[side] = MULTIPLY_ADD(difference, difference, sums[side]);
            }
        distances[0][i] = sums[0];
        distances[1][i] = sums[1];
        prefer_left |= lane_mask(sums[0] < sums[1], i);
        prefer_right |= lane_mask(sums[1] < sums[0], i);
    }
    packet->work += packet->node_cost;
    /* The child that is nearer to most queries goes first, because it lowers their limits for the other. */
    const int nearer = __builtin_popcount(prefer_right & active) > __builtin_popcount(prefer_left & active);
    for (int turn = 0; turn < 2; turn++) {
        const int side = nearer ^ turn;
        uint32_t reached = 0;
        for (int i = 0; i < LEAF_VECTORS; i++) reached |= lane_mask(distances[side][i] < load(packet->limits + i * LANES), i);
        if ((reached & active) != 0) traverse(packet, children[side].first, children[side].end, reached & active);
    }
}
