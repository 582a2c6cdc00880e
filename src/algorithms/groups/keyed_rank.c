/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * keyed_rank.c - selection by group codes. Heaps (keyed_heaps.h) take one pass, but are slow if they keep a large share of the rows. The
 * values are then sorted by group, and selected with st_group_rank.
 *
 * With many groups, heaps miss the cache, and many threads would repeat each other's work. The rows are then first divided into
 * ranges of groups (keyed_sort.h), and each range is solved by itself in one of those two ways. With skewed keys, the first groups have
 * most rows. They get heaps, so that only the rows of the others are copied.
 */
#include "base/cancellation.h"
#include "base/fail.h"
#include "base/fast_paths.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "base/struct_size.h"
#include "engine/default_context.h"
#include "groups/group_methods.h"
#include "groups/keyed_heaps.h"
#include "groups/keyed_sort.h"
#include "rank/request.h"
#include "rank/validity.h"
#include "spiraltorch/groups.h"

/* ---- Outputs ---- */

enum { OUTPUTS_PER_ITEM = 1 << 13 }; /* the outputs of a work item */

/* Returns the address of a row's element, `nan` for a null, or zeros for row -1. firsts has each chunk's first row. */
INLINE const void *element_of(const st_keyed_rows *rows, const int64_t *firsts, const void *nan, int64_t row) {
    static const uint64_t zeros = 0;
    if (row < 0 || row >= rows->count) return &zeros;

    /* Find the row's chunk by a branchless binary search. */
    size_t number = 0;
    for (size_t left = (size_t)rows->chunk_count; left > 1; left -= left / 2) number += firsts[number + left / 2] <= row ? left / 2 : 0;

    const st_chunk *chunk = &rows->chunks[number];
    const int64_t at = row - firsts[number];
    if (chunk->validity != NULL && st_is_null(chunk->validity, chunk->validity_offset + at)) return nan;
    return (const char *)chunk->data + at * chunk->stride * (int64_t)rows->size;
}

typedef struct gathering {
    const st_keyed_rows *rows;
    const int64_t *firsts, *indices;
    size_t count;
    char *values;
} gathering;

static st_status gather_some(void *argument, int64_t item, int32_t worker) {
    enum { PREFETCH_DISTANCE = 16 }; /* in outputs */
    const gathering job = *(const gathering *)argument;
    const size_t size = job.rows->size;
    const size_t end = st_min((size_t)(item + 1) * OUTPUTS_PER_ITEM, job.count);
    uint64_t nan;
    (void)worker;
    st_store_bits(size, job.rows->nan_bits, &nan);

    for (size_t i = (size_t)item * OUTPUTS_PER_ITEM; i < end; i++) {
        if (i + PREFETCH_DISTANCE < end) __builtin_prefetch(element_of(job.rows, job.firsts, &nan, job.indices[i + PREFETCH_DISTANCE]));
        st_store_bits(size, st_load_bits(size, element_of(job.rows, job.firsts, &nan, job.indices[i])), job.values + i * size);
    }
    return ST_OK;
}

