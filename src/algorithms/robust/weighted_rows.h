/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* weighted_rows.h - what weighted quantiles by sorting (weighted_quantiles.c) and by sampling (weighted_search.c) share. */
#ifndef ST_ROBUST_WEIGHTED_ROWS_H
#define ST_ROBUST_WEIGHTED_ROWS_H

#include "rank/element_bits.h"
#include "robust/robust_job.h"

/* st_load_bits for a size that is not a constant, without a call of memcpy. */
static inline uint64_t st_bits_at(size_t size, const void *element) {
    if (size >= 4) return size == 8 ? st_load_bits(8, element) : st_load_bits(4, element);
    return size == 2 ? st_load_bits(2, element) : st_load_bits(1, element);
}

/* The weight of a row's first element. */
static inline const double *st_row_weights(const st_row_batch *batch, size_t row) {
    const st_robust_job *job = st_robust_job_of(batch);
    const int64_t *offsets = batch->job->set.offsets;
    if (offsets != NULL) return job->weights + offsets[batch->first + row];
    return job->weights + (ptrdiff_t)(batch->first + row) * job->weight_row_stride;
}

/* Where quantile i of a row goes, in elements of values and of indices. */
static inline ptrdiff_t st_weighted_position(const st_row_batch *batch, size_t row, size_t i) {
    const st_robust_job *job = st_robust_job_of(batch);
    return (ptrdiff_t)(batch->first + row) * job->value_row_stride + (ptrdiff_t)i * job->value_stride;
}

static inline char *st_weighted_value(const st_row_batch *batch, size_t row, size_t i) {
    return st_robust_job_of(batch)->values + st_weighted_position(batch, row, i) * (ptrdiff_t)batch->size;
}

/*
 * Writes the values of a batch's only row without sorting it. If *is_done becomes 0, the row must be sorted after all, which also reports
 * invalid weights. Errors: ST_E_MEMORY, ST_E_STATE.
 */
st_status st_weighted_search(const st_row_batch *row, int *is_done);

#endif
