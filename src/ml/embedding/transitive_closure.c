/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* transitive_closure.c - cycle detection and the transitive closure of parent links. */
#include <string.h>

#include "base/fail.h"
#include "embedding/hierarchy.h"

/* The state of a breadth-first search from one node through its ancestors. */
typedef struct walk {
    const int64_t *start, *above;
    int64_t *seen;     /* seen[i] is nonzero once node i was visited; `climb` stores 1 + its start node, so it needs no reset in between */
    int64_t *queue;    /* the visited nodes, in order */
    int64_t *met_from; /* met_from[i] is the node from which the search reached node i */
} walk;

/*
 * The state of Tarjan's depth-first search for strongly connected components (SIAM Journal on Computing 1, 1972). A node is on a cycle if
 * its component has other nodes, since self-loops were removed.
 */
typedef struct component_search {
    int64_t *position;  /* 1 + the node's index in `open`; 0 before it is visited; once its component is complete, -1 - its root */
    int64_t *lowest;    /* the lowest position that the node is known to reach */
    int64_t *next_link; /* an index in `above` */
    int64_t *path;      /* from the search's root to the current node */
    int64_t *open;      /* the visited nodes whose components are not complete */
    int64_t depth, open_count;
} component_search;

static void enter(const st_hierarchy *of, int64_t node, component_search *search) {
    search->path[search->depth++] = node;
    search->open[search->open_count++] = node;
    search->position[node] = search->lowest[node] = search->open_count;
    search->next_link[node] = of->above_start[node];
}

/* Leaves the current node. Returns the size of the component that this completes, or 0. */
static int64_t leave(component_search *search) {
    const int64_t node = search->path[--search->depth];
    if (search->lowest[node] < search->position[node]) {
        const int64_t child = search->path[search->depth - 1];
        if (search->lowest[node] < search->lowest[child]) search->lowest[child] = search->lowest[node];
        return 0;
    }

    const int64_t size = search->open_count - search->position[node] + 1;
    for (int64_t i = 0; i < size; i++) search->position[search->open[--search->open_count]] = -1 - node;
    return size;
}

/* Sets of->nodes_on_cycles. Returns a node of the first cycle that is found, or -1 if there is no cycle. */
static int64_t count_nodes_on_cycles(st_hierarchy *of, component_search *search) {
    int64_t member = -1;
    for (int64_t root = 0; root < of->nodes; root++) {
        if (search->position[root] == 0) enter(of, root, search);
        while (search->depth > 0) {
            const int64_t node = search->path[search->depth - 1];
            if (search->next_link[node] == of->above_start[node + 1]) {
                const int64_t size = leave(search);
                if (size > 1) of->nodes_on_cycles += size;
                continue;
            }

            const int64_t ancestor = of->above[search->next_link[node]++], position = search->position[ancestor];
            if (position == 0) enter(of, ancestor, search);
            if (position <= 0) continue;

            /* An open ancestor leads back to this node. */
            if (member < 0) member = ancestor;
            if (position < search->lowest[node]) search->lowest[node] = position;
        }
    }
    return member;
}

/*
 * Finds the shortest cycle through `member` by breadth-first search. Stores its length in of->cycle_length, and as many of its nodes as fit
 * in of->cycle.
 */
static void name_cycle(st_hierarchy *of, int64_t member, const walk *way) {
    int64_t begin = 0, end = 0, last = -1;
    way->queue[end++] = member;
    while (last < 0) {
        const int64_t node = way->queue[begin++];
        for (int64_t i = way->start[node]; i < way->start[node + 1] && last < 0; i++) {
            const int64_t ancestor = way->above[i];
            if (ancestor == member) last = node;
            if (ancestor == member || way->seen[ancestor]) continue;
            way->seen[ancestor] = 1;
            way->met_from[ancestor] = node;
            way->queue[end++] = ancestor;
        }
    }
    for (int64_t node = last; node != member; node = way->met_from[node]) of->cycle_length++;
    int64_t place = of->cycle_length++;
    for (int64_t node = last; place >= 0; node = way->met_from[node], place--)
        if (place < (int64_t)(sizeof of->cycle / sizeof *of->cycle)) of->cycle[place] = node;
}

static st_status keep_components(st_hierarchy *of, const component_search *search) {
    of->component = st_blocks_take(&of->blocks, of->nodes, sizeof *of->component);
    if (of->component == NULL) return st_fail(ST_E_MEMORY, "no memory for the cycles among %lld nodes", (long long)of->nodes);
    memcpy(of->component, search->position, (size_t)of->nodes * sizeof *of->component);
    return ST_OK;
}

