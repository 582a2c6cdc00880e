/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * splitters.c - classifies batches of elements, and samples the gaps.
 *
 * Threads take stripes of a batch, count into their own rows, and list the elements that pass their gap's threshold. Once the gaps have
 * filled, few do. The calling thread appends those to the samples in sequence order.
 */
#include "streaming/splitters.h"

#include <string.h>

#include "base/dispatch.h"
#include "base/fail.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "base/splitmix.h"
#include "streaming/classify_kernels.h"

enum { STRIPE = 4096, MIN_STRIPES = 32, STRIPES_PER_WORKER = 4, MAX_WORKERS = 32 };

enum { COUNTS_PER_CACHE_LINE = 8 };

static const uint32_t KEEP_ALL = UINT32_C(1) << 31;

/* ---- Splitters and gaps ---- */

static size_t worker_count(const st_resources *resources) { return st_min((size_t)resources->threads, MAX_WORKERS); }

size_t st_batch_size(const st_resources *resources) {
    const size_t workers = worker_count(resources);
    return workers == 1 ? STRIPE : STRIPE * st_max(MIN_STRIPES, STRIPES_PER_WORKER * workers);
}

st_status st_splitters_open(const st_resources *resources, size_t max_count, st_splitters *splitters) {
    size_t slots = 1;
    while (slots <= max_count) slots *= 2;
    const size_t workers = worker_count(resources), buckets = 2 * max_count + 1, stride = buckets + COUNTS_PER_CACHE_LINE;
    const size_t bytes = slots * (sizeof(uint64_t) + sizeof(uint32_t)) + (max_count + 1) * sizeof(st_gap) +
                         workers * stride * sizeof(int64_t) + buckets * sizeof(uint32_t);
    *splitters = (st_splitters){.resources = resources, .padded = 1, .workers = workers, .count_stride = stride};
    splitters->keys = st_allocate_zeroed(&resources->host, bytes);
    if (splitters->keys == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu splitters", max_count);
    splitters->table_bytes = bytes;
    splitters->counts = (int64_t *)(splitters->keys + slots);
    splitters->gaps = (st_gap *)(void *)(splitters->counts + workers * stride);
    splitters->remainders = (uint32_t *)(void *)(splitters->gaps + max_count + 1);
    splitters->thresholds = splitters->remainders + slots;
    memset(splitters->keys, 0xff, slots * sizeof *splitters->keys);
    memset(splitters->remainders, 0xff, slots * sizeof *splitters->remainders);
    return ST_OK;
}

void st_splitters_append(st_splitters *splitters, st_exact_key splitter, size_t weight) {
    const size_t count = splitters->count;
    if (count == 0 || splitters->keys[count - 1] != splitter.key || splitters->remainders[count - 1] != splitter.remainder) {
        splitters->keys[count] = splitter.key;
        splitters->remainders[count] = splitter.remainder;
        splitters->has_remainders |= splitter.remainder != 0;
        if (++splitters->count == splitters->padded) splitters->padded *= 2;
    }
    splitters->gaps[splitters->count].weight = weight;
}

void st_splitters_share(st_splitters *splitters, size_t capacity, size_t min_share) {
    size_t weights = 0;
    for (size_t i = 0; i <= splitters->count; i++) weights += splitters->gaps[i].weight;
    const size_t share = st_round_up(st_max(capacity / st_max(weights, 1), min_share), 2);
    for (size_t i = 0; i <= splitters->count; i++) {
        st_gap *gap = &splitters->gaps[i];
        gap->first = splitters->sample_end;
        gap->capacity = gap->weight * share;
        splitters->sample_end += gap->capacity;
        splitters->thresholds[2 * i] = gap->weight > 0 ? KEEP_ALL : 0;
    }
}

const int64_t *st_splitters_total(st_splitters *splitters) {
    for (size_t worker = 1; worker < splitters->workers; worker++) {
        int64_t *row = splitters->counts + worker * splitters->count_stride;
        for (size_t i = 0; i <= 2 * splitters->count; i++) splitters->counts[i] += row[i];
        memset(row, 0, splitters->count_stride * sizeof *row);
    }
    return splitters->counts;
}

void st_splitters_close(st_splitters *splitters) {
    if (splitters->resources == NULL) return;
    const st_host *host = &splitters->resources->host;
    st_radix_table_close(host, &splitters->radix);
    st_release(host, splitters->keys, splitters->table_bytes);
    st_release(host, splitters->sample_keys, splitters->key_bytes);
    st_release(host, splitters->sample_remainders, splitters->remainder_bytes);
    *splitters = (st_splitters){.resources = NULL};
}

/* ---- Classification, on any thread ---- */

typedef struct classification {
    const st_splitters *splitters;
    const st_element_batch *batch;
    st_classify_kernel *kernel;
    uint64_t seed;
    st_classified_stripe *stripes;
    st_sample_candidate *candidates; /* STRIPE for each stripe */
    uint64_t *keys;                  /* likewise, at the end of the only gap's sample if that takes the whole batch; otherwise NULL */
} classification;

static void classify_stripe(void *argument, int64_t item, int32_t worker) {
    const classification *job = argument;
    const size_t first = (size_t)item * STRIPE;
    st_classified_stripe stripe = {.first = first,
                                   .end = st_min(first + STRIPE, job->batch->count),
                                   .seed = job->seed,
                                   .counts = job->splitters->counts + (size_t)worker * job->splitters->count_stride,
                                   .candidates = job->candidates + first,
                                   .keys = job->keys == NULL ? NULL : job->keys + first};
    job->kernel(job->splitters, job->batch, &stripe);
    job->stripes[item] = stripe;
}

/* ---- Samples, on the calling thread ---- */

/*
 * Keeps one of every few neighbors at random, so that the sample stays evenly spread over the sequence. Once a gap has overflowed, it only
 * serves to place the next pass's splitters. A small sample does that for a short sequence, and a long one fills the gap again.
 */
static void thin_sample(st_splitters *splitters, uint32_t bucket, uint64_t *random_state) {
    enum { LARGE_GAP = 2048, FIRST_STEP = 8, DRAWS_PER_WORD = 16 };
    st_gap *gap = &splitters->gaps[bucket / 2];
    uint64_t *keys = splitters->sample_keys, bits = 0;
    uint32_t *remainders = splitters->sample_remainders;
    const uint32_t step = splitters->thresholds[bucket] == KEEP_ALL && gap->capacity >= LARGE_GAP ? FIRST_STEP : 2;
    gap->used /= step;
    for (size_t i = 0; i < gap->used; i++, bits >>= 64 / DRAWS_PER_WORD) {
        if (i % DRAWS_PER_WORD == 0) bits = st_random_bits(random_state);
        const size_t from = gap->first + step * i + (size_t)(bits & (step - 1));
        keys[gap->first + i] = keys[from];
        if (remainders != NULL) remainders[gap->first + i] = remainders[from];
    }
    splitters->thresholds[bucket] = (splitters->thresholds[bucket] + step - 1) / step;
}

static void keep(st_splitters *splitters, const st_sample_candidate *candidates, size_t count, uint64_t *random_state) {
    uint64_t *keys = splitters->sample_keys;
    uint32_t *remainders = splitters->sample_remainders;
    for (const st_sample_candidate *one = candidates; one < candidates + count; one++) {
        st_gap *gap = &splitters->gaps[one->bucket / 2];
        if (one->draw >= splitters->thresholds[one->bucket]) continue;
        if (gap->used == gap->capacity) {
            thin_sample(splitters, one->bucket, random_state);
            if (one->draw >= splitters->thresholds[one->bucket]) continue;
        }
        const size_t at = gap->first + gap->used++;
        __builtin_prefetch((const void *)((uintptr_t)(keys + at) + 64), 1); /* the hardware cannot follow hundreds of gaps */
        keys[at] = one->key;
        if (remainders != NULL) remainders[at] = one->remainder;
    }
}

static int keeps_whole_batch(const st_splitters *splitters, size_t count) {
    const st_gap *gap = splitters->gaps;
    return splitters->count == 0 && splitters->thresholds[0] == KEEP_ALL && count <= gap->capacity - gap->used &&
           splitters->sample_remainders == NULL;
}

/* The keys are in place already, unless earlier stripes had NaNs. */
static void keep_keys(st_splitters *splitters, const uint64_t *keys, size_t count) {
    uint64_t *const end = (uint64_t *)splitters->sample_keys + splitters->gaps[0].used;
    if (end != keys) memmove(end, keys, count * sizeof *keys);
    splitters->gaps[0].used += count;
}

/* Without splitters, the sample grows as needed, so that short sequences take little memory. */
static st_status reserve_samples(st_splitters *splitters, size_t incoming, int has_remainders) {
    const st_host *host = &splitters->resources->host;
    const size_t count = splitters->count > 0 ? splitters->sample_end : st_min(splitters->gaps[0].used + incoming, splitters->sample_end);
    if (count > SIZE_MAX / sizeof(uint64_t)) return st_fail(ST_E_MEMORY, "no memory for %zu elements", count);
    st_status status = st_grow(host, &splitters->sample_keys, &splitters->key_bytes, count * sizeof(uint64_t));
    const int is_first = splitters->sample_remainders == NULL;
    if (status != ST_OK || (is_first && !has_remainders)) return status;
    status = st_grow(host, &splitters->sample_remainders, &splitters->remainder_bytes, count * sizeof(uint32_t));
    if (status == ST_OK && is_first && count > 0) memset(splitters->sample_remainders, 0, splitters->remainder_bytes);
    return status;
}

st_status st_splitters_add(st_splitters *splitters, st_sampler *sampler, const st_element_batch *batch, st_pass_totals *totals) {
    const st_resources *resources = splitters->resources;
    const size_t stripes = (batch->count + STRIPE - 1) / STRIPE;
    const size_t bytes = stripes * sizeof(st_classified_stripe) + batch->count * sizeof(st_sample_candidate);
    st_status status = reserve_samples(splitters, batch->count, batch->remainders != NULL);
    if (status == ST_OK) status = st_grow(&resources->host, &sampler->memory, &sampler->bytes, bytes);
    if (status == ST_OK && splitters->count > 0 && splitters->radix.splitters == NULL)
        status = st_radix_table_open(&resources->host, splitters->keys, splitters->count, SIZE_MAX, &splitters->radix);
    if (status != ST_OK) return status;
    classification job = {.splitters = splitters, .batch = batch, .seed = st_random_bits(&sampler->random_state)};
    job.kernel = ST_FOR_ISA(resources->isa, st_classify_portable, st_classify_portable, st_classify_avx2, st_classify_avx512);
    job.candidates = sampler->memory;
    job.stripes = (st_classified_stripe *)(void *)(job.candidates + batch->count);
    if (keeps_whole_batch(splitters, batch->count)) job.keys = (uint64_t *)splitters->sample_keys + splitters->gaps[0].used;
    const size_t workers = st_min(splitters->workers, st_max(stripes / STRIPES_PER_WORKER, 1));
    if (!st_pool_run_stoppable(resources->pool, (int32_t)workers, (int64_t)stripes, classify_stripe, &job)) return st_stopped();
    for (size_t i = 0; i < stripes; i++) {
        const st_pass_totals *part = &job.stripes[i].totals;
        totals->elements += part->elements;
        totals->nans += part->nans;
        totals->negative_zeros += part->negative_zeros;
        totals->checksum += part->checksum;
        if (job.keys != NULL)
            keep_keys(splitters, job.stripes[i].keys, job.stripes[i].candidate_count);
        else
            keep(splitters, job.stripes[i].candidates, job.stripes[i].candidate_count, &sampler->random_state);
    }
    return ST_OK;
}
