/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * few_queries.c - searches unpacked rows for a few queries. A block of rows is read from memory once, and meets the queries in tiles of up
 * to ST_FEW_TILE while it is in the first-level cache.
 */
#include <math.h>
#include <string.h>

#include "base/min_max.h"
#include "nearest/row_streams.h"
#include "nearest/shortlists.h"

/* The prefetch distance from the row being compared, in bytes. */
enum { AHEAD_BYTES = 4096 };

/* The rows and databases, in bytes, that are faster to read as several streams. */
enum { MIN_STREAMED_ROW = 256, MAX_STREAMED_ROW = 3072, MIN_STREAMED_PART = 16 << 20 };

/* Integer sums stay below 2^31 for queries and rows within these limits. */
enum { MOST_INTEGER = 255, MOST_INTEGER_COLS = 1 << 14 };

/* Queries of one form that a kernel compares together. */
typedef struct tile {
    st_few few;
    st_query_form form;
    size_t queries[ST_FEW_TILE];
    double least_errors[ST_FEW_TILE]; /* the part of a query's error bound that does not depend on the row */
} tile;

/* ---- planning ---- */

/* The dtype in which the kernel reads the rows in place, or 0 if they must be converted to floats first. */
static st_dtype dtype_in_place(const st_nearest_search *search) {
    const st_dtype dtype = search->request.dtype;
    const int is_narrow = dtype == ST_F16 || dtype == ST_BF16 || dtype == ST_I8 || dtype == ST_U8;
    if (search->request.col_stride != 1) return 0;
    return dtype == ST_F32 || (is_narrow && search->filter->reads_narrow && search->cols >= search->filter->cols) ? dtype : 0;
}

/*
 * Whether l2 queries that float32 cannot represent are rounded to it. Rows of 8 or 16 bits lie far apart compared with that rounding, so
 * the bound stays tight, and they can be read in place. Other rows are centered on such a query.
 */
static int rounds_queries(const st_nearest_search *search) {
    const st_dtype dtype = dtype_in_place(search);
    return search->request.metric == ST_NEAREST_L2 && st_is_wide(search->query_dtype) && dtype != 0 && dtype != ST_F32;
}

size_t st_max_few_queries(const st_nearest_search *search) {
    const int32_t metric = search->request.metric;
    /* Rows are converted once per query, or may have to be. */
    if (metric == ST_NEAREST_L2 && search->is_wide) return 1;
    if (metric == ST_NEAREST_L2 && st_is_wide(search->query_dtype) && !rounds_queries(search)) return 2;
    /* Each pair of a query and a row ends with a horizontal sum, which short rows do not amortize. The thresholds are measured. */
    const size_t steps = search->cols / search->filter->cols;
    size_t tiles = 0;
    if (steps >= 2) tiles = 1;
    if (steps >= 4) tiles = 2;
    if (steps >= 8) tiles = 3;
    /* Packing costs more if the rows are long, or must be widened or normalized. Products of bytes are cheaper without it. */
    const int is_narrow = dtype_in_place(search) != 0 && search->request.dtype != ST_F32;
    if (is_narrow && search->element_size == 1 && steps >= 8) return ST_FEW_QUERIES;
    if (is_narrow || steps >= 16) tiles++;
    if (metric == ST_NEAREST_COSINE) tiles++;
    return st_max(tiles * ST_FEW_TILE, 1);
}

/* ---- queries ---- */

static int has_floats(const double *query, size_t cols) {
    size_t col = 0;
    while (col < cols && (double)(float)query[col] == query[col]) col++;
    return col == cols;
}

static int has_small_integers(const double *query, size_t cols) {
    size_t col = 0;
    while (col < cols && fabs(query[col]) <= (double)MOST_INTEGER && (double)(int)query[col] == query[col]) col++;
    return col == cols;
}

st_query_form st_form_of_query(const st_searcher *searcher) {
    const st_nearest_search *search = searcher->part->search;
    const st_dtype dtype = dtype_in_place(search);
    const int may_center = search->request.metric == ST_NEAREST_L2 && !rounds_queries(search);
    if (may_center && (search->is_wide || !has_floats(searcher->query, search->cols))) return ST_QUERY_ORIGIN;
    const int has_bytes = (dtype == ST_I8 || dtype == ST_U8) && search->cols <= MOST_INTEGER_COLS;
    return has_bytes && has_small_integers(searcher->query, search->cols) ? ST_QUERY_INTEGERS : ST_QUERY_FLOATS;
}

