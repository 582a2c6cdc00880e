/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* lanes_simd128.h - what classes.inc takes from the 128-bit kernels, and the functions that convert elements to entries. */
#ifndef ST_CPU_LANES_SIMD128_H
#define ST_CPU_LANES_SIMD128_H

#include "cpu/vector/vector_simd128.h"

#include "cpu/kernels.h"
#include "cpu/kernels/hits_simd128.h"
#include "cpu/kernels/minima.h"
#include "cpu/kernels/sort_simd128.h"

#define LANES_HITS 1
#define LANES_APPEND 1
#define LANES_SELECT st_simd128_select
#define LANES_SORT st_simd128_sort
#define LANES_SORT_FIRST st_simd128_sort_first
#define LANES_SORT_FIRST_APART st_simd128_sort_first_apart
#define LANES_MINIMA(bits) ((bits) >= 32)
#define LANES_LIST_HITS st_list_hits

#define ROWS_IN_LANES "cpu/kernels/rows_simd128.h"
#define WIDE_ROWS_IN_LANES "cpu/kernels/wide_rows_simd128.h"
#define FEW_ROWS "cpu/kernels/few_simd128.h"

/* An order's constants for four 32-bit elements. */
typedef struct key_map {
    vec negative_fill, flip, nan_key;
} key_map;

INLINE key_map key_map_of(const st_order *order) {
    return (key_map){v_splat(4, order->negative_fill), v_splat(4, order->flip), v_splat(4, order->nan_key)};
}

INLINE vec_u32 keys_of_elements(key_map map, int is_float, vec bits) {
    if (!is_float) return (vec_u32)(bits ^ map.flip);
    const vec number = (vec)((vec_f32)bits + 0.0F); /* +0 of both zeros */
    const vec folded = number ^ ((vec)((vec_i32)number >> 31) & map.negative_fill);
    return (vec_u32)v_blend((vec)((vec_f32)bits == (vec_f32)bits), folded ^ map.flip, map.nan_key);
}

INLINE void store_entries(vec keys, vec indices, st_narrow *out) {
    v_store(out, v_zip(4, indices, keys, 0));
    v_store(out + 2, v_zip(4, indices, keys, 1));
}

/* Appends the entries of the lanes in `within`, and returns their end. It always writes four: `out` has space for every key passed. */
INLINE st_narrow *append_within(vec within, vec_u32 keys, vec_u32 indices, st_narrow *out) {
    size_t count;
    const vec order = v_compressor(4, within, &count);
    store_entries(v_permute((vec)keys, order), v_permute((vec)indices, order), out);
    return out + count;
}

/* Appends the entries of those of 128 keys of `size` bytes that are within span. The keys come with `low` subtracted. */
INLINE size_t append_small_keys(size_t size, const void *keys, uint32_t span, uint32_t low, uint64_t first, uint64_t mask, st_narrow *out) {
    vec_u32 columns = (vec_u32)v_lane_numbers(4) + (uint32_t)first;
    st_narrow *end = out;
    for (size_t i = 0; i < 128; i += 4, columns += 4) {
        const vec_u32 four = (vec_u32)v_load_widened(size, (const char *)keys + i * size);
        end = append_within((vec)(four <= span), four + low, columns ^ (uint32_t)mask, end);
    }
    return (size_t)(end - out);
}

static inline size_t append_narrow_8(const uint8_t keys[128], uint8_t span, uint8_t low, uint64_t first, uint64_t mask, st_narrow *out) {
    return append_small_keys(1, keys, span, low, first, mask, out);
}

static inline size_t append_narrow_16(const uint16_t keys[128], uint16_t span, uint16_t low, uint64_t first, uint64_t mask,
                                      st_narrow *out) {
    return append_small_keys(2, keys, span, low, first, mask, out);
}

/* The same for wide entries. Each fills a vector, so there is nothing to permute. */
static inline size_t append_wide_64(const uint64_t keys[128], uint64_t span, uint64_t low, uint64_t first, uint64_t mask, st_wide *out) {
    size_t taken = 0;
#pragma GCC unroll 4
    for (size_t i = 0; i < 128; i++) {
        const uint64_t offset = keys[i];
        out[taken] = (st_wide){offset + low, (first + i) ^ mask};
        taken += offset <= span;
    }
    return taken;
}

INLINE size_t append_elements_as(int is_float, const st_order *order, const uint32_t *elements, size_t count, uint32_t low, uint32_t span,
                                 uint32_t first, uint32_t mask, st_narrow *out) {
    const key_map map = key_map_of(order);
    const uint32_t step = mask == 0 ? 4 : -4U; /* the mask is all ones or zero */
    vec_u32 indices = ((vec_u32)v_lane_numbers(4) + first) ^ mask;
    const uint32_t *const stop = elements + count;
    st_narrow *end = out;
    if (span == UINT32_MAX) { /* as in a sort */
        for (; elements < stop; elements += 4, indices += step, end += 4) {
            store_entries((vec)keys_of_elements(map, is_float, v_load(elements)), (vec)indices, end);
        }
    }
    for (; elements < stop; elements += 8, indices += 2 * step) {
        const vec_u32 front = keys_of_elements(map, is_float, v_load(elements));
        const vec_u32 back = keys_of_elements(map, is_float, v_load(elements + 4));
        end = append_within((vec)(front - low <= span), front, indices, end);
        end = append_within((vec)(back - low <= span), back, indices + step, end);
    }
    return (size_t)(end - out);
}

/* Appends the entries of those of `count` elements, a multiple of 8, whose keys are within span. */
static inline size_t append_elements_32(const st_order *order, const st_hit_test *test, const uint32_t *elements, size_t count,
                                        uint32_t low, uint32_t span, uint32_t first, uint64_t mask, st_narrow *out) {
    (void)test;
    if (order->negative_zero != 0) return append_elements_as(1, order, elements, count, low, span, first, (uint32_t)mask, out);
    return append_elements_as(0, order, elements, count, low, span, first, (uint32_t)mask, out);
}

/* Builds entries for those of the `found` positions whose keys are still within span. */
static inline size_t enter_narrow_32(const st_order *order, const uint32_t *elements, const uint32_t *positions, size_t found, uint32_t low,
                                     uint32_t span, uint32_t first, uint64_t mask, st_narrow *out) {
    const key_map map = key_map_of(order);
    const int is_float = order->negative_zero != 0;
    size_t i = 0;
    for (; i + 4 <= found; i += 4) {
        const uint32_t *at = positions + i;
        const vec_u32 keys =
            keys_of_elements(map, is_float, (vec)(vec_u32){elements[at[0]], elements[at[1]], elements[at[2]], elements[at[3]]});
        if (v_any((vec)(keys - low > span))) break; /* another thread has changed the row */
        store_entries((vec)keys, (vec)(((vec_u32)v_load(at) + first) ^ (uint32_t)mask), out + i);
    }
    size_t taken = i;
    for (; i < found; i++) {
        const uint32_t key = (uint32_t)st_key_of(order, elements[positions[i]]);
        out[taken] = (uint64_t)key << 32 | ((first + positions[i]) ^ (uint32_t)mask);
        taken += key - low <= span;
    }
    return taken;
}

#endif
