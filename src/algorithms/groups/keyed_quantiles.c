/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* keyed_quantiles.c - quantiles by group codes: sorts the values by group for st_group_quantiles, then finds the rows of the results. */
#include "base/cancellation.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "base/resources.h"
#include "base/struct_size.h"
#include "engine/default_context.h"
#include "engine/quantiles.h"
#include "groups/grouping.h"
#include "rank/quantile_points.h"
#include "spiraltorch/groups.h"

enum { GROUPS_PER_ITEM = 1 << 13, MAX_CACHED_KEYS = 1 << 15 };

typedef struct row_search {
    const st_quantile_request *request;
    st_order order;
    const char *values;
    const int64_t *offsets; /* NULL unless a null may have emptied a group */
    int64_t *indices;
    /* These are NULL if the method can interpolate: */
    const int64_t *ascending; /* the indices of q, by ascending q */
    uint64_t *keys;           /* of each group's quantiles, ascending */
    int has_many_keys;        /* so that they miss the cache */
} row_search;

static int selects_elements(int32_t method) { return st_quantile_dtype(ST_I64, method) == ST_I64; }

/* Stores a row if it comes before the one that another stripe has found, and returns whether it did. -1 compares as the greatest. */
static int lower_row(int64_t *index, int64_t row) {
    int64_t found = __atomic_load_n(index, __ATOMIC_RELAXED);
    while ((uint64_t)row < (uint64_t)found)
        if (__atomic_compare_exchange_n(index, &found, row, 1, __ATOMIC_RELAXED, __ATOMIC_RELAXED)) return 1;
    return 0;
}

/* Returns the first of a group's quantiles that is not less than a key, or else the last. */
INLINE size_t lower_bound(const uint64_t *keys, size_t count, uint64_t key) {
    size_t at = 0;
    for (size_t left = count; left > 1; left -= left / 2) at += keys[at + left / 2 - 1] < key ? left / 2 : 0;
    return at;
}

/* Lists the rows that equal a quantile of their group. Whether one does is unpredictable if the groups are short. */
INLINE size_t list_matches(const row_search *search, size_t count, const st_keyed_block *block, uint8_t *restrict matches) {
    const st_order order = search->order;
    const size_t rows = block->count;
    size_t match_count = 0;
    for (size_t i = 0; search->has_many_keys && i < rows; i++) __builtin_prefetch(search->keys + block->groups[i] * count);
    for (size_t i = 0; i < rows; i++) {
        const uint64_t key = st_branchless_key(&order, block->bits[i]), *keys = search->keys + block->groups[i] * count;
        matches[match_count] = (uint8_t)i;
        match_count += keys[lower_bound(keys, count, key)] == key;
    }
    return match_count;
}

static void find_in_block(void *argument, const st_keyed_block *block) {
    const row_search search = *(const row_search *)argument;
    const st_quantile_request *request = search.request;
    const size_t count = (size_t)request->count;
    uint8_t matches[ST_KEYED_BLOCK] = {0};
    const size_t match_count = count == 1 ? list_matches(&search, 1, block, matches) : list_matches(&search, count, block, matches);
    for (size_t j = 0; search.has_many_keys && j < match_count; j++)
        if (block->groups[matches[j]] < request->rows)
            __builtin_prefetch(search.indices + block->groups[matches[j]] * request->value_row_stride, 1);
    for (size_t j = 0; j < match_count; j++) {
        const size_t i = matches[j], group = block->groups[i];
        if (group == (size_t)request->rows || (block->bits[i] & search.order.mask >> 1) > search.order.infinity) continue;
        if (search.offsets != NULL && search.offsets[group] == search.offsets[group + 1]) continue;
        if (block->has_nulls && block->is_null[i]) continue;
        const uint64_t key = st_branchless_key(&search.order, block->bits[i]), *keys = search.keys + group * count;
        int64_t *indices = search.indices + (int64_t)group * request->value_row_stride;
        for (size_t at = lower_bound(keys, count, key); at < count && keys[at] == key; at++)
            if (!lower_row(&indices[search.ascending[at] * request->value_stride], block->first + (int64_t)i)) break;
    }
}

/* Sets the indices of some groups to -1, and computes their keys. */
static st_status prepare_groups(void *argument, int64_t item, int32_t worker) {
    const row_search *search = argument;
    const st_quantile_request *request = search->request;
    const size_t count = (size_t)request->count, end = st_min((size_t)(item + 1) * GROUPS_PER_ITEM, (size_t)request->rows);
    (void)worker;
    for (size_t group = (size_t)item * GROUPS_PER_ITEM; group < end; group++) {
        const int64_t first = (int64_t)group * request->value_row_stride;
        for (size_t i = 0; i < count; i++) search->indices[first + (int64_t)i * request->value_stride] = -1;
        for (size_t i = 0; search->keys != NULL && i < count; i++) {
            const char *value = search->values + (first + search->ascending[i] * request->value_stride) * (search->order.bits / 8);
            search->keys[group * count + i] = st_key_of(&search->order, st_element_bits(value, search->order.bits));
        }
    }
    return ST_OK;
}

