/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * gap_selection.c - selects by key with st_order_statistics. The elements below and equal to each selected key are counted afterward. With
 * remainders, only the elements that have such a key are then sorted.
 */
#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "cpu/kernels.h"
#include "spiraltorch/order_statistics.h"
#include "spiraltorch/rank.h"
#include "streaming/splitters.h"

/* Up to this many keys are counted faster by two SIMD scans each than by a lookup of each element. */
enum { MAX_SCANNED_KEYS = 6 };

typedef struct gap_sample {
    const st_host *host;
    const uint64_t *keys;
    const uint32_t *remainders;
    size_t length;
} gap_sample;

/* The selected keys. A key that was selected several times is counted at its first position. */
typedef struct key_counts {
    size_t padded;
    uint64_t *keys;
    int64_t *smaller, *equal;
} key_counts;

static st_status count_keys(const gap_sample *sample, size_t count, const key_counts *counts) {
    st_radix_table table;
    const st_status status = st_radix_table_open(sample->host, counts->keys, count, sample->length, &table);
    if (status != ST_OK) return status;
    for (size_t first = 0; first < sample->length; first += ST_RADIX_BLOCK) {
        const size_t length = st_min(sample->length - first, ST_RADIX_BLOCK);
        uint32_t buckets[ST_RADIX_BLOCK];
        st_radix_buckets(sizeof *sample->keys, &table, sample->keys + first, length, buckets);
        for (size_t i = 0; i < length; i++) {
            counts->smaller[buckets[i] / 2]++;
            counts->equal[buckets[i] / 2] += buckets[i] % 2;
        }
    }
    st_radix_table_close(sample->host, &table);
    int64_t upto = 0;
    for (size_t i = 0; i < counts->padded; i++) {
        upto += counts->smaller[i];
        counts->smaller[i] = upto - counts->equal[i];
    }
    return ST_OK;
}

static void count_few_keys(const gap_sample *sample, st_isa isa, size_t count, const key_counts *counts) {
    const st_order order = st_order_of(ST_U64, 0, ST_NAN_GREATEST);
    st_cpu_kernels kernels;
    st_cpu_kernels_fill(1U << isa, &kernels);
    for (size_t i = 0; i < count; i++) {
        const uint64_t key = counts->keys[i];
        if (i > 0 && key == counts->keys[i - 1]) continue;
        counts->smaller[i] = (int64_t)(sample->length - kernels.count(&order, sample->keys, 1, sample->length, key, UINT64_MAX));
        counts->equal[i] = (int64_t)kernels.count(&order, sample->keys, 1, sample->length, key, key);
    }
}

static int compare_exact(const void *left, const void *right) {
    const st_exact_key *a = left, *b = right;
    if (a->key != b->key) return a->key < b->key ? -1 : 1;
    return (a->remainder > b->remainder) - (a->remainder < b->remainder);
}

/* Refines selections that were made by key alone. */
static st_status select_remainders(const gap_sample *sample, const key_counts *counts, const int64_t *ranks, size_t count,
                                   st_selected_key *selected) {
    size_t length = 0;
    for (size_t i = 0; i < count; i++) length += (size_t)counts->equal[i];
    st_exact_key *ties = st_allocate(sample->host, length * sizeof *ties);
    if (ties == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu elements", length);
    for (size_t i = 0, used = 0; used < length; i++) {
        const size_t at = st_count_less(counts->keys, counts->padded, sample->keys[i]);
        if (at < count && counts->keys[at] == sample->keys[i]) ties[used++] = (st_exact_key){sample->keys[i], sample->remainders[i]};
    }
    qsort(ties, length, sizeof *ties, compare_exact);
    size_t key_start = 0, run_start = 0, run_end = 0; /* the ties with the current key, and with the current remainder too */
    for (size_t i = 0; i < count; i++) {
        while (ties[key_start].key != selected[i].element.key) key_start++;
        const size_t at = key_start + (size_t)(ranks[i] - selected[i].smaller);
        while (run_end <= at) {
            run_start = run_end++;
            while (run_end < length && compare_exact(&ties[run_start], &ties[run_end]) == 0) run_end++;
        }
        selected[i] = (st_selected_key){ties[at], selected[i].smaller + (int64_t)(run_start - key_start), (int64_t)(run_end - run_start)};
    }
    st_release(sample->host, ties, length * sizeof *ties);
    return ST_OK;
}

st_status st_gap_select(const st_splitters *splitters, size_t gap, const int64_t *ranks, size_t count, int needs_counts,
                        st_selected_key *selected) {
    const size_t first = splitters->gaps[gap].first;
    gap_sample sample = {&splitters->resources->host, (const uint64_t *)splitters->sample_keys + first, NULL, splitters->gaps[gap].used};
    if (splitters->sample_remainders != NULL) sample.remainders = (const uint32_t *)splitters->sample_remainders + first;
    key_counts counts = {.padded = 1};
    while (counts.padded <= count) counts.padded *= 2;
    const size_t bytes = 3 * counts.padded * sizeof(uint64_t);
    counts.keys = st_allocate_zeroed(sample.host, bytes);
    if (counts.keys == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu ranks", count);
    counts.smaller = (int64_t *)(counts.keys + counts.padded);
    counts.equal = counts.smaller + counts.padded;
    memset(counts.keys, 0xff, counts.padded * sizeof *counts.keys);
    st_order_statistics_request request;
    st_order_statistics_request_init(&request, 1, (int64_t)sample.length, (int64_t)count);
    request.dtype = ST_U64;
    request.device = "cpu";
    st_status status = st_order_statistics(st_context_of(splitters->resources), &request, sample.keys, ranks, counts.keys);
    const int counts_keys = status == ST_OK && (needs_counts || sample.remainders != NULL);
    if (counts_keys && count <= MAX_SCANNED_KEYS) count_few_keys(&sample, splitters->resources->isa, count, &counts);
    if (counts_keys && count > MAX_SCANNED_KEYS) status = count_keys(&sample, count, &counts);
    for (size_t i = 0, at = 0; i < count && status == ST_OK; i++) {
        if (counts.keys[i] != counts.keys[at]) at = i;
        selected[i] = (st_selected_key){{counts.keys[i], 0}, counts.smaller[at], counts.equal[at]};
    }
    if (status == ST_OK && sample.remainders != NULL) status = select_remainders(&sample, &counts, ranks, count, selected);
    st_release(sample.host, counts.keys, bytes);
    return status;
}
