/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * per_query_rows.c - per-query row filters, as lists or masks. A query that is restricted to few rows compares each of them exactly. The
 * other queries scan the database together, and each drops its excluded rows from its shortlist.
 */
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "nearest/search_state.h"

/*
 * A query is listed if it may search less than one in so many rows. A scan rejects a row by a mask much faster than by a list, which it
 * must bisect, so it pays for fewer allowed rows.
 */
enum { ROWS_PER_LISTED = 8, ROWS_PER_MASKED = 36 };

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

static const uint8_t *mask_of(const st_nearest_search *search, size_t mask, size_t query) {
    return search->masks[mask].bytes + query * (size_t)search->request.rows;
}

/* Byte counters fill a whole SIMD register, and cannot overflow within a block. */
static size_t count_nonzero(const uint8_t *bytes, size_t count) {
    enum { BLOCK = 192 };
    size_t total = 0, at = 0;
    for (; at + BLOCK <= count; at += BLOCK) {
        uint8_t in_block = 0;
        for (size_t i = 0; i < BLOCK; i++) in_block = (uint8_t)(in_block + (bytes[at + i] != 0));
        total += in_block;
    }
    for (; at < count; at++) total += bytes[at] != 0;
    return total;
}

/* Decides whether a query is listed, and returns an upper bound on the rows that its masks and its leave_out list exclude. */
static size_t plan_query(st_nearest_search *search, size_t query) {
    const size_t rows = (size_t)search->request.rows;
    size_t excluded = search->own_leave_out != NULL ? search->own_leave_out[query].count : 0;
    int is_listed = search->own_search != NULL && search->own_search[query].count < rows / ROWS_PER_LISTED;
    for (size_t mask = 0; mask < search->mask_count; mask++) {
        const size_t nonzero = count_nonzero(mask_of(search, mask, query), rows);
        const size_t allowed = search->masks[mask].excludes ? rows - nonzero : nonzero;
        is_listed |= allowed < rows / ROWS_PER_MASKED;
        excluded += rows - allowed;
    }
    if (search->is_listed != NULL) search->is_listed[query] = (uint8_t)is_listed;
    return excluded;
}

st_status st_own_rows_open(st_nearest_search *search, const st_nearest_options *options, int64_t first) {
    const st_nearest_request *request = &search->request;
    const size_t queries = (size_t)request->queries;
    st_status status = make_lists(search, request->search, options->search_ends, first, &search->own_search);
    if (status == ST_OK) status = make_lists(search, request->leave_out, options->leave_out_ends, first, &search->own_leave_out);
    if (status != ST_OK) return status;

    if (options->search_mask != NULL) search->masks[search->mask_count++] = (st_row_mask){options->search_mask + first * request->rows, 0};
    if (options->leave_out_mask != NULL)
        search->masks[search->mask_count++] = (st_row_mask){options->leave_out_mask + first * request->rows, 1};
    if (queries > 0 && (search->own_search != NULL || search->mask_count > 0)) {
        search->is_listed = st_allocate(&search->resources->host, queries);
        if (search->is_listed == NULL) return st_fail(ST_E_MEMORY, "no memory for the filters of %zu queries", queries);
    }

    size_t most_excluded = 0;
    for (size_t query = 0; query < queries && st_has_own_rows(search); query++)
        most_excluded = st_max(most_excluded, plan_query(search, query));
    search->enough_copies = search->own_search != NULL || search->is_within ? SIZE_MAX : search->k + most_excluded;
    return ST_OK;
}

void st_own_rows_close(st_nearest_search *search) {
    st_release(&search->resources->host, search->is_listed, (size_t)search->request.queries);
    free_lists(search, search->own_search);
    free_lists(search, search->own_leave_out);
}

static int passes_lists(const st_nearest_search *search, size_t query, int64_t row) {
    return (search->own_search == NULL || st_row_list_has(&search->own_search[query], row)) &&
           (search->own_leave_out == NULL || !st_row_list_has(&search->own_leave_out[query], row));
}

int st_is_own_row(const st_nearest_search *search, size_t query, int64_t row) {
    for (size_t mask = 0; mask < search->mask_count; mask++)
        if ((mask_of(search, mask, query)[row] != 0) == search->masks[mask].excludes) return 0;
    return passes_lists(search, query, row);
}

size_t st_keep_own_entries(const st_part *part, size_t query, st_narrow *entries, size_t count) {
    const st_nearest_search *search = part->search;
    for (size_t mask = 0; mask < search->mask_count; mask++) {
        const uint8_t *bytes = mask_of(search, mask, query) + part->first;
        const int excludes = search->masks[mask].excludes;
        size_t kept = 0;
        for (size_t i = 0; i < count; i++) { /* a branch would often be mispredicted */
            const st_narrow entry = entries[i];
            entries[kept] = entry;
            kept += (bytes[(uint32_t)entry] != 0) != excludes;
        }
        count = kept;
    }
    if (search->own_search == NULL && search->own_leave_out == NULL) return count;

    size_t kept = 0;
    for (size_t i = 0; i < count; i++) {
        entries[kept] = entries[i];
        kept += passes_lists(search, query, part->first + (uint32_t)entries[i]) ? 1 : 0;
    }
    return kept;
}

/* Returns the first row of [row, end) that passes a mask, or `end`. */
static int64_t skip_masked(const uint8_t *bytes, int excludes, int64_t row, int64_t end) {
    const uint64_t ones = UINT64_MAX / 255;
    for (uint64_t word; end - row >= (int64_t)sizeof word; row += (int64_t)sizeof word) {
        memcpy(&word, bytes + row, sizeof word);
        const int has_zero_byte = ((word - ones) & ~word & ones << 7) != 0;
        if (excludes ? has_zero_byte : word != 0) break;
    }
    while (row < end && (bytes[row] != 0) == excludes) row++;
    return row;
}

/* Like st_searched_rows, but by a query's own search list or first mask, whichever it has. The rows may fail other filters. */
static size_t propose_rows(const st_nearest_search *search, size_t query, int64_t *at, int64_t end, size_t most, int64_t *rows) {
    if (search->own_search != NULL)
        return st_searched_rows(&(st_searched){.search = search->own_search[query], .has_search = 1}, at, end, most, rows);

    const uint8_t *bytes = mask_of(search, 0, query);
    size_t count = 0;
    while (count < most && (*at = skip_masked(bytes, search->masks[0].excludes, *at, end)) < end) rows[count++] = (*at)++;
    return count;
}

size_t st_next_own_rows(const st_part *part, size_t query, int64_t *at, int64_t end, size_t most, uint32_t *numbers) {
    const st_nearest_search *search = part->search;
    const st_searched *shared = &search->searched;
    const int is_shared = search->own_search == NULL && (search->mask_count == 0 || shared->has_search);
    int64_t rows[ST_MAX_DIRECT_ROWS];
    const size_t proposed = is_shared ? st_searched_rows(shared, at, end, most, rows) : propose_rows(search, query, at, end, most, rows);

    /* The exact comparison of a row costs far more than these tests. */
    const int has_own_filters = search->own_leave_out != NULL || search->mask_count > 0;
    size_t count = 0;
    for (size_t i = 0; i < proposed; i++) {
        if (!is_shared && shared->leave_out.count > 0 && st_row_list_has(&shared->leave_out, rows[i])) continue;
        if (!has_own_filters || st_is_own_row(search, query, rows[i])) numbers[count++] = (uint32_t)(rows[i] - part->first);
    }
    return count;
}
