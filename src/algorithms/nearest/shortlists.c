/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* shortlists.c - candidate lists for a group of queries: error bounds, and pruning. */
#include "nearest/shortlists.h"

#include <float.h>
#include <math.h>
#include <string.h>

#include "tensor/pieces.h"

/* ---- bounds --------------------------------------------------------------------------------------------------------------- */

double st_error_after(double n) {
    const double u = 0x1p-24;
    return n * u < 0.5 ? n * u / (1 - n * u) : (double)INFINITY;
}

/*
 * Returns e, the bound on |c - s| for a query and the current chunk (see search_state.h). A value c is an offset plus products, summed in
 * blocks of ST_FILTER_DEPTH terms. Without a fused multiply-add, the products are rounded too. By the Cauchy-Schwarz inequality, the
 * magnitudes of the terms sum to at most |q'| |x'| plus that of the offset.
 *   l2      the offset is half a sum of squares, in four accumulators. Centering rounds each element, which changes a distance by up to
 *           u (|q'| + |x'|), and its square by 2 u (|q'| + |x'|)^2.
 *   cosine  the norms come from such a sum, and dividing by them adds a few roundings.
 * Elements that float32 cannot represent are first rounded to it, once each. Underflow adds a little for each term. Errors in double
 * precision are negligible by comparison.
 */
st_tile_error st_tile_error_of(const st_searcher *searcher) {
    const st_nearest_search *search = searcher->part->search;
    const double depth = (double)(search->cols < ST_FILTER_DEPTH ? search->cols : ST_FILTER_DEPTH);
    const double parts = (double)search->cols / ST_FILTER_DEPTH + 1, longest = searcher->longest * 1.001;
    const double squares = st_error_after(depth / 4 + parts + 24), products = st_error_after(depth + parts + 5);
    const double underflow = (double)search->cols * 0x1p-148;
    st_tile_error error = {.constant = products * searcher->highest, .linear = products * longest};
    if (search->request.metric == ST_NEAREST_L2) {
        error.quadratic = st_error_after(2);
        error.linear += 2 * error.quadratic * longest;
        error.constant += squares * searcher->highest + error.quadratic * longest * longest;
    }
    if (search->request.metric == ST_NEAREST_COSINE) error.constant += squares + st_error_after(10);
    return (st_tile_error){.constant = 1.001 * error.constant + underflow * (1 + longest),
                           .linear = 1.001 * error.linear + underflow,
                           .quadratic = 1.001 * error.quadratic};
}

float st_limit_above(double value) {
    if (!(value < (double)FLT_MAX)) return FLT_MAX;
    return value <= -(double)FLT_MAX ? -FLT_MAX : nextafterf((float)value, FLT_MAX);
}

/*
 * Adds a query's error bound to `value`. The bound is symmetric, so this gives both the greatest exact score s of a row whose approximation
 * c is `value`, and the greatest c of a row whose s is `value`.
 */
static double farthest(const st_searcher *searcher, size_t query, double value) {
    if (searcher->tree_scale != 0) {
        const double distance = (sqrt(fabs(value)) + searcher->errors[query]) * (1 + searcher->relative);
        return distance * distance;
    }
    return value + searcher->errors[query] + searcher->relative * fabs(value);
}

void st_settle_limit(st_searcher *searcher, size_t query) {
    searcher->lists[query].limit = st_limit_above(farthest(searcher, query, searcher->bounds[query]));
}

/* Lowers a query's bound B to the score of v, if that is lower. Rows that rank after v are not wanted. */
static void learn_bound(st_searcher *searcher, size_t query, double v) {
    const st_part *part = searcher->part;
    const st_nearest_search *search = part->search;
    const double scale = (double)part->scale;
    double s;
    if (searcher->tree_scale != 0)
        s = searcher->tree_scale * searcher->tree_scale * v;
    else if (search->request.metric == ST_NEAREST_L2)
        s = (scale * scale * v - searcher->lengths[query] * searcher->lengths[query]) / 2;
    else if (search->request.metric == ST_NEAREST_DOT)
        s = -scale * (double)searcher->query_scale * v;
    else
        s = -v;
    if (s < searcher->bounds[query]) searcher->bounds[query] = s;
}

/* If a query already has k best rows, the worst of them gives a bound. */
static void learn_from_best(st_searcher *searcher, size_t query, const st_best *best) {
    const st_nearest_search *search = searcher->part->search;
    double v;
    if (search->is_within || best->count < search->k || best->rows[0].key == search->order.nan_key) return;
    const uint64_t bits = st_bits_of(&search->order, best->rows[0].key);
    memcpy(&v, &bits, sizeof v);
    learn_bound(searcher, query, v);
}

void st_start_bound(st_searcher *searcher, size_t query) {
    const st_nearest_search *search = searcher->part->search;
    searcher->bounds[query] = (double)INFINITY;
    if (!searcher->lists[query].is_open) return;
    if (search->is_within)
        learn_bound(searcher, query, search->radius);
    else
        learn_from_best(searcher, query, searcher->part->has_tree ? &searcher->best[query] : &search->best[searcher->first + query]);
}

