/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rows_simd128.h - WebAssembly SIMD primitives for rows_in_lanes.inc, which ranks four short rows at once. */
#ifndef ST_CPU_ROWS_SIMD128_H
#define ST_CPU_ROWS_SIMD128_H

#include <string.h>
#include <wasm_simd128.h>

#include "base/inline.h"
#include "cpu/kernels.h"

#define VECTOR v128_t
#define LANES 4
#define STORE_COLUMNS(to, v) wasm_v128_store(to, v)
#define SET1(x) wasm_i32x4_splat((int32_t)(x))
#define LAST SET1(UINT32_MAX)
#define LEAST wasm_u32x4_min
#define OTHER(a, b, least) wasm_u32x4_max(a, b)
#define AND wasm_v128_and
#define EQUAL_LANES(a, b) wasm_i32x4_bitmask(wasm_i32x4_eq(a, b))
#define TRANSPOSE transpose_4
#define LANED(function) function##_of_32

/* Constants for converting elements to proxies (a truncated key packed with its column). */
struct proxies {
    v128_t negative_fill, high, flip, nan_key; /* flip and nan_key without the bits of the column, as `high` masks */
    int is_float;
    uint32_t base; /* if left > 0, an integer is first replaced by (integer - base) << left */
    int left;
};

static inline struct proxies proxies_of(const st_order *order, uint32_t high) {
    return (struct proxies){SET1(order->negative_fill),
                            SET1(high),
                            SET1((uint32_t)order->flip & high),
                            SET1((uint32_t)order->nan_key & high),
                            order->negative_zero != 0,
                            0,
                            0};
}

/* Four column indices starting at `column`, and a mask of the lanes past the end of the row. */
INLINE v128_t columns_at(size_t column) { return wasm_i32x4_add(SET1(column), wasm_i32x4_const(0, 1, 2, 3)); }
INLINE v128_t beyond(size_t count) { return wasm_i32x4_gt(wasm_i32x4_const(0, 1, 2, 3), SET1(count < 4 ? (int32_t)count - 1 : 3)); }

/* Converts four elements to proxies, starting at `column`. Lanes past the end of the row are all ones. */
INLINE v128_t proxies_at(const struct proxies *proxies, const key32 *from, size_t column, size_t count) {
    uint32_t some[4] = {0};
    if (count < 4) memcpy(some, (const void *)from, count * sizeof *from);
    v128_t bits = wasm_v128_load(count < 4 ? (const void *)some : (const void *)from), nan = SET1(0);
    if (proxies->is_float) { /* adding zero makes +0 of both zeros, and leaves every other number as it is */
        bits = wasm_f32x4_add(bits, SET1(0));
        nan = wasm_f32x4_ne(bits, bits);
    } else if (proxies->left > 0) {
        bits = wasm_i32x4_shl(wasm_i32x4_sub(bits, SET1(proxies->base)), (uint32_t)proxies->left);
    }
    const v128_t columns = columns_at(column);
    const v128_t folded = wasm_v128_xor(bits, wasm_v128_and(wasm_i32x4_shr(bits, 31), proxies->negative_fill));
    v128_t proxy = wasm_v128_xor(wasm_v128_and(folded, proxies->high), wasm_v128_xor(proxies->flip, columns));
    if (proxies->is_float) proxy = wasm_v128_bitselect(wasm_v128_xor(proxies->nan_key, columns), proxy, nan);
    return count < 4 ? wasm_v128_or(proxy, beyond(count)) : proxy;
}

/* Loads four narrow keys and converts them to proxies in the same way. */
INLINE v128_t keys_of_8(const uint8_t *keys) { return wasm_i32x4_make(keys[0], keys[1], keys[2], keys[3]); }
INLINE v128_t keys_of_16(const uint16_t *keys) { return wasm_u32x4_load16x4(keys); }
INLINE v128_t proxies_of_keys(v128_t keys, size_t column, size_t count) {
    return wasm_v128_or(wasm_v128_or(wasm_i32x4_shl(keys, ST_LANE_COLUMN_BITS), columns_at(column)), beyond(count));
}

INLINE void transpose_4(v128_t *v) {
    const v128_t a = wasm_i32x4_shuffle(v[0], v[1], 0, 4, 1, 5), b = wasm_i32x4_shuffle(v[0], v[1], 2, 6, 3, 7);
    const v128_t c = wasm_i32x4_shuffle(v[2], v[3], 0, 4, 1, 5), d = wasm_i32x4_shuffle(v[2], v[3], 2, 6, 3, 7);
    v[0] = wasm_i64x2_shuffle(a, c, 0, 2);
    v[1] = wasm_i64x2_shuffle(a, c, 1, 3);
    v[2] = wasm_i64x2_shuffle(b, d, 0, 2);
    v[3] = wasm_i64x2_shuffle(b, d, 1, 3);
}

INLINE void pick_lanes(const key32 *row, size_t columns, const uint32_t *found, size_t count, key32 *to) {
    (void)columns;
    for (size_t i = 0; i < count; i++) to[i] = row[found[i]];
}

/* Widens column indices to 64 bits, stored as pairs of words. */
static inline void widen_lanes(const uint32_t *columns, size_t count, key32 *to) {
    for (size_t i = 0; i < count; i++) {
        to[2 * i] = columns[i];
        to[2 * i + 1] = 0;
    }
}

#include "cpu/kernels/lane_networks.inc"
#include "cpu/kernels/least_lanes.inc"
#endif
