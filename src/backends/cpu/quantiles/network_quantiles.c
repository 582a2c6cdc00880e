/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * network_quantiles.c - quantiles of short rows by a sorting network, one row per SIMD lane.
 *
 * A plane is one column of many rows, such as one frame of an image stack. A vector from each plane holds as many rows as it has lanes, and
 * a fixed sequence of min and max instructions sorts all of them at once:
 *
 *     plane 0    5 1 8 2                 2 1 3 2
 *     plane 1    2 9 3 NaN    sort ->    5 4 7 6    <- the medians of the first three rows
 *     plane 2    7 4 7 6                 7 9 8 NaN
 *
 * Blocks of 8 columns are sorted in registers. Batcher's odd-even merge sort then runs on whole blocks, with a merge of two blocks in place
 * of each comparator (Knuth, TAOCP 5.3.4, exercise 38). This serves every row length with one small kernel. If all rows need the same few
 * ranks, the last merge is skipped, and the ranks are read from the two sorted halves.
 *
 * NaNs are counted and sort last, so the fourth row above reads the ranks for two numbers. Zeros of either sign tie and keep their column
 * order, which a network does not preserve. If a batch contains -0, each selected zero is therefore looked up in its row.
 */
#include "cpu/quantiles/network_quantiles.h"

#include <math.h>

#include "base/invariant.h"
#include "base/min_max.h"
#include "cpu/quantiles/quantile_kernels.h"
#include "cpu/strided_copy.h"
#include "rank/element_number.h"
#include "rank/formula_steps.h"
#include "rank/order.h"

enum {
    BATCH_BYTES = 12 << 10,                     /* the target size of a batch's tiles, which should fit the L1 cache */
    MIN_PLANE_BYTES = 8 * ST_NETWORK_MIN_BATCH, /* a batch reads at least this much of each plane, to use whole bursts of memory */
    MAX_PLANE_BYTES = 1024                      /* and at most this much */
};

enum { CACHE_LINE = 64 }; /* bytes; also the alignment of every buffer */

/* Up to this many quantiles are read from two sorted halves. */
enum { MAX_FROM_HALVES = 2 };

/* Bytes of a row that one step of the transposition reads. */
enum { PIECE = 16 };

/* Stands for an interpolation weight if the rows do not all have the same one. */
static const double WEIGHTS_DIFFER = -1;

struct st_network {
    st_network_spec spec;
    const st_quantile_kernels *all_kernels;
    const st_network_kernels *kernels;
    st_network_batch batch;
    size_t size, result_size, lanes, batch_rows;
    int keeps_dtype;
    st_block_pair *pairs;
    size_t pair_count, half_pair_count, split; /* the first half_pair_count pairs sort the columns on either side of split */
    st_lane_point *points;                     /* for each quantile, one per NaN count; each is computed when a batch needs it */
    size_t points_per_quantile, points_known;
    uint8_t *has_points;    /* for each NaN count */
    double *shared_weights; /* for each quantile, the one nonzero weight of its points (0.5 for a median), or 0, or WEIGHTS_DIFFER */
    const void **planes, **staged_planes;
    char *staged; /* planes copied from input that the kernels cannot read in place */
    size_t staged_stride;
    char *below, *above, *results;
    double *weights;
};

/* ---- The comparators ---- */

/*
 * Appends the odd-even merge of blocks [first, middle) and [middle, end). Both runs are padded to a power of two, the first at its front
 * with -inf and the second at its back with +inf. Padding never moves, so comparators that touch it are left out.
 */
static size_t add_merge(st_block_pair *pairs, size_t count, int first, int middle, int end) {
    int half = 1;
    while (half < middle - first || half < end - middle) half *= 2;

    for (int distance = half; distance > 0; distance /= 2)
        for (int low = first; low + distance < end; low++)
            if (distance == half || ((low - middle + half) & distance) != 0)
                pairs[count++] = (st_block_pair){(uint8_t)low, (uint8_t)(low + distance)};
    return count;
}

static int middle_of(int first, int end) { return (first + end) / 2; }

/* Appends the comparators of a merge sort of blocks [first, end) to the `count` pairs, and returns the new count. */
static size_t add_sort(st_block_pair *pairs, size_t count, int first, int end) {
    if (end - first < 2) return count;
    const int middle = middle_of(first, end);
    return add_merge(pairs, add_sort(pairs, add_sort(pairs, count, first, middle), middle, end), first, middle, end);
}