st_status st_hierarchy_find_cycle(st_hierarchy *of, int has_direct_links) {
    st_blocks own = {.host = of->blocks.host};
    component_search search = {.position = st_blocks_take(&own, of->nodes, sizeof(int64_t)),
                               .lowest = st_blocks_take(&own, of->nodes, sizeof(int64_t)),
                               .next_link = st_blocks_take(&own, of->nodes, sizeof(int64_t)),
                               .path = st_blocks_take(&own, of->nodes, sizeof(int64_t)),
                               .open = st_blocks_take(&own, of->nodes, sizeof(int64_t))};
    st_status status = ST_OK;
    if (own.failed) {
        status = st_fail(ST_E_MEMORY, "no memory to look for cycles among %lld nodes", (long long)of->nodes);
    } else {
        const int64_t member = count_nodes_on_cycles(of, &search);
        if (member >= 0 && has_direct_links) status = keep_components(of, &search);

        /* The second search reuses the memory of the first. */
        const walk way = {of->above_start, of->above, .seen = search.position, .queue = search.open, .met_from = search.path};
        memset(way.seen, 0, (size_t)of->nodes * sizeof *way.seen);
        if (member >= 0) name_cycle(of, member, &way);
    }
    st_blocks_release(&own);
    return status;
}

/*
 * Returns the number of all ancestors of node `from`, and writes them to `above` unless that is NULL. The node's direct links are sorted by
 * decreasing weight, and each is explored completely before the next. So an ancestor that several links lead to gets the weight of the
 * heaviest.
 */
static int64_t climb(const walk *way, int64_t from, const float *importance, int64_t *above, float *importance_above) {
    int64_t count = 0;
    way->seen[from] = from + 1;
    for (int64_t link = way->start[from]; link < way->start[from + 1]; link++) {
        int64_t begin = count;
        if (way->seen[way->above[link]] == from + 1) continue;
        way->seen[way->above[link]] = from + 1;
        way->queue[count++] = way->above[link];
        for (; begin < count; begin++) {
            const int64_t node = way->queue[begin];
            if (above != NULL) above[begin] = node;
            if (above != NULL && importance != NULL) importance_above[begin] = importance[link];
            for (int64_t i = way->start[node]; i < way->start[node + 1]; i++) {
                if (way->seen[way->above[i]] == from + 1) continue;
                way->seen[way->above[i]] = from + 1;
                way->queue[count++] = way->above[i];
            }
        }
    }
    return count;
}

/* A chain of n nodes has n^2 / 2 pairs, so a small file could otherwise take all memory, and days of training. */
enum { MAX_PAIRS = 100000000 };

st_status st_hierarchy_close(st_hierarchy *of, uint64_t most_bytes) {
    st_blocks own = {.host = of->blocks.host};
    const walk way = {of->above_start, of->above, st_blocks_take(&own, of->nodes, sizeof(int64_t)),
                      st_blocks_take(&own, of->nodes, sizeof(int64_t)), NULL};
    const size_t of_pair = sizeof *of->above + (of->importance == NULL ? 0 : sizeof *of->importance);
    int64_t *start = st_blocks_take(&of->blocks, of->nodes + 1, sizeof *start), *above = NULL;
    float *importance = NULL;
    st_status status = ST_OK;
    for (int64_t i = 0; i < of->nodes && !own.failed && !of->blocks.failed && status == ST_OK; i++) {
        start[i + 1] = start[i] + climb(&way, i, NULL, NULL, NULL);
        if (start[i + 1] > MAX_PAIRS || (uint64_t)start[i + 1] > most_bytes / of_pair)
            status = st_fail(ST_E_CAPACITY, "the first %lld of %lld nodes have %lld ancestors: %s; embed a smaller or shallower hierarchy",
                             (long long)i + 1, (long long)of->nodes, (long long)start[i + 1],
                             start[i + 1] > MAX_PAIRS ? "over the limit of 100 million pairs" : "too many to fit in memory");
    }
    if (status == ST_OK && !of->blocks.failed) {
        above = st_blocks_take(&of->blocks, start[of->nodes], sizeof *above);
        if (of->importance != NULL) importance = st_blocks_take(&of->blocks, start[of->nodes], sizeof *importance);
    }
    if (status == ST_OK && (own.failed || of->blocks.failed))
        status = st_fail(ST_E_MEMORY, "no memory for the ancestors of %lld nodes", (long long)of->nodes);
    if (status == ST_OK) {
        memset(way.seen, 0, (size_t)of->nodes * sizeof *way.seen);
        for (int64_t i = 0; i < of->nodes; i++)
            climb(&way, i, of->importance, above + start[i], importance == NULL ? NULL : importance + start[i]);
        st_blocks_drop(&of->blocks, of->above_start);
        st_blocks_drop(&of->blocks, of->above);
        if (of->importance != NULL) st_blocks_drop(&of->blocks, of->importance);
        of->above_start = start;
        of->above = above;
        of->importance = importance;
    }
    st_blocks_release(&own);
    return status;
}
