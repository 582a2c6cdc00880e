/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* lane_kernels.h - ranks and median absolute deviations of short windows, with one window in each SIMD lane. */
#ifndef ST_ROLLING_LANE_KERNELS_H
#define ST_ROLLING_LANE_KERNELS_H

#include <stddef.h>
#include <stdint.h>

/* The kernels take a multiple of ST_LANE_STEP windows. */
enum { ST_LANE_STEP = 8, ST_MAX_SHORT_MAD = 6 };

/* NaN is omitted, and a window with fewer than min_count numbers gives NaN. */
typedef struct st_lane_windows {
    size_t length;
    int64_t min_count;
    size_t own;         /* the position of the ranked element in a window */
    double upper_share; /* where its rank lies among those of its ties, from 0 to 1 */
    int descending, as_fraction;
    double scale; /* of deviations */
} st_lane_windows;

typedef struct st_lane_kernels {
    /* Window i is x[i] to x[i + length - 1]. Deviations need finite differences. short_mads has a length of up to ST_MAX_SHORT_MAD. */
    void (*ranks)(const st_lane_windows *windows, const double *x, size_t count, double *results);
    void (*short_mads)(const st_lane_windows *windows, const double *x, size_t count, double *results);
    /*
     * For longer windows. Each lane has a series of count + length - 1 numbers. The results replace the first `count` vectors.
     * `sorted` is scratch memory of length + 2 vectors. Both are aligned to a vector.
     */
    void (*mads)(const st_lane_windows *windows, void *series, size_t count, void *sorted);
    /* Whether a number has a magnitude of `limit` or more, or with counts_nan is NaN. */
    int (*reaches)(const double *x, size_t count, double limit, int counts_nan);
    size_t lanes;
} st_lane_kernels;

extern const st_lane_kernels st_lane_kernels_portable, st_lane_kernels_simd128, st_lane_kernels_avx2, st_lane_kernels_avx512;

#endif