/* ---- a group of queries ----------------------------------------------------------------------------------------------------- */

float st_scale_of_group(st_searcher *searcher) {
    if (searcher->part->search->request.metric != ST_NEAREST_DOT) return 1;
    double greatest = 0;
    for (size_t query = 0; query < searcher->count; query++) {
        (void)st_take_query(searcher, st_query_number(searcher, query));
        for (size_t col = 0; col < searcher->part->search->cols; col++) {
            const double size = fabs(searcher->query[col]);
            if (size > greatest && isfinite(size)) greatest = size;
        }
    }
    return st_scale_for(greatest);
}

double st_query_factor(const st_searcher *searcher, double squares) {
    const int32_t metric = searcher->part->search->request.metric;
    if (metric == ST_NEAREST_L2) return (double)searcher->part->scale;
    if (metric == ST_NEAREST_DOT) return (double)searcher->query_scale;
    return squares > 1e-150 && squares < 1e150 ? 1 / sqrt(squares) : (double)NAN;
}

/*
 * Writes a centered and scaled query to `to`: as -q' with the stride of a tile, or as contiguous q' if the part has few queries. Returns
 * |q'|. If that is huge or not finite, writes zeros instead and returns NaN.
 */
static double prepare_query(st_searcher *searcher, size_t query, float *to) {
    const st_part *part = searcher->part;
    const st_nearest_search *search = part->search;
    const double squares = st_take_query(searcher, st_query_number(searcher, query));
    const size_t apart = part->is_for_few ? 1 : search->filter->rows;
    double factor = st_query_factor(searcher, squares), sum = 0;
    if (part->is_for_few) {
        searcher->forms[query] = st_form_of_query(searcher);
        if (searcher->forms[query] == ST_QUERY_ORIGIN) factor = 0;
        searcher->factors[query] = (float)factor;
    }
    for (size_t col = 0; col < search->cols; col++) {
        const float moved = (float)((searcher->query[col] - part->centre[col]) * factor);
        sum += (double)moved * (double)moved;
        to[col * apart] = part->is_for_few ? moved : -moved;
    }
    for (size_t col = 0; part->is_for_few && searcher->forms[query] == ST_QUERY_INTEGERS && col < search->cols; col++) {
        const int16_t integer = (int16_t)searcher->query[col];
        memcpy((char *)to + col * sizeof integer, &integer, sizeof integer);
    }
    if (sum < 1e30) return sqrt(sum);
    for (size_t col = 0; col < search->cols; col++) to[col * apart] = 0;
    return (double)NAN;
}

void st_take_group(st_searcher *searcher, size_t first, size_t count) {
    const st_part *part = searcher->part;
    const st_nearest_search *search = part->search;
    const size_t height = part->is_for_few ? 1 : search->filter->rows, tiles = (count + height - 1) / height;
    searcher->first = first;
    searcher->count = count;
    searcher->relative = searcher->tree_scale = 0;
    for (size_t query = 0; query < count; query++)
        searcher->roles[query] = st_is_listed(search, st_query_number(searcher, query)) ? ST_LISTED : ST_SCANNED;
    if (search->request.metric == ST_NEAREST_HAMMING) return; /* st_settle_bits has emptied its shortlists */
    searcher->query_scale = st_scale_of_group(searcher);
    for (size_t tile = 0; tile < tiles; tile++) {
        const size_t top = st_part_begin(tile, tiles, count), end = st_part_begin(tile + 1, tiles, count);
        for (size_t query = top; query < end; query++) {
            st_shortlist *list = &searcher->lists[query];
            const double length = prepare_query(searcher, query, searcher->queries + tile * height * search->cols + (query - top));
            st_query_role *role = &searcher->roles[query];
            if (*role == ST_SCANNED && !(length > 0)) *role = st_role_of_query(searcher); /* other queries need no second look */
            list->count = list->checked = 0;
            list->room = part->capacity - ST_FILTER_COLS;
            list->is_open = !isnan(length) && *role == ST_SCANNED;
            searcher->lengths[query] = part->is_for_few && search->request.metric == ST_NEAREST_L2 ? 0 : length;
            searcher->errors[query] = part->is_for_few && list->is_open ? st_rounded_query_error(search, length) : 0;
            st_start_bound(searcher, query);
        }
    }
}

/* ---- lists ------------------------------------------------------------------------------------------------------------------- */

static double value_of(st_narrow entry) {
    const uint32_t bits = st_filter_bits((uint32_t)(entry >> 32));
    float value;
    memcpy(&value, &bits, sizeof value);
    return (double)value;
}

