/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* box_tree.c - builds a k-d tree by splitting each node at the median of its coordinate with the highest variance. */
#include "nearest/box_tree.h"

#include <math.h>
#include <string.h>

#include "base/min_max.h"
#include "nearest/search_state.h"

enum {
    FRAME_SAMPLE = 128,   /* rows that choose the coordinates */
    SPLIT_SAMPLE = 32,    /* rows that choose a node's split */
    MIN_BOX_COLS = 16,    /* boxes of so few columns cost little */
    LEAVES_PER_ITEM = 128 /* of a thread's work */
};

/* Returns the median of the finite values, or 0 if there are none. */
static double median_of(const st_nearest_search *search, const double values[FRAME_SAMPLE]) {
    st_wide entries[FRAME_SAMPLE];
    size_t count = 0;
    for (size_t i = 0; i < FRAME_SAMPLE; i++)
        if (isfinite(values[i])) entries[count++] = (st_wide){st_key_of_value(search, values[i]), i};
    if (count == 0) return 0;
    st_wide_select(entries, count, (count + 1) / 2);
    return values[entries[(count - 1) / 2].index];
}

static void sample_column(const st_part *part, size_t col, double values[FRAME_SAMPLE]) {
    const size_t rows = (size_t)(part->end - part->first);
    for (size_t i = 0; i < FRAME_SAMPLE; i++)
        values[i] = st_part_element(part, part->first + (int64_t)st_sample_at(i, FRAME_SAMPLE, rows), col);
}

void st_tree_choose_frame(st_box_tree *tree, const st_searcher *searcher) {
    const st_nearest_search *search = searcher->part->search;
    double values[FRAME_SAMPLE], radii[FRAME_SAMPLE], medians[ST_TREE_MAX_COLS], spreads[ST_TREE_MAX_COLS] = {0}, total = 0;
    st_wide order[ST_TREE_MAX_COLS];
    for (size_t i = 0; i < FRAME_SAMPLE; i++) radii[i] = (double)NAN;
    for (size_t col = 0; col < search->cols; col++) {
        sample_column(searcher->part, col, values);
        medians[col] = median_of(search, values);
        for (size_t i = 0; i < FRAME_SAMPLE; i++) {
            const double deviation = fabs(values[i] - medians[col]);
            if (deviation == 0 || !isfinite(deviation)) continue;
            spreads[col] += deviation * deviation;
            if (!(radii[i] > deviation)) radii[i] = deviation;
        }
        total += spreads[col];
        order[col] = (st_wide){st_key_of_value(search, -spreads[col]), col};
    }
    st_wide_sort(order, search->cols);
    /* A typical row gets coordinates near 1. Within these scales, no distance that floats resolve overflows or underflows as a double. */
    int exponent;
    (void)frexp(median_of(search, radii), &exponent);
    tree->scale = fmin(fmax(ldexp(1, -exponent), 0x1p-400), 0x1p400);
    tree->cols = search->cols;
    double covered = 0;
    for (size_t i = 0; i < tree->cols; i++) {
        const size_t col = (size_t)order[i].index;
        tree->columns[i] = (uint8_t)col;
        tree->center[i] = st_has_wide_vectors(search) ? medians[col] : 0; /* floats stay exact without a center */
        if (i < MIN_BOX_COLS || covered < 0.9 * total) tree->box_cols = i + 1;
        covered += spreads[col];
    }
}

int st_tree_coordinates(const st_box_tree *tree, const double *vector, double max, size_t stride, float *to) {
    for (size_t i = 0; i < tree->cols; i++) {
        const double coordinate = (vector[tree->columns[i]] - tree->center[i]) * tree->scale;
        if (!(fabs(coordinate) < max)) return 0;
        to[i * stride] = (float)coordinate;
    }
    return 1;
}

typedef struct builder {
    st_box_tree *tree;
    st_searcher *searchers;
    unsigned depth; /* of the nodes that threads are splitting */
    int is_last;    /* they also split all nodes below these */
} builder;

