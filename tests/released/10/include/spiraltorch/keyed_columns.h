/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * keyed_columns.h - quantiles by key of many columns on the CPU: those of a data frame, or the slices along an axis of an array.
 *
 * keys.h turns one key column into codes, and st_encode_pairs combines those of several. All columns then share one sort of the codes:
 *
 *     codes     0 1 0 1 0
 *     column a  5 2 9 4 7        medians  a: 7 3
 *     column b  1 8 3 6 2                 b: 2 7
 */
#ifndef SPIRALTORCH_KEYED_COLUMNS_H
#define SPIRALTORCH_KEYED_COLUMNS_H

#include <stdint.h>

#include "context.h"
#include "dtype.h"
#include "export.h"
#include "keys.h"
#include "quantile.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

/*
 * Evenly spaced columns of one dtype, and where their results go. A column of a data frame is a block of width 1. A matrix in C order is
 * one block, whose chunk has the stride of its rows, and whose column_stride is 1.
 */
typedef struct st_column_block {
    uint32_t struct_size; /* sizeof(st_column_block) */
    st_dtype dtype;
    const st_chunk *chunks; /* of the first column. Their validity bitmaps apply to all columns of the block */
    int64_t chunk_count;
    int64_t width;               /* number of columns */
    int64_t column_stride;       /* in elements, from a column to the next, in every chunk; may be negative or 0 */
    void *values;                /* the first column's results, of st_quantile_dtype(dtype, method) */
    int64_t *indices;            /* NULL, or with the layout of values */
    int64_t value_column_stride; /* in elements, from a column's results to those of the next; positive */
} st_column_block;

/*
 * Gives each column the results of st_keyed_quantiles, bit for bit. request->dtype is ignored, and its other fields apply to every column.
 * Quantile i of group g of a block's column c goes to values[c * value_column_stride + g * value_row_stride + i * value_stride]. Blocks may
 * differ in dtype and chunks, but must have one row for each code. Outputs must not overlap each other or the inputs.
 *
 * The columns are read in place. Temporary memory is up to 16 bytes per row and 40 per group. Each thread also needs a few MiB, and if the
 * columns are adjacent in memory, up to 64 bytes per row of the longest group.
 *
 * Errors: ST_E_ARGUMENT (names the block and its field, or the code), ST_E_NAN (with ST_QUANTILE_NAN_REFUSED; names the first such row of
 * the first column that has one), ST_E_MEMORY. Outputs are then unspecified. Thread-safe.
 */
ST_API st_status st_keyed_column_quantiles(st_context *context, const st_quantile_request *request, const st_column_block *blocks,
                                           int64_t block_count, const int32_t *codes, const double *q);

#ifdef __cplusplus
}
#endif

#endif
