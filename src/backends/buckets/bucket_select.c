/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * bucket_select.c - multiple selection by distribution into buckets, as in bucket select (Alabi, Blanchard, Gordon and Steinbach, 2012).
 *
 * A nondecreasing map puts each element into one of 16,384 buckets. One pass counts them, which shows the bucket of each rank. A second
 * pass gathers the elements of those buckets, and multiselect finishes each bucket on its own. For ranks 2 and 7, with buckets of width 10:
 *
 *     row       31 7 58 12 35 50 18 3 55 50       bucket   0  1  2  3  4  5
 *     counts                                               2  2  0  2  0  4
 *     rank 2    rank 0 of bucket 1: 12 18         -> 12
 *     rank 7    rank 1 of bucket 5: 58 50 55 50   -> 50
 *
 * Threads take stripes of the row. Each stripe has its own counts, so it knows its slice of every gathered bucket without any atomics.
 * NaN is only counted. If a sample has ties, so are the copies of each bucket's most frequent value, its pivot, which often makes the
 * second pass needless. A bucket that is still large is a row for the same method. Elements of 1 or 2 bytes have a bucket for each value.
 */
#include "buckets/bucket_select.h"

#include <stdatomic.h>

#include "base/cancellation.h"
#include "base/dispatch.h"
#include "base/memory.h"
#include "rank/element_bits.h"
#include "rank/element_number.h"
#include "spiraltorch/rank.h"

enum {
    BUCKETS_PER_ITEM = 256, /* the buckets whose counts one work item sums */
    WANTED_PER_ITEM = 16,   /* the wanted buckets whose slices one work item lays out */
    POLLED = 1 << 18        /* the elements between two checks for cancellation */
};

/* A bucket whose elements are gathered, except for the copies of its pivot. */
typedef struct wanted_bucket {
    size_t bucket;
    size_t first, end;   /* of its ranks */
    size_t start, count; /* of its keys */
    size_t ties;
    size_t tied, tied_end; /* the ranks that have the pivot */
} wanted_bucket;

typedef struct count_job {
    const st_bucket_call *call;
    const st_bucket_row *row;
    const st_bucket_map *map;
    st_wanted_ranks *wanted;
    st_order order;
    size_t buckets, stripes, stripe_length;
    size_t stripe_counts;  /* in all planes */
    size_t *totals, *ties; /* by bucket. The totals include the ties, which are NULL without pivots */
    uint32_t *counts;      /* by stripe, plane and bucket */
    int64_t *ranks;        /* within their buckets */
    wanted_bucket *found;
    size_t found_count, gathered; /* the buckets, and their keys */
    st_bucket_map gather_map;
    uint8_t *is_wanted;
    uint16_t *slice_of;
    st_bucket_slice *slices; /* by stripe and wanted bucket */
    char *keys;
    atomic_int has_changed; /* the row, between the passes */
} count_job;

void st_bucket_call_init(const st_resources *resources, int32_t threads, st_bucket_call *call) {
    *call = (st_bucket_call){.resources = resources,
                             .threads = threads,
                             .kernels = ST_FOR_ISA(resources->isa, &st_bucket_kernels_portable, &st_bucket_kernels_simd128,
                                                   &st_bucket_kernels_avx2, &st_bucket_kernels_avx512),
                             .pickers = st_pickers_of(1U << resources->isa)};
    st_cpu_kernels_fill(1U << resources->isa, &call->cpu);
}

/* ---- Counting ---- */

static size_t stripe_end(const count_job *job, size_t stripe) {
    return stripe + 1 == job->stripes ? job->row->count : (stripe + 1) * job->stripe_length;
}

static void count_stripe(void *argument, int64_t item, int32_t worker) {
    const count_job *job = argument;
    const size_t end = stripe_end(job, (size_t)item);
    uint32_t *counts = job->counts + (size_t)item * job->stripe_counts;
    uint64_t buffer[ST_BUCKET_BLOCK];
    (void)worker;

    memset(counts, 0, job->stripe_counts * sizeof *counts);
    for (size_t first = (size_t)item * job->stripe_length; first < end; first += ST_BUCKET_BLOCK) {
        if (first % POLLED == 0 && st_is_stopped()) return;
        const size_t count = st_min(ST_BUCKET_BLOCK, end - first);
        job->call->kernels->count(job->map, st_bucket_read(job->row, first, count, buffer), count, counts);
    }
}

static void add_plane(const count_job *job, size_t plane, size_t first, size_t *sums) {
    job->call->kernels->add_counts(job->counts + plane * ST_BUCKET_PLANE + first, job->stripe_counts, job->stripes, BUCKETS_PER_ITEM, sums);
}

