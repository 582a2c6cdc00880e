/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* lane_kernels.h - ranks and median absolute deviations of short windows, with one window in each SIMD lane. */
#ifndef ST_ROLLING_LANE_KERNELS_H
#define ST_ROLLING_LANE_KERNELS_H

#include <stddef.h>
#include <stdint.h>

/* The kernels take a multiple of ST_LANE_STEP windows. */
enum { ST_LANE_STEP = 16, ST_MAX_LANE_MAD = 32, ST_MAX_LANE_PAIRS = 192 };

/* Comparators, each of which leaves the smaller number at `low`. */
typedef struct st_lane_network {
    size_t count;
    struct {
        uint8_t low, high;
    } pairs[ST_MAX_LANE_PAIRS];
} st_lane_network;

/* Window i is x[i] to x[i + length - 1]. NaN is omitted, and a window with fewer than min_count numbers gives NaN. */
typedef struct st_lane_windows {
    size_t length;
    int64_t min_count;
    size_t own;         /* the position of the ranked element in a window */
    double upper_share; /* where its rank lies among those of its ties, from 0 to 1 */
    int descending, as_fraction;
    st_lane_network sort, merge; /* for deviations; `merge` sorts numbers that fall and then rise */
    double scale;
} st_lane_windows;

typedef void st_lane_kernel(const st_lane_windows *windows, const double *x, size_t count, double *results);

typedef struct st_lane_kernels {
    st_lane_kernel *ranks;
    st_lane_kernel *mads; /* for windows of up to ST_MAX_LANE_MAD, whose differences are finite */
    /* Whether a number has a magnitude of `limit` or more. */
    int (*reaches)(const double *x, size_t count, double limit);
    size_t lanes;
} st_lane_kernels;

extern const st_lane_kernels st_lane_kernels_portable, st_lane_kernels_avx2;

#endif
