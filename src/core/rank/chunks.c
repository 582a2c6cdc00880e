/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* chunks.c - see chunks.h. */
#include "rank/chunks.h"

#include <stddef.h>

#include "base/fail.h"
#include "rank/request.h"

static st_status check_chunk(const st_chunk *chunk, int64_t number, st_dtype dtype, int64_t earlier_rows) {
    const st_rank_request row = {.dtype = dtype, .rows = 1, .cols = chunk->length, .col_stride = chunk->stride};
    int64_t low, high;
    if (chunk->length < 0 || chunk->length > (INT64_MAX >> 4) - earlier_rows || !st_request_extent(&row, &low, &high))
        return st_fail(ST_E_ARGUMENT, "chunks[%lld] has a negative length, or its length or stride is too large", (long long)number);
    if (chunk->validity_offset < 0 || chunk->validity_offset > INT64_MAX - chunk->length)
        return st_fail(ST_E_ARGUMENT, "chunks[%lld].validity_offset is negative or too large", (long long)number);
    if (chunk->length == 0) return ST_OK;
    if (chunk->data == NULL) return st_fail(ST_E_ARGUMENT, "chunks[%lld].data is NULL", (long long)number);
    return st_input_check(chunk->data, dtype, 1, chunk->length, 0, chunk->stride);
}

st_status st_chunks_check(const st_chunk *chunks, int64_t chunk_count, st_dtype dtype, int64_t *rows) {
    *rows = 0;
    if (chunk_count < 0) return st_fail(ST_E_ARGUMENT, "chunk_count is %lld; it must be at least 0", (long long)chunk_count);
    if (chunk_count > 0 && chunks == NULL) return st_fail(ST_E_ARGUMENT, "chunks is NULL");
    for (int64_t i = 0; i < chunk_count; i++) {
        const st_status status = check_chunk(&chunks[i], i, dtype, *rows);
        if (status != ST_OK) return status;
        *rows += chunks[i].length;
    }
    return ST_OK;
}