/* Until the leaves are known, the panels' memory holds the coordinates row by row, and an entry's low half is a position there. */
static float *staged_row(const st_box_tree *tree, st_narrow entry) { return tree->panels + (uint32_t)entry * tree->box_cols; }

/* Gives each row a key that sorts outliers last, and equal rows next to each other. */
static void stage_rows(void *argument, int64_t item, int32_t worker) {
    const builder *build = argument;
    const st_box_tree *tree = build->tree;
    const st_searcher *searcher = &build->searchers[worker];
    const size_t rows = (size_t)LEAVES_PER_ITEM * ST_LEAF, first = (size_t)item * rows;
    float point[ST_TREE_MAX_COLS] = {0};
    for (size_t i = first; i < st_min(first + rows, tree->given); i++) {
        const double *row = st_wide_row_at(searcher, tree->numbers[i], searcher->wide);
        const st_narrow is_outlier = !st_tree_coordinates(tree, row, ST_TREE_MAX_ROW, 1, point);
        uint64_t hash = 0, bits[ST_TREE_MAX_COLS];
        memcpy(bits, row, tree->cols * sizeof *row);
        for (size_t col = 0; col < tree->cols; col++) hash = (hash ^ hash >> 32 ^ bits[col]) * 0x9e3779b97f4a7c15U;
        memcpy(staged_row(tree, i), point, tree->box_cols * sizeof *point);
        tree->entries[i] = is_outlier << 63 | hash >> 33 << 32 | i;
    }
}

/* Drops each row that has enough equal rows before it: it is in no result, yet would tie with them in every shortlist. Counts the rest. */
static void drop_copies(st_box_tree *tree, const st_part *part) {
    st_narrow previous = 0;
    size_t kept = 0, copies = 0;
    tree->outliers = 0;
    for (size_t i = 0; i < tree->given; i++) {
        const st_narrow entry = tree->entries[i];
        const int is_copy =
            (entry ^ previous) >> 32 == 0 && st_are_equal_rows(part, tree->numbers[(uint32_t)previous], tree->numbers[(uint32_t)entry]);
        copies = is_copy ? copies + 1 : 1;
        previous = entry;
        if (copies > part->search->enough_copies) continue;
        tree->entries[kept++] = entry;
        tree->outliers += (size_t)(entry >> 63);
    }
    tree->rows = kept - tree->outliers;
}

static uint32_t widest_coordinate(const st_box_tree *tree, const st_narrow *entries, size_t count) {
    float sums[ST_TREE_MAX_COLS] = {0}, squares[ST_TREE_MAX_COLS] = {0};
    const float *origin = staged_row(tree, entries[0]);
    for (size_t i = 0; i < SPLIT_SAMPLE; i++) {
        const float *point = staged_row(tree, entries[st_sample_at(i, SPLIT_SAMPLE, count)]);
        for (size_t col = 0; col < tree->box_cols; col++) {
            const float difference = point[col] - origin[col];
            sums[col] += difference;
            squares[col] += difference * difference;
        }
    }
    uint32_t widest = 0;
    for (uint32_t col = 0; col < tree->box_cols; col++) {
        squares[col] -= sums[col] * sums[col] / SPLIT_SAMPLE;
        if (squares[col] > squares[widest]) widest = col;
    }
    return widest;
}

static void split(const builder *build, const st_nearest_search *search, st_tree_node node) {
    if (node.end - node.first < 2) return;
    const st_box_tree *tree = build->tree;
    const size_t first = (size_t)node.first * ST_LEAF, left = (size_t)st_middle_leaf(node) * ST_LEAF - first;
    const size_t count = st_min((size_t)node.end * ST_LEAF, tree->rows) - first;
    st_narrow *entries = tree->entries + first;
    const uint32_t col = widest_coordinate(tree, entries, count);
    for (size_t i = 0; i < count; i++) entries[i] = st_filter_entry(staged_row(tree, entries[i])[col], (uint32_t)entries[i]);
    search->select(entries, count, left);
    if (st_is_stopped()) return;
    tree->splits[st_middle_leaf(node)] = st_filter_entry(staged_row(tree, entries[left - 1])[col], col);
    for (uint32_t side = 0; build->is_last && side < 2; side++) split(build, search, st_child_of(node, side));
}