static void add_stripes(void *argument, int64_t item, int32_t worker) {
    const count_job *job = argument;
    const size_t first = (size_t)item * BUCKETS_PER_ITEM;
    size_t *totals = job->totals + first;
    (void)worker;

    memset(totals, 0, BUCKETS_PER_ITEM * sizeof *totals);
    if (job->ties != NULL) {
        for (size_t plane = 1; plane < ST_BUCKET_PLANES; plane++) add_plane(job, plane, first, totals);
        memcpy(job->ties + first, totals, BUCKETS_PER_ITEM * sizeof *totals);
    }
    add_plane(job, 0, first, totals);
}

/* Returns the index of a bucket in the tables of counts and pivots. */
static size_t table_index(const count_job *job, size_t bucket) {
    return job->ties == NULL ? bucket : st_scrambled_bucket((uint16_t)bucket);
}

static uint64_t pivot_key(const count_job *job, size_t bucket) {
    const size_t size = job->row->size;
    if (size < 4) return bucket; /* every value has its own bucket */

    const size_t index = job->map->has_one_pivot ? 0 : table_index(job, bucket);
    return st_key_of(&job->order, st_load_bits(size, (const char *)job->map->pivots + index * size));
}

/* Answers ranks that have the pivot, whichever side of it the bucket's other elements are on. Otherwise the bucket must be gathered. */
static void answer_or_list(count_job *job, size_t bucket, size_t first, size_t end) {
    const size_t total = job->totals[table_index(job, bucket)];
    size_t ties = job->ties == NULL ? 0 : job->ties[table_index(job, bucket)];
    if (job->row->size < 4) ties = total; /* the bucket holds a single value */
    const size_t others = total - ties;

    if ((size_t)job->ranks[first] >= others && (size_t)job->ranks[end - 1] < ties) {
        for (size_t i = first; i < end; i++) job->wanted->keys[i] = pivot_key(job, bucket);
        return;
    }

    job->found[job->found_count++] = (wanted_bucket){bucket, first, end, .count = others, .ties = ties};
}

static void locate_ranks(count_job *job) {
    const st_wanted_ranks *wanted = job->wanted;
    for (size_t i = 0, bucket = 0, below = 0; i < wanted->count; bucket++) {
        const size_t end = below + job->totals[table_index(job, bucket)];
        const size_t first = i;
        for (; i < wanted->count && (size_t)wanted->ranks[i] < end; i++) job->ranks[i] = wanted->ranks[i] - (int64_t)below;
        if (i > first) answer_or_list(job, bucket, first, i);
        below = end;
    }
}

/* ---- Gathering ---- */

/* Assigns each wanted bucket its range of job->keys. If ties are few, gathering them is faster than comparing with the pivots. */
static void plan_gathering(count_job *job) {
    enum { FEW_TIES_DIVISOR = 16 }; /* ties are few if they are under 1/16 of the row */
    size_t ties = 0;
    for (size_t i = 0; i < job->found_count; i++) ties += job->found[i].ties;
    job->gather_map = *job->map;
    if (ties < job->row->count / FEW_TIES_DIVISOR) job->gather_map.pivots = NULL;

    for (wanted_bucket *bucket = job->found; bucket < job->found + job->found_count; bucket++) {
        if (job->gather_map.pivots == NULL) {
            bucket->count += bucket->ties;
            bucket->ties = 0;
        }
        bucket->start = job->gathered;
        job->gathered += bucket->count;
    }
}

static size_t slice_length(const count_job *job, size_t stripe, size_t bucket) {
    const uint32_t *counts = job->counts + stripe * job->stripe_counts + table_index(job, bucket);
    const int includes_ties = job->map->pivots != job->gather_map.pivots;
    return counts[0] + (includes_ties ? (size_t)counts[ST_BUCKET_PLANE] + counts[2 * (size_t)ST_BUCKET_PLANE] : 0);
}

static st_bucket_slice *slice_at(const count_job *job, size_t stripe, size_t index) {
    return &job->slices[stripe * job->found_count + index];
}

static void lay_out_slices(void *argument, int64_t item, int32_t worker) {
    const count_job *job = argument;
    const size_t first = (size_t)item * WANTED_PER_ITEM;
    const size_t count = st_min(WANTED_PER_ITEM, job->found_count - first);
    char *next[WANTED_PER_ITEM];
    (void)worker;

    for (size_t i = 0; i < count; i++) next[i] = job->keys + job->found[first + i].start * job->row->size;
    for (size_t stripe = 0; stripe < job->stripes; stripe++)
        for (size_t i = 0; i < count; i++) {
            st_bucket_slice *slice = slice_at(job, stripe, first + i);
            slice->next = next[i];
            slice->end = next[i] += slice_length(job, stripe, job->found[first + i].bucket) * job->row->size;
        }
}

