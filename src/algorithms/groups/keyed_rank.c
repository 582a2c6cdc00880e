/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * keyed_rank.c - selection by group codes, in one pass with a heap per group.
 *
 * A group's max-heap holds its best rows so far, and its bound is the greatest key that can still enter. Most rows cost one comparison with
 * that bound. Each block is filtered without branches, the heaps of the rows that pass are loaded, and these rows are then inserted.
 *
 * Heaps are slow if they keep a large share of the rows. The values are then sorted by group, and selected with st_group_rank.
 */
#include "base/cancellation.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/resources.h"
#include "groups/keyed_rows.h"
#include "groups/validity.h"
#include "rank/request.h"
#include "rank/window.h"
#include "spiraltorch/groups.h"

/* Heaps are used if each has at most SMALL_HEAP entries, or if together they keep at most one in ROWS_PER_ENTRY rows. */
enum { SMALL_HEAP = 4, ROWS_PER_ENTRY = 64 };

/* Entries are ordered by key and then by row. */
typedef struct entry {
    uint64_t key;
    int64_t row;
} entry;

/* Integers use every key, so a null has NaN's key, and this is subtracted from or added to its row to break the tie with a number. */
static const int64_t NULL_BIAS = (int64_t)1 << 61;
static const entry VACANT = {UINT64_MAX, INT64_MAX};

typedef struct heaps {
    st_order order;
    size_t groups;
    uint64_t *bounds;
    int64_t *starts;     /* the heap of group g is entries [starts[g], starts[g + 1]) */
    size_t uniform_size; /* of all heaps, which saves a cache miss in starts; 0 if they differ */
    entry *entries;
} heaps;

INLINE int precedes(entry a, entry b) { return (a.key < b.key) | ((a.key == b.key) & (a.row < b.row)); }

INLINE void sift_down(entry *heap, size_t size, size_t at, entry moved) {
    for (size_t child = 2 * at + 1; child < size; at = child, child = 2 * at + 1) {
        if (child + 1 < size) child += (size_t)precedes(heap[child], heap[child + 1]);
        if (!precedes(moved, heap[child])) break;
        heap[at] = heap[child];
    }
    heap[at] = moved;
}

/* Small heaps are kept in descending order, so that an entry can be inserted without branches. */
INLINE void insert_sorted(entry *heap, size_t size, entry added) {
    for (size_t i = 0; i + 1 < size; i++) {
        const entry next = heap[i + 1];
        const uint64_t exchange = -(uint64_t)precedes(added, next), keys = (added.key ^ next.key) & exchange;
        const int64_t rows = (added.row ^ next.row) & (int64_t)exchange;
        heap[i] = (entry){added.key ^ keys, added.row ^ rows};
        added = (entry){next.key ^ keys, next.row ^ rows};
    }
    heap[size - 1] = added;
}

static void sort_heap(entry *heap, size_t size) {
    while (size > 1) {
        const entry last = heap[--size];
        heap[size] = heap[0];
        sift_down(heap, size, 0, last);
    }
}

static void reverse(entry *entries, size_t count) {
    for (size_t i = 0; i < count / 2; i++) {
        const entry front = entries[i];
        entries[i] = entries[count - 1 - i];
        entries[count - 1 - i] = front;
    }
}

INLINE entry *heap_of(const heaps *all, size_t group, size_t *size) {
    if (all->uniform_size == 0) {
        *size = (size_t)(all->starts[group + 1] - all->starts[group]);
        return all->entries + all->starts[group];
    }
    *size = all->uniform_size;
    return all->entries + group * all->uniform_size;
}

/* Lists the rows that may enter their heaps. To save instructions, every NaN and null passes, and -0 is next to +0 instead of equal. */
INLINE size_t filter_block(int is_float, int has_nulls, const heaps *all, const st_keyed_block *block, uint8_t *restrict passed) {
    const uint64_t magnitude = all->order.mask >> 1;
    const size_t count = block->count;
    size_t passed_count = 0;
#pragma GCC unroll 4
    for (size_t i = 0; i < count; i++) {
        const uint64_t bits = block->bits[i], fill = is_float ? -(uint64_t)(bits > magnitude) & magnitude : 0;
        const int is_special = is_float ? (bits & magnitude) > all->order.infinity : has_nulls && block->is_null[i];
        passed[passed_count] = (uint8_t)i;
        passed_count += (size_t)(((bits ^ fill ^ all->order.flip) <= all->bounds[block->groups[i]]) | is_special);
    }
    return passed_count;
}

