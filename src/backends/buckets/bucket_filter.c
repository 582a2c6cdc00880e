/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * bucket_filter.c - finds a few ranks in one pass over the row, after Floyd and Rivest (1975).
 *
 * A sample shows in which range of buckets each rank very likely lies. The pass counts the elements below the bounds of all ranges, and
 * copies those inside any. That is a tenth of the row or less, in which bucket_select.c finds the ranks. For the quartiles of 1,000,000:
 *
 *     rank      buckets of the range   elements below it   inside   rank among the copies
 *     250,000   6,010 to 6,230         239,000             21,000   11,000
 *     500,000   8,080 to 8,300         488,000             25,000   21,000 + 12,000
 *     750,000   10,150 to 10,370       740,000             22,000   46,000 + 10,000
 */
#include <math.h>
#include <stdatomic.h>
#include <string.h>

#include "base/memory.h"
#include "buckets/bucket_select.h"

enum { MAX_SAMPLE = 1 << 16, ITEM = 1 << 15 };

/* The standard deviations on either side of a rank. One rank in 2,000 is outside its range, and then the row is read twice more. */
static const double DEVIATIONS = 3.5;

/* Copying a larger part of the row takes longer than a second pass. */
static const double MAX_COPIED = 0.25;

typedef struct filter_job {
    const st_bucket_call *call;
    const st_bucket_row *row;
    const st_bucket_map *map;
    size_t sample_size;
    uint16_t *sample; /* its buckets */
    size_t bound_count;
    uint16_t bounds[ST_MAX_BUCKET_BOUNDS]; /* as in st_bucket_ranges */
    _Atomic size_t below[ST_MAX_BUCKET_BOUNDS];
    char *copies;
    size_t capacity;
    _Atomic size_t copied;
} filter_job;

/* ---- Ranges from a sample ---- */

static void sample_block(void *argument, int64_t item, int32_t worker) {
    const filter_job *job = argument;
    const size_t first = (size_t)item * ST_BUCKET_BLOCK;
    uint64_t elements[ST_BUCKET_BLOCK];
    (void)worker;
    st_bucket_sample(job->row, job->sample_size, first, ST_BUCKET_BLOCK, elements);
    job->call->kernels->map(job->map, elements, ST_BUCKET_BLOCK, job->sample + first);
}

/* Returns the first bucket up to which the sample has more than `rank` elements, or the last one for numbers. */
static uint16_t bucket_of_rank(const uint32_t *below, double rank) {
    uint16_t low = 0, high = ST_NAN_BUCKET - 1;
    while (low < high) {
        const uint16_t middle = (uint16_t)((low + high) / 2);
        if (below[middle + 1] > rank)
            high = middle;
        else
            low = (uint16_t)(middle + 1);
    }
    return low;
}

/* below[b] counts the sample's elements below bucket b. Returns 0 if the ranks need too many ranges, or too many copies. */
static int choose_ranges(filter_job *job, const uint32_t *below, const st_wanted_ranks *wanted) {
    const double numbers = below[ST_NAN_BUCKET];
    size_t count = 0, inside = 0;
    for (size_t i = 0; i < wanted->count; i++) {
        const double fraction = ((double)wanted->ranks[i] + 0.5) / (double)wanted->numbers, center = fraction * numbers;
        const double margin = DEVIATIONS * sqrt(center * (1 - fraction)) + 4;
        const uint16_t first = bucket_of_rank(below, center - margin), end = (uint16_t)(bucket_of_rank(below, center + margin) + 1);
        if (count == 0 || first > job->bounds[count - 1]) {
            if (count == 2 * (size_t)ST_MAX_BUCKET_RANGES) return 0;
            job->bounds[count] = first;
            count += 2;
        }
        if (end > job->bounds[count - 1]) job->bounds[count - 1] = end;
    }
    for (size_t i = 0; i < count; i += 2) inside += below[job->bounds[i + 1]] - below[job->bounds[i]];
    job->bounds[count] = ST_NAN_BUCKET;
    job->bound_count = count + 1;
    const double part = (double)job->row->count / (double)job->sample_size;
    job->capacity = (size_t)(((double)inside + 8 * sqrt((double)inside) + 32) * part);
    return (double)inside <= MAX_COPIED * (double)job->sample_size;
}

static st_status sample_ranges(filter_job *job, uint32_t *below, st_wanted_ranks *wanted) {
    enum { SAMPLE_COST = 16 }; /* in elements of a pass */
    if (!st_bucket_run(job->call, job->sample_size * SAMPLE_COST, job->sample_size / ST_BUCKET_BLOCK, sample_block, job)) return ST_E_STATE;
    memset(below, 0, (ST_BUCKETS + 1) * sizeof *below);
    for (size_t i = 0; i < job->sample_size; i++) below[job->sample[i] + 1]++;
    for (uint32_t bucket = 1, sum = 0; bucket <= ST_BUCKETS; bucket++) below[bucket] = sum += below[bucket];
    const double nans = (double)(job->sample_size - below[ST_NAN_BUCKET]) / (double)job->sample_size * (double)job->row->count;
    st_place_ranks(wanted, job->row->count - st_min((size_t)nans, job->row->count));
    return choose_ranges(job, below, wanted) ? ST_OK : ST_E_UNSUPPORTED;
}

