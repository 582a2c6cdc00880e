/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * slice_ranks.h - ranks one slice: the elements of one row, or of one group in a row.
 *
 * The elements become unsigned keys, so everything after that is the same for all dtypes and both directions. The first of these methods
 * that suits the keys ranks them:
 *
 *     a few keys               compare all pairs                     slice_ranks.c
 *     already in order         walk through the runs of equal keys   slice_ranks.c
 *     a handful of distinct    count each by SIMD comparisons        tallied_ranks.c
 *     a narrow range           count in a table indexed by the key   tallied_ranks.c
 *     few distinct keys        count in a hash table                 tallied_ranks.c
 *     any others               sort the keys with their positions    sorted_ranks.c
 *
 * NaN is ranked as a key at one end of the order. If it is omitted, that is the far end, and its ranks are overwritten afterward.
 */
#ifndef ST_RANKDATA_SLICE_RANKS_H
#define ST_RANKDATA_SLICE_RANKS_H

#include "base/pool.h"
#include "cpu/kernels.h"
#include "rankdata/rankdata_kernels.h"
#include "spiraltorch/rankdata.h"

enum {
    ST_MIN_SHARED_SLICE = 1 << 17, /* the fewest elements of a slice that threads share */
    ST_MAX_SLICE_THREADS = 64      /* the most threads that share one */
};

/* What all slices of a call have in common. */
typedef struct st_rankdata_job {
    st_rankdata_request request;
    st_order order;
    const st_rankdata_kernels *kernels;
    st_cpu_kernels sorts;
    st_pool *pool;
} st_rankdata_job;

/* How many elements have a key, and later their rank. */
typedef union st_tally {
    uint64_t count;
    double rank;
} st_tally;

typedef struct st_slice {
    const st_rankdata_job *job;
    size_t count;
    int32_t threads;
    /* Element i is in column columns[i] of the input's row and the output's, or in column i if columns is NULL. */
    const int64_t *columns;
    const char *input;
    double *output;
    /* Set by st_slice_rank: */
    st_key_bounds bounds;
    double *ranks; /* contiguous: the output, or scratch memory */
    uint64_t *keys, *words, *sample;
    size_t samples;    /* sorted keys from all parts of the slice; none for a short one */
    st_tally *tallies; /* st_tally_count(count) of them */
} st_slice;

/* The scratch memory for slices of up to `count` elements: a multiple of 64 bytes. */
uint64_t st_slice_bytes(const st_rankdata_request *request, size_t count);

/* Ranks a nonempty slice. Returns 0 if it has a NaN that the request refuses. If the call is canceled, the ranks are unspecified. */
int st_slice_rank(st_slice *slice, void *scratch);

/* Ranks up to ST_TINY_BATCH whole rows of a request that suits it. Returns 0 if they have a NaN that the request refuses. */
enum { ST_MAX_TINY_COLS = 32 };
int st_rankdata_suits_batches(const st_rankdata_request *request);
int st_rankdata_batch(const st_rankdata_job *job, const char *input, size_t rows, double *output);

/* Whether a row of such a request is faster as a slice, because it is in order or all its ranks are NaN. */
int st_rankdata_is_quick_row(const st_rankdata_job *job, const char *row);

/* ---- For the methods ---- */

/* Gives ranks to runs of equal keys, which must come in ascending order. */
typedef struct st_rank_counter {
    double last;   /* the number of elements so far, or of runs for dense ranks */
    double share;  /* how far a run's rank is from its first element's toward its last element's */
    double step;   /* between the ranks within a run: 1 for ordinal ranks, else 0 */
    double weight; /* what each element of a run after the first adds to `last` */
} st_rank_counter;

static inline st_rank_counter st_rank_counter_of(const st_slice *slice) {
    static const st_rank_counter counters[] = {[ST_TIES_AVERAGE] = {.share = 0.5, .weight = 1},
                                               [ST_TIES_MIN] = {.weight = 1},
                                               [ST_TIES_MAX] = {.share = 1, .weight = 1},
                                               [ST_TIES_DENSE] = {.weight = 0},
                                               [ST_TIES_ORDINAL] = {.step = 1, .weight = 1}};
    return counters[slice->job->request.ties];
}

/* Returns the rank of the first element of the next run. */
static inline double st_count_run(st_rank_counter *counter, size_t length) {
    const double others = (double)(int64_t)(length - 1);
    const double rank = counter->last + 1 + counter->share * others;
    counter->last += 1 + counter->weight * others;
    return rank;
}

/* Calls work for each block [first, end) of the slice, on its threads. Returns 0 if the call was canceled, and some may be left out. */
typedef void st_block_work(const st_slice *slice, size_t first, size_t end, int32_t worker, void *argument);
int st_slice_blocks(const st_slice *slice, st_block_work *work, void *argument);

/* Finds a key that more than `times` samples have. Returns 0 if there is none. */
int st_find_frequent_key(const st_slice *slice, size_t times, uint64_t *key);

size_t st_tally_count(size_t count);

/* These write slice->ranks, and return the counter's `last`. st_rank_by_tallies returns 0 instead if the keys do not suit it. */
double st_rank_by_tallies(const st_slice *slice);
double st_rank_by_sorting(const st_slice *slice);

#endif