/* A later row loses a tie with a number. order->flip is the key of +0, and a bound that admits it must admit -0 too. */
INLINE uint64_t bound_of(const st_order *order, entry worst) {
    const uint64_t bound = worst.key - (worst.key != 0 && worst.row < NULL_BIAS);
    return bound + (bound == order->flip && order->negative_zero != 0);
}

_Static_assert(ST_KEYED_BLOCK <= 256, "positions in a block are bytes");

static void add_block(void *argument, const st_keyed_block *block) {
    const heaps all = *(const heaps *)argument;
    const int64_t null_bias = all.order.nan_key == 0 ? -NULL_BIAS : NULL_BIAS;
    uint8_t passed[ST_KEYED_BLOCK] = {0};
    size_t size;
    const size_t passed_count = all.order.negative_zero != 0 ? filter_block(1, 0, &all, block, passed)
                                : block->has_nulls           ? filter_block(0, 1, &all, block, passed)
                                                             : filter_block(0, 0, &all, block, passed);
    /* These loads do not depend on each other, so their cache misses overlap. Prefetch instructions are dropped too often. */
    for (size_t j = 0; j < passed_count; j++) {
        const volatile entry *heap = heap_of(&all, block->groups[passed[j]], &size);
        (void)heap[0].key;
        (void)heap[size <= SMALL_HEAP ? size - (size > 0) : 1].key;
    }
    for (size_t j = 0; j < passed_count; j++) {
        const size_t i = passed[j], group = block->groups[i];
        entry row = {st_branchless_key(&all.order, block->bits[i]), block->first + (int64_t)i};
        if (block->has_nulls && block->is_null[i]) row = (entry){all.order.nan_key, row.row + null_bias};
        entry *heap = heap_of(&all, group, &size);
        if (group == all.groups || size == 0 || !precedes(row, heap[0])) continue;
        if (size <= SMALL_HEAP)
            insert_sorted(heap, size, row);
        else
            sift_down(heap, size, 0, row);
        all.bounds[group] = bound_of(&all.order, heap[0]);
    }
}

static int64_t row_of(entry kept) { return kept.row < 0 ? kept.row + NULL_BIAS : kept.row >= NULL_BIAS ? kept.row - NULL_BIAS : kept.row; }

/* Writes the rows of a heap's window. For MidK, the heap holds the entire group. */
static void write_rows(const st_rank_request *request, entry *heap, size_t size, size_t width, int64_t *indices) {
    (size <= SMALL_HEAP ? reverse : sort_heap)(heap, size);
    while (size > 0 && heap[size - 1].row == VACANT.row) size--;
    const st_window window = st_window_of(request, size);
    const size_t count = window.hi - window.lo;
    heap += window.lo;
    if (request->order == ST_UNSORTED) {
        for (size_t i = 0; i < count; i++) heap[i] = (entry){0, row_of(heap[i])};
        for (size_t i = count / 2; i-- > 0;) sift_down(heap, count, i, heap[i]);
        sort_heap(heap, count);
    }
    for (size_t i = 0; i < width; i++) indices[i] = i < count ? row_of(heap[i]) : -1;
}

/* Gives each heap `kept` entries, or only as many as its group has rows if that would take more memory than the input. */
static st_status lay_out_heaps(const st_keyed_rows *rows, int64_t kept, heaps *all) {
    int64_t *const starts = all->starts;
    const int is_uniform = kept <= rows->count / (int64_t)rows->groups;
    const st_status status = is_uniform ? ST_OK : st_keyed_offsets(rows, ST_NULL_KEPT, starts);
    int64_t before = 0;
    all->uniform_size = is_uniform ? (size_t)kept : 0;
    starts[0] = 0;
    for (size_t i = 0; i < rows->groups; i++) {
        const int64_t size = is_uniform ? kept : starts[i + 1] - before;
        before += size;
        starts[i + 1] = starts[i] + (size < kept ? size : kept);
    }
    starts[rows->groups + 1] = starts[rows->groups];
    return status;
}

