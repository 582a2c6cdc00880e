/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * sparse.h - selection from the rows of a sparse matrix, or of a product of two, on the CPU.
 *
 * Only stored entries compete: an implicit zero is never returned, even if all stored entries are negative. Equal values come lowest
 * column first. Results do not depend on the number of threads or the instruction set.
 */
#ifndef SPIRALTORCH_SPARSE_H
#define SPIRALTORCH_SPARSE_H

#include <stdint.h>

#include "context.h"
#include "dtype.h"
#include "export.h"
#include "rank.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

/*
 * A matrix in compressed sparse row format, with SciPy's names. Row r consists of the entries indptr[r] to indptr[r + 1] - 1. The arrays
 * are contiguous, aligned to their elements, and borrowed for the duration of a call.
 */
typedef struct st_csr {
    uint32_t struct_size; /* sizeof(st_csr) */
    st_dtype dtype;       /* of data */
    st_dtype index_dtype; /* of indptr and indices: ST_I32 or ST_I64 */
    int64_t rows, cols;
    int64_t stored;      /* the length of indices and of data */
    const void *indptr;  /* rows + 1 nondecreasing offsets in [0, stored] */
    const void *indices; /* the column of each entry, in [0, cols) */
    const void *data;    /* the value of each entry */
} st_csr;

/*
 * Selects among the stored entries of each row, as st_group_rank does from a group, and returns their columns as indices. The columns of
 * each row must be strictly increasing, which SciPy calls the canonical format.
 *
 * The request gives the kind, k or the window, the order, the NaN rule and the threads; its other fields are ignored. values (of the
 * matrix's dtype) and columns are contiguous, with one row per matrix row. Short rows are padded with column -1 and zero bits.
 *
 * Errors: ST_E_ARGUMENT (names the field or entry; outputs are unchanged), and those of st_group_rank. Thread-safe.
 */
ST_API st_status st_sparse_rank(st_context *context, const st_rank_request *request, const st_csr *matrix, void *values, int64_t *columns);

/*
 * Finds the k largest entries of each row of the product a b, largest first, without forming the product. Both matrices have the dtype
 * ST_F32, or both ST_F64. Their rows may be unsorted, and duplicate entries add up.
 *
 * An entry of the product competes if at least one pair of stored entries contributes to it, even if the sum is zero or negative. Sums
 * start from 0 and run in stored order, in the matrices' dtype and without fused multiply-add. NaN is the largest value. Numbers that do
 * not exceed `threshold`, rounded to the dtype, are left out; -INFINITY leaves out nothing.
 *
 * values and columns are contiguous a->rows x k arrays, with k <= b->cols. Short rows are padded with column -1 and value 0.
 *
 * The time is proportional to the number of multiplications, plus O(min(b->cols, b->stored)) for setup. Each thread needs that much memory,
 * plus O(k). Thread-safe. Errors:
 * - ST_E_ARGUMENT: names the field or entry. Offsets and columns are checked as they are used, so outputs are unspecified, and rows of b
 *   that the product does not need may go unchecked.
 * - ST_E_UNSUPPORTED: b has 2^31 or more columns, and more than 2^28 entries.
 * - ST_E_MEMORY, or ST_E_STATE if the call was canceled. Outputs are unspecified.
 */
ST_API st_status st_sparse_product_topk(st_context *context, const st_csr *a, const st_csr *b, int64_t k, double threshold, void *values,
                                        int64_t *columns);

/* Some columns for each row of a product, as a list or as a mask. All zero means that there is no such filter. */
typedef struct st_column_filter {
    const int64_t *columns; /* in [0, b->cols), in any order; duplicates count once */
    int64_t count;          /* length of columns */
    const int64_t *ends;    /* NULL: one list for all rows. Otherwise the list of row i ends just before columns[ends[i]] */
    const uint8_t *mask;    /* in place of columns: b->cols bytes for each row, nonzero for its columns */
    int64_t mask_stride;    /* b->cols, or 0 for one mask for all rows */
} st_column_filter;

typedef struct st_product_filters {
    uint32_t struct_size;       /* sizeof(st_product_filters) */
    st_column_filter search;    /* only these columns compete */
    st_column_filter leave_out; /* these do not */
} st_product_filters;

/*
 * st_sparse_product_topk among the columns that the filters allow. filters may be NULL. With a mask, setup time and memory are O(b->cols).
 * An invalid filter gives ST_E_ARGUMENT, and leaves the outputs unchanged.
 */
ST_API st_status st_sparse_product_topk_with(st_context *context, const st_csr *a, const st_csr *b, int64_t k, double threshold,
                                             const st_product_filters *filters, void *values, int64_t *columns);

#ifdef __cplusplus
}
#endif

#endif
