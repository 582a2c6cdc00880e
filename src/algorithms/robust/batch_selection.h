/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* batch_selection.h - quantiles and order statistics of each row of a batch, by the kernels that suit its shape. */
#ifndef ST_ROBUST_BATCH_SELECTION_H
#define ST_ROBUST_BATCH_SELECTION_H

#include "robust/row_batches.h"

typedef struct st_batch_quantiles {
    st_dtype dtype; /* of the batch's elements */
    int32_t method;
    int omits_nan;
    size_t count; /* 1 or 2 */
    double q[2];
    int is_planar; /* the first results of all rows precede the second ones */
} st_batch_quantiles;

/* Writes `count` contiguous results per row, unless they are planar. Errors: those of st_quantiles. */
st_status st_batch_find_quantiles(const st_row_batch *batch, const st_batch_quantiles *quantiles, void *values);

/*
 * Writes the elements at `count` ascending ranks of each row of a nonempty matrix. All rows have `numbers` elements that are not NaN. If
 * that is their length, a NaN makes a row's values unspecified. Errors: those of st_order_statistics.
 */
st_status st_batch_find_shared_ranks(const st_row_batch *batch, size_t numbers, const int64_t *ranks, int64_t count, void *values);

/*
 * Writes the elements at two ascending ranks of each row. ranks and values have two entries per row. counts[r] is the number of elements
 * of row r that are not NaN, or its length; then a NaN makes its values unspecified. So does a count of 0, whose ranks must be 0.
 * Rows with equal counts must have equal ranks. Errors: those of st_quantiles.
 */
st_status st_batch_find_ranks(const st_row_batch *batch, const int64_t *counts, const int64_t *ranks, void *values);

#endif