static st_status plan(filter_job *job, st_wanted_ranks *wanted) {
    const st_host *host = &job->call->resources->host;
    job->sample_size = st_round_up(st_min(job->row->count / 48, MAX_SAMPLE), ST_BUCKET_BLOCK);
    const size_t bytes = (ST_BUCKETS + 1) * sizeof(uint32_t) + job->sample_size * sizeof *job->sample;
    uint32_t *below = st_allocate(host, bytes);
    if (below == NULL) return ST_E_MEMORY;
    job->sample = (uint16_t *)(below + ST_BUCKETS + 1);
    const st_status status = sample_ranges(job, below, wanted);
    st_release(host, below, bytes);
    return status;
}

/* ---- The pass ---- */

static void keep(filter_job *job, const void *elements, size_t count) {
    const size_t at = atomic_fetch_add_explicit(&job->copied, count, memory_order_relaxed), size = job->row->size;
    if (at + count <= job->capacity) memcpy(job->copies + at * size, elements, count * size);
}

static void filter_item(void *argument, int64_t item, int32_t worker) {
    filter_job *job = argument;
    const size_t size = job->row->size, start = (size_t)item * ITEM, end = st_min(start + ITEM, job->row->count);
    st_bucket_ranges ranges = {.bound_count = job->bound_count};
    char pending[2 * ST_BUCKET_BLOCK * 8];
    uint64_t buffer[ST_BUCKET_BLOCK];
    size_t count = 0;
    (void)worker;
    for (size_t i = 0; i < job->bound_count; i++)
        for (size_t lane = 0; lane < ST_BUCKET_LANES; lane++) ranges.bounds[i][lane] = job->bounds[i];
    for (size_t first = start; first < end; first += ST_BUCKET_BLOCK) {
        const size_t length = st_min(ST_BUCKET_BLOCK, end - first);
        count +=
            job->call->kernels->filter(job->map, st_bucket_read(job->row, first, length, buffer), length, &ranges, pending + count * size);
        if (count <= ST_BUCKET_BLOCK && first + length < end) continue;
        keep(job, pending, count);
        count = 0;
    }
    for (size_t i = 0; i < job->bound_count; i++) {
        size_t below = 0;
        for (size_t lane = 0; lane < ST_BUCKET_LANES; lane++) below += ranges.below[i][lane];
        atomic_fetch_add_explicit(&job->below[i], below, memory_order_relaxed);
    }
}

/* Writes the ranks among the copies. Returns 0 if one is outside the ranges. */
static int translate_ranks(const filter_job *job, const st_wanted_ranks *wanted, int64_t *ranks) {
    size_t bound = 0, earlier = 0; /* the copies from earlier ranges */
    for (size_t i = 0; i < wanted->count; i++) {
        const size_t rank = (size_t)wanted->ranks[i];
        for (; bound + 1 < job->bound_count && rank >= job->below[bound + 1]; bound += 2)
            earlier += job->below[bound + 1] - job->below[bound];
        if (bound + 1 == job->bound_count || rank < job->below[bound]) return 0;
        ranks[i] = (int64_t)(earlier + rank - job->below[bound]);
    }
    return 1;
}

static st_status filter_and_select(filter_job *job, st_wanted_ranks *wanted) {
    const st_bucket_row *row = job->row;
    if (!st_bucket_run(job->call, row->count, (row->count - 1) / ITEM + 1, filter_item, job)) return ST_E_STATE;
    st_place_ranks(wanted, job->below[job->bound_count - 1]);
    if (wanted->count == 0) return ST_OK;
    int64_t ranks[ST_MAX_FILTERED_RANKS];
    if (job->copied > job->capacity || wanted->count > ST_MAX_FILTERED_RANKS || !translate_ranks(job, wanted, ranks))
        return ST_E_UNSUPPORTED;
    const st_bucket_row copies = {job->copies, job->copied, row->size, row->dtype, NULL};
    return st_bucket_count(job->call, &copies, job->map, &(st_wanted_ranks){.ranks = ranks, .count = wanted->count, .keys = wanted->keys});
}

st_status st_bucket_filter(const st_bucket_call *call, const st_bucket_row *row, const st_bucket_map *map, st_wanted_ranks *wanted) {
    const st_host *host = &call->resources->host;
    filter_job job = {.call = call, .row = row, .map = map};
    st_status status = plan(&job, wanted);
    if (status != ST_OK) return status;
    job.copies = st_allocate(host, job.capacity * row->size);
    if (job.copies == NULL) return ST_E_MEMORY;
    status = filter_and_select(&job, wanted);
    st_release(host, job.copies, job.capacity * row->size);
    return status;
}
