/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * bucket_select.h - finds many ranks of one long row in passes that all ranks and all threads share.
 *
 * These functions set no error message. ST_E_UNSUPPORTED means that the method does not suit the row, and ST_E_STATE that the call was
 * canceled. They can also return ST_E_MEMORY.
 */
#ifndef ST_BUCKETS_BUCKET_SELECT_H
#define ST_BUCKETS_BUCKET_SELECT_H

#include "base/min_max.h"
#include "base/resources.h"
#include "buckets/bucket_kernels.h"
#include "buckets/chunked_row.h"
#include "cpu/kernels.h"
#include "cpu/quantiles/multiselect.h"

/* The least length of a row, unless it has bytes, and the elements that are worth another thread. */
enum { ST_MIN_BUCKET_ROW = 1 << 15, ST_BUCKET_SHARE = 1 << 16 };

/* The most ranks for st_bucket_filter. */
enum { ST_MAX_FILTERED_RANKS = 2 * ST_MAX_BUCKET_RANGES };

/* What the steps of one call share. */
typedef struct st_bucket_call {
    const st_resources *resources;
    int32_t threads; /* for one row */
    const st_bucket_kernels *kernels;
    st_cpu_kernels cpu;
    st_pickers pickers;
} st_bucket_call;

void st_bucket_call_init(const st_resources *resources, int32_t threads, st_bucket_call *call);

typedef struct st_bucket_row {
    const char *elements; /* contiguous */
    size_t count, size;
    st_dtype dtype;
    const st_chunked_row *chunked; /* NULL, or what is read in place of the elements. Its filler is NaN, or the least integer */
} st_bucket_row;

/* Returns the elements from `first` on. `buffer` has room for `count` of them, which is at least 1. */
static inline const char *st_bucket_read(const st_bucket_row *row, size_t first, size_t count, void *buffer) {
    return row->chunked == NULL ? row->elements + first * row->size : st_chunked_read(row->chunked, first, count, buffer);
}

/* Ascending ranks among the elements of a row that are not NaN, and the results for them. */
typedef struct st_wanted_ranks {
    /* Sets `ranks` and `count` for `numbers` such elements, which may be an estimate. NULL: the ranks are fixed, and there is no NaN. */
    void (*place)(struct st_wanted_ranks *wanted);
    size_t numbers;
    int64_t *ranks;
    size_t count;
    uint64_t *keys; /* the result, by st_bucket_key */
} st_wanted_ranks;

static inline void st_place_ranks(st_wanted_ranks *wanted, size_t numbers) {
    wanted->numbers = numbers;
    if (wanted->place != NULL) wanted->place(wanted);
}

/* Runs the items of a step that has about `elements` in all. Returns 0 if the call was canceled. */
static inline int st_bucket_run(const st_bucket_call *call, size_t elements, size_t items, void (*work)(void *, int64_t, int32_t),
                                void *argument) {
    const size_t workers = st_min((size_t)call->threads, elements / ST_BUCKET_SHARE);
    return st_pool_run_stoppable(workers > 1 ? call->resources->pool : NULL, (int32_t)st_max(workers, 1), (int64_t)items, work, argument);
}

/*
 * Finds the keys of the ranks in a row of bytes, or of at least ST_MIN_BUCKET_ROW elements. With one_pass_only, a row that would probably
 * take two passes is unsupported.
 */
st_status st_bucket_select(const st_bucket_call *call, const st_bucket_row *row, int one_pass_only, st_wanted_ranks *wanted);

/* Fractions of a sample: the elements that tie with an earlier one, and the distinct ones that are in a few crowded buckets. */
typedef struct st_sample_traits {
    double repeated, clustered;
} st_sample_traits;

/* Fits a map without pivots to a sample of the row. Returns 0 if most of its distinct values would share a bucket. */
int st_bucket_map_fit(const st_bucket_call *call, const st_bucket_row *row, st_bucket_map *map, st_sample_traits *traits);

typedef struct st_bucket_pivots {
    uint64_t elements[ST_BUCKETS]; /* packed, if they have 4 bytes */
    uint16_t votes[ST_BUCKETS];
} st_bucket_pivots;

/* Guesses the most frequent value of each bucket, and gives the map these pivots. */
void st_bucket_pivots_choose(const st_bucket_call *call, const st_bucket_row *row, st_bucket_map *map, st_bucket_pivots *pivots);

/*
 * Copies one element from each of the parts [first, first + count) of `parts` equal parts of the row, and returns how many are null. Only a
 * chunked row may have elements of 1 or 2 bytes.
 */
size_t st_bucket_sample(const st_bucket_row *row, size_t parts, size_t first, size_t count, void *to);

/* The two methods of st_bucket_select. The first needs few ranks, and elements of 4 or 8 bytes. The second takes any length. */
st_status st_bucket_filter(const st_bucket_call *call, const st_bucket_row *row, const st_bucket_map *map, st_wanted_ranks *wanted);
st_status st_bucket_count(const st_bucket_call *call, const st_bucket_row *row, const st_bucket_map *map, st_wanted_ranks *wanted);

/*
 * Zeros of either sign tie, and so do all NaNs, so they rank in the order of the row. Replaces each of these among the values of `count`
 * ascending ranks by the row's element of that rank.
 */
st_status st_resolve_ties(const st_bucket_call *call, const st_bucket_row *row, int32_t nan_rule, const int64_t *ranks, size_t count,
                          char *values);

#endif