/*
 * A sum has at least one chain per lane. Its terms are rounded up to five times, and joining the chains adds six more. For l2 the error
 * is relative to s. For dot it is relative to |q'| |x'|, and for cosine to 1; both double it, to cover the error of the row's norm.
 * Integer sums are exact until they are converted to floats, so the same bound holds for them.
 */
static double relative_error(const st_nearest_search *search) {
    return 1.01 * st_error_after(2 * (double)search->cols / (double)search->filter->cols + 26);
}

/*
 * Rounding moves q' by d <= u |q'|, and so a distance D by as much. Its s = D^2 / 2 changes by up to d D + d^2 / 2, which for any r < 1 is
 * less than r s + d^2 / r. With the sum's relative error as r, the relative bound triples, and this returns the rest, with the underflow.
 */
double st_rounded_query_error(const st_nearest_search *search, double length) {
    if (!rounds_queries(search)) return 0;
    const double moved = st_error_after(2) * length;
    return moved * moved / relative_error(search) + (double)search->cols * 0x1p-147;
}

static void begin_tile(const st_searcher *searcher, st_query_form form, tile *to) {
    const st_nearest_search *search = searcher->part->search;
    const int32_t metric = search->request.metric;
    const st_dtype dtype = form == ST_QUERY_ORIGIN ? 0 : dtype_in_place(search);
    *to = (tile){.form = form,
                 .few = {.is_apart = metric == ST_NEAREST_L2,
                         .is_cosine = metric == ST_NEAREST_COSINE,
                         .is_integer = form == ST_QUERY_INTEGERS,
                         .dtype = dtype != 0 ? dtype : ST_F32,
                         .depth = search->cols,
                         .scale = form == ST_QUERY_ORIGIN ? 1 : searcher->part->kernel_scale,
                         .least = 1e-25F,
                         .most = 1e25F}};
}

/*
 * Underflow adds absolute errors. A product or an element of x' changes by up to 2^-150. So does an element of q', which 2^-120 |x'|
 * covers. The squares in a row's norm do too, which can shrink that norm by up to sqrt(cols) 2^-75.
 */
static void add_to_tile(st_searcher *searcher, size_t query, tile *to) {
    const st_nearest_search *search = searcher->part->search;
    const double error = relative_error(search), length = searcher->lengths[query];
    const double cols = (double)search->cols, slack = search->request.metric == ST_NEAREST_DOT ? 2 * error * length + 0x1p-120 : 0;
    const double smallest = cols * 0x1p-148 * (1 + length) + slack * sqrt(cols) * 0x1p-74 + (to->few.is_cosine ? 2 * error : 0);
    const size_t slot = to->few.count++;
    to->queries[slot] = query;
    for (size_t i = slot; i < ST_FEW_TILE; i++) to->few.queries[i] = searcher->queries + query * search->cols;
    to->few.factors[slot] = searcher->factors[query] * to->few.scale;
    to->few.slacks[slot] = (float)slack;
    to->least_errors[slot] = smallest;
    if (to->few.is_apart) searcher->relative = rounds_queries(search) ? 3 * error : error;
    if (searcher->errors[query] < smallest) searcher->errors[query] = smallest;
    st_settle_limit(searcher, query);
}

/* Collects the open queries of one form into tiles, and returns their count. */
static size_t make_tiles(st_searcher *searcher, st_query_form form, tile *tiles) {
    const size_t height = form == ST_QUERY_ORIGIN ? 1 : ST_FEW_TILE;
    size_t count = 0;
    for (size_t query = 0; query < searcher->count; query++) {
        if (!searcher->lists[query].is_open || searcher->forms[query] != form) continue;
        if (count == 0 || tiles[count - 1].few.count == height) begin_tile(searcher, form, &tiles[count++]);
        add_to_tile(searcher, query, &tiles[count - 1]);
    }
    return count;
}

/* ---- rows ---- */

/* For dot, the kernel subtracts each row's own error, so the limit needs only the part that all rows share. */
static void update_limit(const st_searcher *searcher, tile *of, size_t slot) {
    const size_t query = of->queries[slot];
    of->few.limits[slot] = searcher->part->search->request.metric == ST_NEAREST_DOT
                               ? st_limit_above(searcher->bounds[query] + of->least_errors[slot])
                               : searcher->lists[query].limit;
}

