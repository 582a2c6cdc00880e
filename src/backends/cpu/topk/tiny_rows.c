/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tiny_rows.c - branchless counting (enumeration) sort: an element's rank is the number of elements that precede it. */
#include "cpu/topk/tiny_rows.h"

#include <string.h>

#include "base/inline.h"

/* Fills places with the column at each rank. Returns how many are NaN. */
static __attribute__((noinline)) size_t rank(const st_order *order, const uint64_t *keys, size_t count, uint32_t *places) {
    size_t nans = 0;
    for (size_t i = 0; i < count; i++) {
        size_t before = 0;
        for (size_t j = 0; j < i; j++) before += keys[j] <= keys[i];
        for (size_t j = i + 1; j < count; j++) before += keys[j] < keys[i];
        places[before] = (uint32_t)i;
        nans += keys[i] == order->nan_key;
    }
    return nans;
}

/* Sorts the places of a window by themselves. */
static __attribute__((noinline)) void put_in_order(uint32_t *places, size_t count) {
    uint32_t columns = 0;
    for (size_t i = 0; i < count; i++) columns |= 1u << places[i];
    for (size_t i = 0; i < count; i++, columns &= columns - 1) places[i] = (uint32_t)__builtin_ctz(columns);
}

static __attribute__((noinline)) void write_indices(const uint32_t *places, size_t count, const st_handful_window *window) {
    if (window->indices == NULL) return;
    if (window->index_size == sizeof(int64_t))
        for (size_t i = 0; i < count; i++) ((int64_t *)window->indices)[i] = places[i];
    else
        for (size_t i = 0; i < count; i++) ((int32_t *)window->indices)[i] = (int32_t)places[i];
}

