/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* count.h - the kernels that read a row without collecting from it: its keys, how many lie in a range, and the first NaN. */
#ifndef ST_CPU_TOPK_COUNT_H
#define ST_CPU_TOPK_COUNT_H

#include "cpu/topk/collect.h"

INLINE const char *element_at(size_t size, const void *elements, ptrdiff_t stride, size_t column) {
    return (const char *)elements + (ptrdiff_t)column * stride * (ptrdiff_t)size;
}

static void load_keys(const st_order *order, const void *elements, ptrdiff_t stride, size_t count, uint64_t *keys) {
    const size_t size = element_size(order);
    _Alignas(VECTOR_BYTES) char gathered[PIECE * 8 + VECTOR_BYTES], found[PIECE * 8];
    for (size_t at = 0; at < count; at += PIECE) {
        const size_t some = st_min(PIECE, count - at);
        const char *from = element_at(size, elements, stride, at);
        const int is_whole = some % LANES == 0; /* store_keys reads and writes whole vectors */
        if (stride != 1 || !is_whole) gather_elements(size, from, stride, NULL, some, gathered);
        store_keys(order, stride == 1 && is_whole ? from : gathered, some, size == 8 && is_whole ? (char *)(keys + at) : found);
        if (size == 8 && !is_whole) memcpy(keys + at, found, some * 8);
        for (size_t i = 0; size < 8 && i < some; i++) keys[at + i] = load_lane(4, found + 4 * i);
    }
}

static size_t count_keys(const st_order *order, const void *elements, ptrdiff_t stride, size_t count, uint64_t low, uint64_t high) {
    const size_t size = element_size(order);
    const int is_direct = stride == 1 && count >= MASK_BITS;
    uint64_t masks[SPAN_MASKS], gathered[MASK_BITS + PIECE + VECTOR_BYTES / 8];
    st_hit_test test;
    size_t within = 0;
    if (!st_hit_test_of(order, low, high, &test)) return 0;
    if (!is_direct) memset(gathered, 0, MASK_BITS * sizeof *gathered); /* the scan of a last mask starts early */
    for (size_t at = 0, some; at < count; at += some) {
        const char *from = element_at(size, elements, stride, at);
        some = st_min(is_direct ? SPAN : PIECE, count - at);
        if (!is_direct) gather_elements(size, from, stride, NULL, some, gathered + MASK_BITS);
        if (!scan(size, &test, is_direct ? from : (const char *)(gathered + MASK_BITS), some, masks)) continue;
        _Pragma("GCC unroll 4") for (size_t i = 0; i < masks_for(some); i++) within += (size_t)__builtin_popcountll(masks[i]);
    }
    return within;
}

INLINE size_t find_nan_of_size(size_t size, const st_order *order, const char *elements, ptrdiff_t stride, size_t count) {
    enum { VECTORS = 8 };
    const uint64_t magnitude = sign_bit(size) - 1;
    const size_t step = VECTORS * VECTOR_BYTES / size;
    size_t at = 0;
    for (; stride == 1 && at + step <= count; at += step) {
        vec nans = v_zero();
        UNROLL for (size_t i = 0; i < VECTORS; i++) nans |=
            v_sub(size, v_splat(size, order->infinity), v_load(elements + at * size + i * VECTOR_BYTES) & v_splat(size, magnitude));
        if (v_any(nans & v_splat(size, sign_bit(size)))) break;
    }
    while (at < count && (load_lane(size, element_at(size, elements, stride, at)) & magnitude) <= order->infinity) at++;
    return at;
}

static size_t find_nan(const st_order *order, const void *elements, ptrdiff_t stride, size_t count) {
    if (!has_floats(order)) return count;
    if (order->bits == 16) return find_nan_of_size(2, order, elements, stride, count);
    return WITH_WIDE_SIZE(element_size(order), find_nan_of_size, order, elements, stride, count);
}

static void histogram(const st_order *order, const void *elements, ptrdiff_t stride, size_t count, uint32_t shift,
                      uint64_t counts[ST_DIGITS]) {
    uint64_t keys[PIECE];
    for (size_t at = 0; at < count; at += PIECE) {
        const size_t some = st_min(PIECE, count - at);
        load_keys(order, element_at(element_size(order), elements, stride, at), stride, some, keys);
        _Pragma("GCC unroll 4") for (size_t i = 0; i < some; i++) counts[keys[i] >> shift]++;
    }
}

typedef struct rank_pair {
    uint64_t low, high;
} rank_pair;

/*
 * The signed integers of two ranks, among so few that each is compared with all. The one of rank r is the greatest that has at most r below
 * it. The greatest integer pads them to whole cache lines.
 */
INLINE rank_pair pick_ranks(size_t size, const char *numbers, size_t count, size_t low_rank, size_t high_rank) {
    enum { VECTORS = 64 / VECTOR_BYTES, UNROLLED = 4 };
    const st_dtype type = signed_lane(size);
    const vec least = v_splat(size, sign_bit(size));
    vec low = least, high = least;
    for (const char *line = numbers; line < numbers + count * size; line += 64) {
        vec below[VECTORS] = {0};
        for (const char *others = numbers; others < numbers + count * size; others += UNROLLED * size) {
            UNROLL for (size_t i = 0; i < UNROLLED * VECTORS; i++) {
                const vec other = v_splat(size, load_lane(size, others + i / VECTORS * size));
                below[i % VECTORS] = m_count(size, below[i % VECTORS], m_less(type, other, v_load(line + i % VECTORS * VECTOR_BYTES)));
            }
        }
        UNROLL for (size_t i = 0; i < VECTORS; i++) {
            const vec own = v_load(line + i * VECTOR_BYTES);
            low = v_max(type, low, v_select(v_less(type, v_splat(size, low_rank), below[i]), least, own));
            high = v_max(type, high, v_select(v_less(type, v_splat(size, high_rank), below[i]), least, own));
        }
    }
    const uint64_t all = UINT64_MAX >> (64 - 8 * size);
    return (rank_pair){v_least(type, ~low) ^ all, v_least(type, ~high) ^ all};
}

INLINE void gather_scattered(size_t size, const char *elements, ptrdiff_t stride, size_t step, size_t first, size_t count, char *to) {
    for (size_t i = 0; i < count; i++)
        memcpy(to + i * size, element_at(size, elements, stride, st_cpu_sampled((first + i) * step, step)), size);
}

static void scattered_keys(const st_order *order, const void *elements, ptrdiff_t stride, size_t step, size_t count, uint64_t *keys) {
    uint64_t gathered[PIECE];
    for (size_t at = 0; at < count; at += PIECE) {
        const size_t some = st_min(PIECE, count - at);
        WITH_SIZE(element_size(order), gather_scattered, elements, stride, step, at, some, (char *)gathered);
        load_keys(order, gathered, 1, some, keys + at);
    }
}

#endif