static size_t max_pairs(size_t blocks) {
    enum { MAX_LAYERS = 36 }; /* of a network for 256 blocks. Each layer uses a block at most once, so it has at most blocks / 2 pairs */
    return MAX_LAYERS / 2 * blocks;
}

/* ---- Scratch memory ---- */

static void *reserve(char *scratch, size_t *used, size_t bytes) {
    const size_t at = *used;
    *used += st_round_up(bytes, CACHE_LINE);
    return scratch == NULL ? NULL : scratch + at;
}

/* Sets the sizes and buffers, and returns the bytes needed. scratch may be NULL. */
static size_t lay_out(st_network *network, const st_network_spec *spec, char *scratch) {
    const size_t size = (size_t)st_dtype_size(spec->dtype);
    const size_t cols = spec->cols;
    const size_t height = cols <= ST_NETWORK_BLOCK / 2 ? ST_NETWORK_BLOCK / 2 : st_round_up(cols, ST_NETWORK_BLOCK);

    /* Choose the bytes of each plane in a batch: few enough for the cache, and no more than the job has rows for. */
    size_t plane_bytes = MAX_PLANE_BYTES;
    size_t used = st_round_up(sizeof *network, CACHE_LINE);
    while (plane_bytes > MIN_PLANE_BYTES && plane_bytes * height > BATCH_BYTES) plane_bytes /= 2;
    plane_bytes = st_min(plane_bytes, st_round_up(st_min(spec->max_rows, plane_bytes) * size, ST_MAX_VECTOR_BYTES));

    network->size = size;
    network->batch_rows = plane_bytes >> st_size_class(size);
    network->staged_stride = plane_bytes | CACHE_LINE; /* an odd number of cache lines, so that planes use different cache sets */
    /* If NaNs are omitted, a quantile's ranks depend on the row's NaN count, which is 0 to cols. */
    network->points_per_quantile = st_is_float(spec->dtype) && spec->min_count < cols && spec->ranks == NULL ? cols + 1 : 1;
    network->batch.height = height;

    network->batch.tiles = reserve(scratch, &used, height * plane_bytes);
    network->batch.nans = reserve(scratch, &used, plane_bytes);
    network->staged = reserve(scratch, &used, (cols > PIECE / size ? cols : PIECE / size) * network->staged_stride);
    network->below = reserve(scratch, &used, plane_bytes);
    network->above = reserve(scratch, &used, plane_bytes);
    network->results = reserve(scratch, &used, network->batch_rows * sizeof(double));
    network->weights = reserve(scratch, &used, network->batch_rows * sizeof(double));
    network->planes = reserve(scratch, &used, cols * sizeof(void *));
    network->staged_planes = reserve(scratch, &used, cols * sizeof(void *));
    network->pairs = reserve(scratch, &used, max_pairs(height / ST_NETWORK_BLOCK) * sizeof(st_block_pair));
    network->points = reserve(scratch, &used, spec->count * network->points_per_quantile * sizeof(st_lane_point));
    network->has_points = reserve(scratch, &used, network->points_per_quantile);
    network->shared_weights = reserve(scratch, &used, spec->count * sizeof(double));
    return used;
}

size_t st_network_bytes(const st_network_spec *spec) {
    st_network network;
    return lay_out(&network, spec, NULL);
}

