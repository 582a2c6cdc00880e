/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* parallel_search.c - parallelizes a search by queries, or by rows if there are few queries. */
#include <string.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/fast_paths.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "nearest/few_rows.h"
#include "nearest/first_pass.h"
#include "nearest/scan_order.h"
#include "nearest/search_state.h"

enum {
    CHUNK_BYTES = 1 << 19,    /* of a chunk's panels, which stay in the L2 cache while all queries of a group are compared with them */
    MAX_CHUNK_ROWS = 2048,    /* the most rows of a chunk; these are enough to amortize its overhead */
    GROUP_BYTES = 1 << 22,    /* of a group's queries and shortlists */
    MAX_GROUP_QUERIES = 1024, /* the most queries of a group */
    ENOUGH_QUERIES = 256      /* from this many queries per thread on, it pays for each thread to pack all rows itself */
};
enum { RANGES_PER_THREAD = 8 }; /* row ranges per thread, if the threads divide the rows */
enum { CACHE_LINE = 64 };
/* Candidates beyond k that a shortlist takes before it is pruned. More would keep its limit loose for longer. */
enum { MIN_SPARE = 48 };
/* The most rows of one part, because row numbers within a part are stored in 32 bits. */
enum { MOST_ROWS = INT32_MAX };

static int is_coded(const st_part *part) { return part->coded != NULL; }

/* ---- memory --------------------------------------------------------------------------------------------------------------------- */

/* Lays out a searcher's arrays in `memory`, and returns their size in bytes. Pass NULL as memory to get only the size. */
static size_t furnish(const st_part *part, char *memory, st_searcher *searcher) {
    const st_nearest_search *search = part->search;
    const size_t height = search->filter->rows, padded_group = (part->group + height - 1) / height * height, k = search->k;
    const size_t own = part->has_tree || (part->ranges > 1 && !search->is_within) ? part->group : 0;
    size_t used = 0;
    searcher->part = part;
    searcher->queries = st_take_space(memory, &used, padded_group * search->cols, sizeof(float));
    searcher->lengths = st_take_space(memory, &used, part->group, sizeof(double));
    searcher->bounds = st_take_space(memory, &used, part->group, sizeof(double));
    searcher->errors = st_take_space(memory, &used, part->group, sizeof(double));
    searcher->lists = st_take_space(memory, &used, part->group, sizeof(st_shortlist));
    searcher->roles = st_take_space(memory, &used, part->group, sizeof *searcher->roles);
    st_narrow *entries = st_take_space(memory, &used, part->group * part->capacity, sizeof *entries);
    st_best *best = st_take_space(memory, &used, own, sizeof *best);
    st_wide *best_rows = st_take_space(memory, &used, own * k, sizeof *best_rows);
    searcher->sorted = st_take_space(memory, &used, part->has_tree ? 2 * k : 0, sizeof(st_wide));
    const size_t panel_bytes = part->bit_panel_bytes > 0 ? part->bit_panel_bytes : part->chunk * search->cols * sizeof(float);
    searcher->panels = st_take_space(memory, &used, panel_bytes, 1);
    searcher->offsets = st_take_space(memory, &used, part->chunk, sizeof(float));
    searcher->numbers = st_take_space(memory, &used, part->chunk, sizeof(uint32_t));
    searcher->rows = st_take_space(memory, &used, part->chunk, sizeof(int64_t));
    searcher->outliers = st_take_space(memory, &used, part->chunk, sizeof(uint32_t));
    searcher->outlier_masks = st_take_space(memory, &used, ST_FEW_QUERIES * part->chunk / search->filter->cols, sizeof(uint32_t));
    searcher->gathered = st_take_space(memory, &used, ST_FILTER_COLS * search->cols, sizeof(float));
    searcher->wide = st_take_space(memory, &used, (search->is_wide ? ST_FILTER_COLS : 1) * search->cols, sizeof(double));
    searcher->packed = st_take_space(memory, &used, search->cols, sizeof(double));
    searcher->query = st_take_space(memory, &used, search->padded, sizeof(double));
    searcher->rescaled = st_take_space(memory, &used, search->request.metric == ST_NEAREST_COSINE ? 2 * search->padded : 0, sizeof(double));
    for (size_t query = 0; memory != NULL && query < part->group; query++)
        searcher->lists[query] = (st_shortlist){.entries = entries + query * part->capacity};
    for (size_t query = 0; memory != NULL && query < own; query++) best[query] = (st_best){best_rows + query * k, 0};
    searcher->best = best;
    if (part->has_few_rows) st_few_rows_lay_out(part, memory, &used, &searcher->few_rows);
    if (is_coded(part)) used += st_first_pass_lay_out(part, memory == NULL ? NULL : memory + used, searcher);
    return used;
}

