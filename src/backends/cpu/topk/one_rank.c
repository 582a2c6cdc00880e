/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* one_rank.c - the two searches for one rank, and the windows between two such ranks. */
#include "cpu/topk/one_rank.h"

#include <math.h>

#include "base/cancellation.h"
#include "base/code_size.h"
#include "base/invariant.h"
#include "base/min_max.h"
#include "cpu/quantiles/sample_select.h"
#include "cpu/topk/row_history.h"

/* After two rows that the bytes did not suit, so many are left to the sampler. */
enum { BYTE_PAUSE = 15 };

/* The search for one of many equal elements reads so many columns at a time. It only counts them while it has to skip so many. */
enum { TIE_BLOCK = 512, MIN_COUNTED_TIES = 16 };

/* Columns that are copied between two checks for cancellation. */
enum { COPIED_COLUMNS = 1 << 22 };

/* The sampler is faster than the bytes on longer rows of 32- and 64-bit integers. */
enum { MAX_INTEGER_COLUMNS = 8192 };

/* Longer rows leave the first-level cache, and two bounds from a sample are about as fast for them (midk on an AMD EPYC with AVX2). */
enum { MAX_COLUMNS_FOR_TWO_SEARCHES = 8192 };

st_value_search st_value_search_of(st_dtype dtype, int has_bytes, size_t length) {
    if (ST_SAVES_CODE && dtype != ST_F32 && dtype != ST_F64) has_bytes = 0;
    const int is_wide_integer = st_dtype_size(dtype) >= 4 && dtype != ST_F32 && dtype != ST_F64;
    const size_t max_length = is_wide_integer ? MAX_INTEGER_COLUMNS : ST_MAX_BYTE_COLUMNS;
    if (has_bytes && length >= ST_MIN_BYTE_COLUMNS && length <= max_length) return ST_SEARCH_BY_BYTES;
    return st_dtype_size(dtype) >= 4 || length <= ST_SAMPLER_SHORT_ROW ? ST_SEARCH_BY_SAMPLER : ST_SEARCH_WIDENED;
}

int st_suits_value_search(st_value_search search, size_t length, size_t lo, size_t hi) {
    enum { MIN_BOUNDED = 128 };
    if (hi - lo == 1) return search != ST_SEARCH_WIDENED && lo >= length / 8 && length >= ST_MIN_BYTE_COLUMNS;
    return search == ST_SEARCH_BY_BYTES && hi >= st_max(MIN_BOUNDED, length / 12) && hi <= length - length / 4;
}

int st_is_narrow_middle(size_t length, size_t lo, size_t hi) { return lo > 0 && lo >= length / 8 && hi - lo <= length / 3; }

int st_suits_two_searches(st_value_search search, size_t length, size_t lo, size_t hi) {
    const int is_in_reach = search == ST_SEARCH_BY_BYTES && length <= MAX_COLUMNS_FOR_TWO_SEARCHES;
    return is_in_reach && hi - lo > 1 && st_is_narrow_middle(length, lo, hi) && st_suits_value_search(search, length, lo, hi);
}

int st_suits_copy(st_value_search search, size_t length, size_t lo, size_t hi) {
    enum { MIN_COPIED = 24 };
    const size_t share = search == ST_SEARCH_BY_BYTES ? 24 : 8;
    return length >= ST_MIN_BYTE_COLUMNS && hi - lo >= st_max(MIN_COPIED, length / share) && length <= UINT32_MAX;
}

