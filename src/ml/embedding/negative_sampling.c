/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * negative_sampling.c - builds the training lists, with fresh negative samples each time.
 *
 * The first epochs establish the angular layout. Negatives are sampled in proportion to how often they occur as ancestors, which pushes
 * the top-level nodes apart first. Later epochs sample uniformly. In a large hierarchy that rarely finds hard negatives, so every tenth
 * negative is then drawn from the node's relatives.
 *
 * The ancestor list treats all other nodes as negatives, including the node's descendants. A large branch is pulled toward the origin, and
 * could end up closer to a small branch than that branch's own descendants. Each node therefore has a second list. Its positives are the
 * first few descendants. Its negatives are unrelated nodes, some sampled by ancestor frequency. This list sometimes pulls descendants
 * closer than ancestors, so after a third of the epochs it is used only one time in ten.
 */
#include <string.h>

#include "base/fail.h"
#include "base/splitmix.h"
#include "embedding/training.h"

/* The composition of a node's second list. */
enum {
    DESCENDANTS = 5,       /* the maximum number of positives */
    NEGATIVES = 30,        /* negatives that are sampled as for the ancestor list */
    FREQUENT_NEGATIVES = 3 /* further negatives, sampled in proportion to how often they occur as ancestors */
};

enum { AT_ONCE = 8 }; /* the number of random walks that add_relatives interleaves, so that their cache misses overlap */

/* Sorts the nodes into `order` by their increasing number of training ancestors. `places` is zeroed scratch of nodes + 1 entries. */
static void order_by_depth(const st_hierarchy *of, int64_t *places, int64_t *order) {
    for (int64_t i = 0; i < of->nodes; i++) places[of->learned[i] + 1]++;
    for (int64_t i = 0; i < of->nodes; i++) places[i + 1] += places[i];
    for (int64_t i = 0; i < of->nodes; i++) order[places[of->learned[i]]++] = i;
}

/*
 * Inverts the ancestor lists into descendant lists, in compressed sparse row form. Descendants are added in the sequence `order`, so each
 * list starts with the shallowest. While the lists are filled, below_start[a + 1] is the write position for node a. It therefore ends up as
 * the start of the list of node a + 1.
 */
static void invert_lists(const st_hierarchy *of, const int64_t *order, int64_t *below_start, int64_t *below) {
    for (int64_t node = 0; node < of->nodes; node++)
        for (int64_t i = 0; i < of->learned[node]; i++) {
            const int64_t ancestor = of->above[of->above_start[node] + i];
            if (ancestor + 2 <= of->nodes) below_start[ancestor + 2]++;
        }
    for (int64_t i = 1; i <= of->nodes; i++) below_start[i] += below_start[i - 1];
    for (int64_t place = 0; place < of->nodes; place++) {
        const int64_t *above = of->above + of->above_start[order[place]];
        for (int64_t i = 0; i < of->learned[order[place]]; i++) below[below_start[above[i] + 1]++] = order[place];
    }
}

st_status st_sampler_open(st_blocks *blocks, const st_hierarchy *hierarchy, int64_t negatives, int32_t workers, st_sampler *sampler) {
    const int64_t nodes = hierarchy->nodes, words = (nodes + 63) / 64;
    *sampler = (st_sampler){.hierarchy = hierarchy,
                            .negatives = negatives,
                            .below_start = st_blocks_take(blocks, nodes + 1, sizeof(int64_t)),
                            .below = st_blocks_take(blocks, hierarchy->above_start[nodes] - hierarchy->held, sizeof(int64_t)),
                            .words = words,
                            .kin = st_blocks_take(blocks, workers * words, sizeof(uint64_t))};
    st_blocks own = {.host = blocks->host};
    int64_t *places = st_blocks_take(&own, nodes + 1, sizeof *places), *order = st_blocks_take(&own, nodes, sizeof *order);
    const int failed = blocks->failed || own.failed;
    if (!failed) {
        order_by_depth(hierarchy, places, order);
        invert_lists(hierarchy, order, sampler->below_start, sampler->below);
    }
    st_blocks_release(&own);
    return failed ? st_fail(ST_E_MEMORY, "no memory to train %lld nodes", (long long)nodes) : ST_OK;
}

static int64_t count_below(const st_sampler *of, int64_t node) { return of->below_start[node + 1] - of->below_start[node]; }

int64_t st_sampler_room(const st_sampler *sampler, int64_t anchor) {
    const int64_t above = sampler->hierarchy->learned[anchor], below = count_below(sampler, anchor);
    if (above + below == 0) return 0;
    return 1 + (above > 0 ? 1 + above + sampler->negatives : 0) + (below > 0 ? 1 + DESCENDANTS + NEGATIVES + FREQUENT_NEGATIVES : 0);
}

/* The state for sampling the training lists of one node, the anchor. */
typedef struct drawing {
    const st_sampler *from;
    int64_t anchor;
    st_phase phase;
    uint64_t random;
    /* A bit set of the nodes that must not be negatives: the anchor, its ancestors, and for the second list its descendants. */
    uint64_t *kin;
    st_node_lists *lists;
} drawing;

static void mark(uint64_t *kin, const int64_t *nodes, int64_t count) {
    for (int64_t i = 0; i < count; i++) kin[nodes[i] >> 6] |= UINT64_C(1) << (nodes[i] & 63);
}

static void clear(uint64_t *kin, const int64_t *nodes, int64_t count) {
    for (int64_t i = 0; i < count; i++) kin[nodes[i] >> 6] = 0;
}

