/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* row_lists.c - sorts the lists of included and excluded rows once. */
#include "nearest/row_lists.h"

#include <string.h>

#include "base/bisect.h"
#include "base/checked.h"
#include "base/fail.h"
#include "base/memory.h"

static size_t end_of_run(const int64_t *rows, size_t first, size_t count) {
    size_t end = first < count ? first + 1 : count;
    while (end < count && rows[end - 1] <= rows[end]) end++;
    return end;
}

/* A natural merge sort, because lists are often a few sorted ones joined, and libc's qsort may allocate. Returns the sorted array. */
static int64_t *sort_rows(int64_t *rows, int64_t *merged, size_t count) {
    while (end_of_run(rows, 0, count) < count) {
        for (size_t first = 0, end; first < count; first = end) {
            const size_t middle = end_of_run(rows, first, count);
            end = end_of_run(rows, middle, count);
            for (size_t a = first, b = middle, to = first; to < end; to++)
                merged[to] = b == end || (a < middle && rows[a] <= rows[b]) ? rows[a++] : rows[b++];
        }
        int64_t *const sorted = merged;
        merged = rows;
        rows = sorted;
    }
    return rows;
}

st_status st_row_list_make(const st_host *host, const int64_t *rows, int64_t count, st_row_list *list) {
    int ascending = 1;
    *list = (st_row_list){.count = (size_t)count};
    for (int64_t i = 1; i < count; i++) ascending &= rows[i - 1] < rows[i];
    if (count == 0) return ST_OK;
    /* A list that is not strictly ascending gets twice the memory, because the merge sort needs a second buffer. */
    if (!st_multiply_size((size_t)count, (ascending ? 1 : 2) * sizeof *rows, &list->bytes)) list->bytes = SIZE_MAX;
    list->rows = st_allocate(host, list->bytes);
    if (list->rows == NULL) return st_fail(ST_E_MEMORY, "no memory for a list of %lld rows", (long long)count);
    memcpy(list->rows, rows, (size_t)count * sizeof *rows);
    if (ascending) return ST_OK;
    const int64_t *sorted = sort_rows(list->rows, list->rows + count, (size_t)count);
    list->count = 0;
    for (int64_t i = 0; i < count; i++)
        if (i == 0 || sorted[i] != list->rows[list->count - 1]) list->rows[list->count++] = sorted[i];
    return ST_OK;
}

void st_row_list_free(const st_host *host, st_row_list *list) {
    st_release(host, list->rows, list->bytes);
    *list = (st_row_list){0};
}

/* Returns the position of the first entry that is at least `row`, or the list's count if there is none. */
static size_t place_of(const st_row_list *list, int64_t row) { return (size_t)st_bisect(list->rows, 0, (int64_t)list->count, row); }

int st_row_list_has(const st_row_list *list, int64_t row) {
    const size_t place = place_of(list, row);
    return place < list->count && list->rows[place] == row;
}

void st_row_list_between(const st_row_list *list, int64_t first, int64_t end, size_t *from, size_t *to) {
    *from = place_of(list, first);
    *to = place_of(list, end);
}

st_row_span st_searched_span(const st_searched *searched, int64_t first, int64_t end) {
    if (!searched->has_search) return (st_row_span){.first = first, .count = (size_t)(end - first)};

    size_t from, to;
    st_row_list_between(&searched->search, first, end, &from, &to);
    return (st_row_span){.listed = from < to ? searched->search.rows + from : NULL, .first = first, .count = to - from};
}

size_t st_searched_rows(const st_searched *searched, int64_t *from, int64_t end, size_t most, int64_t *rows) {
    const st_row_list *search = &searched->search, *out = &searched->leave_out;
    if (!searched->has_search && out->count == 0) {
        const size_t all = end - *from < (int64_t)most ? (size_t)(end - *from) : most;
        const int64_t first = *from;
        for (size_t i = 0; i < all; i++) rows[i] = first + (int64_t)i;
        *from += (int64_t)all;
        return all;
    }
    size_t count = 0, next = searched->has_search ? place_of(search, *from) : 0, left_out = place_of(out, *from);
    int64_t row = *from;
    for (; count < most; row++) {
        if (searched->has_search) row = next < search->count ? search->rows[next++] : end;
        if (row >= end) break;
        while (left_out < out->count && out->rows[left_out] < row) left_out++;
        if (left_out == out->count || out->rows[left_out] != row) rows[count++] = row;
    }
    *from = row < end ? row : end;
    return count;
}
