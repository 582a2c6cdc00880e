/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * keyed_sort.c - see keyed_sort.h. Many groups are sorted as in an MSD radix sort. A counting sort by the high bits of the codes divides
 * the rows into ranges of groups, and tags each row with the low bits. A thread then sorts one range at a time, in its cache:
 *
 *     codes    5 0 2 4 1 5 3        ranges of two groups  0 1 | 2 3 | 5 4 5        tags  0 1 | 0 1 | 1 0 1
 *
 * A long range would keep one thread busy alone, so all threads work on each of those in turn. If a sample finds a group with a large share
 * of the rows, it is a range of its own, which needs no second sort. So is each of the first groups if the keys are skewed.
 */
#include "groups/keyed_sort.h"

#include "base/fail.h"
#include "base/fast_paths.h"
#include "base/memory.h"
#include "base/method_switches.h"
#include "base/min_max.h"
#include "groups/group_methods.h"

enum { ROWS_PER_RANGE = 1 << 15, MIN_RANGES = 64, MAX_RANGES = 1024, MAX_SHIFT = 15 };

/* ---- Ranges ---- */

typedef struct range_job {
    const st_keyed_rows *rows;
    st_sort_target sorted; /* the caller sets the elements and the row numbers */
    size_t count;
    int64_t max_short; /* the rows of the longest range that one thread takes */
    st_range_visitor *visit;
    void *argument;
} range_job;

/* The codes of the sample need not be valid, because the sort checks them. */
static void find_heavy_group(const st_keyed_rows *rows, st_sort_target *target) {
    enum { PROBES = 64, MIN_HITS = PROBES / 8 };
    uint32_t sample[PROBES];
    if (rows->count < PROBES || !st_is_allowed("groups/heavy_group")) return;
    st_sample_codes(rows, PROBES, sample);
    for (int i = 0, max_hits = MIN_HITS - 1; i < PROBES; i++) {
        int hits = 0;
        for (int j = i; j < PROBES; j++) hits += sample[j] == sample[i];
        if (hits <= max_hits || sample[i] >= rows->groups) continue;
        max_hits = hits;
        target->has_heavy = 1;
        target->heavy = sample[i];
    }
}

static void choose_ranges(const st_keyed_rows *rows, st_sort_target *target) {
    const size_t wanted = st_min(st_max((size_t)(rows->count / ROWS_PER_RANGE), MIN_RANGES), MAX_RANGES);
    while (target->shift < MAX_SHIFT && (rows->groups - 1) >> target->shift >= wanted) target->shift++;
    find_heavy_group(rows, target);
}

static int64_t length_of(const range_job *job, size_t number) { return job->sorted.offsets[number + 1] - job->sorted.offsets[number]; }

static st_status visit_range(const range_job *job, size_t number, st_workers workers) {
    const st_keyed_rows *all = job->rows;
    const int64_t first = job->sorted.offsets[number];
    const size_t first_group = st_first_group(&job->sorted, all->groups, number);
    const size_t end_group = st_first_group(&job->sorted, all->groups, number + 1);
    if (first_group >= end_group) return ST_OK;
    const st_chunk chunk = {.data = job->sorted.elements + (size_t)first * all->size, .length = length_of(job, number), .stride = 1};
    const st_group_range range = {.rows = {.host = all->host,
                                           .workers = st_workers_for(workers, chunk.length, ST_KEYED_ROWS_PER_THREAD),
                                           .chunks = &chunk,
                                           .chunk_count = 1,
                                           .dtype = all->dtype,
                                           .groups = end_group - first_group,
                                           .count = chunk.length,
                                           .size = all->size,
                                           .nan_bits = all->nan_bits,
                                           .has_integer_nulls = all->has_integer_nulls,
                                           .tags = job->sorted.tags + first,
                                           .first_tag = (uint32_t)first_group & ((UINT32_C(1) << job->sorted.shift) - 1)},
                                  .first_group = first_group,
                                  .first = first,
                                  .row_numbers = job->sorted.row_numbers == NULL ? NULL : job->sorted.row_numbers + first};
    return job->visit(job->argument, &range);
}

static st_status visit_short_range(void *argument, int64_t item, int32_t worker) {
    const range_job *job = argument;
    (void)worker;
    return length_of(job, (size_t)item) <= job->max_short ? visit_range(job, (size_t)item, (st_workers){NULL, 1}) : ST_OK;
}

/* A range is long if it has several times the mean length, and a large part of one thread's share. */
static int64_t max_short_of(const st_keyed_rows *rows, size_t ranges) {
    const int64_t by_mean = rows->count / (int64_t)st_max(ranges, 1) * 4, by_share = rows->count / rows->workers.threads / 4;
    return by_mean > by_share ? by_mean : by_share;
}

