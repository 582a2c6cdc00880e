/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* first_pass.c - manages the candidates of the int8 first pass, and decides where it is used. */
#include "nearest/first_pass.h"

#include <math.h>
#include <string.h>

#include "base/min_max.h"
#include "nearest/code_kernels.h"
#include "nearest/few_rows.h"
#include "nearest/row_streams.h"

enum {
    CHUNK = 256, /* rows per kernel call, at first and after a failure */
    /* One or two queries wait for memory. Their chunks double while the pass succeeds, until they hold long streams. */
    STREAMED_QUERIES = 2,
    MAX_CHUNK = 4096,
    MAX_CHUNK_BYTES = 512 << 10,
    LONGEST_PAUSE = 128, /* in chunks of the float32 filter */
    /* After n rows in random order, a row is among the k best with probability k / n. This many times more candidates are normal. */
    LOOSENESS = 8
};

struct st_first_pass {
    const st_code_kernel *kernel;
    st_code_method method;
    st_code_scan scan;
    st_query_terms *terms;
    size_t *counts_before; /* the current chunk */
    size_t *counts_due;    /* for the next pruning */
    st_wide *trial_rows;   /* space for k */
    double *work;
    int64_t *rows;
    uint32_t *numbers;
    size_t chunk, max_chunk; /* rows */
    size_t seen;             /* rows that the limits have learned from */
    size_t pause, waited;    /* the chunks to leave to the float32 filter after a failure, and how many of them it has taken */
    int has_failed;
};

/* ---- costs ----------------------------------------------------------------------------------------------------------------------------
 */

/* How many rows must be scanned as codes to save the time of one exact comparison. Queries share the cost of reading rows. */
static size_t rows_per_candidate(size_t queries) { return 6 * (queries < 8 ? queries : 8); }

/*
 * The rows per neighbor from which codes are faster than floats, as measured on random vectors. Short rows save little time each, the bound
 * of long ones is loose, and few queries save the most, because they wait for memory.
 */
static size_t rows_per_neighbor(size_t cols, size_t queries) {
    const size_t in_batches = 128 + 32768 / cols + cols / 16;
    return in_batches * st_min(queries + 1, 8) / 8;
}

int st_first_pass_pays(const st_nearest_search *search, int64_t rows) {
    const st_code_kernel *kernel = st_code_kernel_for(search->resources);
    const size_t queries = (size_t)search->request.queries;
    const size_t searched = search->searched.has_search ? search->searched.search.count : (size_t)rows;
    if (search->own_search != NULL || searched < ST_MIN_CODED_ROWS) return 0;
    if (kernel->scan[ST_SCAN_PANELS] == NULL && queries > kernel->most_few) return 0;
    /* Preparing a query costs as much as a neighbor, or as several if the alternative needs no shortlist. */
    const size_t overhead = st_few_rows_pay(search, (size_t)rows) ? 4 : 1;
    return searched / rows_per_neighbor(search->cols, queries) >= search->k + overhead;
}

static st_code_method choose_method(const st_code_kernel *kernel, const st_part *part, size_t queries) {
    if (kernel->scan[ST_SCAN_PANELS] == NULL) return ST_SCAN_FEW;
    /* The work per row, in columns. Without panels, each pair ends with a horizontal sum, which short rows do not amortize. */
    const size_t depth = st_code_depth(part->search->cols), panel_cost = depth + 32, pair_cost = depth + 20 * kernel->lanes;
    if (queries == 1 || queries * pair_cost <= kernel->most_few * panel_cost) return ST_SCAN_FEW;
    /* Coarse queries save an eighth of the scan, but the candidates that they add grow with the square of the dimension. */
    const size_t rows = (size_t)(part->end - part->first) + part->search->rows_seen;
    const int coarse_pays = depth <= 512 || rows / part->search->k >= depth * depth / 128;
    return coarse_pays && kernel->scan[ST_SCAN_COARSE] != NULL ? ST_SCAN_COARSE : ST_SCAN_PANELS;
}

/* The most candidates that a query keeps between chunks. */
static size_t most_pending(size_t k) { return LOOSENESS * k + CHUNK; }

/* ---- workspace ------------------------------------------------------------------------------------------------------------------------
 */