/* Computes each quantile's point for rows with `nans` NaNs. A row with only NaNs gives NaN, whatever its point is. */
static void add_points(st_network *network, size_t nans) {
    const st_network_spec *spec = &network->spec;
    ST_INVARIANT(nans < network->points_per_quantile && !network->has_points[nans]);

    for (size_t i = 0; i < spec->count; i++) {
        int64_t below = 0;
        int64_t above = 0;
        double weight = 0;
        if (spec->ranks != NULL) /* NaN sorts last, so it does not shift the ranks */
            below = above = (int64_t)st_min((size_t)spec->ranks[i], spec->cols - 1);
        else if (nans < spec->cols)
            st_formula_place(spec->formula, spec->method, spec->q[i], (int64_t)(spec->cols - nans), &below, &above, &weight);
        ST_INVARIANT(nans >= spec->cols || (below <= above && above < (int64_t)(spec->cols - nans)));
        network->points[i * network->points_per_quantile + nans] = (st_lane_point){(uint32_t)below, (uint32_t)above, weight};

        /* Track whether one weight serves all NaN counts. The built-in formula ignores weights of 0, but a custom one gets those too. */
        double *shared = &network->shared_weights[i];
        if (spec->formula != NULL)
            *shared = nans == 0 ? weight : nans == spec->cols || *shared == weight ? *shared : WEIGHTS_DIFFER;
        else if (nans == 0 || weight != 0)
            *shared = nans == 0 || *shared == 0 || *shared == weight ? weight : WEIGHTS_DIFFER;
    }

    network->has_points[nans] = 1;
    network->points_known++;
}

static void describe_elements(st_network_batch *batch, st_dtype dtype) {
    const int is_unsigned = dtype == ST_U8 || dtype == ST_U16 || dtype == ST_U32 || dtype == ST_U64;
    batch->flip = is_unsigned ? (uint64_t)1 << (8 * st_dtype_size(dtype) - 1) : 0;
    batch->infinity = st_is_float(dtype) ? st_order_of(dtype, 0, 0).infinity : 0;
    batch->nan = batch->infinity | batch->infinity >> 1; /* the default NaN also has the top bit of the significand */
}

st_network *st_network_init(const st_network_spec *spec, void *scratch) {
    ST_INVARIANT(spec->min_count >= 1 && spec->min_count <= spec->cols && spec->cols <= ST_NETWORK_MAX_COLS);
    ST_INVARIANT((uintptr_t)scratch % CACHE_LINE == 0);

    st_network *network = scratch;
    lay_out(network, spec, scratch);
    network->spec = *spec;
    network->all_kernels = st_quantile_kernels_for(spec->isa);
    network->kernels =
        spec->dtype == ST_F64 ? &network->all_kernels->network_f64 : &network->all_kernels->network[st_size_class(network->size)];
    network->lanes = network->all_kernels->vector_bytes >> st_size_class(network->size);

    const st_dtype result = st_formula_dtype(spec->formula, spec->dtype, spec->method);
    network->keeps_dtype = result == spec->dtype;
    network->result_size = (size_t)st_dtype_size(result);

    network->batch.cols = spec->cols;
    network->batch.max_nans = spec->cols - spec->min_count;
    describe_elements(&network->batch, spec->dtype);
    for (size_t col = 0; col < spec->cols; col++) network->staged_planes[col] = network->staged + col * network->staged_stride;

    /* List the comparators: first those that sort each half of the blocks, and then those that merge the halves. */
    const int blocks = (int)(network->batch.height / ST_NETWORK_BLOCK);
    const int middle = middle_of(0, blocks);
    network->split = (size_t)middle * ST_NETWORK_BLOCK;
    network->half_pair_count = add_sort(network->pairs, add_sort(network->pairs, 0, 0, middle), middle, blocks);
    network->pair_count = blocks < 2 ? 0 : add_merge(network->pairs, network->half_pair_count, 0, middle, blocks);
    ST_INVARIANT(network->pair_count <= max_pairs((size_t)blocks));

    /* The points for rows with NaN are computed when a batch needs them. */
    network->points_known = 0;
    memset(network->has_points, 0, network->points_per_quantile);
    add_points(network, 0);
    return network;
}

/* ---- One batch ---- */

/*
 * Turns network->below and network->above into one quantile of each row. `weight` is that of all rows that interpolate, or 0 if none does,
 * or WEIGHTS_DIFFER if they are in network->weights. Without has_above, the upper neighbors are the lower ones.
 */
