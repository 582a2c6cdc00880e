/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* robust_kernels.h - the SIMD loops of the robust statistics, as one table per instruction set. */
#ifndef ST_ROBUST_ROBUST_KERNELS_H
#define ST_ROBUST_ROBUST_KERNELS_H

#include <stddef.h>
#include <stdint.h>

#include "spiraltorch/dtype.h"

/* The elements that share one partial sum of weights, and one word of a bit mask. */
enum { ST_WEIGHT_RUN = 32 };

/* Returns value - origin for two 64-bit integers, rounded once. */
static inline double st_integer_difference(int is_signed, uint64_t value, uint64_t origin) {
    const uint64_t flip = is_signed ? 0 : UINT64_C(1) << 63;
    int64_t difference;
    if (!__builtin_sub_overflow((int64_t)(value ^ flip), (int64_t)(origin ^ flip), &difference)) return (double)difference;
    return difference < 0 ? (double)(value - origin) : -(double)(origin - value);
}

/* The elements of a chunk, relative to two bounds. */
typedef struct st_trimmed_sum {
    double sum, error; /* of those strictly between the bounds; error is what rounding took from sum */
    int64_t at_most_low, below_high, nans;
} st_trimmed_sum;

/* Rows of up to ST_MAX_LANE_COLS elements, by column. Each column is padded with zeros to a multiple of four rows. */
enum { ST_MAX_LANE_COLS = 15, ST_LANE_ROWS = 64 };

typedef struct st_short_rows {
    double columns[ST_MAX_LANE_COLS][ST_LANE_ROWS];
    size_t rows, cols;
    double proportion;
    double limit; /* of the magnitudes */
    int omits_nan;
} st_short_rows;

typedef struct st_weight_summary {
    double total;  /* of the elements that are not NaN */
    double common; /* the weight that all elements have, or NaN */
    int64_t nans;
    int has_invalid; /* a weight is negative or not finite */
} st_weight_summary;

/* The weights of the elements on each side of two bounds. */
typedef struct st_weight_split {
    double below, at_low, at_high;
    int has_negative_zero;
} st_weight_split;

typedef struct st_robust_kernels {
    /*
     * Returns the elements as doubles, either in place or in `buffer`. 64-bit integers are first measured from `origin`. The stride counts
     * elements.
     */
    const double *(*load)(st_dtype dtype, const void *from, ptrdiff_t stride, size_t count, uint64_t origin, double *buffer);
    size_t (*count_nans)(const double *x, size_t count);
    /* Writes |x[i] - centers[i]|, or with is_shared |x[i] - centers[0]|, as elements of `dtype`, which is ST_F32 or ST_F64. */
    void (*distances)(const double *x, size_t count, const double *centers, int is_shared, st_dtype dtype, void *to);
    /* Each term of the sum is multiplied by `scale`. */
    st_trimmed_sum (*sum_between)(const double *x, size_t count, double low, double high, double scale);
    /* Trimmed means, one row per lane, bit-identical to sum_between's. Returns 0 if an element reaches the limit. Pads the means. */
    int (*trim_short_rows)(const st_short_rows *rows, double *means);
    size_t max_lane_cols; /* a selection is faster for longer rows */

    /* These two take whole runs. `weigh` writes the weight of each run, without its NaNs. */
    st_weight_summary (*weigh)(const double *x, const double *weights, size_t runs, double *run_weights);
    /* Sets a bit for each element that has a positive weight and is strictly between the bounds. */
    st_weight_split (*split)(const double *x, const double *weights, size_t runs, double low, double high, uint32_t *between);
} st_robust_kernels;

extern const st_robust_kernels st_robust_kernels_portable, st_robust_kernels_avx2;

#endif