size_t st_first_pass_lay_out(const st_part *part, char *memory, st_searcher *searcher) {
    const st_nearest_search *search = part->search;
    const size_t queries = (part->group + ST_CODE_LANES - 1) / ST_CODE_LANES * ST_CODE_LANES, depth = st_code_depth(search->cols);
    st_first_pass pass = {.kernel = st_code_kernel_for(search->resources)};
    st_code_scan *scan = &pass.scan;
    size_t used = 0;
    const size_t streamed_rows = st_min(MAX_CHUNK, MAX_CHUNK_BYTES / (depth + sizeof(st_code_terms)));
    pass.max_chunk = part->group <= STREAMED_QUERIES ? st_max(CHUNK, streamed_rows) : CHUNK;
    searcher->first_pass = st_take_space(memory, &used, 1, sizeof pass);
    *scan = (st_code_scan){.depth = depth, .codes = part->coded->codes, .capacity = most_pending(search->k) + pass.max_chunk};
    scan->query_codes = st_take_space(memory, &used, queries, depth);
    scan->sums = st_take_space(memory, &used, queries, sizeof(int32_t));
    scan->scales = st_take_space(memory, &used, queries, sizeof(float));
    scan->norms = st_take_space(memory, &used, queries, sizeof(float));
    scan->errors = st_take_space(memory, &used, queries, sizeof(float));
    scan->weights = st_take_space(memory, &used, queries, sizeof(float));
    scan->limits = st_take_space(memory, &used, queries, sizeof(float));
    scan->counts = st_take_space(memory, &used, queries, sizeof(size_t));
    scan->numbers = pass.numbers = st_take_space(memory, &used, pass.max_chunk, sizeof(uint32_t));
    pass.rows = st_take_space(memory, &used, pass.max_chunk, sizeof(int64_t));
    pass.terms = st_take_space(memory, &used, queries, sizeof(st_query_terms));
    pass.counts_before = st_take_space(memory, &used, queries, sizeof(size_t));
    pass.counts_due = st_take_space(memory, &used, queries, sizeof(size_t));
    pass.trial_rows = st_take_space(memory, &used, search->k, sizeof(st_wide));
    pass.work = st_take_space(memory, &used, depth, sizeof(double));
    scan->candidates = st_take_space(memory, &used, part->group * scan->capacity, sizeof(st_narrow));
    if (memory != NULL) *searcher->first_pass = pass;
    return used;
}

/* ---- candidates -----------------------------------------------------------------------------------------------------------------------
 */

static st_narrow *candidates_of(const st_code_scan *scan, size_t query) { return scan->candidates + query * scan->capacity; }

/* Raises a query's limit to what the worst of k rows gives. */
static void raise_limit(const st_searcher *searcher, size_t query, const st_best *best) {
    const st_nearest_search *search = searcher->part->search;
    st_first_pass *pass = searcher->first_pass;
    double value;
    if (search->is_within || best->count < search->k || best->rows[0].key == search->order.nan_key) return;
    const uint64_t bits = st_bits_of(&search->order, best->rows[0].key);
    memcpy(&value, &bits, sizeof value);
    const float limit = st_code_limit(search->request.metric, &pass->terms[query], value);
    if (limit > pass->scan.limits[query]) pass->scan.limits[query] = limit;
}

/* Removes a query's first `count` candidates, and those whose bound is below its limit. */
static void drop_candidates(st_code_scan *scan, size_t query, size_t count) {
    st_narrow *candidates = candidates_of(scan, query);
    size_t kept = 0;
    for (size_t i = count; i < scan->counts[query]; i++) {
        const uint32_t bits = st_filter_bits((uint32_t)(candidates[i] >> 32));
        float negated_bound;
        memcpy(&negated_bound, &bits, sizeof negated_bound);
        candidates[kept] = candidates[i];
        kept += -negated_bound < scan->limits[query] ? 0 : 1;
    }
    scan->counts[query] = kept;
}