/* ---- work ------------------------------------------------------------------------------------------------------------------------- */

static void begin_group(st_searcher *searcher, size_t first, size_t count) {
    st_take_group(searcher, first, count);
    if (is_coded(searcher->part)) st_first_pass_begin(searcher);
}

static void settle_query(st_searcher *searcher, size_t query, st_searcher *with) {
    if (searcher->part->search->request.metric == ST_NEAREST_HAMMING)
        st_settle_bits(searcher, query);
    else
        st_settle_list(searcher, query, with);
    if (is_coded(searcher->part)) st_first_pass_settle(searcher, query, with);
}

static void search_chunks(st_searcher *searcher, int64_t first, int64_t end) {
    memset(searcher->repeated, 0, sizeof searcher->repeated); /* ranges come in any order */
    for (int64_t at = first; at < end && !st_is_stopped();) {
        if (is_coded(searcher->part) && st_first_pass_scan(searcher, &at, end)) continue;
        const size_t rows = st_take_chunk(searcher, &at, end);
        if (rows == 0) continue;
        if (searcher->part->search->request.metric == ST_NEAREST_HAMMING) {
            st_search_bits(searcher, rows);
        } else if (searcher->part->is_for_few) {
            st_search_few(searcher, rows);
        } else {
            if (searcher->part->is_scattered) st_scatter_panels(searcher, rows);
            st_fill_panels(searcher, rows);
            st_search_chunk(searcher, rows);
        }
    }
}

/* Searches a range for the group's tied queries, and returns how many queries are left for the scan. */
static size_t search_tied(st_searcher *searcher, int64_t first, int64_t end) {
    const int is_within = searcher->part->search->is_within;
    size_t scanned = 0;
    for (size_t query = 0; query < searcher->count; query++) {
        const st_query_role role = searcher->roles[query];
        scanned += role == ST_SCANNED;
        if (role == ST_TIED_AT_ZERO || role == ST_TIED_AT_NAN)
            st_search_directly(searcher, st_query_number(searcher, query), role, first, end, is_within ? NULL : &searcher->best[query]);
    }
    return scanned;
}

static void search_range(st_searcher *searcher, int64_t first, int64_t end) {
    const st_part *part = searcher->part;
    if (search_tied(searcher, first, end) == 0) return;
    if (!part->is_scattered) {
        search_chunks(searcher, first, end);
        return;
    }

    ST_NOTE_PATH("nearest/scattered");
    const st_row_span rows = st_searched_span(&part->search->searched, first, end);
    const size_t chunks = (rows.count + part->chunk - 1) / part->chunk;
    for (size_t done = 0, at = 0; done < chunks && !st_is_stopped(); done++, at = st_next_scattered(at, chunks)) {
        const size_t last = st_min((at + 1) * part->chunk, rows.count) - 1;
        search_chunks(searcher, st_span_row(rows, at * part->chunk), st_span_row(rows, last) + 1);
    }
}

void st_scan_group(st_searcher *searcher, size_t first, size_t count, int64_t first_row, int64_t end_row) {
    begin_group(searcher, first, count);
    search_range(searcher, first_row, end_row);
    for (size_t query = 0; query < searcher->count && !st_is_stopped(); query++) settle_query(searcher, query, searcher);
}

/* A work item if the threads divide the queries: searches all rows of the part for one group of queries. */
static void answer_group(void *argument, int64_t item, int32_t worker) {
    st_workspace *of = argument;
    const st_part *part = &of->part;
    st_searcher *searcher = &of->searchers[worker];
    const size_t first = (size_t)item * part->group;
    const size_t count = st_min((size_t)part->search->request.queries - first, part->group);
    if (part->has_few_rows) {
        st_search_few_rows(searcher, first, count);
        return;
    }
    if (!part->search->is_within) searcher->best = part->search->best + first;
    st_scan_group(searcher, first, count, part->first, part->end);
}