/* The search gives up if more than `max_left` unequal elements share the rank's byte. */
static size_t find_by_bytes(const st_cpu_row *row, size_t rank, size_t max_left, st_row_history *history, void *scratch, size_t bytes) {
    st_row_history none = {0};
    if (history == NULL) history = &none;
    if (bytes < row->length + ST_BYTE_PADDING) return SIZE_MAX;
    if (history->byte_pause > 0) {
        history->byte_pause--;
        return SIZE_MAX;
    }
    st_collection job = st_cpu_collection(row, 0, row->length, 0, 0);
    job.limit = max_left;
    const size_t column = row->kernels->rank_by_bytes(&job, rank, row->next, scratch);
    if (column == SIZE_MAX && history->has_missed_bytes) history->byte_pause = BYTE_PAUSE;
    history->has_missed_bytes = column == SIZE_MAX;
    return column;
}

size_t st_find_rank_by_bytes(const st_cpu_row *row, size_t rank, st_row_history *history, void *scratch, size_t bytes) {
    return find_by_bytes(row, rank, SIZE_MAX, history, scratch, bytes);
}

/* The column of the element with a key that has `before` such elements before it in rank. */
static size_t find_tie(const st_cpu_row *row, uint64_t key, size_t before, void *entries) {
    for (size_t done = 0, count; done < row->length && !(done % COPIED_COLUMNS == TIE_BLOCK && st_is_stopped()); done += count) {
        count = st_min(TIE_BLOCK, row->length - done);
        const size_t from = row->mask == 0 ? done : row->length - done - count;
        st_collection job = st_cpu_collection(row, from, count, key, key);
        size_t ties = before < MIN_COUNTED_TIES ? SIZE_MAX : row->kernels->count(job.order, job.elements, job.stride, count, key, key);
        if (ties > before) ties = row->kernels->collect(&job, entries);
        if (ties > before) {
            const size_t at = row->mask == 0 ? before : ties - 1 - before;
            if (row->wide) return (size_t)((((const st_wide *)entries)[at].index ^ row->mask) - row->first);
            return (uint32_t)((((const st_narrow *)entries)[at] ^ row->mask) - row->first);
        }
        before -= ties;
    }
    return SIZE_MAX;
}

size_t st_find_rank(const st_cpu_row *row, size_t rank, st_row_history *history, void *scratch, size_t bytes) {
    const st_dtype dtype = st_order_dtype(&row->order);
    if (st_value_search_of(dtype, row->kernels->rank_by_bytes != NULL && row->stride == 1, row->length) == ST_SEARCH_BY_BYTES) {
        const size_t column = st_find_rank_by_bytes(row, rank, history, scratch, bytes);
        if (column != SIZE_MAX) return column;
    }
    const st_sampler_spec spec = {.isa = row->kernels->isa, .dtype = dtype, .omits_nan = 1, .max_cols = row->length, .workers = 1};
    if (bytes < 64 + TIE_BLOCK * sizeof(st_wide) || st_sampler_bytes(&spec) > bytes - 64) return SIZE_MAX;
    st_sampler *sampler = st_sampler_init(&spec, (char *)scratch + -(uintptr_t)scratch % 64);
    const int descending = (int)(row->order.flip & 1), is_nan_first = row->order.nan_key == 0;
    st_ranked_value found;
    if (!st_sampler_find_rank(sampler, row->elements, row->stride, row->length, descending ? row->length - 1 - rank : rank,
                              is_nan_first != descending, &found))
        return SIZE_MAX;
    const uint64_t key = st_key_of(&row->order, st_element_bits(&found.element, row->order.bits));
    return find_tie(row, key, descending ? found.ties - 1 - found.ties_below : found.ties_below, scratch);
}

/* An end of a window. The elements with its key belong to the window on one side of the column `cut`. */
typedef struct window_end {
    uint64_t key;
    size_t cut;
    int has_ties_before;
} window_end;

static window_end end_at(const st_cpu_row *row, size_t column, int is_last) {
    const int has_ties_before = is_last == (row->mask == 0);
    return (window_end){st_cpu_key_at(row, column), column + (size_t)has_ties_before, has_ties_before};
}

static int has_ties_at(const window_end *end, size_t column) { return (column < end->cut) == end->has_ties_before; }