static void write_quantile(const st_network *network, double weight, int has_above, size_t rows, char *to, ptrdiff_t row_stride) {
    const st_dtype dtype = network->spec.dtype;
    char *results = row_stride == 1 ? to : network->results;
    const st_quantile_formula *formula = network->spec.formula;

    if (formula != NULL) {
        const int differ = weight == WEIGHTS_DIFFER;
        formula->combine(formula->user, network->below, has_above ? network->above : network->below, differ ? network->weights : &weight,
                         (size_t)differ, rows, results);
    } else if (weight == 0 && network->keeps_dtype) {
        results = network->below; /* there is nothing to interpolate or convert */
    } else if (!network->all_kernels->interpolate_evenly(dtype, network->below, network->above, weight, rows, results)) {
        /* The kernel for a single weight declined, so use the one that takes a weight for each row. */
        for (size_t row = 0; row < (weight > 0 ? rows : 0); row++) network->weights[row] = weight;
        network->all_kernels->interpolate(dtype, network->below, network->above, weight == 0 ? NULL : network->weights, rows, results);
    }

    if (results != to) st_copy_strided(network->result_size, results, 1, rows, to, row_stride);
}

/*
 * Adds the points for the NaN counts in the batch. take_points may also read one for each lane, whatever the rows have. If the rows
 * outnumber the points, computing all of them is cheaper than looking at the counts of every batch.
 */
static void add_needed_points(st_network *network) {
    const size_t all = network->points_per_quantile;
    size_t always = network->batch.max_nans <= network->lanes ? network->batch.max_nans + 1 : 0;
    if (network->spec.max_rows / all > network->spec.count) always = all;
    for (size_t nans = 1; nans < always; nans++)
        if (!network->has_points[nans]) add_points(network, nans);

    for (size_t row = 0; row < network->batch.vectors * network->lanes; row++) {
        const size_t nans = (size_t)st_element_bits(network->batch.nans + row * network->size, 8 * (uint32_t)network->size);
        if (!network->has_points[nans]) add_points(network, nans);
    }
}

static unsigned load_batch(st_network *network, const void *const *planes, size_t offset, size_t rows) {
    ST_INVARIANT(rows <= network->batch_rows);

    st_network_batch *batch = &network->batch;
    batch->planes = planes;
    batch->offset = offset;
    batch->vectors = (rows + network->lanes - 1) >> __builtin_ctz((unsigned)network->lanes);
    return network->kernels->load(batch);
}

const st_network_batch *st_network_sort_planes(st_network *network, const void *const *planes, size_t rows) {
    load_batch(network, planes, 0, rows);
    network->kernels->merge(&network->batch, network->pairs, network->pair_count);
    return &network->batch;
}

/* Computes rows [first, first + rows) of the output. The planes must be readable up to a whole number of vectors. */
static int run_batch(st_network *network, const void *const *planes, size_t offset, size_t first, size_t rows,
                     const st_network_output *output) {
    const st_network_batch *batch = &network->batch;
    const unsigned flags = load_batch(network, planes, offset, rows);
    const int has_nan = (flags & ST_BATCH_HAS_NAN) != 0;
    const int by_row = has_nan && network->points_per_quantile > 1; /* each row's ranks depend on its NaN count */

    /* Sort. The last merge is skipped if all rows need the same few ranks. */
    const size_t split = by_row || network->spec.count > MAX_FROM_HALVES ? 0 : network->split;
    network->kernels->merge(batch, network->pairs, split == 0 ? network->pair_count : network->half_pair_count);
    if (by_row && network->points_known < network->points_per_quantile) add_needed_points(network);

    for (size_t i = 0; i < network->spec.count; i++) {
        const st_lane_point *points = network->points + i * network->points_per_quantile;
        const double weight = by_row ? network->shared_weights[i] : points->weight;
        const int has_above = by_row ? weight != 0 || network->spec.formula != NULL : points->above != points->below;

        /* Read the elements on either side of the quantile. */
        if (by_row) {
            network->kernels->take_points(batch, points, network->below, network->above,
                                          weight == WEIGHTS_DIFFER ? network->weights : NULL);
        } else {
            network->kernels->take_rank(batch, split, points->below, network->below);
            if (has_above) network->kernels->take_rank(batch, split, points->above, network->above);
        }

        /* Keys do not keep the sign of a zero. */
        if ((flags & ST_BATCH_HAS_NEGATIVE_ZERO) != 0) {
            network->kernels->restore_zeros(batch, points, by_row, 0, network->below);
            if (has_above) network->kernels->restore_zeros(batch, points, by_row, 1, network->above);
        }

        const ptrdiff_t at = (ptrdiff_t)first * output->row_stride + (ptrdiff_t)i * output->stride;
        write_quantile(network, weight, has_above, rows, (char *)output->values + at * (ptrdiff_t)network->result_size, output->row_stride);
    }
    return has_nan;
}

