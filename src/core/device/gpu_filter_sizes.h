/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_filter_sizes.h - the sample, the list and the pieces of the GPU's filter (sampled_window.wgsl), for its composer and its model. */
#ifndef ST_DEVICE_GPU_FILTER_SIZES_H
#define ST_DEVICE_GPU_FILTER_SIZES_H

#include <stdint.h>

#include "spiraltorch/plan.h"

enum {
    ST_GPU_FILTER_RANKS = 2048,      /* windows of up to this many ranks run with 16 KiB of shared memory, and by default */
    ST_GPU_FILTER_MAX_RANKS = 32768, /* slots are counted in 16 bits */
    ST_GPU_FILTER_SLACK = 32,        /* the entries beyond each end of a window that are sorted with it */
    ST_GPU_FILTER_RESIDENT = 1024    /* threads that share a compute unit if each takes 64 registers */
};

typedef struct st_gpu_filter_sizes {
    int64_t draws;      /* of the sample, a power of two; 0: there is none, and all entries are sorted by buckets */
    int is_two_sided;   /* 1: the sample gives a lower bound too */
    int64_t candidates; /* that the bucket sort is expected to get */
    int64_t list_slots; /* which they exceed less than once in 10,000 rows; 0 without a sample */
} st_gpu_filter_sizes;

/* The sizes with the least work for ranks [lo, hi) of `count` entries; 0 <= lo < hi <= count. */
st_gpu_filter_sizes st_gpu_filter_sizes_of(int64_t count, int64_t lo, int64_t hi);

/* The same for a request's whole rows, whose ranks count from their nearer end. */
st_gpu_filter_sizes st_gpu_filter_row_sizes(const st_rank_request *request);

/* The place of a draw in a sample of `draws` of `count` entries, as sampled_place of sample.wgsl has it. */
int64_t st_gpu_sampled_place(int64_t count, int64_t draws, int64_t draw);

typedef struct st_gpu_filter_split {
    int64_t pieces;    /* of a row; 1: one dispatch */
    int shares_sample; /* 1: they only list candidates. 0: each selects what the row keeps, and there may be fewer */
} st_gpu_filter_split;

/* How a normalized Choice splits a request's rows. units 0: a large device. must_split: no binding holds a row. */
st_gpu_filter_split st_gpu_filter_split_of(const st_rank_request *request, const st_choice *choice, int64_t units, int must_split);

#endif