/* NOLINTBEGIN(bugprone-macro-parentheses): a type cannot stand in parentheses. */
#define RANK(BITS)                                                                                                                         \
    static size_t rank_##BITS(const st_order *order, const void *elements, ptrdiff_t stride, size_t count,                                 \
                              const st_handful_window *window) {                                                                           \
        const uint##BITS##_t *element = elements;                                                                                          \
        uint64_t keys[ST_HANDFUL];                                                                                                         \
        uint32_t places[ST_HANDFUL];                                                                                                       \
        const size_t width = window->hi - window->lo;                                                                                      \
        for (size_t i = 0; i < count; i++) keys[i] = st_key_of(order, element[(ptrdiff_t)i * stride]);                                     \
        const size_t nans = rank(order, keys, count, places);                                                                              \
        if (window->unsorted) put_in_order(places + window->lo, width);                                                                    \
        for (size_t i = 0; i < width && window->values != NULL; i++)                                                                       \
            ((uint##BITS##_t *)window->values)[i] = element[(ptrdiff_t)places[window->lo + i] * stride];                                   \
        write_indices(places + window->lo, width, window);                                                                                 \
        return nans;                                                                                                                       \
    }
/* NOLINTEND(bugprone-macro-parentheses) */
RANK(8)
RANK(16)
RANK(32)
RANK(64)
#undef RANK

size_t st_rank_handful(const st_order *order, const void *elements, ptrdiff_t stride, size_t count, const st_handful_window *window) {
    switch (order->bits) {
        case 8: return rank_8(order, elements, stride, count, window);
        case 16: return rank_16(order, elements, stride, count, window);
        case 32: return rank_32(order, elements, stride, count, window);
        default: return rank_64(order, elements, stride, count, window);
    }
}

/* ---- many rows of one length, which is a constant so that all loops over columns are unrolled --------------------------------- */

INLINE uint64_t element_at(size_t size, const char *row, size_t column) {
    typedef uint16_t __attribute__((may_alias)) half;
    typedef uint32_t __attribute__((may_alias)) word;
    typedef uint64_t __attribute__((may_alias)) quad;
    const void *at = row + column * size;
    return size == 1 ? *(const uint8_t *)at : size == 2 ? *(const half *)at : size == 4 ? *(const word *)at : *(const quad *)at;
}

/* st_key_of for a constant size, and without a branch on the sign. */
INLINE uint64_t key_of(size_t size, const st_order *order, uint64_t bits) {
    const uint64_t top = (uint64_t)1 << (8 * size - 1);
    if (size == 1) return bits ^ order->flip;
    const uint64_t plain = bits == order->negative_zero ? 0 : bits, negative = -(plain >> (8 * size - 1));
    return (bits & (top - 1)) > order->infinity ? order->nan_key : plain ^ (negative & order->negative_fill) ^ order->flip;
}

/* Returns the columns of the row's window, 4 bits each. */
INLINE uint32_t rank_tiny_row(size_t size, size_t columns, const st_order *order, const st_batch *job, const char *row) {
    uint64_t keys[ST_TINY_COLUMNS];
    uint32_t ranks[ST_TINY_COLUMNS] = {0}, sorted = 0;
#pragma GCC unroll 8
    for (size_t i = 0; i < columns; i++) keys[i] = key_of(size, order, element_at(size, row, i));
#pragma GCC unroll 8
    for (size_t i = 1; i < columns; i++)
#pragma GCC unroll 8
        for (size_t j = 0; j < i; j++) {
            const uint32_t overtakes = keys[i] < keys[j];
            ranks[j] += overtakes;
            ranks[i] += 1 - overtakes;
        }
    if (job->unsorted) {
#pragma GCC unroll 8
        for (uint32_t i = (uint32_t)columns; i-- > 0;) {
            const uint32_t is_inside = ranks[i] - job->lo < job->hi - job->lo;
            sorted = sorted << 4 * is_inside | i * is_inside;
        }
        return sorted;
    }
#pragma GCC unroll 8
    for (uint32_t i = 1; i < columns; i++) sorted |= i << 4 * ranks[i];
    return sorted >> 4 * job->lo;
}

INLINE void rank_tiny_rows(size_t size, size_t columns, const st_batch *given) {
    const st_batch job = *given; /* copies, which the outputs cannot alias */
    const st_order order = *job.order;
    const ptrdiff_t width = (ptrdiff_t)(job.hi - job.lo), bytes = (ptrdiff_t)size;
    for (ptrdiff_t r = 0; r < (ptrdiff_t)job.rows; r++) {
        const char *row = (const char *)job.elements + r * job.row_stride * bytes;
        uint32_t sorted = rank_tiny_row(size, columns, &order, &job, row);
#pragma GCC unroll 8
        for (ptrdiff_t j = 0; j < (ptrdiff_t)columns; j++, sorted >>= 4) {
            if (j == width) break;
            const uint32_t column = sorted & 15;
            if (job.to.values != NULL) memcpy((char *)job.to.values + (r * job.values_stride + j) * bytes, row + column * size, size);
            if (job.to.indices == NULL) continue;
            if (job.to.index_size == sizeof(int64_t))
                ((int64_t *)job.to.indices)[r * job.indices_stride + j] = column;
            else
                ((int32_t *)job.to.indices)[r * job.indices_stride + j] = (int32_t)column;
        }
    }
}

INLINE void rank_tiny_rows_of_size(size_t size, const st_batch *job) {
    switch (job->columns) {
        case 2: rank_tiny_rows(size, 2, job); break;
        case 3: rank_tiny_rows(size, 3, job); break;
        case 4: rank_tiny_rows(size, 4, job); break;
        default: rank_tiny_rows(size, ST_TINY_COLUMNS, job);
    }
}

uint64_t st_rank_tiny_rows(const st_batch *job) {
    switch (job->order->bits) {
        case 8: rank_tiny_rows_of_size(1, job); break;
        case 16: rank_tiny_rows_of_size(2, job); break;
        case 32: rank_tiny_rows_of_size(4, job); break;
        default: rank_tiny_rows_of_size(8, job);
    }
    return 0;
}
