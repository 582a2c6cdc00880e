/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* sorted_block.h - what the algorithms that sort blocks share: the ranks to find in a sorted block, and their results. */
#ifndef ST_ROLLING_SORTED_BLOCK_H
#define ST_ROLLING_SORTED_BLOCK_H

#include "rolling/rolling_job.h"
#include "rolling/slide_kernels.h"
#include "spiraltorch/rank.h"

/* Windows per call of the sliding loop. */
enum { ST_SLIDE_CHUNK = 512 };

typedef struct st_sorted_block {
    const char *elements;
    const uint32_t *order; /* their indices by rank */
    int64_t length;        /* at least 1 */
} st_sorted_block;

/* Scratch memory for one call of the sliding loop. */
typedef struct st_slide_chunk {
    uint32_t below[ST_SLIDE_CHUNK], above[ST_SLIDE_CHUNK], counts[ST_SLIDE_CHUNK];
    double weights[ST_SLIDE_CHUNK];
    uint64_t low[ST_SLIDE_CHUNK], high[ST_SLIDE_CHUNK], results[ST_SLIDE_CHUNK];
} st_slide_chunk;

/* Where one quantile lies, by the count of numbers in the window. */
typedef struct st_quantile_places {
    const uint32_t *targets; /* the lower of the two ranks around the quantile */
    const double *weights;   /* of the upper one */
    int may_interpolate;     /* whether any weight is positive */
} st_quantile_places;

/* The scratch memory of a job that sorts blocks. */
typedef struct st_block_scratch {
    char *workers;
    uint64_t worker_bytes;
    const st_quantile_places *places; /* by quantile */
} st_block_scratch;

/* Reserves a multiple of 64 bytes. With a NULL base, it only counts. */
static inline void *st_rolling_reserve(char *base, uint64_t *used, int64_t bytes) {
    void *part = base == NULL ? NULL : base + *used;
    *used += ((uint64_t)bytes + 63) / 64 * 64;
    return part;
}

/* Longer blocks overlap less, but cost more per element to sort and have sparser bit sets. Rows of up to 512 sort fastest. */
static inline int64_t st_block_length(int64_t window) {
    if (window <= 256) return window <= 48 ? 256 : 512;
    return window <= 1 << 16 ? 6 * window : 3 * window;
}

/* A shorter block is not worth sharing among threads. */
enum { ST_MIN_SHARED_BLOCK = 1 << 17 };

/* Fills the entries [first, end) of the tables of an st_quantile_places. Returns whether any of these weights is positive. */
int st_place_quantile(const st_rolling_job *job, double q, int64_t first, int64_t end, uint32_t *targets, double *weights);

/* Allocates for `workers` threads, and computes the places. Pass scratch->workers to st_scratch_release. Errors: ST_E_MEMORY. */
st_status st_block_scratch_acquire(const st_rolling_job *job, int32_t workers, uint64_t worker_bytes, st_block_scratch *scratch);

/* Plans a stable sort of contiguous blocks into their `order`, and raises *workspace_bytes to what it needs. */
st_status st_plan_shared_sort(const st_rolling_job *job, int64_t blocks, int64_t length, int32_t threads, st_plan *plan,
                              uint64_t *workspace_bytes);

const st_slide_kernels *st_slide_kernels_for(st_isa isa);

/* Returns the count of the elements that are not NaN. */
int64_t st_count_block_numbers(const st_rolling_job *job, const st_sorted_block *block);

/* Writes the rank of each element, and returns that count. */
int64_t st_rank_block(const st_rolling_job *job, const st_sorted_block *block, uint32_t *ranks);

enum { ST_WEIGHTS_DIFFER = -1 };

/* The elements around the quantile of each window. */
typedef struct st_window_pairs {
    st_dtype dtype;
    const void *below, *above;
    double weight;   /* of `above` in all windows, or ST_WEIGHTS_DIFFER */
    double *weights; /* by window if they differ; otherwise scratch */
} st_window_pairs;

/* Writes `count` contiguous results, with the job's rounding. */
void st_interpolate_windows(const st_rolling_job *job, st_window_pairs pairs, size_t count, void *results);

/* Turns the ranks that the sliding loop found into `count` contiguous results. */
void st_evaluate_ranks(const st_rolling_job *job, const st_sorted_block *block, const st_quantile_places *places,
                       const st_slide_output *found, int64_t count, st_slide_chunk *chunk, void *results);

/* Writes results[i] to the columns from offsets[i] to offsets[i + 1], counted from the one at `to`, for i < count. */
void st_repeat_results(const st_rolling_job *job, const void *results, const uint32_t *offsets, int64_t count, char *to);

#endif
