/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* clip_kernels.h - the SIMD loops of sigma clipping, as one table per instruction set. They work on doubles, where NaN is "rejected". */
#ifndef ST_CLIPPING_CLIP_KERNELS_H
#define ST_CLIPPING_CLIP_KERNELS_H

#include "cpu/quantiles/quantile_kernels.h"
#include "spiraltorch/sigma_clip.h"

/* The MAD of a normal distribution times this is its standard deviation. */
#define ST_MAD_TO_STD 1.482602218505602

/* Sums along a row use this many accumulators on every instruction set, so that they round alike. */
enum { ST_CLIP_STRIPE = 16 };

/* An array of each, with one entry per row. */
typedef struct st_clip_bounds {
    double *lower, *upper;
} st_clip_bounds;

typedef struct st_clip_sum {
    double sum;
    int64_t count;
} st_clip_sum;

typedef struct st_clip_kernels {
    /* Converts elements to doubles, and infinities to NaN. The stride counts elements. */
    void (*convert)(st_dtype dtype, const void *from, ptrdiff_t stride, size_t count, double *to);
    /* Sets to[i * stride] to whether x[i] is NaN, or outside the bounds of index i, or with is_shared of index 0. */
    void (*mark)(const double *x, size_t count, st_clip_bounds bounds, int is_shared, uint8_t *to, ptrdiff_t stride);

    /*
     * Clips a batch of sorted rows, one per lane. Writes the last bounds, and the intersection of all bounds, for whole vectors of rows.
     * Returns the most iterations of a row.
     */
    int64_t (*clip_sorted)(const st_clip_request *request, const st_network_batch *batch, st_clip_bounds last, st_clip_bounds kept);

    /* These three take a part of one row. count is a multiple of ST_CLIP_STRIPE, and NaNs are skipped. */
    st_clip_sum (*reject)(double *x, size_t count, double lower, double upper); /* returns the sum of the remaining elements */
    double (*sum_squares)(const double *x, size_t count, double center);
    void (*distances)(const double *x, size_t count, double center, double *to);
} st_clip_kernels;

extern const st_clip_kernels st_clip_kernels_portable, st_clip_kernels_simd128, st_clip_kernels_avx2, st_clip_kernels_avx512;

#endif
