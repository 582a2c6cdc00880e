/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* column_input.h - a checked column, and the steps that its quantiles and its top-k share. */
#ifndef ST_COLUMNS_COLUMN_INPUT_H
#define ST_COLUMNS_COLUMN_INPUT_H

#include "buckets/bucket_select.h"

/*
 * A column with fewer rows is copied to the cache sooner than it is sampled. Blocks of 16 KiB pay more for each call of a kernel, and those
 * of 256 KiB leave the L1 cache. Measured on Zen 3, by bench/order_statistics/columns.py.
 */
enum { ST_MIN_SAMPLED_ROWS = 1 << 15, ST_COLUMN_BLOCK_BYTES = 1 << 15 };

/* It points into itself, so it must not be copied. */
typedef struct st_column {
    st_context *context;
    st_bucket_call call;
    st_chunked_row chunked; /* its filler is NaN for floats. For integers, it is the element with the key that was asked for */
    st_bucket_row row;
    size_t nulls;
} st_column;

/*
 * Checks the arguments, and counts the nulls. A null integer reads as the greatest integer if `fills_greatest`, and else as the least. The
 * dtype and the threads must be valid. Close the column in any case. Errors: ST_E_ARGUMENT, ST_E_MEMORY.
 */
st_status st_column_open(st_context *context, st_dtype dtype, int32_t threads, const st_chunk *chunks, int64_t chunk_count,
                         int fills_greatest, st_column *column);

void st_column_close(st_column *column);

/* NULL on failure, with the message of ST_E_MEMORY. Release it with st_column_release. */
void *st_column_allocate(const st_column *column, size_t count, size_t size);
void st_column_release(const st_column *column, void *memory, size_t count, size_t size);

/* The threads that the column is long enough for. */
size_t st_column_workers(const st_column *column);

/* Writes all elements, with the filler for nulls. Errors: ST_E_STATE. */
st_status st_column_copy(const st_column *column, char *to);

/* Returns ST_E_NAN with the message of st_rank for this row. */
st_status st_column_nan_error(size_t row);

/*
 * Defined in column_filter.c. Places the ranks of `count` ascending quantiles, and writes their elements to values, with either sign for a
 * zero. Null integers must read as the least one. The column has at least ST_MIN_SAMPLED_ROWS rows.
 *
 * Returns ST_E_UNSUPPORTED, without a message, if the quantiles are too many or the sample has misled. Errors: ST_E_MEMORY, ST_E_STATE.
 */
st_status st_column_filter(const st_column *column, const double *q, size_t count, st_wanted_ranks *wanted, char *values);

#endif
