/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tied_elements.c - finds which zero or NaN of a row has a given rank. Threads count them by chunk, and read again where a rank is. */
#include <stdatomic.h>

#include "base/memory.h"
#include "buckets/bucket_select.h"
#include "rank/element_bits.h"

enum { CHUNK = 1 << 13 };

/* The ranks whose elements have one key. */
typedef struct tie_job {
    const st_bucket_call *call;
    const st_bucket_row *row;
    st_order order;
    uint64_t key;
    const int64_t *ranks;
    size_t count;
    char *values;
    size_t chunks;
    size_t *first_ranks; /* of the ties in each chunk, and after the last */
    _Atomic size_t below;
    atomic_int has_negative_zero;
} tie_job;

static size_t count_keys(const tie_job *job, const st_order *order, size_t chunk, uint64_t low, uint64_t high) {
    const size_t end = st_min((chunk + 1) * CHUNK, job->row->count), step = job->row->chunked == NULL ? CHUNK : ST_BUCKET_BLOCK;
    uint64_t buffer[ST_BUCKET_BLOCK];
    size_t count = 0;
    for (size_t first = chunk * CHUNK; first < end; first += step) {
        const size_t length = st_min(step, end - first);
        count += job->call->cpu.count(order, st_bucket_read(job->row, first, length, buffer), 1, length, low, high);
    }
    return count;
}

static void find_negative_zero(void *argument, int64_t item, int32_t worker) {
    tie_job *job = argument;
    const st_order as_bits = {.bits = job->order.bits, .mask = job->order.mask, .infinity = UINT64_MAX, .nan_key = job->order.mask};
    const uint64_t bits = job->order.negative_zero;
    (void)worker;
    if (!atomic_load_explicit(&job->has_negative_zero, memory_order_relaxed) && count_keys(job, &as_bits, (size_t)item, bits, bits) != 0)
        atomic_store_explicit(&job->has_negative_zero, 1, memory_order_relaxed);
}

static void count_ties(void *argument, int64_t item, int32_t worker) {
    tie_job *job = argument;
    (void)worker;
    job->first_ranks[item + 1] = count_keys(job, &job->order, (size_t)item, job->key, job->key);
    if (job->key != 0)
        atomic_fetch_add_explicit(&job->below, count_keys(job, &job->order, (size_t)item, 0, job->key - 1), memory_order_relaxed);
}

static size_t ranks_below(const tie_job *job, size_t rank) {
    size_t low = 0, high = job->count;
    while (low < high) {
        const size_t middle = (low + high) / 2;
        if ((size_t)job->ranks[middle] < rank)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static void copy_ties(void *argument, int64_t item, int32_t worker) {
    enum { PIECE = 256 };
    const tie_job *job = argument;
    const size_t size = job->row->size, end = st_min(((size_t)item + 1) * CHUNK, job->row->count);
    const size_t last = ranks_below(job, job->first_ranks[item + 1]);
    size_t rank = job->first_ranks[item], next = ranks_below(job, rank);
    (void)worker;
    for (size_t first = (size_t)item * CHUNK; first < end && next < last; first += PIECE) {
        uint64_t buffer[PIECE];
        const char *elements = st_bucket_read(job->row, first, st_min(PIECE, end - first), buffer);
        st_collection piece = {&job->order, elements, 1, st_min(PIECE, end - first), 0, 0, job->key, job->key, ST_WIDE_ENTRIES, SIZE_MAX};
        st_wide ties[PIECE];
        const size_t met = job->call->cpu.collect(&piece, ties);
        for (; next < last && (size_t)job->ranks[next] < rank + met; next++)
            memcpy(job->values + next * size, elements + ties[(size_t)job->ranks[next] - rank].index * size, size);
        rank += met;
    }
}

static st_status locate_ties(tie_job *job) {
    if (!st_bucket_run(job->call, job->row->count, job->chunks, count_ties, job)) return ST_E_STATE;
    job->first_ranks[0] = job->below;
    for (size_t chunk = 0; chunk < job->chunks; chunk++) job->first_ranks[chunk + 1] += job->first_ranks[chunk];
    return st_bucket_run(job->call, st_min(job->count, job->chunks) * CHUNK, job->chunks, copy_ties, job) ? ST_OK : ST_E_STATE;
}

static st_status resolve_key(tie_job *job) {
    const st_host *host = &job->call->resources->host;
    if (job->key != job->order.nan_key) {
        if (!st_bucket_run(job->call, job->row->count, job->chunks, find_negative_zero, job)) return ST_E_STATE;
        if (!job->has_negative_zero) return ST_OK;
    }
    const size_t bytes = (job->chunks + 1) * sizeof *job->first_ranks;
    job->first_ranks = st_allocate(host, bytes);
    if (job->first_ranks == NULL) return ST_E_MEMORY;
    const st_status status = locate_ties(job);
    st_release(host, job->first_ranks, bytes);
    return status;
}

st_status st_resolve_ties(const st_bucket_call *call, const st_bucket_row *row, int32_t nan_rule, const int64_t *ranks, size_t count,
                          char *values) {
    const st_order order = st_order_of(row->dtype, 0, nan_rule);
    const size_t size = row->size;
    if (order.negative_zero == 0) return ST_OK;
    for (size_t first = 0, end; first < count; first = end) {
        const uint64_t key = st_key_of(&order, st_load_bits(size, values + first * size));
        for (end = first + 1; end < count && st_key_of(&order, st_load_bits(size, values + end * size)) == key;) end++;
        if (key != order.flip && key != order.nan_key) continue;
        tie_job job = {call, row, order, key, ranks + first, end - first, values + first * size, .chunks = (row->count - 1) / CHUNK + 1};
        const st_status status = resolve_key(&job);
        if (status != ST_OK) return status;
    }
    return ST_OK;
}