/* The bits of an item are the path to its node. */
static void split_item(void *argument, int64_t item, int32_t worker) {
    const builder *build = argument;
    st_tree_node node = build->tree->root;
    for (unsigned bit = build->depth; bit > 0; bit--) node = st_child_of(node, (uint32_t)item >> (bit - 1) & 1);
    split(build, build->searchers[worker].part->search, node);
}

static void extend_box(size_t cols, const float *minima, const float *maxima, float *restrict box) {
    for (size_t col = 0; col < cols; col++) {
        box[col] = box[col] < minima[col] ? box[col] : minima[col];
        box[cols + col] = box[cols + col] > maxima[col] ? box[cols + col] : maxima[col];
    }
}

static void pack_leaf(void *argument, int64_t item, int32_t worker) {
    const builder *build = argument;
    const st_box_tree *tree = build->tree;
    const st_searcher *searcher = &build->searchers[worker];
    const uint32_t leaf = (uint32_t)item;
    const size_t first = (size_t)leaf * ST_LEAF, count = st_min(tree->rows - first, ST_LEAF);
    const int64_t stride = searcher->part->search->request.row_stride * searcher->part->search->element_size;
    float *panel = tree->panels + first * tree->cols, *box = st_box_of(tree, (st_tree_node){leaf, leaf + 1});
    float point[ST_TREE_MAX_COLS] = {0};
    for (size_t i = 0; i < count; i++) __builtin_prefetch(st_part_row(searcher->part, tree->numbers[first + i], stride));
    for (size_t col = 0; col < 2 * tree->box_cols; col++) box[col] = col < tree->box_cols ? INFINITY : -INFINITY;
    for (size_t i = 0; i < ST_LEAF; i++) {
        const double *row = i < count ? st_wide_row_at(searcher, tree->numbers[first + i], searcher->wide) : NULL;
        const int has_row = row != NULL && st_tree_coordinates(tree, row, ST_TREE_MAX_ROW, 1, point);
        if (has_row) extend_box(tree->box_cols, point, point, box);
        for (size_t col = 0; col < tree->cols; col++) panel[col * ST_LEAF + i] = has_row ? point[col] : NAN;
    }
}

static const float *join_boxes(const st_box_tree *tree, st_tree_node node) {
    float *box = st_box_of(tree, node);
    if (st_is_leaf(node)) return box;
    const float *left = join_boxes(tree, st_child_of(node, 0)), *right = join_boxes(tree, st_child_of(node, 1));
    memcpy(box, left, 2 * tree->box_cols * sizeof *box);
    extend_box(tree->box_cols, right, right + tree->box_cols, box);
    return box;
}

int st_tree_build(st_box_tree *tree, st_searcher *searchers, size_t count) {
    const st_nearest_search *search = searchers->part->search;
    builder build = {.tree = tree, .searchers = searchers};
    tree->given = count;
    if (!st_run_items(search, (int64_t)(count / ST_LEAF / LEAVES_PER_ITEM + 1), stage_rows, &build)) return 0;
    search->sort(tree->entries, count);
    if (st_is_stopped()) return 0;
    drop_copies(tree, searchers->part);
    tree->root = (st_tree_node){0, (uint32_t)st_max((tree->rows + ST_LEAF - 1) / ST_LEAF, 1)};
    for (; !build.is_last; build.depth++) {
        build.is_last = tree->root.end >> build.depth <= LEAVES_PER_ITEM;
        if (!st_run_items(search, (int64_t)1 << build.depth, split_item, &build)) return 0;
    }
    for (size_t i = 0; i < tree->rows + tree->outliers; i++) tree->entries[i] = tree->numbers[(uint32_t)tree->entries[i]];
    for (size_t i = 0; i < tree->rows + tree->outliers; i++) tree->numbers[i] = (uint32_t)tree->entries[i];
    if (!st_run_items(search, tree->root.end, pack_leaf, &build)) return 0;
    (void)join_boxes(tree, tree->root);
    return 1;
}
