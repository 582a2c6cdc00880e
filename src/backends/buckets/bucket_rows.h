/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* bucket_rows.h - several quantiles or order statistics of each long row of a matrix, by bucket_select.h. */
#ifndef ST_BUCKETS_BUCKET_ROWS_H
#define ST_BUCKETS_BUCKET_ROWS_H

#include "base/resources.h"
#include "spiraltorch/order_statistics.h"
#include "spiraltorch/quantile_formula.h"

#ifdef ST_WITHOUT_BUCKETS /* the browser modules omit them, to stay small */
enum { ST_HAS_BUCKETS = 0 };
#else
enum { ST_HAS_BUCKETS = 1 };
#endif

typedef struct st_bucket_options {
    const st_resources *resources;
    int32_t threads;
    int one_pass_only;                  /* declines a row that would probably take two passes */
    const st_quantile_formula *formula; /* of quantiles; NULL: that of the method */
} st_bucket_options;

/*
 * Both run a validated request with a row, a result, and bytes or at least ST_MIN_BUCKET_ROW columns. If *is_done is 0 on success, the
 * values are unspecified and the caller must use another method. That also happens for a NaN that is an error. Errors: ST_E_MEMORY, and
 * ST_E_STATE if the call was canceled.
 */
st_status st_bucket_quantiles(const st_bucket_options *options, const st_quantile_request *request, const void *input, const double *q,
                              void *values, int *is_done);
st_status st_bucket_order_statistics(const st_bucket_options *options, const st_order_statistics_request *request, const void *input,
                                     const int64_t *ranks, void *values, int *is_done);

#endif