/* Moves the `count` candidates with the highest bounds to the front, offers them to `best`, and raises the limit. */
static void compare_best(st_searcher *searcher, size_t query, size_t count, st_searcher *with, st_best *best) {
    const st_code_scan *scan = &searcher->first_pass->scan;
    st_narrow *candidates = candidates_of(scan, query);
    uint32_t numbers[ST_FILTER_COLS];
    if (searcher->roles[query] != ST_SCANNED) return; /* a row without a bound is a candidate even of these */
    if (count < scan->counts[query]) searcher->part->search->select(candidates, scan->counts[query], count);
    const double squares = st_take_query(with, searcher->first + query);
    for (size_t done = 0; done < count; done += ST_FILTER_COLS) {
        const size_t now = count - done < ST_FILTER_COLS ? count - done : ST_FILTER_COLS;
        for (size_t i = 0; i < now; i++) numbers[i] = (uint32_t)candidates[done + i];
        st_compare_exactly(with, squares, numbers, now, best);
    }
    raise_limit(searcher, query, best);
}

/* Decides up to `max_count` of a query's candidates exactly, and drops those that this eliminates. */
static void prune(st_searcher *searcher, size_t query, size_t max_count, st_searcher *with) {
    st_code_scan *scan = &searcher->first_pass->scan;
    const int takes_all = scan->counts[query] < max_count || searcher->part->search->is_within; /* a radius eliminates no more */
    const size_t count = takes_all ? scan->counts[query] : max_count;
    compare_best(searcher, query, count, with, &searcher->best[query]);
    drop_candidates(scan, query, count);
}

void st_first_pass_settle(st_searcher *searcher, size_t query, st_searcher *with) {
    st_code_scan *scan = &searcher->first_pass->scan;
    raise_limit(searcher, query, &searcher->best[query]);
    drop_candidates(scan, query, 0);
    for (size_t max_count = searcher->part->search->k; scan->counts[query] > 0; max_count *= 2) prune(searcher, query, max_count, with);
}

/* The next pruning is due when enough new candidates have arrived to raise the limit noticeably. */
static void schedule_pruning(st_first_pass *pass, size_t query, size_t k) {
    const size_t due = 2 * pass->scan.counts[query] + 2 * k;
    pass->counts_due[query] = due < most_pending(k) ? due : most_pending(k);
}

static void prune_if_due(st_searcher *searcher, size_t query) {
    st_first_pass *pass = searcher->first_pass;
    const size_t k = searcher->part->search->k, *count = &pass->scan.counts[query];
    if (*count < pass->counts_due[query]) return;
    prune(searcher, query, k, searcher);
    if (*count > most_pending(k) / 2) st_first_pass_settle(searcher, query, searcher);
    schedule_pruning(pass, query, k);
}

/* ---- scanning -------------------------------------------------------------------------------------------------------------------------
 */

void st_first_pass_begin(st_searcher *searcher) {
    const st_nearest_search *search = searcher->part->search;
    st_first_pass *pass = searcher->first_pass;
    st_code_scan *scan = &pass->scan;
    scan->queries = searcher->count;
    pass->method = choose_method(pass->kernel, searcher->part, scan->queries);
    pass->seen = search->rows_seen;
    pass->chunk = CHUNK;
    pass->pause = pass->waited = 0;
    pass->has_failed = 0;
    const size_t lanes = pass->method != ST_SCAN_FEW ? pass->kernel->lanes : 1, padded = st_round_up(scan->queries, lanes);
    const st_query_layout layout = st_code_layout(pass->kernel, pass->method);
    memset(scan->query_codes, 0, padded * scan->depth);
    for (size_t query = 0; query < padded; query++) {
        st_query_terms *terms = &pass->terms[query];
        *terms = (st_query_terms){.norm = 1};
        const int is_scanned = query < scan->queries && searcher->roles[query] == ST_SCANNED;
        scan->limits[query] = is_scanned ? -INFINITY : INFINITY;
        if (is_scanned) {
            const double squares = st_take_query(searcher, searcher->first + query);
            *terms = st_code_query(search->request.metric, search->cols, searcher->query, squares, searcher->part->coded->center, layout,
                                   pass->work, scan->query_codes + query / lanes * lanes * scan->depth + query % lanes * 4);
            if (search->is_within)
                scan->limits[query] = st_code_limit(search->request.metric, terms, search->radius);
            else
                raise_limit(searcher, query, &search->best[searcher->first + query]);
        }
        scan->sums[query] = terms->sum;
        scan->scales[query] = terms->scale;
        scan->norms[query] = terms->norm;
        scan->errors[query] = terms->error;
        scan->weights[query] = terms->weight;
        scan->counts[query] = 0;
        schedule_pruning(pass, query, search->k);
    }
}

