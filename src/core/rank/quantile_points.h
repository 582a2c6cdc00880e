/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* quantile_points.h - several quantiles of one row: finds the ranks on either side of each, and interpolates between their values. */
#ifndef ST_RANK_QUANTILE_POINTS_H
#define ST_RANK_QUANTILE_POINTS_H

#include <stdint.h>

#include "spiraltorch/quantile_formula.h"

typedef struct st_quantile_point {
    int64_t below, above; /* ranks */
    double way;
} st_quantile_point;

typedef struct st_quantile_points {
    st_dtype dtype, result;
    int32_t method;
    int64_t count;
    const double *q;                    /* ascending */
    const int64_t *order;               /* the caller's index of each */
    st_quantile_point *points;          /* one per quantile, valid for rows of `of` elements */
    int64_t of;                         /* 0: not computed yet */
    const st_quantile_formula *formula; /* NULL: that of the method */
} st_quantile_points;

/* Sorts `count` validated quantiles into q, and stores their original indices in order. `room` is scratch for `count` integers. */
void st_quantile_points_sort(const double *given, int64_t count, double *q, int64_t *order, int64_t *room);

/* Computes the points for a row of n >= 1 elements, unless they are already cached. */
void st_quantile_points_set(st_quantile_points *all, int64_t n);

/* Lists the distinct ranks needed, ascending and at most two per quantile. Returns their count. */
int64_t st_quantile_points_ranks(const st_quantile_points *all, int64_t *ranks);

/* Computes all quantiles from the values at those ranks. The caller's quantile i goes to element i * stride. */
void st_quantile_points_write(const st_quantile_points *all, const int64_t *ranks, const char *values, char *to, int64_t stride);

/* Writes NaN for every quantile, or 0 if the results are integers. */
void st_quantile_points_clear(const st_quantile_points *all, char *to, int64_t stride);

#endif
