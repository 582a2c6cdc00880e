/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * columns.h - quantiles and top-k of one column that has chunks and nulls, as Arrow and Parquet give it. It is read in place, on the CPU.
 *
 *     const st_chunk chunks[] = {{.data = first, .length = 3, .stride = 1},
 *                                {.data = second, .length = 2, .stride = 1, .validity = bitmap}};
 *
 * Row i of a chunk is null if bit validity_offset + i of its bitmap is 0, counting from the lowest bit of each byte. A null counts as NaN,
 * for integers too, and its element may hold anything. Results are bit-identical to those of the joined column.
 */
#ifndef SPIRALTORCH_COLUMNS_H
#define SPIRALTORCH_COLUMNS_H

#include <stdint.h>

#include "context.h"
#include "dtype.h"
#include "export.h"
#include "keys.h"
#include "quantile.h"
#include "rank.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

/*
 * Computes quantiles as st_quantiles does for one row. The request's rows, cols and input strides are ignored, and so is value_row_stride.
 * Its device must be NULL, "auto" or "cpu". The column must have at least one row, unless there are no quantiles.
 *
 * `result` is the dtype of values: st_quantile_dtype(dtype, method), or ST_F64. Where the result would be NaN, an integer result is 0.
 * *ranked receives the number of elements that are neither null nor NaN, or 0 if the quantiles are NaN. ranked may be NULL.
 *
 * A few quantiles of a long column take one pass, and memory for a few percent of it each. Many take two passes. A short column is copied.
 * Errors: ST_E_ARGUMENT (names the field or chunk), ST_E_NAN (with ST_QUANTILE_NAN_REFUSED; names the first row that is NaN or null),
 * ST_E_MEMORY. Outputs are then unspecified. Thread-safe.
 */
ST_API st_status st_column_quantiles(st_context *context, const st_quantile_request *request, const st_chunk *chunks, int64_t chunk_count,
                                     const double *q, st_dtype result, void *values, int64_t *ranked);

/*
 * Selects as st_rank does from one row. The request's kind is ST_TOPK or ST_BOTTOMK, and k is at most the number of rows. Its rows, cols,
 * strides and outputs are ignored, and index_dtype must be ST_I64.
 *
 * values, indices and is_null each receive k elements, and must not overlap each other or the chunks. Indices are row numbers across all
 * chunks. The value of a null is NaN or 0. is_null tells whether each result is a null, as 1 or 0; only it may be NULL.
 *
 * A long column usually takes one pass, and memory for a small multiple of k and the square root of the rows. A short column is copied, and
 * so is any if k is a large part of it. Errors: ST_E_ARGUMENT, ST_E_NAN (with ST_NAN_ERROR) and ST_E_MEMORY, as above, and ST_E_STATE if it
 * finds that a bitmap has changed during the call. Thread-safe.
 */
ST_API st_status st_column_topk(st_context *context, const st_rank_request *request, const st_chunk *chunks, int64_t chunk_count,
                                void *values, int64_t *indices, uint8_t *is_null);

#ifdef __cplusplus
}
#endif

#endif