/* A work item if the threads divide the rows: searches one range of rows for all queries. */
static void search_item(void *argument, int64_t item, int32_t worker) {
    st_workspace *of = argument;
    const st_part *part = &of->part;
    st_searcher *searcher = &of->searchers[worker];
    const int64_t first = part->first + item * part->range_rows;
    if (searcher->count == 0) begin_group(searcher, 0, (size_t)part->search->request.queries);
    search_range(searcher, first, part->end - first < part->range_rows ? part->end : first + part->range_rows);
}

/* A work item for one query: if its own filters restrict it to a few rows, compares it with these directly. */
static void search_listed(void *argument, int64_t item, int32_t worker) {
    st_workspace *of = argument;
    const st_part *part = &of->part;
    st_best *best = part->search->is_within ? NULL : &part->search->best[item];
    if (st_is_listed(part->search, (size_t)item))
        st_search_directly(&of->searchers[worker], (size_t)item, ST_LISTED, part->first, part->end, best);
}

/* A work item for one query, after the threads divided the rows: finishes each thread's candidates, and merges their best rows. */
static void merge_query(void *argument, int64_t item, int32_t worker) {
    st_workspace *of = argument;
    const st_nearest_search *search = of->part.search;
    const size_t query = (size_t)item;
    for (int32_t other = 0; other < search->request.threads; other++) {
        st_searcher *searcher = &of->searchers[other];
        if (searcher->count == 0) continue;
        settle_query(searcher, query, &of->searchers[worker]);
        for (size_t i = 0; !search->is_within && i < searcher->best[query].count; i++)
            st_offer(&search->best[query], search->k, searcher->best[query].rows[i]);
    }
}

/* ---- partitioning -------------------------------------------------------------------------------------------------------------------- */

static void share_out(st_part *part) {
    const st_nearest_search *search = part->search;
    const size_t cols = search->cols, queries = (size_t)search->request.queries, threads = (size_t)search->request.threads;
    const size_t width = search->filter->cols, rows = (size_t)(part->end - part->first);
    part->chunk = st_min(CHUNK_BYTES / sizeof(float) / cols, st_min(MAX_CHUNK_ROWS, rows)) / width * width;
    if (part->chunk == 0) part->chunk = width;
    if (search->request.metric == ST_NEAREST_HAMMING) st_plan_bit_panels(part);
    /* A shortlist holds at least 2 k candidates, so pruning a full one to k frees at least half of it. */
    part->capacity = search->k + st_max(search->k, MIN_SPARE) + ST_FILTER_COLS;
    const size_t each = cols * sizeof(float) + part->capacity * sizeof(st_narrow);
    size_t most = st_min(GROUP_BYTES / each, MAX_GROUP_QUERIES);
    if (most < search->filter->rows) most = search->filter->rows;
    part->ranges = 1;
    part->group = queries;
    part->is_for_few = search->request.metric == ST_NEAREST_HAMMING || (queries <= st_max_few_queries(search) && part->bias == NULL);
    part->has_few_rows = !part->is_for_few && !is_coded(part) && !part->has_tree && st_few_rows_pay(search, rows);
    if (part->has_few_rows) {
        part->chunk = st_round_up(rows, width);
        part->capacity = 0;
    } else if (threads > 1 && !part->has_tree && queries <= most && queries < threads * ENOUGH_QUERIES) {
        const size_t ranges = st_min(threads * RANGES_PER_THREAD, (rows + part->chunk - 1) / part->chunk);
        part->range_rows = (int64_t)((rows + ranges - 1) / ranges);
        part->ranges = (int64_t)((rows + (size_t)part->range_rows - 1) / (size_t)part->range_rows);
        if (part->ranges > 1) return;
    }
    /* Choose the group size so that all threads get the same number of groups, and the groups are nearly equal in size. */
    const size_t rounds = (queries + threads * most - 1) / (threads * most);
    part->group = (queries + rounds * threads - 1) / (rounds * threads);
}

size_t st_count_searched(const st_part *part) { return st_searched_span(&part->search->searched, part->first, part->end).count; }