/* Columns up to before `end`, in which the window has exactly the keys from low to high. */
typedef struct window_part {
    size_t end;
    uint64_t low, high;
    int is_empty;
} window_part;

/* The part that starts at the column `from`. It stops at `limit`, or at the next cut. */
static window_part part_at(const window_end ends[2], size_t from, size_t limit) {
    size_t end = limit;
    for (int i = 0; i < 2; i++) end = ends[i].cut > from ? st_min(end, ends[i].cut) : end;
    const uint64_t above = !has_ties_at(ends, from), below = !has_ties_at(ends + 1, from);
    const int is_empty = ends[1].key < ends[0].key || ends[1].key - ends[0].key < above + below;
    return (window_part){.end = end, .low = ends[0].key + above, .high = ends[1].key - below, .is_empty = is_empty};
}

int st_collect_window(const st_cpu_row *row, const st_cpu_selection *selection, st_row_history *history, void *entries) {
    /* Comparing more elements with each other, twice, takes longer than the other methods. Those are fastest for few narrow entries. */
    enum { MAX_LEFT = 128 };
    const size_t max_left = row->wide ? MAX_LEFT : st_min(MAX_LEFT, (size_t)(2 * sqrt((double)row->length)));
    const uint16_t has_missed = history != NULL && history->has_missed_bytes;
    window_end ends[2];
    for (int is_last = 0; is_last < 2; is_last++) {
        const size_t rank = is_last ? selection->hi - 1 : selection->lo;
        if (history != NULL) history->has_missed_bytes = has_missed; /* a row misses if either end does */
        const size_t column = find_by_bytes(row, rank, max_left, history, entries, selection->layout.bytes);
        if (column == SIZE_MAX) return 0;
        ends[is_last] = end_at(row, column, is_last);
    }

    /* Only a row that another thread changes can give more or fewer than the window, so one block of room beyond it is enough. */
    const size_t width = selection->hi - selection->lo, block = selection->shape.block;
    ST_INVARIANT(width + st_min(block, row->length) <= selection->layout.entries);
    size_t held = 0;
    for (size_t from = 0; from < row->length && held < width;) {
        const window_part part = part_at(ends, from, from + st_min(block, row->length - from));
        void *const rest = (char *)entries + held * st_cpu_entry_size(row->wide);
        if (!part.is_empty) held += st_cpu_collect(row, from, part.end - from, part.low, part.high, rest);
        from = part.end;
    }
    return held == width;
}

size_t st_copy_window(const st_cpu_row *row, const st_cpu_selection *selection, st_row_history *history, void *scratch,
                      const st_cpu_outputs *to) {
    window_end ends[2] = {{0, row->length, 1}, {row->order.mask, row->length, 1}};
    for (int is_last = 0; is_last < 2; is_last++) {
        if (is_last ? selection->hi == row->length : selection->lo == 0) continue;
        const size_t column = st_find_rank(row, is_last ? selection->hi - 1 : selection->lo, history, scratch, selection->layout.bytes);
        if (column == SIZE_MAX) return SIZE_MAX;
        ends[is_last] = end_at(row, column, is_last);
    }
    const size_t width = selection->hi - selection->lo, size = row->order.bits / 8;
    size_t written = 0;
    for (size_t from = 0, end; from < row->length && written < width; from = end) {
        if (from >= COPIED_COLUMNS && st_is_stopped()) break;
        const window_part part = part_at(ends, from, from + st_min(COPIED_COLUMNS, row->length - from));
        end = part.end;
        if (part.is_empty) continue;
        st_collection job = st_cpu_collection(row, from, end - from, part.low, part.high);
        st_cpu_outputs rest = *to;
        if (to->values != NULL) rest.values = (char *)to->values + written * size;
        if (to->indices != NULL) rest.indices = (char *)to->indices + written * to->index_size;
        job.limit = width - written;
        written += row->kernels->copy_range(&job, &rest);
    }
    return written;
}