/* A query's masks of outliers, one for each block of the chunk. */
static uint32_t *outlier_masks_of(const st_searcher *searcher, size_t query) {
    return searcher->outlier_masks + query * searcher->part->chunk / searcher->part->search->filter->cols;
}

/*
 * Adds the candidates of a tile's query, from the block at position `first` of the chunk, to its shortlist. Those whose value is out of
 * range are marked as outliers.
 */
static void take_found(st_searcher *searcher, tile *of, size_t slot, const st_few_found *found, size_t first) {
    const st_few *few = &of->few;
    const size_t query = of->queries[slot];
    st_shortlist *list = &searcher->lists[query];
    uint32_t outliers = 0;
    for (uint32_t rows = found->rows[slot]; rows != 0; rows &= rows - 1) {
        const int i = __builtin_ctz(rows);
        const float square = found->squares[slot][i];
        if (!(square < few->most) || (few->is_cosine && !(square > few->least))) {
            outliers |= UINT32_C(1) << i;
            continue;
        }
        const double error = of->least_errors[slot] + (few->slacks[slot] == 0 ? 0 : 1.01 * (double)(few->slacks[slot] * sqrtf(square)));
        if (error > searcher->errors[query]) searcher->errors[query] = error;
        list->entries[list->count++] = st_filter_entry(found->values[slot][i], searcher->numbers[first + (size_t)i]);
    }
    if (outliers != 0) outlier_masks_of(searcher, query)[first / searcher->part->search->filter->cols] = outliers;
    if (list->count <= list->room) return;
    st_tighten(searcher, list);
    update_limit(searcher, of, slot);
}

/* Compares a query's outliers exactly. Doing so once per chunk saves loading the query for each of them. */
static void search_outliers(st_searcher *searcher, size_t query, size_t rows) {
    const size_t block = searcher->part->search->filter->cols;
    const uint32_t *masks = outlier_masks_of(searcher, query);
    searcher->outlier_count = 0;
    for (size_t first = 0; first < rows; first += block)
        for (uint32_t mask = *masks++; mask != 0; mask &= mask - 1)
            searcher->outliers[searcher->outlier_count++] = searcher->numbers[first + (size_t)__builtin_ctz(mask)];
    st_search_exactly(searcher, query, rows);
}

/*
 * Sets up prefetching of consecutive rows. A single tile prefetches at a fixed distance. Several tiles each prefetch their share of the
 * next block, which keeps the memory busy while they compute.
 */
static void plan_prefetch(size_t row_bytes, size_t block_rows, tile *tiles, size_t count) {
    const size_t least = count > 1 ? block_rows * row_bytes : tiles[0].few.count > 1 ? 2 * row_bytes : 0, share = row_bytes / count;
    for (size_t i = 0; i < count; i++) {
        tiles[i].few.share = (ST_FEW_SHARES + count - 1) / count;
        tiles[i].few.distance = (least > AHEAD_BYTES ? least : AHEAD_BYTES) + i * block_rows * share;
        tiles[i].few.lag = row_bytes - share;
    }
}

/*
 * Reorders a chunk of consecutive rows into several streams, if a single query would otherwise wait for memory. Narrow or short rows, and
 * several queries, are limited by arithmetic instead, and lose time when their rows are not in order.
 */
static void plan_streams(st_searcher *searcher, tile *of, size_t rows, size_t row_bytes) {
    const st_part *part = searcher->part;
    if (searcher->count > 1 || of->few.dtype != ST_F32 || row_bytes < MIN_STREAMED_ROW || row_bytes > MAX_STREAMED_ROW) return;
    if ((size_t)(part->end - part->first) < MIN_STREAMED_PART / row_bytes || !st_is_streamed(rows * row_bytes)) return;
    /* A single query drops no duplicates, so `rows` still lists the same rows as `numbers`. */
    st_interleave_rows(searcher->rows, rows, part->first, searcher->numbers);
    of->few.distance = AHEAD_BYTES / ST_STREAMS;
}

/* Writes the addresses of a block of rows from position `first` of the chunk on. Positions past the end repeat its last row. */
static void point_at_rows(const st_searcher *searcher, size_t first, size_t rows, int64_t stride_bytes, const void **to) {
    const st_part part = {.rows = searcher->part->rows, .table = searcher->part->table}; /* writes to `to` cannot change a copy */
    const size_t block = searcher->part->search->filter->cols;
    const uint32_t *numbers = searcher->numbers;
    const size_t here = first >= rows ? 0 : rows - first < block ? rows - first : block;
    for (size_t i = 0; i < here; i++) to[i] = st_part_row(&part, numbers[first + i], stride_bytes);
    for (size_t i = here; i < block; i++) to[i] = st_part_row(&part, numbers[rows - 1], stride_bytes);
}

