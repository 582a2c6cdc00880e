/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* chunked_row.c - see chunked_row.h. */
#include "buckets/chunked_row.h"

#include "base/min_max.h"
#include "cpu/strided_copy.h"
#include "rank/element_bits.h"
#include "rank/validity.h"

/* Returns the last chunk that starts at or before a position, so it is not empty. */
static size_t chunk_of(const st_chunked_row *row, size_t position) {
    size_t low = 0;
    for (size_t count = row->chunk_count; count > 1; count -= count / 2)
        if (row->starts[low + count / 2] <= position) low += count / 2;
    return low;
}

static const char *element_at(const st_chunk *chunk, size_t size, size_t offset) {
    return (const char *)chunk->data + (ptrdiff_t)(offset * size) * (ptrdiff_t)chunk->stride;
}

static int is_null_at(const st_chunk *chunk, size_t offset) {
    return chunk->validity != NULL && st_is_null(chunk->validity, chunk->validity_offset + (int64_t)offset);
}

static int has_nulls(const st_chunked_row *row, const st_chunk *chunk, size_t offset, size_t count) {
    return chunk->validity != NULL && row->kernels->count_nulls(chunk->validity, chunk->validity_offset + (int64_t)offset, count) != 0;
}

const char *st_chunked_read(const st_chunked_row *row, size_t first, size_t count, char *buffer) {
    for (size_t number = chunk_of(row, first), done = 0; done < count; number++) {
        const st_chunk *chunk = &row->chunks[number];
        const size_t offset = first + done - row->starts[number], length = st_min(count - done, row->starts[number + 1] - first - done);
        if (length == 0) continue;
        const char *from = element_at(chunk, row->size, offset);
        char *to = buffer + done * row->size;
        if (chunk->stride != 1) {
            st_copy_strided(row->size, from, (ptrdiff_t)chunk->stride, length, to, 1);
            from = to;
        }
        if (!row->leaves_nulls && has_nulls(row, chunk, offset, length))
            row->kernels->fill_nulls(row->size, from, length, chunk->validity, chunk->validity_offset + (int64_t)offset, row->filler, to);
        else if (length == count)
            return from;
        else if (from != to)
            memcpy(to, from, length * row->size);
        done += length;
    }
    return buffer;
}

INLINE size_t gather(size_t size, const st_chunked_row *row, const size_t *positions, size_t count, char *to) {
    size_t nulls = 0;
    for (size_t i = 0, number = chunk_of(row, positions[0]); i < count; i++) {
        while (positions[i] >= row->starts[number + 1]) number++;
        const size_t offset = positions[i] - row->starts[number];
        const uint64_t bits = st_load_bits(size, element_at(&row->chunks[number], size, offset));
        const uint64_t is_null = (uint64_t)is_null_at(&row->chunks[number], offset);
        st_store_bits(size, bits ^ (-is_null & (bits ^ row->filler)), to + i * size); /* without a branch, so that cache misses overlap */
        nulls += (size_t)is_null;
    }
    return nulls;
}

size_t st_chunked_gather(const st_chunked_row *row, const size_t *positions, size_t count, char *to) {
    if (row->size == 8) return gather(8, row, positions, count, to);
    if (row->size == 4) return gather(4, row, positions, count, to);
    return row->size == 2 ? gather(2, row, positions, count, to) : gather(1, row, positions, count, to);
}

int st_chunked_is_null(const st_chunked_row *row, size_t position) {
    const size_t number = chunk_of(row, position);
    return is_null_at(&row->chunks[number], position - row->starts[number]);
}

INLINE size_t drop_nulls(size_t size, const st_chunked_row *row, char *elements, int64_t *positions, size_t count) {
    size_t kept = 0;
    for (size_t i = 0; i < count;) {
        const size_t number = chunk_of(row, (size_t)positions[i]), start = row->starts[number], end = row->starts[number + 1];
        const st_chunk chunk = row->chunks[number]; /* a copy, which the stores cannot alias */
        for (; i < count && (size_t)positions[i] < end; i++) {
            const int64_t position = positions[kept] = positions[i];
            st_store_bits(size, st_load_bits(size, elements + i * size), elements + kept * size);
            kept += !is_null_at(&chunk, (size_t)position - start);
        }
    }
    return kept;
}

size_t st_chunked_drop_nulls(const st_chunked_row *row, char *elements, int64_t *positions, size_t count) {
    if (row->size == 8) return drop_nulls(8, row, elements, positions, count);
    if (row->size == 4) return drop_nulls(4, row, elements, positions, count);
    return row->size == 2 ? drop_nulls(2, row, elements, positions, count) : drop_nulls(1, row, elements, positions, count);
}

size_t st_chunked_find_nulls(const st_chunked_row *row, size_t count, int64_t *positions) {
    size_t found = 0;
    for (size_t number = 0; number < row->chunk_count; number++) {
        const st_chunk *chunk = &row->chunks[number];
        const size_t start = row->starts[number], length = chunk->validity == NULL ? 0 : row->starts[number + 1] - start;
        for (size_t offset = 0; offset < length && found < count; offset += 64) {
            uint64_t nulls = st_null_bits(chunk->validity, chunk->validity_offset + (int64_t)offset, st_min(64, length - offset));
            for (; nulls != 0 && found < count; nulls &= nulls - 1) positions[found++] = (int64_t)(start + offset) + __builtin_ctzll(nulls);
        }
    }
    return found;
}