static void gather_stripe(void *argument, int64_t item, int32_t worker) {
    count_job *job = argument;
    const st_bucket_targets targets = {job->is_wanted, job->slice_of, slice_at(job, (size_t)item, 0), job->order};
    const size_t end = stripe_end(job, (size_t)item);
    uint64_t buffer[ST_BUCKET_BLOCK];
    (void)worker;

    for (size_t first = (size_t)item * job->stripe_length; first < end; first += ST_BUCKET_BLOCK) {
        if (first % POLLED == 0 && st_is_stopped()) return;
        const size_t count = st_min(ST_BUCKET_BLOCK, end - first);
        job->call->kernels->gather(&job->gather_map, st_bucket_read(job->row, first, count, buffer), count, &targets);
    }

    /* A slice that is not full means that another thread has changed the row since it was counted. */
    for (size_t i = 0; i < job->found_count; i++)
        if (targets.slices[i].next != targets.slices[i].end) atomic_store(&job->has_changed, 1);
}

/* ---- Finishing each bucket ---- */

static st_bucket_row keys_of(const count_job *job, const wanted_bucket *bucket) {
    const size_t size = job->row->size;
    return (st_bucket_row){job->keys + bucket->start * size, bucket->count, size, size == 8 ? ST_U64 : ST_U32, NULL};
}

/* Turns the bucket's ranks into ranks among its keys. Those of the pivot get a neighbor's, to keep them ascending. */
static void skip_ties(const count_job *job, wanted_bucket *bucket) {
    const st_bucket_row keys = keys_of(job, bucket);
    const st_order order = st_order_of(keys.dtype, 0, ST_NAN_GREATEST);
    const uint64_t pivot = pivot_key(job, bucket->bucket);
    const size_t below = keys.count - job->call->cpu.count(&order, keys.elements, 1, keys.count, pivot, order.mask);

    size_t i = bucket->first;
    while (i < bucket->end && (size_t)job->ranks[i] < below) i++;
    for (bucket->tied = i; i < bucket->end && (size_t)job->ranks[i] < below + bucket->ties; i++)
        job->ranks[i] = (int64_t)st_min(below, keys.count - 1);
    for (bucket->tied_end = i; i < bucket->end; i++) job->ranks[i] -= (int64_t)bucket->ties;
}

static int needs_keys(const wanted_bucket *bucket) { return bucket->tied_end - bucket->tied < bucket->end - bucket->first; }

/* Whether finishing a bucket would keep one thread busy for too long, so that it should be selected recursively, by all threads. */
static int is_large(const count_job *job, const wanted_bucket *bucket) {
    enum {
        MIN_SHARE_DIVISOR = 32, /* a large bucket has more than 1/32 of the row */
        SHRINK_DIVISOR = 4      /* each level of recursion must drop more than 1/4 of the row */
    };
    const size_t length = job->row->count;
    return needs_keys(bucket) && bucket->count > st_max(2 * (size_t)ST_BUCKET_SHARE, length / MIN_SHARE_DIVISOR) &&
           bucket->count < length - length / SHRINK_DIVISOR;
}

static void pick_keys(const count_job *job, const wanted_bucket *bucket) {
    const st_picks picks = {job->ranks + bucket->first, bucket->end - bucket->first, job->call->cpu.sort_narrow};
    void *keys = job->keys + bucket->start * job->row->size;
    if (job->row->size == 8)
        job->call->pickers.of_64(keys, bucket->count, &picks, job->wanted->keys + bucket->first);
    else
        job->call->pickers.of_32(keys, bucket->count, &picks, job->wanted->keys + bucket->first);
}

static void finish_bucket(void *argument, int64_t item, int32_t worker) {
    const count_job *job = argument;
    wanted_bucket *bucket = &job->found[item];
    (void)worker;

    if (bucket->ties != 0) skip_ties(job, bucket);
    if (needs_keys(bucket) && !is_large(job, bucket)) pick_keys(job, bucket);
}

static st_status finish_large_bucket(const count_job *job, const wanted_bucket *bucket) {
    const st_bucket_row keys = keys_of(job, bucket);
    st_wanted_ranks wanted = {
        .ranks = job->ranks + bucket->first, .count = bucket->end - bucket->first, .keys = job->wanted->keys + bucket->first};
    const st_status status = st_bucket_select(job->call, &keys, 0, &wanted);
    if (status != ST_E_UNSUPPORTED) return status;

    /* The keys do not suit bucket selection, so multiselect finishes them on this thread. */
    pick_keys(job, bucket);
    return st_is_stopped() ? ST_E_STATE : ST_OK;
}

