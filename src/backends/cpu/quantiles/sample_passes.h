/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* sample_passes.h - the state of a sampler (sample_select.h), and its passes over rows that are too long for one kernel call. */
#ifndef ST_CPU_SAMPLE_PASSES_H
#define ST_CPU_SAMPLE_PASSES_H

#include <stdatomic.h>

#include "cpu/quantiles/quantile_kernels.h"
#include "cpu/quantiles/sample_select.h"

/* The elements that are converted and filtered at a time, and the size of a buffer for them. */
enum { ST_SAMPLER_CHUNK = 2048, ST_SAMPLER_CHUNK_BYTES = ST_SAMPLER_CHUNK * 8 + ST_MAX_VECTOR_BYTES };

typedef struct st_sampled_row {
    const char *elements;
    ptrdiff_t stride;
    size_t count;
    int is_narrow; /* elements of 8 or 16 bits */
} st_sampled_row;

/* The unused part of the scratch memory. A vector may be written or read past its end. */
typedef struct st_sampler_arena {
    char *next;
    size_t capacity; /* in elements */
} st_sampler_arena;

struct st_sampler {
    st_sampler_spec spec;
    const st_quantile_kernels *all_kernels;
    const st_filter_kernels *kernels;
    st_dtype result;
    size_t size, lane_size; /* of an element in the row, and in the kernels */
    st_key_range all_keys;
    const st_filter_kernels *as_integers; /* which tell -0 from +0 */
    st_key_range negative_zero;           /* for them */
    char *buffers; /* for each worker: two chunks and one for each row of a band, or a short row's length of a long one */
    size_t worker_bytes;
    st_sampler_arena survivors; /* for the first row of a band; those of the others follow */
    st_sampler_arena memory;
    uint64_t random;
    st_sampled_row row;
    int attempt;    /* later attempts use wider margins */
    size_t numbers; /* in the current row; 0 if its quantiles are NaN */
    int has_nan, lacks_negative_zero;
    int interpolation_debt, reuse_debt; /* for sample_shortcuts.h */
    st_key_range last_range;            /* the first range of the previous row */
    int has_last_range;                 /* whether it is worth trying on the next row */
    struct {
        double q, weight;
        size_t numbers;
        int64_t below, above;
    } point;               /* the last result of st_quantile_place, or the current ranks of the spec */
    size_t results;        /* of the current search: 1, or 2 for the ranks `below` and `above` */
    ptrdiff_t result_step; /* bytes from a result to the next */
    struct {
        st_ranked_value *found; /* NULL: quantiles are wanted */
        size_t rank;
        int nan_is_least;
    } by_rank; /* the arguments of st_sampler_find_rank */
};

/* Long spans balance the cost of the sample against that of the elements in the range, which gives a multiple of count^(2/3). */
static inline size_t st_sample_size(const st_sampler_spec *spec, size_t count) {
    enum { MAX_SAMPLE = 1 << 14 };
    if (count < 8192) return count < 256 ? 16 : count < 3072 ? 32 : ST_MAX_PICKED;
    size_t size = 256;
    while (size < MAX_SAMPLE && (double)size * (double)size * (double)size * 64 < (double)count * (double)count) size *= 2;
    /* Ranks have a memory bound. Four times the sample halves what each row of a band must keep. */
    return spec->ranks != NULL && spec->max_band != 0 && count == spec->max_cols ? 4 * size : size;
}

/* Takes room for `count` elements from the arena, or all that it has. */
static inline char *st_sampler_take(const st_sampler *sampler, st_sampler_arena *memory, size_t count) {
    char *taken = memory->next;
    const size_t rounded = (count + 15) / 16 * 16, size = rounded < memory->capacity ? rounded : memory->capacity;
    memory->next += size * sampler->lane_size;
    memory->capacity -= size;
    return taken;
}

/* The counts of one range in a long row, which threads add to. */
typedef struct st_range_tally {
    const st_filter_kernels *kernels; /* NULL: this range is not wanted */
    st_key_range range;
    st_sampler_arena to;
    _Atomic size_t below, inside, nans;
} st_range_tally;

/* A pass over one row, or over a band of rows that are adjacent in memory. Each row has `ranges` tallies. */
typedef struct st_long_pass {
    const st_sampler *sampler;
    st_sampled_row from; /* the first row */
    size_t rows, ranges;
    st_range_tally *tallies;
} st_long_pass;

/* Returns up to one chunk of a row in the kernels' format: in place if possible, or else in `buffer`. */
const char *st_sampler_read_chunk(const st_sampler *sampler, const st_sampled_row *from, size_t first, size_t count, char *buffer);

/* Adds to the tallies, with the sampler's threads. The order of the copied elements is unspecified. Returns 0 if the call was canceled. */
int st_long_pass_run(st_long_pass *pass);

#endif