static st_status run_heaps(const st_keyed_rows *rows, const st_rank_request *request, heaps *all, int64_t *indices) {
    const size_t width = (size_t)st_request_width(request);
    const uint64_t count = (uint64_t)all->starts[rows->groups],
                   bytes = (count + all->uniform_size + 1) * sizeof(entry) /* with the extra group */;
    all->entries = bytes > PTRDIFF_MAX ? NULL : st_allocate(rows->host, (size_t)bytes);
    if (all->entries == NULL) return st_fail(ST_E_MEMORY, "no memory for the best rows of %zu groups", rows->groups);
    for (size_t i = 0; i < count; i++) all->entries[i] = VACANT;
    for (size_t i = 0; i <= rows->groups; i++) all->bounds[i] = i < rows->groups ? UINT64_MAX : 0;
    st_status status = st_keyed_pass(rows, add_block, all);
    for (size_t i = 0; i < rows->groups && status == ST_OK; i++) {
        write_rows(request, all->entries + all->starts[i], (size_t)(all->starts[i + 1] - all->starts[i]), width, indices + i * width);
        if (i % 256 == 0 && st_is_stopped()) status = st_stopped();
    }
    st_release(rows->host, all->entries, (size_t)bytes);
    return status;
}

static st_status rank_by_heaps(const st_keyed_rows *rows, const st_rank_request *request, int64_t kept, int64_t *indices) {
    const uint64_t bytes = 2 * ((uint64_t)rows->groups + 2) * sizeof(int64_t);
    heaps all = {.order = st_order_of(rows->dtype, st_window_of(request, 0).descending, request->nan_rule),
                 .groups = rows->groups,
                 .bounds = bytes > PTRDIFF_MAX ? NULL : st_allocate(rows->host, (size_t)bytes)};
    if (all.bounds == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu groups", rows->groups);
    all.starts = (int64_t *)all.bounds + rows->groups + 2;
    st_status status = lay_out_heaps(rows, kept, &all);
    if (status == ST_OK) status = run_heaps(rows, request, &all, indices);
    st_release(rows->host, all.bounds, (size_t)bytes);
    return status;
}

/* Returns the address of a row's element, `nan` for a null, or zeros for row -1. firsts has each chunk's first row. */
INLINE const void *element_of(const st_keyed_rows *rows, const int64_t *firsts, const void *nan, int64_t row) {
    static const uint64_t zeros = 0;
    if (row < 0 || row >= rows->count) return &zeros;
    size_t number = 0;
    for (size_t left = (size_t)rows->chunk_count; left > 1; left -= left / 2) number += firsts[number + left / 2] <= row ? left / 2 : 0;
    const st_chunk *chunk = &rows->chunks[number];
    const int64_t at = row - firsts[number];
    if (chunk->validity != NULL && st_is_null(chunk->validity, chunk->validity_offset + at)) return nan;
    return (const char *)chunk->data + at * chunk->stride * (int64_t)rows->size;
}

static st_status gather_values(const st_keyed_rows *rows, const int64_t *indices, size_t count, char *values) {
    enum { PREFETCH_DISTANCE = 16 };
    const size_t chunks = (size_t)rows->chunk_count, size = rows->size;
    uint64_t nan;
    int64_t *firsts = st_allocate(rows->host, (chunks + 1) * sizeof *firsts);
    if (firsts == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu chunks", chunks);
    st_store_bits(size, rows->nan_bits, &nan);
    firsts[0] = 0;
    for (size_t i = 0; i < chunks; i++) firsts[i + 1] = firsts[i] + rows->chunks[i].length;
    for (size_t i = 0; i < count; i++) {
        if (i + PREFETCH_DISTANCE < count) __builtin_prefetch(element_of(rows, firsts, &nan, indices[i + PREFETCH_DISTANCE]));
        st_store_bits(size, st_element_bits(element_of(rows, firsts, &nan, indices[i]), (uint32_t)size * 8), values + i * size);
    }
    st_release(rows->host, firsts, (chunks + 1) * sizeof *firsts);
    return ST_OK;
}

static st_status rank_by_partition(st_context *context, const st_keyed_rows *rows, const st_rank_request *request, void *values,
                                   int64_t *indices) {
    const size_t width = (size_t)st_request_width(request);
    st_rank_request segments = *request;
    st_partition sorted;
    segments.outputs = values != NULL ? ST_OUT_VALUES | ST_OUT_INDICES : ST_OUT_INDICES;
    if (rows->rejects_nan) segments.nan_rule = ST_NAN_GREATEST;
    st_status status = st_partition_rows(rows, ST_NULL_KEPT, 1, &sorted);
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = sorted.elements, .values = values, .indices = indices};
    if (status == ST_OK) status = st_group_rank(context, &segments, sorted.offsets, &buffers);
    for (size_t group = 0; group < rows->groups && status == ST_OK; group++)
        for (int64_t *index = indices + group * width; index < indices + (group + 1) * width && *index >= 0; index++)
            *index = sorted.row_numbers[sorted.offsets[group] + *index];
    st_partition_free(rows, &sorted);
    return status;
}

static st_status rank_rows(st_context *context, const st_keyed_rows *rows, const st_rank_request *request, void *values, int64_t *indices) {
    const int64_t kept = request->kind == ST_MIDK ? INT64_MAX : request->kind == ST_WINDOW ? request->hi : request->k;
    if (kept > SMALL_HEAP && kept > rows->count / ROWS_PER_ENTRY / request->rows && !rows->has_integer_nulls)
        return rank_by_partition(context, rows, request, values, indices);
    const st_status status = rank_by_heaps(rows, request, kept, indices);
    if (status != ST_OK || values == NULL) return status;
    return gather_values(rows, indices, rows->groups * (size_t)st_request_width(request), values);
}

/* Checks the request as one for rows that are long enough for its window. */
static st_status check_request(const st_rank_request *request, int32_t max_threads, st_rank_request *resolved) {
    if (request == NULL || request->struct_size != sizeof *request) return st_request_check(request, max_threads, resolved);
    st_rank_request wide = *request;
    const int64_t end = request->kind == ST_WINDOW ? request->hi : request->k;
    wide.cols = end > 0 ? end : 0;
    wide.row_stride = 0;
    wide.col_stride = 1;
    wide.outputs = ST_OUT_VALUES | ST_OUT_INDICES;
    if (request->index_dtype != ST_I64) return st_fail(ST_E_ARGUMENT, "index_dtype is %d; it must be ST_I64", request->index_dtype);
    return st_request_check(&wide, max_threads, resolved);
}

st_status st_keyed_rank(st_context *context, const st_rank_request *request, const st_chunk *chunks, int64_t chunk_count,
                        const int32_t *codes, void *values, int64_t *indices) {
    ST_PLAIN_FLOATS;
    st_rank_request resolved = {.struct_size = 0};
    st_stoppable call;
    if (context == NULL) return st_fail(ST_E_ARGUMENT, "context is NULL");
    const st_resources *resources = st_resources_of(context);
    st_status status = check_request(request, resources->threads, &resolved);
    if (status != ST_OK) return status;
    st_keyed_rows rows = {.host = &resources->host,
                          .chunks = chunks,
                          .chunk_count = chunk_count,
                          .codes = codes,
                          .dtype = resolved.dtype,
                          .rejects_nan = resolved.nan_rule == ST_NAN_ERROR};
    if ((status = st_keyed_rows_check(&rows, resolved.rows)) != ST_OK || resolved.rows == 0 || st_request_width(&resolved) == 0)
        return status;
    if (indices == NULL) return st_fail(ST_E_ARGUMENT, "indices is NULL");
    if ((uintptr_t)values % rows.size != 0 || (uintptr_t)indices % sizeof *indices != 0)
        return st_fail(ST_E_ARGUMENT, "values or indices is not aligned to its elements");
    st_stoppable_begin(&call, &resources->stops);
    return st_stoppable_end(&call, rank_rows(context, &rows, &resolved, values, indices));
}
