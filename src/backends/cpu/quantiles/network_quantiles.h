/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* network_quantiles.h - quantiles of many short rows, one row per SIMD lane. The results have the bits of st_quantiles. */
#ifndef ST_CPU_NETWORK_QUANTILES_H
#define ST_CPU_NETWORK_QUANTILES_H

#include <stddef.h>
#include <stdint.h>

#include "base/processor.h"
#include "cpu/quantiles/quantile_kernels.h"
#include "spiraltorch/quantile_formula.h"

enum { ST_NETWORK_MAX_COLS = 2048 };

/* What to compute for each row. All fields must be valid. */
typedef struct st_network_spec {
    st_isa isa;
    st_dtype dtype;
    int32_t method;                     /* ST_QUANTILE_* */
    size_t cols;                        /* 1 to ST_NETWORK_MAX_COLS */
    size_t min_count;                   /* 1 to cols. NaNs are omitted, and a row with fewer numbers gives NaN. So `cols` propagates NaN */
    const double *q;                    /* in any order; must outlive the network */
    size_t count;                       /* of q; at least 1 */
    size_t max_rows;                    /* at least 1: the usual rows per run, which keeps the scratch memory of small jobs small */
    const int64_t *ranks;               /* unless NULL, these replace q, and the method must keep the dtype */
    const st_quantile_formula *formula; /* NULL: that of the method */
} st_network_spec;

/* Quantile i of a run's row r goes to values[r * row_stride + i * stride], as an element of st_quantile_dtype(dtype, method). */
typedef struct st_network_output {
    void *values;
    ptrdiff_t row_stride, stride;
} st_network_output;

/* The comparators, ranks and buffers for one spec. It lives in the caller's scratch memory, and one thread may use it at a time. */
typedef struct st_network st_network;

/* Returns the size of the scratch memory, a multiple of 64. With min_count < cols, it includes 16 * cols bytes per quantile. */
size_t st_network_bytes(const st_network_spec *spec);

/* Prepares a network in scratch memory that is aligned to 64 bytes. There is nothing to release. */
st_network *st_network_init(const st_network_spec *spec, void *scratch);

/*
 * Computes the quantiles of rows [first, first + rows), where column c of row r is planes[c][r]. Planes may overlap, like shifted views of
 * one series. Returns whether any element was NaN.
 */
int st_network_run_planes(st_network *network, const void *const *planes, size_t first, size_t rows, const st_network_output *output);

/* The same for a matrix with any strides, in elements. */
int st_network_run_matrix(st_network *network, const void *input, ptrdiff_t row_stride, ptrdiff_t col_stride, size_t rows,
                          const st_network_output *output);

/* With at least this many max_rows, one batch holds this many rows of any dtype. */
enum { ST_NETWORK_MIN_BATCH = 32 };

/*
 * Only sorts one batch of rows, for other statistics. The planes must be readable up to a whole number of vectors. The result is valid
 * until the network's next use.
 */
const st_network_batch *st_network_sort_planes(st_network *network, const void *const *planes, size_t rows);

#endif