/*
 * Appends a node at `rows` unless its bit in `kin` is set, and returns the new end. This is branch-free, because in a small tree the branch
 * would be unpredictable.
 */
static int64_t *add_negative(const uint64_t *kin, int64_t node, int64_t *rows) {
    *rows = node;
    return rows + (~(kin[node >> 6] >> (node & 63)) & 1);
}

/*
 * Appends `missing` random negatives, and returns the new end. It gives up after ten tries per negative, so there may be fewer if almost
 * all nodes are related to the anchor. With by_frequency, nodes are sampled in proportion to how often they occur as ancestors, and
 * otherwise uniformly.
 */
static int64_t *add_negatives(drawing *of, int64_t missing, int by_frequency, int64_t *rows) {
    const st_hierarchy *from = of->from->hierarchy;
    const int64_t *end = rows + missing, pairs = from->above_start[from->nodes];
    for (int64_t tries = 10 * missing; rows < end && tries > 0; tries--) {
        const int64_t drawn = st_draw_below(&of->random, by_frequency ? pairs : from->nodes);
        rows = add_negative(of->kin, by_frequency ? from->above[drawn] : drawn, rows);
    }
    return rows;
}

/*
 * Appends up to `missing` hard negatives, such as cousins and uncles, and returns the new end. Each comes from a random walk: to the anchor
 * or one of its ancestors, down to a descendant of that, and four times in five, up to an ancestor of that. Each step is likely to miss the
 * cache, so AT_ONCE walks advance together.
 */
static int64_t *add_relatives(drawing *of, int64_t missing, int64_t *rows) {
    const st_sampler *sampler = of->from;
    const st_hierarchy *from = sampler->hierarchy;
    const int64_t *above = from->above + from->above_start[of->anchor], *end = rows + missing;
    for (int64_t tries = 10 * missing; rows < end && tries > 0; tries -= AT_ONCE) {
        int64_t shared[AT_ONCE], found[AT_ONCE];
        for (int i = 0; i < AT_ONCE; i++) {
            const int64_t choice = st_draw_below(&of->random, from->learned[of->anchor] + 1);
            shared[i] = choice == 0 ? of->anchor : above[choice - 1];
        }
        for (int i = 0; i < AT_ONCE; i++) {
            const int64_t count = count_below(sampler, shared[i]);
            found[i] = count == 0 ? of->anchor : sampler->below[sampler->below_start[shared[i]] + st_draw_below(&of->random, count)];
        }
        for (int i = 0; i < AT_ONCE; i++) {
            const int64_t cousin = found[i], count = from->learned[cousin];
            if (count > 0 && st_draw_below(&of->random, 5) > 0)
                found[i] = from->above[from->above_start[cousin] + st_draw_below(&of->random, count)];
        }
        for (int i = 0; i < AT_ONCE && rows < end; i++) rows = add_negative(of->kin, found[i], rows);
    }
    return rows;
}

/* Appends up to `count` negatives at `rows`, and completes the current list by recording its end and its number of positives. */
static void end_list(drawing *of, int64_t positives, int64_t count, int64_t *rows) {
    const int has_relatives = of->phase != ST_PHASE_ANGLES && of->from->hierarchy->nodes > 100 * of->from->negatives;
    int64_t *unrelated = has_relatives ? add_relatives(of, count / 10, rows) : rows;
    rows = add_negatives(of, count - (unrelated - rows), of->phase == ST_PHASE_ANGLES, unrelated);
    of->lists->positives[of->lists->count] = positives;
    of->lists->ends[of->lists->count++] = rows - of->lists->rows;
}

static void write_ancestors(drawing *of) {
    const st_hierarchy *from = of->from->hierarchy;
    const int64_t first = from->above_start[of->anchor], count = from->learned[of->anchor];
    int64_t *rows = of->lists->rows;
    *rows++ = of->anchor;
    memcpy(rows, from->above + first, (size_t)count * sizeof *rows);
    end_list(of, count, of->from->negatives, rows + count);
}

static void write_descendants(drawing *of) {
    const int64_t *below = of->from->below + of->from->below_start[of->anchor], count = count_below(of->from, of->anchor);
    const int64_t positives = count < DESCENDANTS ? count : DESCENDANTS;
    int64_t *rows = of->lists->rows + (of->lists->count > 0 ? of->lists->ends[0] : 0);
    mark(of->kin, below, count);
    *rows++ = of->anchor;
    memcpy(rows, below, (size_t)positives * sizeof *rows);
    end_list(of, positives, NEGATIVES, add_negatives(of, FREQUENT_NEGATIVES, 1, rows + positives));
    clear(of->kin, below, count);
}

void st_sampler_draw(const st_sampler *sampler, int64_t anchor, st_draw_turn turn, st_node_lists *lists) {
    const st_hierarchy *from = sampler->hierarchy;
    const int64_t *above = from->above + from->above_start[anchor], count = from->learned[anchor];
    uint64_t *kin = sampler->kin + turn.worker * sampler->words, begin = turn.key ^ (uint64_t)anchor;
    drawing of = {sampler, anchor, turn.phase, st_random_bits(&begin), kin, lists}; /* streams with adjacent seeds would soon overlap */
    lists->count = 0;
    mark(kin, &anchor, 1);
    mark(kin, above, count);
    if (count > 0) write_ancestors(&of);
    if (count_below(sampler, anchor) > 0 && turn.phase != ST_PHASE_ANGLES &&
        (turn.phase == ST_PHASE_KIN || st_draw_below(&of.random, 10) == 0))
        write_descendants(&of);
    clear(kin, above, count);
    clear(kin, &anchor, 1);
}
