/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* range_search.c - radius search. Each thread collects its matches, which are sorted by query and index at the end. */
#include <math.h>
#include <string.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "nearest/row_search.h"
#include "nearest/search_state.h"

struct st_within {
    const st_resources *resources;
    st_order order;
    st_wide *rows; /* index and key, by query and index */
    size_t count;
};

/* ---- while a search goes on ------------------------------------------------------------------------------------------------- */

/* Appends rows to a list. 0: there is no memory. */
static int append(const st_host *host, st_found_list *list, const st_found *rows, size_t count) {
    void *grown = list->rows;
    size_t needed;
    if (!st_multiply_size(list->count + count, sizeof *rows, &needed) ||
        (needed > list->bytes && st_grow(host, &grown, &list->bytes, needed) != ST_OK))
        return 0;
    list->rows = grown;
    if (count > 0) memcpy(list->rows + list->count, rows, count * sizeof *rows);
    list->count += count;
    return 1;
}

void st_keep_found(st_searcher *searcher, st_wide row) {
    st_nearest_search *search = searcher->part->search;
    const st_found found = {searcher->taken, row.index, row.key};
    if (row.key > search->max_key || row.key == search->order.nan_key) return;
    if (!append(&search->resources->host, &searcher->found, &found, 1)) atomic_store(&search->lacks_memory, 1);
}

void st_collect_found(st_searcher *searcher) {
    st_nearest_search *search = searcher->part->search;
    const st_host *host = &search->resources->host;
    if (!append(host, &search->found, searcher->found.rows, searcher->found.count)) atomic_store(&search->lacks_memory, 1);
    st_release(host, searcher->found.rows, searcher->found.bytes);
    searcher->found = (st_found_list){0};
}

/* ---- what it found ------------------------------------------------------------------------------------------------------------ */

/* Sorts by query, each of which begins where those before end, and then each query's rows by index. */
static void sort_found(const st_found_list *found, int64_t queries, const int64_t *counts, int64_t *next, st_wide *rows) {
    int64_t start = 0;
    for (int64_t query = 0; query < queries; start += counts[query++]) next[query] = start;
    for (size_t i = 0; i < found->count; i++) {
        const st_found *row = &found->rows[i];
        rows[next[row->query]++] = (st_wide){row->index, row->key};
    }
    for (int64_t query = 0; query < queries; query++) st_wide_sort(rows + next[query] - counts[query], (size_t)counts[query]);
}

/* Takes the notes of a search over. */
static st_status take_found(const st_nearest_search *search, int64_t *counts, st_within *within) {
    const st_host *host = &search->resources->host;
    const int64_t queries = search->request.queries;
    size_t bytes, next_bytes;
    if (counts == NULL) return ST_OK; /* there are no queries */
    memset(counts, 0, (size_t)queries * sizeof *counts);
    for (size_t i = 0; i < search->found.count; i++) counts[search->found.rows[i].query]++;
    if (search->found.count == 0) return ST_OK;
    int64_t *next = NULL;
    if (st_multiply_size(search->found.count, sizeof *within->rows, &bytes)) within->rows = st_allocate(host, bytes);
    if (st_multiply_size((size_t)queries, sizeof *next, &next_bytes)) next = st_allocate(host, next_bytes);
    if (within->rows != NULL) within->count = search->found.count;
    if (within->rows == NULL || next == NULL) {
        st_release(host, next, next_bytes);
        return st_fail(ST_E_MEMORY, "no memory for %zu rows within the radius", search->found.count);
    }
    sort_found(&search->found, queries, counts, next, within->rows);
    st_release(host, next, next_bytes);
    return ST_OK;
}

st_status st_within_check(const st_nearest_request *request, double radius, const int64_t *counts, st_within **within) {
    if (within == NULL || (counts == NULL && request != NULL && request->queries > 0))
        return st_fail(ST_E_ARGUMENT, "%s is NULL", within == NULL ? "within" : "counts");
    *within = NULL;
    return isnan(radius) ? st_fail(ST_E_ARGUMENT, "radius is NaN") : ST_OK;
}

st_status st_within_finish(const st_nearest_search *search, st_row_namer *namer, const void *user, int64_t *counts, st_within **within) {
    if (search->lacks_memory) return st_fail(ST_E_MEMORY, "no memory for all rows within the radius");
    st_within *made = st_allocate_zeroed(&search->resources->host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for what was found");
    made->resources = search->resources;
    made->order = search->order;
    const st_status status = take_found(search, counts, made);
    if (status != ST_OK) {
        st_within_close(made);
        return status;
    }
    for (size_t i = 0; i < made->count && namer != NULL; i++) made->rows[i].key = (uint64_t)namer(user, (int64_t)made->rows[i].key);
    *within = made;
    return ST_OK;
}

st_status st_within_open(st_context *context, const st_nearest_request *request, const st_nearest_options *options, const void *queries,
                         const void *database, double radius, int64_t *counts, st_within **within) {
    ST_PLAIN_FLOATS;
    st_nearest_search *search = NULL;
    st_status status = st_within_check(request, radius, counts, within);
    if (status == ST_OK) status = st_search_within(st_resources_of(context), request, options, queries, database, radius, &search);
    if (status == ST_OK) status = st_within_finish(search, NULL, NULL, counts, within);
    st_nearest_close(search);
    return status;
}

st_status st_within_write(const st_within *within, int64_t *indices, double *values) {
    ST_PLAIN_FLOATS;
    if (within == NULL) return st_fail(ST_E_ARGUMENT, "within is NULL; get one from st_within_open");
    for (size_t i = 0; i < within->count; i++) {
        const uint64_t bits = st_bits_of(&within->order, within->rows[i].index);
        if (indices != NULL) indices[i] = (int64_t)within->rows[i].key;
        if (values != NULL) memcpy(&values[i], &bits, sizeof bits);
    }
    return ST_OK;
}

void st_within_close(st_within *within) {
    if (within == NULL) return;
    const st_host *host = &within->resources->host;
    st_release(host, within->rows, within->count * sizeof *within->rows);
    st_release(host, within, sizeof *within);
}