/* Drops the candidates that the query's own filters exclude, because the bound must come from k rows that are allowed. */
static void drop_excluded(const st_searcher *searcher, size_t query, st_shortlist *list) {
    if (!st_has_own_rows(searcher->part->search)) return;
    list->checked +=
        st_keep_own_entries(searcher->part, st_query_number(searcher, query), list->entries + list->checked, list->count - list->checked);
    list->count = list->checked;
}

/* Lowers the query's bound by its k-th lowest approximate value, and drops the candidates beyond the new limit. Computes no exact sums. */
static void drop_far(st_searcher *searcher, size_t query) {
    st_shortlist *list = &searcher->lists[query];
    const size_t k = searcher->part->search->k;
    if (searcher->part->search->is_within || list->count <= k) return;
    searcher->part->search->select(list->entries, list->count, k);
    const double bound = farthest(searcher, query, value_of(list->entries[k - 1]));
    if (bound < searcher->bounds[query]) searcher->bounds[query] = bound;
    st_settle_limit(searcher, query);
    const st_narrow end = st_filter_entry(list->limit, 0);
    st_narrow *entries = list->entries;
    size_t kept = entries[k - 1] < end ? k : 0; /* the first k stay, unless the bound comes from other rows */
    for (size_t i = kept, count = list->count; i < count; i++)
        if (entries[i] < end) entries[kept++] = entries[i];
    list->count = list->checked = kept;
}

void st_settle_list(st_searcher *searcher, size_t query, st_searcher *with) {
    st_shortlist *list = &searcher->lists[query];
    drop_excluded(searcher, query, list);
    drop_far(searcher, query);
    if (list->count == 0) return;
    /* Compact the entries to their 32-bit row numbers, in place. Each entry is read before it is overwritten. */
    uint32_t *numbers = (uint32_t *)(void *)list->entries;
    for (size_t i = 0; i < list->count; i++) {
        const uint32_t number = (uint32_t)list->entries[i];
        memcpy(numbers + i, &number, sizeof number);
    }
    const double squares = st_take_query(with, st_query_number(searcher, query));
    st_compare_exactly(with, squares, numbers, list->count, &searcher->best[query]);
    list->count = list->checked = 0;
}

void st_tighten(void *user, st_shortlist *list) {
    st_searcher *searcher = user;
    const size_t query = (size_t)(list - searcher->lists), k = searcher->part->search->k;
    const size_t roomy = k + (list->room - k) / 2; /* a list of up to so many candidates has room enough */
    const int is_full = list->count > list->room;
    drop_excluded(searcher, query, list);
    if (is_full && list->count <= roomy) return; /* a selection would lower the limit too little to pay */
    drop_far(searcher, query);
    if (!searcher->part->search->is_within && list->count <= roomy) return;
    searcher->has_ties = searcher->part->search->enough_copies != SIZE_MAX;
    st_settle_list(searcher, query, searcher);
    learn_from_best(searcher, query, &searcher->best[query]);
    st_settle_limit(searcher, query);
}

void st_search_exactly(st_searcher *searcher, size_t query, size_t rows) {
    const int is_open = searcher->lists[query].is_open != 0;
    if (searcher->roles[query] != ST_SCANNED) return;
    const size_t count = is_open ? searcher->outlier_count : rows;
    if (count == 0) return;
    const double squares = st_take_query(searcher, st_query_number(searcher, query));
    st_compare_exactly(searcher, squares, is_open ? searcher->outliers : searcher->numbers, count, &searcher->best[query]);
    if (is_open) learn_from_best(searcher, query, &searcher->best[query]);
}

void st_search_chunk(st_searcher *searcher, size_t rows) {
    const st_nearest_search *search = searcher->part->search;
    const st_filter_kernel *kernel = search->filter;
    const st_tile_error bound = st_tile_error_of(searcher);
    for (size_t query = 0; query < searcher->count; query++) {
        st_shortlist *list = &searcher->lists[query];
        st_search_exactly(searcher, query, rows);
        const double error = list->is_open ? st_error_at(&bound, searcher->lengths[query]) : 0;
        if (list->count == 0 || error > searcher->errors[query]) searcher->errors[query] = error;
        if (list->is_open)
            st_settle_limit(searcher, query);
        else
            list->limit = -FLT_MAX;
    }
    const size_t tiles = (searcher->count + kernel->rows - 1) / kernel->rows;
    st_filter filter = {.depth = search->cols,
                        .panels = (rows + kernel->cols - 1) / kernel->cols,
                        .columns = searcher->panels,
                        .offsets = searcher->offsets,
                        .numbers = searcher->numbers,
                        .tighten = st_tighten,
                        .user = searcher};
    for (size_t tile = 0; tile < tiles; tile++) {
        const size_t top = st_part_begin(tile, tiles, searcher->count);
        filter.rows = st_part_begin(tile + 1, tiles, searcher->count) - top;
        filter.queries = searcher->queries + tile * kernel->rows * search->cols;
        filter.lists = searcher->lists + top;
        kernel->run(&filter);
    }
}