static st_status gather_values(const st_keyed_rows *rows, const int64_t *indices, size_t count, void *values) {
    const size_t chunks = (size_t)rows->chunk_count;
    int64_t *firsts = st_allocate(rows->host, (chunks + 1) * sizeof *firsts);
    if (firsts == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu chunks", chunks);

    firsts[0] = 0;
    for (size_t i = 0; i < chunks; i++) firsts[i + 1] = firsts[i] + rows->chunks[i].length;

    gathering job = {rows, firsts, indices, count, values};
    const st_status status = st_run_tasks(rows->workers, (int64_t)((count - 1) / OUTPUTS_PER_ITEM + 1), gather_some, &job);
    st_release(rows->host, firsts, (chunks + 1) * sizeof *firsts);
    return status;
}

/* Replaces indices by row_numbers[offsets[group] + index]. Without offsets, they are 0. */
typedef struct renumbering {
    const int64_t *row_numbers, *offsets;
    size_t groups, width;
    int64_t *indices;
} renumbering;

static size_t groups_per_item(const renumbering *job) { return OUTPUTS_PER_ITEM / job->width + 1; }

static st_status renumber_some(void *argument, int64_t item, int32_t worker) {
    const renumbering job = *(const renumbering *)argument;
    const size_t first = (size_t)item * groups_per_item(&job);
    const size_t end = st_min(first + groups_per_item(&job), job.groups);
    (void)worker;

    for (size_t group = first; group < end; group++) {
        const int64_t *const row_numbers = job.row_numbers + (job.offsets != NULL ? job.offsets[group] : 0);
        int64_t *const indices = job.indices + group * job.width;
        for (size_t i = 0; i < job.width && indices[i] >= 0; i++) indices[i] = row_numbers[indices[i]];
    }
    return ST_OK;
}

static st_status renumber(st_workers workers, renumbering job) {
    return st_run_tasks(workers, (int64_t)((job.groups - 1) / groups_per_item(&job) + 1), renumber_some, &job);
}

/* ---- Choosing the algorithm ---- */

/* The request is for all groups, and the outputs are those of the groups at hand. */
typedef struct ranking {
    st_context *context;
    const st_rank_request *request;
    size_t width;
    char *values;
    int64_t *indices;
} ranking;

static st_status rank_by_partition(const ranking *job, const st_keyed_rows *rows) {
    st_rank_request segments = *job->request;
    st_partition sorted;
    segments.rows = (int64_t)rows->groups;
    segments.threads = rows->workers.threads;
    segments.outputs = job->values != NULL ? ST_OUT_VALUES | ST_OUT_INDICES : ST_OUT_INDICES;
    if (segments.nan_rule == ST_NAN_ERROR) segments.nan_rule = ST_NAN_GREATEST; /* sorting reports it, with its row */

    st_status status = st_partition_rows(rows, ST_NULL_KEPT, 1, &sorted);
    const st_rank_buffers buffers = {
        .struct_size = sizeof buffers, .input = sorted.elements, .values = job->values, .indices = job->indices};
    if (status == ST_OK) status = st_group_rank(job->context, &segments, sorted.offsets, &buffers);
    if (status == ST_OK)
        status = renumber(rows->workers, (renumbering){sorted.row_numbers, sorted.offsets, rows->groups, job->width, job->indices});

    st_partition_free(rows, &sorted);
    return status;
}

static st_status rank_directly(const ranking *job, const st_keyed_rows *rows) {
    int is_complete = 0;
    const st_status status = st_tries_heaps(rows, job->request) ? st_rank_by_heaps(rows, job->request, job->indices, &is_complete) : ST_OK;
    /* Sort by group if heaps were not tried, or gave up. */
    if (status == ST_OK && !is_complete) return rank_by_partition(job, rows);

    ST_NOTE_PATH("groups/heaps");
    if (status != ST_OK || job->values == NULL) return status;
    return gather_values(rows, job->indices, rows->groups * job->width, job->values);
}

static st_status rank_range(void *argument, const st_group_range *range) {
    ranking part = *(const ranking *)argument;
    part.indices += range->first_group * part.width;
    if (part.values != NULL) part.values += range->first_group * part.width * range->rows.size;

    const st_status status = rank_directly(&part, &range->rows);
    if (status != ST_OK) return status;
    return renumber(range->rows.workers, (renumbering){range->row_numbers, NULL, range->rows.groups, part.width, part.indices});
}

/* The first pass checks all rows, so an error still names the first invalid one. */
static st_status rank_skewed(ranking *job, const st_keyed_rows *rows, size_t frequent_groups) {
    st_keyed_rows frequent = *rows;
    st_keyed_rows rare = *rows;
    ST_NOTE_PATH("groups/frequent_heaps");
    frequent.groups = frequent_groups;
    frequent.later_groups = rows->groups - frequent_groups;
    rare.rejects_nan = 0;

    const st_status status = rank_directly(job, &frequent);
    return status == ST_OK ? st_visit_group_ranges(&rare, frequent_groups, rank_range, job) : status;
}

static st_status rank_rows(ranking *job, const st_keyed_rows *rows) {
    const size_t frequent_groups = st_frequent_heaps(rows, job->request);
    if (frequent_groups > 0) return rank_skewed(job, rows, frequent_groups);
    return st_ranks_directly(rows, job->request) ? rank_directly(job, rows) : st_visit_group_ranges(rows, 0, rank_range, job);
}

/* Checks the request as one for rows that are long enough for its window. */
static st_status check_request(const st_rank_request *request, int32_t max_threads, st_rank_request *resolved) {
    if (ST_CHECK_INITIALIZED(st_rank_request, request, "request") != ST_OK) return ST_E_ARGUMENT;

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

    context = st_context_or_default(context);
    const st_resources *resources = st_resources_of(context);
    st_status status = check_request(request, resources->threads, &resolved);
    if (status != ST_OK) return status;

    st_keyed_rows rows = st_keyed_rows_of(resources, resolved.threads, resolved.dtype, chunks, chunk_count, codes);
    rows.rejects_nan = resolved.nan_rule == ST_NAN_ERROR;
    if ((status = st_keyed_rows_check(&rows, resolved.rows)) != ST_OK || resolved.rows == 0 || st_request_width(&resolved) == 0)
        return status;

    if (indices == NULL) return st_fail(ST_E_ARGUMENT, "indices is NULL");
    if ((uintptr_t)values % rows.size != 0 || (uintptr_t)indices % sizeof *indices != 0)
        return st_fail(ST_E_ARGUMENT, "values or indices is not aligned to its elements");

    ranking job = {context, &resolved, (size_t)st_request_width(&resolved), values, indices};
    st_stoppable_begin(&call, &resources->stops);
    return st_stoppable_end(&call, rank_rows(&job, &rows));
}
