/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * statistic_methods.h - which method finds quantiles and order statistics. The first one that suits a job runs:
 *
 *     method            serves                                       because
 *     small             1 or 2 results of one row of up to 64        any setup would take longer than selecting
 *     extremes          the quantiles 0 and 1 of long rows           they are a top-1
 *     window            a few ranks at one end of a row              they are a top-k
 *     copy              few or narrow strided rows, and extremes     the fastest methods for these need contiguous rows
 *                       several results of long strided rows         sampling would gather them again for each
 *     bucket filter     3 to 6 results (bytes: 2) of long rows       one pass serves them all, where sampling takes one each
 *                       2 to 6 of a strided row too long to copy     that pass gathers it only once
 *     network           short rows, if they fill enough lanes        it sorts a vector of rows at once, without a branch
 *     sampling          up to 6 results of longer rows               a pass leaves only the elements near the rank
 *     window            neighboring ranks; any job for a GPU         the kernels of rank.h find them together
 *     copy              strided rows that remain                     the methods below would read each cache line once per row
 *     buckets           many results of long rows                    two passes serve them all, and threads share each pass
 *     multiselect       everything else                              its worst case is O(cols log count)
 *
 * All give bit-identical results. Any but the last may decline after it has seen the data, and then the choice is made again without it.
 *
 * Quantiles by group use this table in two cases: many short groups of equal length form a matrix, and a very long group is a job of its
 * own. All other groups are distributed among threads, and use st_group_method.
 */
#ifndef ST_ENGINE_STATISTIC_METHODS_H
#define ST_ENGINE_STATISTIC_METHODS_H

#include "base/processor.h"
#include "spiraltorch/quantile_formula.h"

typedef enum st_statistic_method {
    ST_METHOD_SMALL,
    ST_METHOD_EXTREMES,
    ST_METHOD_BUCKET_FILTER,
    ST_METHOD_NETWORK,
    ST_METHOD_SAMPLING,
    ST_METHOD_WINDOW,
    ST_METHOD_COPY,
    ST_METHOD_BUCKETS,
    ST_METHOD_MULTISELECT
} st_statistic_method;

/* Validated quantiles or order statistics, with at least one row and one result. */
typedef struct st_statistic_job {
    st_quantile_request request; /* with its threads resolved */
    const void *input;
    void *values;
    const double *q;      /* NULL for order statistics, which have the next four fields instead */
    const int64_t *ranks; /* as in st_order_statistics_request */
    int64_t ranks_stride;
    int32_t nan_rule;
    int skips_nan_rows;                 /* the results of rows with NaN may be anything */
    unsigned declined;                  /* a bit for each method that must not be chosen */
    const st_quantile_formula *formula; /* of quantiles; NULL: that of the method */
} st_statistic_job;

/* Returns the method for a job on the CPU. May read a few of the job's elements. */
st_statistic_method st_statistic_method_of(const st_statistic_job *job, st_isa isa);

/* Returns the number of rows that ST_METHOD_COPY makes contiguous at a time, or 0 if a single row is too long. */
size_t st_statistic_copied_rows(const st_statistic_job *job);

/* Returns the method for `count` quantiles of each group: sampling or multiselect. */
st_statistic_method st_group_method(int64_t count);

#endif
