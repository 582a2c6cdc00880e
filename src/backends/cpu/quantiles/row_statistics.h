/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* row_statistics.h - order statistics of one row. */
#ifndef ST_CPU_ROW_STATISTICS_H
#define ST_CPU_ROW_STATISTICS_H

#include "cpu/kernels.h"
#include "cpu/quantiles/multiselect.h"

/* State shared by all rows of one dtype. */
typedef struct st_row_ranker {
    const st_cpu_kernels *kernels;
    st_pickers pickers;
    st_order order;   /* the ascending order of the dtype, in which -0 and +0 tie */
    st_order as_bits; /* orders the elements' bits as unsigned integers, which distinguishes -0 from +0 */
    size_t size;
} st_row_ranker;

st_row_ranker st_row_ranker_of(const st_cpu_kernels *table, const st_pickers *pickers, st_dtype dtype, int32_t nan_rule);

typedef struct st_ranked_row {
    const char *elements;
    ptrdiff_t stride;
    size_t cols;          /* at least 1 */
    const int64_t *ranks; /* ascending, each in [0, cols) */
    size_t wanted;
    uint64_t *found; /* output, one per rank */
    void *keys;      /* scratch: 8 bytes per key for 8-byte elements, otherwise 4 */
    char *values;    /* output, one element per rank */
} st_ranked_row;

/* Returns 0 if the call was canceled. Some values are then unwritten. */
int st_row_ranker_run(const st_row_ranker *ranker, const st_ranked_row *row);

#endif
