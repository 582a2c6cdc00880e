/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rows_simd128.h - 128-bit primitives for rows_in_lanes.inc, which ranks four short rows at once. */
#ifndef ST_CPU_ROWS_SIMD128_H
#define ST_CPU_ROWS_SIMD128_H

#include "cpu/kernels.h"
#include "cpu/vector/vector_simd128.h"

#define VECTOR vec
#define LANES 4
#define STORE_COLUMNS(to, v) v_store(to, v)
#define SET1(x) v_splat(4, x)
#define LAST SET1(UINT32_MAX)
#define LEAST(a, b) v_min(ST_U32, a, b)
#define OTHER(a, b, least) v_max(ST_U32, a, b)
#define AND(a, b) ((a) & (b))
#define EQUAL_LANES(a, b) v_lane_bits(4, v_same_bits(4, a, b))
#define TRANSPOSE v_transpose
#define LANED(function) function##_of_32

/* Constants for converting elements to proxies (a truncated key packed with its column). */
struct proxies {
    vec negative_fill, high, flip, nan_key; /* flip and nan_key without the bits of the column, as `high` masks */
    int is_float;
    uint32_t base; /* if left > 0, an integer is first replaced by (integer - base) << left */
    int left;
};

static inline struct proxies proxies_of(const st_order *order, uint32_t high) {
    return (struct proxies){.negative_fill = SET1(order->negative_fill),
                            .high = SET1(high),
                            .flip = SET1(order->flip & high),
                            .nan_key = SET1(order->nan_key & high),
                            .is_float = order->negative_zero != 0};
}

/* Four column indices starting at `column`, and a mask of the lanes past the end of the row. */
INLINE vec columns_at(size_t column) { return (vec)((vec_u32)v_lane_numbers(4) + (uint32_t)column); }
INLINE vec beyond(size_t count) { return (vec)((vec_i32)v_lane_numbers(4) >= (count < 4 ? (int32_t)count : 4)); }

/* Loads 1 to 3 elements. The other lanes repeat some of them. */
INLINE vec load_fewer(const key32 *from, size_t count) { return (vec)(vec_u32){from[0], from[count / 2], from[count - 1], from[0]}; }

/* Converts four elements to proxies, starting at `column`. Lanes past the end of the row are all ones. */
INLINE vec proxies_at(const struct proxies *proxies, const key32 *from, size_t column, size_t count) {
    const vec bits = count < 4 ? load_fewer(from, count) : v_load(from);
    const vec columns = columns_at(column);
    vec proxy;
    if (proxies->is_float) {
        const vec_f32 number = (vec_f32)bits + 0.0F; /* +0 of both zeros */
        const vec folded = (vec)number ^ ((vec)((vec_i32)number >> 31) & proxies->negative_fill);
        proxy = v_blend((vec)(number == number), (folded & proxies->high) ^ proxies->flip, proxies->nan_key) | columns;
    } else {
        proxy = ((vec)(((vec_u32)bits - proxies->base) << proxies->left) & proxies->high) ^ proxies->flip ^ columns;
    }
    return count < 4 ? proxy | beyond(count) : proxy;
}

/* Loads four narrow keys and converts them to proxies in the same way. */
INLINE vec keys_of_8(const uint8_t *keys) { return v_load_widened(1, keys); }
INLINE vec keys_of_16(const uint16_t *keys) { return v_load_widened(2, keys); }
INLINE vec proxies_of_keys(vec keys, size_t column, size_t count) {
    return (vec)((vec_u32)keys << ST_LANE_COLUMN_BITS) | columns_at(column) | beyond(count);
}

INLINE void pick_lanes(const key32 *row, size_t columns, const uint32_t *found, size_t count, key32 *to) {
    (void)columns;
    for (size_t i = 0; i < count; i++) to[i] = row[found[i]];
}

/* Widens column indices to 64 bits, stored as pairs of words. */
static inline void widen_lanes(const uint32_t *columns, size_t count, key32 *to) {
    size_t i = 0;
    for (; i + 4 <= count; i += 4) store_entries(v_zero(), v_load(columns + i), (st_narrow *)(void *)(to + 2 * i));
    for (; i < count; i++) {
        to[2 * i] = columns[i];
        to[2 * i + 1] = 0;
    }
}

#include "cpu/kernels/lane_networks.inc"
#include "cpu/kernels/least_lanes.inc"
#endif
