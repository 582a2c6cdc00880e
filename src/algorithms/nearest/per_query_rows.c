/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * per_query_rows.c - per-query row filters. A query that is restricted to few rows compares each of them exactly. The other queries scan
 * the database together, and each drops its excluded rows from its shortlist.
 */
#include "base/fail.h"
#include "base/memory.h"
#include "nearest/search_state.h"

/* A row that is compared alone costs as much as so many in a tile. */
enum { ROWS_IN_TILES = 8 };

static st_status make_lists(const st_nearest_search *search, const int64_t *rows, const int64_t *ends, int64_t first, st_row_list **lists) {
    const size_t queries = (size_t)search->request.queries;
    st_status status = ST_OK;
    *lists = NULL;
    if (ends == NULL || queries == 0) return ST_OK;
    *lists = st_allocate_zeroed(&search->resources->host, queries * sizeof **lists);
    if (*lists == NULL) return st_fail(ST_E_MEMORY, "no memory for the lists of %zu queries", queries);
    for (size_t i = 0; i < queries && status == ST_OK; i++) {
        const int64_t query = first + (int64_t)i, begin = query > 0 ? ends[query - 1] : 0;
        status = st_row_list_make(&search->resources->host, rows + begin, ends[query] - begin, &(*lists)[i]);
    }
    return status;
}

static void free_lists(const st_nearest_search *search, st_row_list *lists) {
    const size_t queries = (size_t)search->request.queries;
    for (size_t i = 0; i < queries && lists != NULL; i++) st_row_list_free(&search->resources->host, &lists[i]);
    st_release(&search->resources->host, lists, queries * sizeof *lists);
}

st_status st_own_rows_open(st_nearest_search *search, const st_nearest_options *options, int64_t first) {
    const st_nearest_request *request = &search->request;
    st_status status = make_lists(search, request->search, options->search_ends, first, &search->own_search);
    if (status == ST_OK) status = make_lists(search, request->leave_out, options->leave_out_ends, first, &search->own_leave_out);
    size_t longest = 0;
    for (int64_t i = 0; i < request->queries && status == ST_OK && search->own_leave_out != NULL; i++)
        longest = search->own_leave_out[i].count > longest ? search->own_leave_out[i].count : longest;
    search->enough_copies = search->own_search != NULL || search->is_within ? SIZE_MAX : search->k + longest;
    return status;
}

void st_own_rows_close(st_nearest_search *search) {
    free_lists(search, search->own_search);
    free_lists(search, search->own_leave_out);
}

int st_is_own_row(const st_nearest_search *search, size_t query, int64_t row) {
    return (search->own_search == NULL || st_row_list_has(&search->own_search[query], row)) &&
           (search->own_leave_out == NULL || !st_row_list_has(&search->own_leave_out[query], row));
}

int st_is_listed(const st_nearest_search *search, size_t query) {
    return search->own_search != NULL && search->own_search[query].count < (uint64_t)search->request.rows / ROWS_IN_TILES;
}

void st_search_listed(st_searcher *searcher, size_t query) {
    const st_part *part = searcher->part;
    const st_nearest_search *search = part->search;
    const st_row_list *list = &search->own_search[query];
    st_best *best = search->is_within ? NULL : &search->best[query];
    size_t from, to, count = 0;
    st_row_list_between(list, part->first, part->end, &from, &to);
    if (from == to) return;
    const double squares = st_take_query(searcher, query);
    for (; from < to; from++) {
        if (!st_row_list_has(&search->searched.leave_out, list->rows[from]))
            searcher->numbers[count++] = (uint32_t)(list->rows[from] - part->first);
        if (count < part->chunk && from + 1 < to) continue;
        if (search->request.metric == ST_NEAREST_HAMMING)
            st_compare_bits(searcher, query, searcher->numbers, count, best);
        else
            st_compare_exactly(searcher, squares, searcher->numbers, count, best);
        count = 0;
    }
}
