/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * few_rows.c - searches few rows for many queries, with one query in each SIMD lane.
 *
 * A shortlist accepts most of the first rows that it meets, which dominates a search of few rows. Here, all values c of a panel of queries
 * stay in the cache, so the limit is known before any row is accepted. The rows are dealt to 4 k groups. If B is the k-th lowest of the
 * groups' minima, then k rows have c <= B, and only rows with c <= B + 2 e need an exact comparison. search_state.h defines c and e.
 *
 * For example, with k = 2, the groups (7, 1, 2), (5, 9, 8) and (3, 6, 4) have the minima 1, 5 and 3. So B = 3, and the candidates are 1, 2
 * and 3. With k = 1, they are the nearest row and its near ties.
 */
#include "nearest/few_rows.h"

#include <float.h>
#include <math.h>
#include <string.h>

#include "base/min_max.h"
#include "nearest/shortlists.h"

enum {
    MAX_ROWS = 4096,          /* the most rows, whose values then stay in the second-level cache */
    MAX_ELEMENTS = 1 << 19,   /* the most elements of all rows, which each thread copies twice */
    MIN_QUERIES = 16,         /* the fewest queries per thread */
    ELEMENTS_PER_QUERY = 2048 /* copying this many takes about the time that a query saves */
};

int st_few_rows_pay(const st_nearest_search *search, size_t rows) {
    const size_t queries = (size_t)(search->request.queries / search->request.threads);
    if (search->is_within || search->request.metric == ST_NEAREST_HAMMING || search->k > ST_FEW_ROWS_MAX_K) return 0;
    if (st_has_own_rows(search)) return 0;
    if (search->rows_seen >= rows) return 0; /* earlier parts give shortlists a good limit from the start */

    if (rows > MAX_ROWS || search->cols > MAX_ELEMENTS / st_max(rows, ST_FILTER_COLS)) return 0;
    return queries >= MIN_QUERIES + rows * search->cols / ELEMENTS_PER_QUERY;
}

void st_few_rows_lay_out(const st_part *part, char *memory, size_t *used, st_few_rows *job) {
    const st_nearest_search *search = part->search;
    const size_t lanes = search->filter->cols;
    const size_t rows = st_round_up(part->chunk + search->filter->rows, ST_MASK_ROWS);
    *job = (st_few_rows){.k = search->k, .depth = search->cols};
    job->tiles = st_take_space(memory, used, rows * search->cols, sizeof(float));
    job->offsets = st_take_space(memory, used, rows, sizeof(float));
    job->queries = st_take_space(memory, used, lanes * search->cols, sizeof(float));
    job->margins = st_take_space(memory, used, lanes, sizeof(float));
    job->values = st_take_space(memory, used, rows * lanes, sizeof(float));
    job->sole_rows = st_take_space(memory, used, lanes, sizeof(uint32_t));
    job->masks = st_take_space(memory, used, rows / ST_MASK_ROWS * lanes, sizeof(uint32_t));
}

/* Packs the part's rows into panels, and copies -x' from there into tiles. Rows that pad the last tile get infinite values. */
static void fill_tiles(st_searcher *searcher) {
    const st_part *part = searcher->part;
    st_few_rows *job = &searcher->few_rows;
    const size_t height = part->search->filter->rows;
    const size_t lanes = part->search->filter->cols;
    const size_t depth = job->depth;
    int64_t at = part->first;
    const size_t rows = st_take_chunk(searcher, &at, part->end);
    const size_t padded = st_round_up(rows, height);
    st_fill_panels(searcher, rows);
    searcher->tiled_rows = rows;

    job->tile_count = padded / height;
    job->mask_count = st_round_up(rows, ST_MASK_ROWS) / ST_MASK_ROWS;

    for (size_t row = 0; row < padded; row++) {
        const size_t source = st_min(row, rows - 1);
        const float *from = searcher->panels + source / lanes * lanes * depth + source % lanes;
        float *to = job->tiles + row / height * height * depth + row % height;
        for (size_t term = 0; term < depth; term++) to[term * height] = -from[term * lanes];
        job->offsets[row] = row < rows ? searcher->offsets[row] : INFINITY;
    }

    /* The last mask may reach beyond the last tile. Infinite values keep those rows from being candidates. */
    for (size_t i = padded * lanes; i < job->mask_count * ST_MASK_ROWS * lanes; i++) job->values[i] = INFINITY;
}