static st_status gather_and_finish(count_job *job) {
    enum {
        SLICE_COST = 4, /* laying out one slice takes as long as this many elements of a pass */
        KEY_COST = 4    /* so does selecting among the gathered keys, per key */
    };
    const st_bucket_call *call = job->call;
    const size_t slice_cost = SLICE_COST * job->stripes * job->found_count;

    memset(job->is_wanted, 0, job->stripe_counts);
    for (size_t i = 0; i < job->found_count; i++) {
        const size_t index = job->gather_map.pivots == NULL ? job->found[i].bucket : table_index(job, job->found[i].bucket);
        job->is_wanted[index] = 1;
        job->slice_of[index] = (uint16_t)i;
    }

    if (!st_bucket_run(call, slice_cost, (job->found_count - 1) / WANTED_PER_ITEM + 1, lay_out_slices, job) ||
        !st_bucket_run(call, job->row->count, job->stripes, gather_stripe, job))
        return ST_E_STATE;
    if (job->has_changed) return ST_E_UNSUPPORTED;

    if (!st_bucket_run(call, KEY_COST * job->gathered, job->found_count, finish_bucket, job)) return ST_E_STATE;
    /* Finish the large buckets one at a time, and fill in the ranks whose value is a pivot. */
    for (const wanted_bucket *bucket = job->found; bucket < job->found + job->found_count; bucket++) {
        const st_status status = is_large(job, bucket) ? finish_large_bucket(job, bucket) : ST_OK;
        if (status != ST_OK) return status;
        for (size_t i = bucket->tied; i < bucket->tied_end; i++) job->wanted->keys[i] = pivot_key(job, bucket->bucket);
    }
    return ST_OK;
}

/* ---- The steps and their memory ---- */

static st_status select_in_buckets(count_job *job) {
    const st_host *host = &job->call->resources->host;
    const size_t slice_bytes = job->stripes * job->found_count * sizeof *job->slices;
    const size_t table_bytes = ST_BUCKETS * sizeof *job->slice_of + job->stripe_counts;
    const size_t bytes = slice_bytes + table_bytes + job->gathered * job->row->size;
    char *memory = st_allocate(host, bytes);
    if (memory == NULL) return ST_E_MEMORY;

    job->slices = (st_bucket_slice *)(void *)memory;
    job->slice_of = (uint16_t *)(void *)(memory + slice_bytes);
    job->is_wanted = (uint8_t *)(job->slice_of + ST_BUCKETS);
    job->keys = memory + slice_bytes + table_bytes;

    const st_status status = gather_and_finish(job);
    st_release(host, memory, bytes);
    return status;
}

static st_status select_from_counts(count_job *job) {
    const st_host *host = &job->call->resources->host;
    const st_wanted_ranks *wanted = job->wanted;
    const size_t bytes = wanted->count * sizeof *job->ranks + st_min(wanted->count, job->buckets) * sizeof *job->found;
    job->ranks = st_allocate(host, bytes);
    if (job->ranks == NULL) return ST_E_MEMORY;

    job->found = (wanted_bucket *)(job->ranks + wanted->count);
    locate_ranks(job);
    plan_gathering(job);
    const st_status status = job->found_count == 0 ? ST_OK : select_in_buckets(job);

    st_release(host, job->ranks, bytes);
    return status;
}

static st_status count_and_select(count_job *job) {
    const st_bucket_row *row = job->row;
    enum { COUNTS_PER_ELEMENT = 4 }; /* summing this many counts takes as long as one element of a pass */
    if (!st_bucket_run(job->call, row->count, job->stripes, count_stripe, job) ||
        !st_bucket_run(job->call, job->stripes * job->stripe_counts / COUNTS_PER_ELEMENT, job->buckets / BUCKETS_PER_ITEM, add_stripes,
                       job))
        return ST_E_STATE;

    /* For floats, the last bucket counts the NaNs, which have no rank. */
    st_place_ranks(job->wanted, row->count - (st_is_float(row->dtype) ? job->totals[job->buckets - 1] : 0));
    const st_wanted_ranks *wanted = job->wanted;
    if (wanted->count == 0) return ST_OK;

    /* Fixed ranks can be beyond the numbers only if another thread has changed the row. */
    return (size_t)wanted->ranks[wanted->count - 1] < wanted->numbers ? select_from_counts(job) : ST_E_UNSUPPORTED;
}