int st_open_workspace(st_workspace *workspace) {
    st_part *part = &workspace->part;
    const st_nearest_search *search = part->search;
    const st_host *host = &search->resources->host;
    st_searcher none;
    size_t frame = 0, bytes = 0, used = 0;
    const size_t threads = (size_t)search->request.threads;
    share_out(part);
    part->is_scattered = st_scattering_pays(part);
    (void)st_take_space(NULL, &frame, search->cols, sizeof(double));
    (void)st_take_space(NULL, &frame, search->cols, sizeof(float));
    (void)st_take_space(NULL, &frame, threads, sizeof(st_searcher));
    const size_t each = furnish(part, NULL, &none);
    char *memory = NULL;
    if (st_multiply_size(each, threads, &bytes) && st_add_size(bytes, frame + CACHE_LINE, &bytes)) memory = st_allocate(host, bytes);
    *workspace = (st_workspace){.part = *part, .memory = memory, .bytes = bytes};
    if (memory == NULL) return 0;
    char *const aligned = memory + (CACHE_LINE - (uintptr_t)memory % CACHE_LINE) % CACHE_LINE;
    part->centre = st_take_space(aligned, &used, search->cols, sizeof(double));
    part->kernel_centre = st_take_space(aligned, &used, search->cols, sizeof(float));
    workspace->searchers = st_take_space(aligned, &used, threads, sizeof(st_searcher));
    for (size_t worker = 0; worker < threads; worker++) {
        workspace->searchers[worker] = (st_searcher){0};
        used += furnish(part, aligned + used, &workspace->searchers[worker]);
    }
    st_choose_frame(part, &workspace->searchers[0]);
    return 1;
}

st_status st_close_workspace(st_workspace *workspace, int is_stopped) {
    st_nearest_search *search = workspace->part.search;
    for (int32_t worker = 0; worker < search->request.threads; worker++) {
        if (search->is_within) st_collect_found(&workspace->searchers[worker]);
        search->coded_pairs += workspace->searchers[worker].coded_pairs;
    }
    st_release(&search->resources->host, workspace->memory, workspace->bytes);
    if (!is_stopped) return ST_OK;
    search->broken = 1;
    return st_stopped();
}

/* `rows` says where the rows are; the rest of the part is planned here. */
static st_status search_part(const st_part *rows) {
    st_nearest_search *search = rows->search;
    st_workspace of = {.part = *rows};
    const st_part *part = &of.part;
    if (!st_open_workspace(&of)) {
        search->broken = 1;
        return st_fail(ST_E_MEMORY, "no memory for the %zu bytes of a search's workspace", of.bytes);
    }
    const int64_t groups = (search->request.queries + (int64_t)part->group - 1) / (int64_t)part->group;
    int64_t listed = 0;
    for (int64_t query = 0; search->is_listed != NULL && query < search->request.queries; query++)
        listed += st_is_listed(search, (size_t)query);
    int is_done = listed == 0 || st_run_items(search, search->request.queries, search_listed, &of);
    if (is_done && listed < search->request.queries)
        is_done = part->ranges > 1 ? st_run_items(search, part->ranges, search_item, &of) &&
                                         st_run_items(search, search->request.queries, merge_query, &of)
                                   : st_run_items(search, groups, answer_group, &of);
    search->rows_seen += st_count_searched(part);
    return st_close_workspace(&of, !is_done);
}

st_status st_search_rows(st_nearest_search *search, int64_t first, int64_t rows, const void *data, const void *bias,
                         const double *squares) {
    const int64_t size = st_dtype_size(search->request.dtype);
    const char *from = data, *added = bias;
    if (search->request.queries == 0 || search->k == 0) return ST_OK;
    for (int64_t done = 0; done < rows;) {
        const int64_t now = rows - done < MOST_ROWS ? rows - done : MOST_ROWS;
        const st_status status = search_part(&(st_part){.search = search,
                                                        .rows = from + done * search->request.row_stride * size,
                                                        .bias = added == NULL ? NULL : added + done * size,
                                                        .squares = squares == NULL ? NULL : squares + done,
                                                        .first = first + done,
                                                        .end = first + done + now});
        if (status != ST_OK) return status;
        done += now;
    }
    return ST_OK;
}

st_status st_search_stored_rows(st_nearest_search *search, int64_t first, int64_t rows, const st_stored_rows *stored) {
    if (search->request.queries == 0 || search->k == 0 || rows == 0) return ST_OK;
    if (rows > MOST_ROWS) return st_search_rows(search, first, rows, stored->vectors, NULL, stored->squares);
    return search_part(&(st_part){.search = search,
                                  .rows = stored->vectors,
                                  .table = stored->table,
                                  .squares = stored->squares,
                                  .coded = stored->coded.codes != NULL ? &stored->coded : NULL,
                                  .first = first,
                                  .end = first + rows});
}