/* *end receives the number of rows in all ranges. */
static st_status run_ranges(range_job *job, int64_t *end) {
    const st_keyed_rows *rows = job->rows;
    choose_ranges(rows, &job->sorted);
    ST_NOTE_PATH(job->sorted.singles > 0 ? "groups/frequent_singles" : job->sorted.has_heavy ? "groups/heavy_group" : "groups/ranges");
    job->count = st_bin_count(rows->groups, &job->sorted);
    job->max_short = max_short_of(rows, job->count);
    const size_t bytes = (job->count + 1) * sizeof *job->sorted.offsets + (size_t)rows->count * sizeof *job->sorted.tags;
    job->sorted.offsets = st_allocate(rows->host, bytes);
    if (job->sorted.offsets == NULL) return st_fail(ST_E_MEMORY, "no memory to sort %lld rows by group", (long long)rows->count);
    job->sorted.end = job->sorted.offsets + job->count;
    job->sorted.tags = (uint16_t *)(void *)(job->sorted.end + 1);
    st_status status = st_counting_sort(rows, &job->sorted);
    if (status == ST_OK) *end = *job->sorted.end;
    if (status == ST_OK) status = st_run_tasks(rows->workers, (int64_t)job->count, visit_short_range, job);
    for (size_t i = 0; i < job->count && status == ST_OK; i++)
        if (length_of(job, i) > job->max_short) status = visit_range(job, i, rows->workers);
    st_release(rows->host, job->sorted.offsets, bytes);
    return status;
}

/* The size is checked with the tags that run_ranges may add. */
static st_status allocate_partition(const st_keyed_rows *rows, size_t offsets, int with_row_numbers, st_partition *partition) {
    const uint64_t count = (uint64_t)rows->count, words = (uint64_t)offsets + (with_row_numbers ? count : 0);
    const uint64_t bytes = words * sizeof(int64_t) + count * rows->size;
    const int is_too_large = bytes + count * sizeof(uint16_t) > PTRDIFF_MAX;
    *partition = (st_partition){.offsets = is_too_large ? NULL : st_allocate(rows->host, (size_t)bytes), .bytes = (size_t)bytes};
    if (partition->offsets == NULL) return st_fail(ST_E_MEMORY, "no memory to sort %lld rows by group", (long long)rows->count);
    partition->row_numbers = with_row_numbers ? partition->offsets + offsets : NULL;
    partition->elements = (char *)(partition->offsets + words);
    return ST_OK;
}

void st_partition_free(const st_keyed_rows *rows, st_partition *partition) {
    st_release(rows->host, partition->offsets, partition->bytes);
    partition->offsets = NULL;
}

st_status st_visit_group_ranges(const st_keyed_rows *rows, size_t first_group, st_range_visitor *visit, void *argument) {
    st_partition space;
    st_status status = allocate_partition(rows, 1, 1, &space);
    range_job job = {rows, {.elements = space.elements, .row_numbers = space.row_numbers}, .visit = visit, .argument = argument};
    int64_t end;
    job.sorted.omitted = (uint32_t)first_group;
    if (status == ST_OK) status = run_ranges(&job, &end);
    st_partition_free(rows, &space);
    return status;
}

/* ---- Sorting by group ---- */

typedef struct range_copy {
    const st_group_range *range;
    st_partition to;
} range_copy;

static st_status copy_stripe(void *argument, int64_t item, int32_t worker) {
    const range_copy *job = argument;
    const st_keyed_rows *rows = &job->range->rows;
    const size_t first = (size_t)st_stripe_start(rows->count, rows->workers.threads, item);
    const size_t count = (size_t)st_stripe_start(rows->count, rows->workers.threads, item + 1) - first;
    (void)worker;
    memcpy(job->to.elements + first * rows->size, (const char *)rows->chunks->data + first * rows->size, count * rows->size);
    if (job->to.row_numbers != NULL) memcpy(job->to.row_numbers + first, job->range->row_numbers + first, count * sizeof(int64_t));
    return ST_OK;
}

/* Sorts a range in its place in the partition, from a copy. */
static st_status sort_range(void *argument, const st_group_range *range) {
    const st_partition *partition = argument;
    range_copy copy = {.range = range};
    if (range->rows.groups == 1) {
        partition->offsets[range->first_group] = range->first;
        return ST_OK;
    }
    st_status status = allocate_partition(&range->rows, 1, range->row_numbers != NULL, &copy.to);
    if (status == ST_OK) status = st_run_tasks(range->rows.workers, range->rows.workers.threads, copy_stripe, &copy);
    const st_chunk chunk = {.data = copy.to.elements, .length = range->rows.count, .stride = 1};
    const st_sort_target target = {.offsets = partition->offsets + range->first_group,
                                   .end = copy.to.offsets,
                                   .base = range->first,
                                   .elements = partition->elements,
                                   .row_numbers = partition->row_numbers,
                                   .given_row_numbers = copy.to.row_numbers};
    st_keyed_rows rows = range->rows;
    rows.chunks = &chunk;
    if (status == ST_OK) status = st_counting_sort(&rows, &target);
    st_partition_free(&rows, &copy.to);
    return status;
}

