/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * product_kernels.h - the largest entries in rows of a sparse product.
 *
 * A row of the product is summed in a dense accumulator (Gustavson's algorithm). An absent entry holds -0, which no sum can be, because
 * each term gets +0 added first. A row with few terms also lists their columns, and visits only those. Any other row scans the whole
 * accumulator against a running bound. Both leave the accumulator cleared.
 *
 * A filter makes the entries that it excludes absent again, after the sums and before the selection.
 */
#ifndef ST_SPARSE_PRODUCT_KERNELS_H
#define ST_SPARSE_PRODUCT_KERNELS_H

#include "rank/entry.h"
#include "spiraltorch/sparse.h"

/* The accumulator is padded to a multiple of this many elements, and the candidate arrays have this many to spare. */
enum { ST_PRODUCT_PADDING = 64 };

typedef struct st_product {
    st_csr a, b;
    int64_t k;
    double threshold;
    st_column_filter search, leave_out; /* the kernels ignore listed columns that are out of range */
    int64_t max_listed;                 /* a row with at most this many terms lists their columns */
    void *values;
    int64_t *columns;
} st_product;

/* One thread's memory. The last three have room for max(max_listed, 2 k) + 2 ST_PRODUCT_PADDING elements. */
typedef struct st_product_scratch {
    void *sums;           /* the accumulator, aligned to 64 bytes */
    void *keys, *columns; /* of the candidates; signed integers as wide as the dtype */
    st_wide *entries;
    uint8_t *marks[2]; /* b.cols bytes each, which turn the lists of search and leave_out into masks; NULL unless needed */
    int is_cleared;    /* 0 at first */
} st_product_scratch;

/* A row's own leave_out list clears its entries one by one. Other lists could be far longer than a row's terms, or keep entries. */
static inline int st_needs_marks(const st_column_filter *filter, int excludes) {
    return filter->columns != NULL && (filter->ends == NULL || !excludes);
}

/* Writes the results of rows [first, end). Returns 0 if it met an invalid offset or column; the accumulator is then not cleared. */
typedef int st_product_kernel(const st_product *product, st_product_scratch *scratch, int64_t first, int64_t end);

typedef struct st_product_kernels {
    st_product_kernel *f32, *f64;
} st_product_kernels;

/* The AVX2 build serves AVX-512 too. The portable one uses 16-byte vectors, which NEON has. */
extern const st_product_kernels st_product_portable, st_product_avx2;

#endif