/* A few stripes for each thread balance the load. A stripe must pay for its counts, and its counts must fit 32 bits. */
static void cut_stripes(count_job *job) {
    enum { MAX_STRIPES_PER_THREAD = 4, MAX_STRIPE_LENGTH = 1 << 30 };
    const size_t threads = (size_t)job->call->threads;
    const size_t length = job->row->count;

    const size_t affordable = st_max(length / st_max(ST_BUCKET_SHARE, 2 * job->stripe_counts), 1);
    size_t stripes = st_min(threads, affordable);
    if (threads > 1) stripes *= st_max(st_min(affordable / threads / 2, MAX_STRIPES_PER_THREAD), 1);

    job->stripe_length = st_round_up(st_min((length - 1) / stripes + 1, (size_t)MAX_STRIPE_LENGTH), ST_BUCKET_BLOCK);
    job->stripes = (length - 1) / job->stripe_length + 1;
}

st_status st_bucket_count(const st_bucket_call *call, const st_bucket_row *row, const st_bucket_map *map, st_wanted_ranks *wanted) {
    const st_host *host = &call->resources->host;
    count_job job = {call, row, map, wanted, .order = st_order_of(row->dtype, 0, ST_NAN_GREATEST)};
    job.buckets = row->size < 4 ? (size_t)1 << 8 * row->size : ST_BUCKETS;
    job.stripe_counts = map->pivots == NULL ? job.buckets : ST_BUCKET_PLANES * (size_t)ST_BUCKET_PLANE;
    cut_stripes(&job);

    const size_t sums = (map->pivots == NULL ? 1 : 2) * job.buckets;
    const size_t bytes = sums * sizeof *job.totals + job.stripes * job.stripe_counts * sizeof *job.counts;
    job.totals = st_allocate(host, bytes);
    if (job.totals == NULL) return ST_E_MEMORY;
    if (map->pivots != NULL) job.ties = job.totals + job.buckets;
    job.counts = (uint32_t *)(job.totals + sums);

    const st_status status = count_and_select(&job);
    st_release(host, job.totals, bytes);
    return status;
}

static st_status count_with_pivots(const st_bucket_call *call, const st_bucket_row *row, st_bucket_map map, st_wanted_ranks *wanted) {
    st_bucket_pivots *pivots = st_allocate(&call->resources->host, sizeof *pivots);
    if (pivots == NULL) return ST_E_MEMORY;

    st_bucket_pivots_choose(call, row, &map, pivots);
    const st_status status = st_bucket_count(call, row, &map, wanted);
    st_release(&call->resources->host, pivots, sizeof *pivots);
    return status;
}

st_status st_bucket_select(const st_bucket_call *call, const st_bucket_row *row, int one_pass_only, st_wanted_ranks *wanted) {
    /* Thresholds, as fractions of the sample. */
    static const double MANY_TIES = 0.05;     /* from here on, the counting pass uses pivots */
    static const double MOSTLY_TIES = 0.75;   /* from here on, pivots are also preferred to the filter */
    static const double MANY_CLUSTERED = 0.3; /* above this, a single thread prefers multiselect */
    st_bucket_map map = {.dtype = row->dtype};
    st_sample_traits sample;

    /* Elements of 1 or 2 bytes have a bucket for each value, so the map needs no sample. */
    if (row->size < 4) return st_bucket_count(call, row, &map, wanted);
    if (!st_bucket_map_fit(call, row, &map, &sample)) return ST_E_UNSUPPORTED;

    st_place_ranks(wanted, row->count);
    const int may_prefer_multiselect = call->threads == 1 && row->chunked == NULL; /* chunks would have to be joined first */
    /* One pass with pivots costs as much as two filters of 8-byte elements, or six of 4-byte ones. */
    const int prefers_pivots = sample.repeated >= MOSTLY_TIES && !(one_pass_only && row->size == 4);
    if (wanted->count <= ST_MAX_FILTERED_RANKS && !prefers_pivots) {
        const st_status status = st_bucket_filter(call, row, &map, wanted);
        if (status != ST_E_UNSUPPORTED || one_pass_only) return status;
        /* On one thread, multiselect finds a few ranks of 4-byte elements sooner than two passes with pivots. */
        if (may_prefer_multiselect && row->size == 4 && sample.repeated >= MANY_TIES) return ST_E_UNSUPPORTED;
    }

    /* A tight cluster is gathered whole, and then is a row of its own. That pays only if threads share the work. */
    if (may_prefer_multiselect && sample.clustered > MANY_CLUSTERED) return ST_E_UNSUPPORTED;

    return sample.repeated < MANY_TIES ? st_bucket_count(call, row, &map, wanted) : count_with_pivots(call, row, map, wanted);
}
