/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* robust_job.h - a validated call of robust.h, and the function that computes each statistic for a batch of rows. */
#ifndef ST_ROBUST_ROBUST_JOB_H
#define ST_ROBUST_ROBUST_JOB_H

#include "rank/element_number.h"
#include "robust/robust_kernels.h"
#include "robust/row_batches.h"
#include "spiraltorch/robust.h"

/* The argument of the st_row_job. NaN is omitted or propagated; the caller turns a NaN result into an error. */
typedef struct st_robust_job {
    const st_robust_kernels *kernels;
    int omits_nan;
    st_dtype result;
    char *values;
    ptrdiff_t value_row_stride;

    const st_robust_request *request; /* NULL for weighted quantiles, which use the remaining fields */

    const double *q;
    size_t count;
    ptrdiff_t value_stride;
    const double *weights; /* for groups, in the order of their elements */
    ptrdiff_t weight_row_stride, weight_col_stride;
    int64_t *indices;           /* may be NULL */
    const int64_t *row_numbers; /* of the elements of groups */
} st_robust_job;

st_status st_batch_mad(const st_row_batch *batch);
st_status st_batch_iqr(const st_row_batch *batch);
st_status st_batch_trimmed_means(const st_row_batch *batch);
st_status st_batch_weighted_quantiles(const st_row_batch *batch);

static inline const st_robust_job *st_robust_job_of(const st_row_batch *batch) { return batch->job->argument; }

static inline int st_is_wide_integer(st_dtype dtype) { return dtype == ST_I64 || dtype == ST_U64; }

/* Whether the MAD takes the distances of a matrix one column at a time, because a call for each row would cost more than the row. */
static inline int st_mad_reads_columns(st_dtype dtype, const st_row_set *set) {
    enum { MAX_COLS = 64 };
    return set->offsets == NULL && set->cols <= MAX_COLS && set->rows > set->cols && !st_is_wide_integer(dtype);
}

/* Rounds the results of a batch's rows to the job's float type, and writes them. */
static inline void st_robust_store(const st_row_batch *batch, const double *results) {
    const st_robust_job *job = st_robust_job_of(batch);
    const ptrdiff_t rows = (ptrdiff_t)batch->set.rows, stride = job->value_row_stride, size = (ptrdiff_t)st_dtype_size(job->result);
    void *to = job->values + (ptrdiff_t)batch->first * stride * size;
    if (job->result == ST_F64)
        for (ptrdiff_t row = 0; row < rows; row++) ((double *)to)[row * stride] = results[row];
    else if (job->result == ST_F32)
        for (ptrdiff_t row = 0; row < rows; row++) ((float *)to)[row * stride] = (float)results[row];
    else
        for (ptrdiff_t row = 0; row < rows; row++) st_element_store(job->result, (char *)to + row * stride * size, results[row]);
}

/* The kernels' `load` for a chunk. */
static inline const double *st_robust_load(const st_row_batch *batch, const st_row_chunk *chunk, uint64_t origin, double *buffer) {
    const char *first = st_row_element(batch, chunk->row, chunk->first);
    return st_robust_job_of(batch)->kernels->load(batch->job->dtype, first, batch->set.col_stride, chunk->count, origin, buffer);
}

/* Whether trimmed means give each row a SIMD lane. They then read the rows by column. */
static inline int st_trims_in_lanes(const st_robust_job *job, const st_row_set *set) {
    return set->offsets == NULL && set->cols <= job->kernels->max_lane_cols;
}

#endif