/*
 * Without limits, all rows of the first chunk become candidates. This finds limits from the best of them, and returns whether few enough
 * survive. It leaves the results untouched, so that the chunk can still go to the float32 filter.
 */
static int try_first_chunk(st_searcher *searcher) {
    st_first_pass *pass = searcher->first_pass;
    st_code_scan *scan = &pass->scan;
    const size_t k = searcher->part->search->k, allowed = LOOSENESS * k / 2 + scan->rows / rows_per_candidate(scan->queries);
    const size_t grace = scan->queries < 4 ? scan->queries : 4; /* one unlucky query does not decide for a large group */
    size_t survivors = 0;
    for (size_t query = 0; query < scan->queries && allowed < scan->rows; query++) {
        st_best trial = {pass->trial_rows, 0};
        if (scan->counts[query] > k) compare_best(searcher, query, k, searcher, &trial);
        drop_candidates(scan, query, 0);
        survivors += scan->counts[query];
        schedule_pruning(pass, query, k);
        if (survivors > allowed * (query < grace ? grace : query + 1)) return 0;
    }
    return 1;
}

/* Scans the chunk's rows, and returns whether it kept their candidates. */
static int scan_chunk(st_searcher *searcher) {
    st_first_pass *pass = searcher->first_pass;
    st_code_scan *scan = &pass->scan;
    const double k = (double)searcher->part->search->k, seen = (double)pass->seen;
    const int has_radius = searcher->part->search->is_within;
    const double expected = has_radius ? 0 : seen <= LOOSENESS * k ? 1 : LOOSENESS * k / seen;
    const double fraction = expected < 1 ? expected + 1 / (double)rows_per_candidate(scan->queries) : 1;
    scan->budget = (size_t)ceil(fraction * (double)(scan->rows * scan->queries));
    memcpy(pass->counts_before, scan->counts, scan->queries * sizeof *scan->counts);
    const size_t added = pass->kernel->scan[pass->method](scan);
    if (added > scan->budget || (pass->seen == 0 && !has_radius && !try_first_chunk(searcher))) {
        memcpy(scan->counts, pass->counts_before, scan->queries * sizeof *scan->counts);
        return 0;
    }
    for (size_t query = 0; query < scan->queries && added > 0; query++) prune_if_due(searcher, query);
    return 1;
}

/* After a pause, learns from the rows that the float32 filter has seen. */
static void resume(st_searcher *searcher) {
    for (size_t query = 0; query < searcher->count; query++) {
        st_settle_list(searcher, query, searcher);
        raise_limit(searcher, query, &searcher->best[query]);
    }
    searcher->first_pass->has_failed = 0;
}

/* Lists the next chunk's rows for the kernel, and returns their count. */
static size_t take_chunk(st_searcher *searcher, int64_t *at, int64_t end) {
    const st_part *part = searcher->part;
    st_first_pass *pass = searcher->first_pass;
    const int64_t start = *at;
    const size_t rows = pass->scan.rows = st_searched_rows(&part->search->searched, at, end, pass->chunk, pass->rows);
    pass->scan.span = (size_t)(*at - start);
    if (pass->method != ST_SCAN_FEW)
        for (size_t row = 0; row < rows; row++) pass->numbers[row] = (uint32_t)(pass->rows[row] - part->first);
    else
        st_interleave_rows(pass->rows, rows, part->first, pass->numbers);
    return rows;
}

int st_first_pass_scan(st_searcher *searcher, int64_t *at, int64_t end) {
    const st_part *part = searcher->part;
    st_first_pass *pass = searcher->first_pass;
    int64_t next = *at;
    if (!pass->has_failed || pass->waited == pass->pause) {
        if (pass->has_failed) resume(searcher);
        const size_t rows = take_chunk(searcher, &next, end);
        if (rows == 0 || scan_chunk(searcher)) {
            *at = next;
            pass->seen += rows;
            pass->chunk = st_min(2 * pass->chunk, pass->max_chunk);
            pass->pause /= 2;
            searcher->coded_pairs += rows * searcher->count;
            return 1;
        }
        pass->has_failed = 1;
        pass->chunk = CHUNK;
        pass->waited = 0;
        pass->pause = 4 * pass->pause + 1 < LONGEST_PAUSE ? 4 * pass->pause + 1 : LONGEST_PAUSE;
    }
    pass->waited++;
    pass->seen += part->chunk;
    return 0;
}