static void convert_rows(st_searcher *searcher, const tile *of, size_t first, size_t count, const void **to) {
    const float *rows[ST_FILTER_COLS];
    const int has_origin = of->form == ST_QUERY_ORIGIN;
    if (has_origin && (first == 0 || searcher->taken != searcher->first + of->queries[0]))
        (void)st_take_query(searcher, searcher->first + of->queries[0]);
    st_rows_at(searcher, searcher->numbers + first, count, has_origin ? searcher->query : NULL, rows);
    for (size_t i = 0; i < searcher->part->search->filter->cols; i++) to[i] = rows[i < count ? i : 0];
}

/* Compares the chunk's rows with tiles that all read them in the same form. */
static void search_tiles(st_searcher *searcher, tile *tiles, size_t count, size_t rows) {
    const st_nearest_search *search = searcher->part->search;
    const st_filter_kernel *kernel = search->filter;
    const int64_t size = st_dtype_size(search->request.dtype), stride = search->request.row_stride * size;
    const size_t row_bytes = search->cols * (size_t)size, rows_ahead = 2 + AHEAD_BYTES / row_bytes;
    const int is_in_place = tiles[0].form != ST_QUERY_ORIGIN && dtype_in_place(search) != 0;
    /* Fetching the gaps that a filter leaves would take as long as searching them. */
    const int has_gaps = searcher->numbers[rows - 1] - searcher->numbers[0] >= rows + rows / 8 || stride != (int64_t)row_bytes ||
                         searcher->part->table != NULL;
    const void *pointers[ST_FILTER_COLS], *ahead[ST_FILTER_COLS];
    st_few_found found[ST_FEW_QUERIES / ST_FEW_TILE];
    if (is_in_place && !has_gaps) {
        plan_prefetch(row_bytes, kernel->cols, tiles, count);
        plan_streams(searcher, tiles, rows, row_bytes);
    }
    if (is_in_place && has_gaps) tiles[0].few.ahead = ahead;
    for (size_t i = 0; i < count; i++)
        for (size_t slot = 0; slot < tiles[i].few.count; slot++) update_limit(searcher, &tiles[i], slot);
    for (size_t first = 0; first < rows; first += kernel->cols) {
        const size_t here = rows - first < kernel->cols ? rows - first : kernel->cols;
        if (is_in_place)
            point_at_rows(searcher, first, rows, stride, pointers);
        else
            convert_rows(searcher, &tiles[0], first, here, pointers);
        if (tiles[0].few.ahead != NULL) point_at_rows(searcher, first + rows_ahead, rows, stride, ahead);
        /* All tiles come first, because exact comparisons overwrite converted rows. */
        for (size_t i = 0; i < count; i++) kernel->compare(&tiles[i].few, pointers, &found[i]);
        for (size_t i = 0; i < count; i++)
            for (size_t slot = 0; slot < tiles[i].few.count; slot++) {
                found[i].rows[slot] &= (uint32_t)((UINT64_C(1) << here) - 1);
                if (found[i].rows[slot] != 0) take_found(searcher, &tiles[i], slot, &found[i], first);
            }
    }
    tiles[0].few.ahead = NULL;
}

void st_search_few(st_searcher *searcher, size_t rows) {
    tile tiles[ST_FEW_QUERIES];
    memset(searcher->outlier_masks, 0, searcher->count * searcher->part->chunk / searcher->part->search->filter->cols * sizeof(uint32_t));
    size_t count = make_tiles(searcher, ST_QUERY_FLOATS, tiles);
    if (count > 0) search_tiles(searcher, tiles, count, rows);
    count = make_tiles(searcher, ST_QUERY_INTEGERS, tiles);
    if (count > 0) search_tiles(searcher, tiles, count, rows);
    count = make_tiles(searcher, ST_QUERY_ORIGIN, tiles);
    for (size_t i = 0; i < count; i++) search_tiles(searcher, &tiles[i], 1, rows);
    for (size_t query = 0; query < searcher->count; query++) search_outliers(searcher, query, rows);
}