static st_status find_rows(const st_keyed_rows *rows, row_search *search, const double *q) {
    const st_quantile_request *request = search->request;
    const int64_t items = (request->rows - 1) / GROUPS_PER_ITEM + 1;
    if (!selects_elements(request->method)) return st_run_tasks(rows->workers, items, prepare_groups, search);
    const size_t count = (size_t)request->count;
    const uint64_t bytes = ((uint64_t)rows->groups + 4) * count * sizeof(uint64_t);
    int64_t *ascending = bytes > PTRDIFF_MAX ? NULL : st_allocate(rows->host, (size_t)bytes);
    if (ascending == NULL) return st_fail(ST_E_MEMORY, "no memory to find the rows of the quantiles of %zu groups", rows->groups);
    st_quantile_points_sort(q, request->count, (double *)(void *)(ascending + count), ascending, ascending + 2 * count);
    search->ascending = ascending;
    search->keys = (uint64_t *)ascending + 3 * count;
    search->has_many_keys = rows->groups * count > MAX_CACHED_KEYS;
    memset(search->keys + rows->groups * count, 0, count * sizeof *search->keys); /* of the skipped rows */
    st_status status = st_run_tasks(rows->workers, items, prepare_groups, search);
    if (status == ST_OK) status = st_keyed_pass(rows, find_in_block, search);
    st_release(rows->host, ascending, (size_t)bytes);
    return status;
}

static st_status sort_by_group(const st_keyed_rows *rows, st_grouping *grouping, int32_t nan, st_partition *sorted) {
    if (!st_grouping_fits(grouping, rows))
        return st_partition_rows(rows, nan == ST_QUANTILE_NAN_OMITTED ? ST_NULL_DROPPED : ST_NULL_EMPTIES_GROUP, 0, sorted);
    *sorted = (st_partition){.offsets = grouping->offsets, .elements = grouping->elements};
    return st_grouping_arrange(grouping, rows);
}

static st_status compute(st_context *context, const st_keyed_rows *rows, st_grouping *grouping, st_quantile_request *request,
                         const double *q, void *values, int64_t *indices) {
    st_partition sorted;
    if (rows->rejects_nan) request->nan = ST_QUANTILE_NAN_PROPAGATES; /* sorting reports it, with its row */
    st_status status = sort_by_group(rows, grouping, request->nan, &sorted);
    if (status == ST_OK) status = st_group_quantiles(context, request, sorted.offsets, sorted.elements, q, values);
    if (status == ST_OK && indices != NULL) {
        row_search search = {request, st_order_of(rows->dtype, 0, ST_NAN_GREATEST), values, .indices = indices};
        if (rows->has_integer_nulls) search.offsets = sorted.offsets;
        status = find_rows(rows, &search, q);
    }
    if (!st_grouping_fits(grouping, rows)) st_partition_free(rows, &sorted);
    return status;
}

/* grouping is NULL, or has these codes. */
static st_status check_and_compute(st_context *context, const st_quantile_request *request, const st_chunk *chunks, int64_t chunk_count,
                                   const int32_t *codes, st_grouping *grouping, const double *q, void *values, int64_t *indices) {
    st_stoppable call;
    context = st_context_or_default(context);
    if (ST_CHECK_INITIALIZED(st_quantile_request, request, "request") != ST_OK) return ST_E_ARGUMENT;
    st_quantile_request resolved = *request;
    resolved.cols = resolved.col_stride = 1;
    resolved.row_stride = 0;
    st_status status = st_group_quantiles_check(context, &resolved, &resolved /* any input: the chunks are checked below */, q, values);
    if (status != ST_OK) return status;
    const st_resources *resources = st_resources_of(context);
    st_keyed_rows rows = st_keyed_rows_of(resources, request->threads, request->dtype, chunks, chunk_count, codes);
    rows.rejects_nan = request->nan == ST_QUANTILE_NAN_REFUSED;
    if ((status = st_keyed_rows_check(&rows, request->rows)) != ST_OK) return status;
    if (grouping != NULL && (rows.count != grouping->length || request->rows != grouping->groups))
        return st_fail(ST_E_ARGUMENT, "the call has %lld rows in %lld groups, but the grouping has %lld in %lld", (long long)rows.count,
                       (long long)request->rows, (long long)grouping->length, (long long)grouping->groups);
    if (request->rows == 0 || request->count == 0) return ST_OK;
    if ((uintptr_t)indices % sizeof *indices != 0) return st_fail(ST_E_ARGUMENT, "indices is not aligned to its 8-byte element");
    st_stoppable_begin(&call, &resources->stops);
    return st_stoppable_end(&call, compute(context, &rows, grouping, &resolved, q, values, indices));
}

st_status st_keyed_quantiles(st_context *context, const st_quantile_request *request, const st_chunk *chunks, int64_t chunk_count,
                             const int32_t *codes, const double *q, void *values, int64_t *indices) {
    ST_PLAIN_FLOATS;
    return check_and_compute(context, request, chunks, chunk_count, codes, NULL, q, values, indices);
}

st_status st_grouping_quantiles(st_context *context, const st_quantile_request *request, const st_chunk *chunks, int64_t chunk_count,
                                st_grouping *grouping, const double *q, void *values, int64_t *indices) {
    ST_PLAIN_FLOATS;
    if (grouping == NULL) return st_fail(ST_E_ARGUMENT, "grouping is NULL");
    return check_and_compute(context, request, chunks, chunk_count, grouping->codes, grouping, q, values, indices);
}
