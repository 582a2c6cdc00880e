/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* classify_kernels.h - finds the bucket of each element of a stripe, for each instruction set. */
#ifndef ST_STREAMING_CLASSIFY_KERNELS_H
#define ST_STREAMING_CLASSIFY_KERNELS_H

#include "streaming/splitters.h"

/* An element whose 31 random bits, the draw, are below the threshold of its bucket. */
typedef struct st_sample_candidate {
    uint64_t key;
    uint32_t remainder, bucket, draw;
} st_sample_candidate;

typedef struct st_classified_stripe {
    size_t first, end; /* in the batch */
    uint64_t seed;
    int64_t *counts;                 /* by bucket; increased */
    st_sample_candidate *candidates; /* has space for all elements */
    uint64_t *keys;                  /* if not NULL, there are no splitters, and all numbers go here instead */
    size_t candidate_count;          /* or of the keys */
    st_pass_totals totals;
} st_classified_stripe;

/* candidate_count and totals must begin at 0. All versions give the same results. */
typedef void st_classify_kernel(const st_splitters *splitters, const st_element_batch *batch, st_classified_stripe *stripe);

st_classify_kernel st_classify_portable, st_classify_avx2, st_classify_avx512;

#endif
