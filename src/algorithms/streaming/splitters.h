/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * splitters.h - the state of one pass: splitters that divide the order into gaps, a count for each, and a sample of each gap.
 *
 * Gap i lies below splitter i, and the last gap above all. Counts are kept by bucket: bucket 2i is gap i, and bucket 2i + 1 has the
 * elements equal to splitter i. A gap keeps all of its elements until it is full. Then it thins them out, and lowers its sampling rate.
 */
#ifndef ST_STREAMING_SPLITTERS_H
#define ST_STREAMING_SPLITTERS_H

#include <stddef.h>
#include <stdint.h>

#include "base/resources.h"
#include "rank/order.h"
#include "streaming/radix_table.h"

/* An element: its key of order.h, and a remainder that orders equal keys. */
typedef struct st_exact_key {
    uint64_t key;
    uint32_t remainder;
} st_exact_key;

enum { ST_BYTE_KEYS = 256 };

typedef struct st_gap {
    size_t weight;                /* its share of the memory; 0: it only counts */
    size_t first, used, capacity; /* of its sample, in sample_keys */
} st_gap;

typedef struct st_splitters {
    const st_resources *resources;
    size_t count;
    size_t padded; /* a power of two above the count. keys and remainders are padded with their maximum */
    uint64_t *keys;
    uint32_t *remainders;
    int has_remainders; /* some splitter has a nonzero one */
    st_gap *gaps;
    uint32_t *thresholds; /* by bucket: an element is kept if its 31 random bits are less */
    int64_t *counts;      /* by worker and bucket; st_splitters_total adds them up in the first row */
    size_t workers, count_stride;
    size_t table_bytes;                    /* of all of these, in one allocation that begins with the keys */
    void *sample_keys, *sample_remainders; /* the latter is NULL while all remainders are 0 */
    size_t key_bytes, remainder_bytes, sample_end;
    st_radix_table radix; /* of the keys, from the first batch on */
} st_splitters;

/* Creates one gap of weight 0, with space for max_count splitters. Call st_splitters_close even after ST_E_MEMORY. */
st_status st_splitters_open(const st_resources *resources, size_t max_count, st_splitters *splitters);

/* Appends a splitter, unless it equals the last one, and sets the weight of the gap above it. */
void st_splitters_append(st_splitters *splitters, st_exact_key splitter, size_t weight);

/* Divides `capacity` elements among the gaps by weight, but gives each at least min_share per unit of weight. */
void st_splitters_share(st_splitters *splitters, size_t capacity, size_t min_share);

/* Returns the number of keys that are less than `key`, among ascending keys that are padded to a power of two with UINT64_MAX. */
static inline size_t st_count_less(const uint64_t *keys, size_t padded, uint64_t key) {
    size_t at = 0;
    for (size_t half = padded / 2; half > 0; half /= 2) at += keys[at + half - 1] < key ? half : 0;
    return at;
}

/* Sums over the elements of a pass, which do not depend on their order. */
typedef struct st_pass_totals {
    int64_t elements, nans, negative_zeros;
    uint64_t checksum;
} st_pass_totals;

/* Elements that are classified together. */
typedef struct st_element_batch {
    st_order order;
    const void *elements;
    const uint32_t *remainders; /* NULL if all are 0 */
    size_t count;
} st_element_batch;

/* What st_splitters_add reuses between calls. A zeroed struct is valid; release `memory` with its size. */
typedef struct st_sampler {
    uint64_t random_state;
    void *memory;
    size_t bytes;
} st_sampler;

/* The largest batch, which occupies all threads. */
size_t st_batch_size(const st_resources *resources);

/* Counts and samples a batch, and adds it to the totals. NaNs go to no bucket. Errors: ST_E_MEMORY, ST_E_STATE (stopped). */
st_status st_splitters_add(st_splitters *splitters, st_sampler *sampler, const st_element_batch *batch, st_pass_totals *totals);

/* Returns the count of each bucket so far. */
const int64_t *st_splitters_total(st_splitters *splitters);

typedef struct st_selected_key {
    st_exact_key element;
    int64_t smaller, equal; /* counts of elements */
} st_selected_key;

/*
 * Finds the elements at `count` nondecreasing ranks of a gap's sample. The counts of smaller and equal elements are within the sample, and
 * are valid only with needs_counts. Errors: ST_E_MEMORY, ST_E_STATE (stopped). Defined in gap_selection.c.
 */
st_status st_gap_select(const st_splitters *splitters, size_t gap, const int64_t *ranks, size_t count, int needs_counts,
                        st_selected_key *selected);

/* Safe on a zeroed struct. */
void st_splitters_close(st_splitters *splitters);

#endif