static int reads_queries_in_place(const st_nearest_search *search) {
    const int has_floats = search->query_dtype == ST_F32 && search->request.query_col_stride == 1;
    return has_floats && !search->is_wide && search->request.metric != ST_NEAREST_COSINE;
}

static const float *query_at(const st_nearest_search *search, size_t query) {
    return (const float *)(const void *)search->queries + (int64_t)query * search->request.query_stride;
}

/* Packs q' for up to a panel of queries, and writes their squared norms. */
static void pack_queries(st_searcher *searcher, size_t first, size_t count, float *squares) {
    const st_part *part = searcher->part;
    const st_nearest_search *search = part->search;
    const int is_in_place = reads_queries_in_place(search);
    const float factor = is_in_place ? (float)st_query_factor(searcher, 0) : 1;
    const float *queries[ST_FILTER_COLS];
    float factors[ST_FILTER_COLS];

    for (size_t lane = 0; lane < search->filter->cols; lane++) {
        const size_t query = first + st_min(lane, count - 1); /* spare lanes repeat the last query */
        factors[lane] = factor;
        if (is_in_place) {
            queries[lane] = query_at(search, query);
            continue;
        }
        float *converted = searcher->gathered + lane * search->cols;
        const double own_factor = st_query_factor(searcher, st_take_query(searcher, query));
        search->exact->move(search->cols, searcher->query, part->centre, own_factor, converted);
        queries[lane] = converted;
    }

    const float *center = part->kernel_centre;
    if (!is_in_place) center = memset(searcher->packed, 0, search->cols * sizeof(float)); /* they are centered already */
    search->filter->pack(search->cols, queries, st_address_ahead(search, queries), center, factors, searcher->few_rows.queries, squares);
}

/* Writes the row numbers of a lane's candidates, and returns their count. */
static size_t list_candidates(const st_searcher *searcher, size_t lane, uint32_t *numbers) {
    const size_t lanes = searcher->part->search->filter->cols;
    const size_t mask_count = searcher->few_rows.mask_count;
    const uint32_t *masks = searcher->few_rows.masks + lane;
    uint32_t pending[MAX_ROWS / ST_MASK_ROWS];
    uint32_t first_rows[MAX_ROWS / ST_MASK_ROWS];
    size_t pending_count = 0;
    size_t count = 0;

    /* A branch on each mask would be mispredicted. Each round takes one row from every mask that has any left. */
    for (size_t mask = 0; mask < mask_count; mask++) {
        pending[pending_count] = masks[mask * lanes];
        first_rows[pending_count] = (uint32_t)mask * ST_MASK_ROWS;
        pending_count += masks[mask * lanes] != 0 ? 1 : 0;
    }

    while (pending_count > 0) {
        size_t kept = 0;
        for (size_t i = 0; i < pending_count; i++) {
            const uint32_t others = pending[i] & (pending[i] - 1);
            numbers[count++] = searcher->numbers[first_rows[i] + (uint32_t)__builtin_ctz(pending[i])];
            pending[kept] = others;
            first_rows[kept] = first_rows[i];
            kept += others != 0 ? 1 : 0;
        }
        pending_count = kept;
    }
    return count;
}

/*
 * Answers those of the `usual` lanes that have one candidate, and returns their bits. For k = 1 these are nearly all, and a call of
 * st_compare_exactly for each would take as long as comparing a hundred short rows.
 */