static st_status sort_rows(const st_keyed_rows *rows, st_partition *partition) {
    int64_t *const end = partition->offsets + rows->groups;
    st_sort_target target = {.elements = partition->elements, .row_numbers = partition->row_numbers};
    range_job job = {rows, target, .visit = sort_range, .argument = partition};
    target.offsets = partition->offsets;
    target.end = end;
    if (st_sorts_in_one_pass(rows)) return st_counting_sort(rows, &target);
    job.sorted.singles = st_single_groups(rows);
    return run_ranges(&job, end);
}

static void flag_groups_with_nulls(void *argument, const st_keyed_block *block) {
    uint8_t *const flags = argument;
    for (size_t i = 0; block->has_nulls && i < block->count; i++) {
        uint8_t *const flag = &flags[block->groups[i]];
        if (block->is_null[i] && !__atomic_load_n(flag, __ATOMIC_RELAXED)) __atomic_store_n(flag, 1, __ATOMIC_RELAXED);
    }
}

/* ---- Rows that are in group order already ---- */

enum { ROWS_PER_CHECK = 1 << 16, FIRST_CHECKED = 64 };

static int codes_ascend(const int32_t *codes, int64_t count) {
    int descends = 0;
    for (int64_t i = 1; i < count; i++) descends |= codes[i] < codes[i - 1];
    return !descends;
}

static st_status check_order(void *argument, int64_t item, int32_t worker) {
    const st_keyed_rows *rows = argument;
    const int64_t first = item * ROWS_PER_CHECK, left = rows->count - first;
    (void)worker;
    return codes_ascend(rows->codes + first, left > ROWS_PER_CHECK ? ROWS_PER_CHECK + 1 : left) ? ST_OK : ST_E_RANGE;
}

/* Whether the input itself is the partition: one contiguous chunk with nothing to skip or to reject, and valid codes that ascend. */
static int is_partition(st_keyed_rows rows) {
    if (rows.codes == NULL || rows.count < FIRST_CHECKED || rows.chunk_count != 1 || rows.rejects_nan) return 0;
    if (rows.chunks->stride != 1 || rows.chunks->validity != NULL) return 0;
    if (rows.codes[0] < 0 || (size_t)rows.codes[rows.count - 1] >= rows.groups || !codes_ascend(rows.codes, FIRST_CHECKED)) return 0;
    return st_run_tasks(rows.workers, (rows.count - 1) / ROWS_PER_CHECK + 1, check_order, &rows) == ST_OK;
}

/* Returns the first row from `row` on whose code exceeds a group's. The last few are counted, which has no branch to mispredict. */
static int64_t end_of_group(const st_keyed_rows *rows, int64_t row, int32_t group) {
    enum { SHORT_STEP = 8, LONG_STEP = 256 };
    while (row + LONG_STEP < rows->count && rows->codes[row + LONG_STEP] <= group) row += LONG_STEP;
    while (row + SHORT_STEP < rows->count && rows->codes[row + SHORT_STEP] <= group) row += SHORT_STEP;
    int64_t end = row;
    for (int64_t i = row; i < row + SHORT_STEP && i < rows->count; i++) end += rows->codes[i] <= group;
    return end;
}

static st_status borrow_partition(const st_keyed_rows *rows, st_partition *partition) {
    ST_NOTE_PATH("groups/sorted");
    st_keyed_rows without_elements = *rows;
    without_elements.count = 0;
    const st_status status = allocate_partition(&without_elements, rows->groups + 1, 0, partition);
    if (status != ST_OK) return status;
    partition->elements = (char *)(uintptr_t)rows->chunks->data;
    partition->offsets[0] = 0;
    for (size_t group = 0; group < rows->groups; group++)
        partition->offsets[group + 1] = end_of_group(rows, partition->offsets[group], (int32_t)group);
    return ST_OK;
}

st_status st_partition_rows(const st_keyed_rows *rows, st_null_use nulls, int with_row_numbers, st_partition *partition) {
    if (!with_row_numbers && st_is_allowed("groups/sorted") && is_partition(*rows)) return borrow_partition(rows, partition);
    st_keyed_rows kept = *rows;
    kept.skips_nulls = nulls == ST_NULL_DROPPED;
    st_status status = allocate_partition(rows, rows->groups + 1, with_row_numbers, partition);
    if (status != ST_OK) return status;
    if (nulls != ST_NULL_EMPTIES_GROUP || !rows->has_integer_nulls) return sort_rows(&kept, partition);
    uint8_t *flags = st_allocate_zeroed(rows->host, rows->groups + 1);
    if (flags == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu groups", rows->groups);
    kept.is_skipped = flags;
    status = st_keyed_pass(rows, flag_groups_with_nulls, flags);
    if (status == ST_OK) status = sort_rows(&kept, partition);
    st_release(rows->host, flags, rows->groups + 1);
    return status;
}
