/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * chunked_row.h - shows a column with chunks and nulls as one row, a block at a time, so that kernels for contiguous elements can read it.
 *
 * Every null reads as the same filler, such as NaN, so positions are kept. A block without nulls that lies in one chunk is not copied.
 */
#ifndef ST_BUCKETS_CHUNKED_ROW_H
#define ST_BUCKETS_CHUNKED_ROW_H

#include "buckets/bucket_kernels.h"
#include "spiraltorch/keys.h"

typedef struct st_chunked_row {
    const st_chunk *chunks;
    const size_t *starts; /* the first row of each chunk, and then the number of rows */
    size_t chunk_count;
    size_t size;     /* of an element */
    uint64_t filler; /* its bits */
    const st_bucket_kernels *kernels;
    int leaves_nulls; /* st_chunked_read returns whatever their elements hold */
} st_chunked_row;

/* Returns the elements [first, first + count), of which there is at least one: in place, or in `buffer`, which has room for them. */
const char *st_chunked_read(const st_chunked_row *row, size_t first, size_t count, char *buffer);

/* Copies the elements at ascending positions, and returns how many of them are null. */
size_t st_chunked_gather(const st_chunked_row *row, const size_t *positions, size_t count, char *to);

int st_chunked_is_null(const st_chunked_row *row, size_t position);

/* Removes the nulls from a list of elements and their ascending positions. Returns how many remain. */
size_t st_chunked_drop_nulls(const st_chunked_row *row, char *elements, int64_t *positions, size_t count);

/* Writes the positions of the first `count` nulls. Returns how many there were. */
size_t st_chunked_find_nulls(const st_chunked_row *row, size_t count, int64_t *positions);

#endif