static uint32_t answer_sole_candidates(const st_searcher *searcher, size_t first, uint32_t usual) {
    const st_part *part = searcher->part;
    const st_nearest_search *search = part->search;
    const st_nearest_request *request = &search->request;
    if (!reads_queries_in_place(search) || request->dtype != ST_F32 || request->col_stride != 1) return 0;
    if (part->bias != NULL || searcher->outlier_count > 0) return 0;

    const void *queries[ST_FILTER_COLS];
    const void *rows[ST_FILTER_COLS];
    uint32_t numbers[ST_FILTER_COLS];
    uint32_t answered = 0;
    double values[ST_FILTER_COLS];
    size_t count = 0;

    for (; usual != 0; usual &= usual - 1) {
        const size_t lane = (size_t)__builtin_ctz(usual);
        const uint32_t row = searcher->few_rows.sole_rows[lane];
        if (row == UINT32_MAX) continue;
        numbers[count] = searcher->numbers[row];
        rows[count] = st_part_row(part, numbers[count], request->row_stride * search->element_size);
        queries[count++] = query_at(search, first + lane);
        answered |= UINT32_C(1) << lane;
    }
    if (count == 0) return 0;

    search->exact->pair_sums(request->metric == ST_NEAREST_L2 ? ST_SQUARED_DIFFERENCES : ST_PRODUCTS, search->cols, queries, rows, count,
                             values);
    for (uint32_t i = 0, lanes = answered; i < count; i++, lanes &= lanes - 1) {
        const st_wide row = {st_key_of_value(search, values[i]), (uint64_t)(part->first + numbers[i])};
        st_offer(&search->best[first + (size_t)__builtin_ctz(lanes)], search->k, row);
    }
    return answered;
}

/* These factors, and FLT_MIN below, cover the rounding and underflow of a query's squared norm, and of its margin. */
static const double NORM_FACTOR = 1.001;   /* 1, rounded up */
static const double MARGIN_FACTOR = 2.001; /* the 2 of the margin 2 e, rounded up */

/* From this squared norm on, a query counts as huge, and is compared with all rows. */
static const float HUGE_SQUARED_NORM = 1e30F;

/* Answers a query whose candidates are unknown, or may be all rows. */
static void search_unusual(st_searcher *searcher, size_t query) {
    const st_part *part = searcher->part;
    st_best *best = &part->search->best[query];
    const double squares = st_take_query(searcher, query);
    const st_query_role role = st_role_of_query(searcher);
    if (role == ST_SCANNED)
        st_compare_exactly(searcher, squares, searcher->numbers, searcher->tiled_rows, best);
    else
        st_search_directly(searcher, query, role, part->first, part->end, best);
}

static void search_panel(st_searcher *searcher, const st_tile_error *error, size_t first, size_t count) {
    st_nearest_search *search = searcher->part->search;
    float squares[ST_FILTER_COLS];
    pack_queries(searcher, first, count, squares);

    for (size_t lane = 0; lane < search->filter->cols; lane++) {
        const double length = NORM_FACTOR * (double)sqrtf(squares[lane] + FLT_MIN);
        searcher->few_rows.margins[lane] = (float)(MARGIN_FACTOR * st_error_at(error, length)) + FLT_MIN;
    }
    search->filter->find_candidates(&searcher->few_rows);

    const int zeros_tie = search->request.metric != ST_NEAREST_L2 && searcher->part->bias == NULL;
    const float least = zeros_tie ? 0 : -1;
    uint32_t usual = 0; /* a bit for each query that is finite, not huge, and not tied */
    for (size_t lane = 0; lane < count; lane++) usual |= (uint32_t)((squares[lane] > least) & (squares[lane] < HUGE_SQUARED_NORM)) << lane;
    const uint32_t answered = answer_sole_candidates(searcher, first, usual);

    for (size_t lane = 0; lane < count; lane++) {
        if (answered >> lane & 1) continue;
        if (!(usual >> lane & 1)) {
            search_unusual(searcher, first + lane);
            continue;
        }
        uint32_t *numbers = searcher->outliers; /* which are candidates of every query */
        const size_t candidates = searcher->outlier_count + list_candidates(searcher, lane, numbers + searcher->outlier_count);
        st_compare_exactly(searcher, st_take_query(searcher, first + lane), numbers, candidates, &search->best[first + lane]);
    }
}

void st_search_few_rows(st_searcher *searcher, size_t first, size_t count) {
    const size_t lanes = searcher->part->search->filter->cols;
    if (searcher->count == 0) { /* the tiles and the scale serve all groups of this thread */
        searcher->first = first;
        searcher->count = count;
        searcher->query_scale = st_scale_of_group(searcher);
        fill_tiles(searcher);
    }

    const st_tile_error error = st_tile_error_of(searcher);
    for (size_t done = 0; done < count && !st_is_stopped(); done += lanes)
        search_panel(searcher, &error, first + done, st_min(lanes, count - done));
}
