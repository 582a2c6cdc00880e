/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * box_tree.h - a k-d tree over a block of database rows, with a bounding box for each node. tree_search.c explains its use.
 *
 * A node is a range of leaves, and its children are the two halves of that range. Nodes are numbered from left to right, so the leaves
 * 0, 1, 2 and 3 have the numbers 0, 2, 4 and 6, their parents 1 and 5, and the root 3.
 */
#ifndef ST_NEAREST_BOX_TREE_H
#define ST_NEAREST_BOX_TREE_H

#include "nearest/filter_kernels.h"

/* The rows of a leaf, which are also the queries of a packet; and the most columns that a tree can have. */
enum { ST_LEAF = 32, ST_TREE_MAX_COLS = 128 };

/* The magnitudes that scaled coordinates must stay below, so that no float sum overflows. Other rows are outliers, and are in no leaf. */
#define ST_TREE_MAX_ROW 1e17
#define ST_TREE_MAX_QUERY 1e16
/* An outlier's scaled squared distance from such a query is above this, or is NaN. */
#define ST_TREE_OUTLIER_DISTANCE 1e33F

typedef struct st_tree_node {
    uint32_t first, end;
} st_tree_node;

static inline int st_is_leaf(st_tree_node node) { return node.end - node.first == 1; }
static inline uint32_t st_middle_leaf(st_tree_node node) { return (node.first + node.end) / 2; }

/* side is 0 for the left child and 1 for the right, which is too unpredictable for a branch. */
static inline st_tree_node st_child_of(st_tree_node node, uint32_t side) {
    const uint32_t middle = st_middle_leaf(node);
    return (st_tree_node){node.first + side * (middle - node.first), middle + side * (node.end - middle)};
}

typedef struct st_box_tree {
    /* Coordinate i of a vector x is (x[columns[i]] - center[i]) * scale. The columns are in the order of falling variance. */
    size_t cols, box_cols; /* boxes and splits use the first box_cols coordinates */
    uint8_t columns[ST_TREE_MAX_COLS];
    double center[ST_TREE_MAX_COLS], scale;
    size_t given, rows, outliers; /* the rows of the block; those in leaves; and those that have no coordinates */
    st_tree_node root;
    uint32_t *numbers;  /* the rows' numbers in their part, leaf by leaf, and then those of the outliers */
    float *panels;      /* for each leaf and coordinate, ST_LEAF values; NaN pads the last leaf */
    float *boxes;       /* for each node, box_cols minima and then as many maxima */
    st_narrow *splits;  /* by st_middle_leaf, the st_filter_entry of a median and its coordinate; they only order the queries */
    st_narrow *entries; /* workspace of the build, one for each row */
} st_box_tree;

static inline float *st_box_of(const st_box_tree *tree, st_tree_node node) {
    const size_t number = st_is_leaf(node) ? 2 * (size_t)node.first : 2 * (size_t)st_middle_leaf(node) - 1;
    return tree->boxes + number * 2 * tree->box_cols;
}

/* The work of a step of the leaf kernel, of each of its columns, and of a candidate, in the nanoseconds of tree_search.c. */
enum { ST_LEAF_NS = 20, ST_LEAF_COLUMN_NS = 5, ST_CANDIDATE_NS = 10 };

/* Up to ST_LEAF queries that traverse a tree together. */
struct st_packet {
    _Alignas(64) float queries[ST_TREE_MAX_COLS][ST_LEAF];
    float limits[ST_LEAF];   /* those of the shortlists */
    uint32_t homes[ST_LEAF]; /* the leaf that each query has already met */
    const st_box_tree *tree;
    st_shortlist *lists;
    void (*tighten)(st_packet *packet, size_t query); /* makes room in a shortlist, and updates its limit here */
    struct st_searcher *searcher;
    double node_cost;
    uint64_t visits;       /* of a leaf by a query */
    double work, max_work; /* the sum of the costs so far; the traversal gives up above max_work */
};

/* Element i of a stratified sample of `count` from `total`. Its irregular steps cannot fall in with the period of a grid. */
static inline size_t st_sample_at(size_t i, size_t count, size_t total) {
    const uint64_t fraction = (uint32_t)((i + count) * 0x9e3779b1U);
    return (size_t)(((uint64_t)i * total + (fraction * total >> 32)) / count);
}

/* Chooses the coordinates from a sample of the searcher's part. */
void st_tree_choose_frame(st_box_tree *tree, const struct st_searcher *searcher);

/* Writes a vector's coordinates, `stride` floats apart. Returns whether all their magnitudes are below `max`, which NaN is not. */
int st_tree_coordinates(const st_box_tree *tree, const double *vector, double max, size_t stride, float *to);

/* Builds the tree of the `count` ascending rows in tree->numbers, with one searcher for each thread. Returns 0 if the call was stopped. */
int st_tree_build(st_box_tree *tree, struct st_searcher *searchers, size_t count);

#endif