/* ---- Input layouts ---- */

/* Zeroes the staged vector that `rows` rows fill only in part. */
static void clear_last_vector(const st_network *network, size_t rows) {
    if ((rows & (network->lanes - 1)) == 0) return;

    char *last = network->staged + (rows * network->size & ~(size_t)(ST_MAX_VECTOR_BYTES - 1));
    for (size_t col = 0; col < network->spec.cols; col++) memset(last + col * network->staged_stride, 0, ST_MAX_VECTOR_BYTES);
}

int st_network_run_planes(st_network *network, const void *const *planes, size_t first, size_t rows, const st_network_output *output) {
    const size_t size = network->size;
    const size_t rest = rows & (network->lanes - 1);
    const size_t whole = rows - rest;

    /* Rows that fill whole vectors are read in place. */
    int has_nan = 0;
    for (size_t row = 0; row < whole; row += network->batch_rows)
        has_nan |= run_batch(network, planes, (first + row) * size, row, st_min(network->batch_rows, whole - row), output);
    if (rest == 0) return has_nan;

    /* The remaining rows are copied, because a vector load would read past the end of the planes. */
    clear_last_vector(network, rest);
    for (size_t col = 0; col < network->spec.cols; col++)
        memcpy(network->staged + col * network->staged_stride, (const char *)planes[col] + (first + whole) * size, rest * size);
    return has_nan | run_batch(network, network->staged_planes, 0, whole, rest, output);
}

/* Transposes `cols` contiguous columns of rows [first, end). */
static void stage_rows(const st_network *network, const char *input, ptrdiff_t row_stride, size_t first, size_t end, size_t cols) {
    if (first == end) return;

    const size_t size_class = (size_t)st_size_class(network->size);
    const size_t offset = first * network->size;
    network->all_kernels->transpose[size_class](input + (ptrdiff_t)offset * row_stride, row_stride, end - first, cols,
                                                network->staged + offset, (ptrdiff_t)(network->staged_stride >> size_class));
}

/* Copies `rows` rows to the staged planes. `following` more rows come after them in the input. */
static void stage(const st_network *network, const char *input, ptrdiff_t row_stride, ptrdiff_t col_stride, size_t rows, size_t following) {
    const size_t size = network->size;
    const size_t cols = network->spec.cols;
    const size_t side = PIECE >> st_size_class(size);
    clear_last_vector(network, rows);

    if (col_stride == 1) {
        /* A row shorter than a piece is read together with the start of the next rows, if they follow without a gap. */
        const int reads_ahead = cols < side && row_stride > 0 && (size_t)row_stride <= cols;
        const int fills_vector = rows + following >= side + network->lanes; /* without the last `side` rows of the input */
        const size_t wide_rows = reads_ahead && fills_vector ? st_min(rows, rows + following - side) : 0;
        stage_rows(network, input, row_stride, 0, wide_rows, side);
        stage_rows(network, input, row_stride, wide_rows, rows, cols);
        return;
    }

    for (size_t col = 0; col < cols; col++)
        st_copy_strided(size, input + (ptrdiff_t)col * col_stride * (ptrdiff_t)size, row_stride, rows,
                        network->staged + col * network->staged_stride, 1);
}

int st_network_run_matrix(st_network *network, const void *input, ptrdiff_t row_stride, ptrdiff_t col_stride, size_t rows,
                          const st_network_output *output) {
    const ptrdiff_t size = (ptrdiff_t)network->size;

    /* If rows are adjacent in memory, each column is already a plane. */
    if (row_stride == 1) {
        for (size_t col = 0; col < network->spec.cols; col++)
            network->planes[col] = (const char *)input + (ptrdiff_t)col * col_stride * size;
        return st_network_run_planes(network, network->planes, 0, rows, output);
    }

    int has_nan = 0;
    for (size_t row = 0; row < rows; row += network->batch_rows) {
        const size_t count = st_min(network->batch_rows, rows - row);
        stage(network, (const char *)input + (ptrdiff_t)row * row_stride * size, row_stride, col_stride, count, rows - row - count);
        has_nan |= run_batch(network, network->staged_planes, 0, row, count, output);
    }
    return has_nan;
}
