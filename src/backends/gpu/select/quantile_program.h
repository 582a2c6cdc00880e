/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * quantile_program.h - quantiles that stay on a CUDA or HIP device. Selections write windows of ranks to scratch memory, and
 * kernels/simt/interpolate.h computes the quantiles from these.
 */
#ifndef ST_GPU_QUANTILE_PROGRAM_H
#define ST_GPU_QUANTILE_PROGRAM_H

#include "gpu_plan/gpu_program.h"
#include "spiraltorch/quantile.h"

/* A validated request with at least one row and one quantile, and the selections that it needs. */
typedef struct st_gpu_quantiles {
    st_quantile_request request;
    const double *q;
    int64_t first; /* the number of q[0] among the results, if these are a group of a call's quantiles */
    /* Windows of `width` ranks. In a row without NaN, each quantile's two neighbors are in one window. */
    st_gpu_windows windows;
    int64_t width;
    /*
     * For floats, the selections count NaNs; to omit these, each quantile has a window of its own. If `counting` has no windows, there is
     * one window that reaches the last rank, which shows whether the row has a NaN. To omit NaNs, that window is the whole row.
     */
    st_gpu_row_quantiles counting;
    int32_t is_shared;                 /* 1: plans[0] selects all windows in one run */
    st_plan plans[ST_GPU_MAX_WINDOWS]; /* otherwise, one for each window */
} st_gpu_quantiles;

/* The first window that has the ranks `below` and `above`, or the number of windows if none has. */
uint32_t st_gpu_window_with(const st_gpu_quantiles *quantiles, int64_t below, int64_t above);

/* The index of a window's first element among the selected ones, in row 0. */
uint64_t st_gpu_window_base(const st_gpu_quantiles *quantiles, uint32_t window);

enum { ST_GPU_QUANTILES_PER_DISPATCH = 8 };

/* The parameters of the interpolation kernel, which has the same struct. */
typedef struct st_gpu_interpolation {
    uint32_t rows, cols, groups_x;
    uint32_t width; /* selected elements per row */
    uint32_t method, dtype, result_dtype, has_counts, omits_nan;
    uint32_t values_base, row_stride, quantile_stride;
    uint32_t count, unused;
    struct {
        double q;
        uint32_t offset; /* rank r of a row is its selected element number offset + r, modulo 2^32; with counts, where the window begins */
        uint32_t number; /* among the request's quantiles */
    } quantiles[ST_GPU_QUANTILES_PER_DISPATCH];
} st_gpu_interpolation;

st_gpu_variant st_gpu_interpolation_variant(void);

/*
 * Builds the dispatch that computes some quantiles from number `first` on, and returns how many. INPUT must be the selected elements,
 * INDICES the counts of their windows, and VALUES the results.
 */
int64_t st_gpu_compose_interpolation(const st_gpu_quantiles *quantiles, int64_t first, const st_gpu_limits *limits, st_gpu_step *step);

#endif
