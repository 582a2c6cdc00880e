/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* filter_sizes.h - the sample, the list and the pieces of the filter, what they cost, and inputs at their limits. */
#ifndef ST_GPU_PLAN_METHODS_FILTER_SIZES_H
#define ST_GPU_PLAN_METHODS_FILTER_SIZES_H

#include "gpu_plan/methods/methods.h"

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

/* The functions of its row in the table. */
double st_gpu_filter_ns(const st_gpu_call *call);
void st_gpu_mislead_filter(const st_rank_request *request, void *row);

/* For this shape the filter draws 128 elements, takes its bound from the 9th, and has a list of 2,415. */
enum { ST_GPU_LIMIT_ROWS = 6, ST_GPU_LIMIT_COLS = 9001, ST_GPU_LIMIT_K = 100 };

/* Writes rows in which the sample's bound lets through one candidate too few, just enough, a full list, and one too many. */
void st_gpu_fill_list_limits(void *floats);

/* Bits of st_gpu_variant.options: constants of sampled_window.wgsl, slots.wgsl and piece_lists.wgsl. */
enum {
    ST_GPU_FILTER_SAMPLED = 1,
    ST_GPU_FILTER_TWO_SIDED = 2,
    ST_GPU_FILTER_LIST_SPILLS = 4,
    ST_GPU_FILTER_SORTED_SPILLS = 8,
    ST_GPU_FILTER_WRITES_LISTS = 16,
    ST_GPU_FILTER_READS_LISTS = 32,
    ST_GPU_FILTER_QUANTILES = 64,
    ST_GPU_FILTER_FILLS_UNITS = 128, /* RESIDENT_THREADS: there are so many threads that each should take few registers */
    ST_GPU_FILTER_MARKED = 256       /* of column_marks.wgsl */
};

extern const st_gpu_kernel st_gpu_filter_kernel;

#endif
