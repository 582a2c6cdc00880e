/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* sample_select.h - a few quantiles of one row, by filtering it between bounds from a sample. The results have the bits of st_quantiles. */
#ifndef ST_CPU_SAMPLE_SELECT_H
#define ST_CPU_SAMPLE_SELECT_H

#include <stddef.h>
#include <stdint.h>

#include "base/pool.h"
#include "base/processor.h"
#include "cpu/quantiles/quantile_kernels.h"
#include "spiraltorch/quantile_formula.h"

/* Rows of up to ST_SAMPLER_SHORT_ROW elements are filtered at once, and longer ones in chunks. */
enum { ST_SAMPLER_SHORT_ROW = 1 << 15, ST_SAMPLER_MAX_BAND = 16 };

/* What to compute for each row. All fields must be valid. */
typedef struct st_sampler_spec {
    st_isa isa;
    st_dtype dtype;
    int32_t method;  /* ST_QUANTILE_* */
    int omits_nan;   /* otherwise a row with NaN gives NaN */
    size_t max_cols; /* of any row; at least 1 */
    const double *q; /* in any order; must outlive the sampler */
    size_t count;    /* of q; each takes its own passes over the row */
    st_pool *pool;   /* shares the passes over a long row among `workers` threads; NULL with one worker */
    int32_t workers;
    size_t max_band;      /* the most rows for st_sampler_run_band, up to ST_SAMPLER_MAX_BAND; 0 if it is not used */
    const int64_t *ranks; /* unless NULL, these replace q, and the method must keep the dtype. Beyond a row's numbers they give NaN */
    const st_quantile_formula *formula; /* NULL: that of the method */
} st_sampler_spec;

/* The results that the search for result i gives: two neighboring ranks share one, as those around a quantile do. */
static inline size_t st_results_of_search(const int64_t *ranks, size_t count, size_t i) {
    return ranks != NULL && i + 1 < count && (uint64_t)ranks[i + 1] - (uint64_t)ranks[i] <= 1 ? 2 : 1;
}

/* The buffers for one spec. It lives in the caller's scratch memory, and one thread may use it at a time. */
typedef struct st_sampler st_sampler;

typedef enum st_sampler_outcome {
    ST_SAMPLER_DONE,
    ST_SAMPLER_DONE_WITH_NAN, /* the row contains NaN */
    ST_SAMPLER_GAVE_UP        /* the results are unspecified: the call was canceled, the row changed, or it defeated every sample */
} st_sampler_outcome;

/* Returns the size of the scratch memory, a multiple of 64, or SIZE_MAX on overflow. A long row needs room for 1/8 of its elements. */
size_t st_sampler_bytes(const st_sampler_spec *spec);

/* Prepares a sampler in scratch memory that is aligned to 64 bytes. There is nothing to release. */
st_sampler *st_sampler_init(const st_sampler_spec *spec, void *scratch);

/* Writes quantile i of a row of 1 to max_cols elements to values[i * value_stride]. Strides count elements. */
st_sampler_outcome st_sampler_run(st_sampler *sampler, const void *elements, ptrdiff_t stride, size_t cols, void *values,
                                  ptrdiff_t value_stride);

/* The same for 1 to max_band rows that start at consecutive elements and are longer than ST_SAMPLER_SHORT_ROW. */
st_sampler_outcome st_sampler_run_band(st_sampler *sampler, const void *elements, ptrdiff_t stride, size_t cols, size_t rows, void *values,
                                       ptrdiff_t value_row_stride, ptrdiff_t value_stride);

/* The kernels for a dtype. Those of 8- and 16-bit dtypes read widened elements. */
const st_filter_kernels *st_filter_kernels_of(const st_quantile_kernels *all, st_dtype dtype);

/* The value of a rank, and the rank's place among the elements with that value. */
typedef struct st_ranked_value {
    uint64_t element; /* in the first bytes; +0 stands for both zeros */
    size_t ties, ties_below;
} st_ranked_value;

/*
 * Finds an ascending rank of a row, in which NaN counts as the least value or else as the greatest. The spec must omit NaN, and its
 * quantiles are not used. Returns 0 if the element is NaN, or the sampler gives up.
 */
int st_sampler_find_rank(st_sampler *sampler, const void *elements, ptrdiff_t stride, size_t cols, size_t rank, int nan_is_least,
                         st_ranked_value *found);

#endif
