/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* wide_rows_simd128.h - 128-bit primitives for rows_in_lanes.inc on 64-bit elements: two short rows at once. */
#ifndef ST_CPU_WIDE_ROWS_SIMD128_H
#define ST_CPU_WIDE_ROWS_SIMD128_H

#include "cpu/kernels/wide_proxies.h"
#include "cpu/vector/vector_simd128.h"

#undef LANES
#undef STORE_COLUMNS
#undef SET1
#undef LAST
#undef LEAST
#undef OTHER
#undef EQUAL_LANES
#undef TRANSPOSE
#undef LANED
#define LANES 2
#define STORE_COLUMNS(to, v) store_low_words(to, v)
#define SET1(x) v_splat(8, x)
#define LAST SET1(ST_LAST_PROXY)
#define LEAST(a, b) v_min(ST_F64, a, b)
#define OTHER(a, b, least) v_max(ST_F64, a, b)
#define EQUAL_LANES(a, b) v_lane_bits(8, v_same_bits(8, a, b))
#define TRANSPOSE transpose_pair
#define LANED(function) function##_of_64

INLINE void store_low_words(uint32_t *to, vec v) {
    const vec words = v_unzip(v, v, 0);
    memcpy(to, &words, 2 * sizeof *to);
}

INLINE void transpose_pair(vec *v) {
    const vec first = v_zip(8, v[0], v[1], 0);
    v[1] = v_zip(8, v[0], v[1], 1);
    v[0] = first;
}

/* An order's constants, and the bitwise OR of what the elements so far had in the bits of st_wide_proxies.beyond. */
struct wide_proxies {
    vec negative_fill, flip, nan_key, any;
    st_wide_proxies kind;
    int is_float;
};

INLINE struct wide_proxies wide_proxies_of(const st_order *order, st_wide_proxies kind) {
    return (struct wide_proxies){SET1(order->negative_fill), SET1(order->flip), SET1(order->nan_key), v_zero(), kind,
                                 order->negative_zero != 0};
}

/* Converts two elements to proxies, starting at `column`. If count is 1, the second is LAST. */
INLINE vec wide_proxies_at(struct wide_proxies *proxies, const key64 *from, size_t column, size_t count) {
    const st_wide_proxies kind = proxies->kind;
    vec bits = count < 2 ? SET1(from[0]) : v_load(from);
    vec key = bits ^ proxies->flip;
    if (proxies->is_float) {
        const vec_f64 number = (vec_f64)bits + 0.0; /* +0 of both zeros */
        bits = (vec)number;
        key = v_blend((vec)(number == number), bits ^ ((vec)(bits < 0) & proxies->negative_fill) ^ proxies->flip, proxies->nan_key);
    }
    const vec_u64 offset = kind.is_exact ? (vec_u64)key - kind.base : (vec_u64)key >> kind.right;
    proxies->any |= kind.is_exact ? (vec)offset : bits;
    const vec proxy = (vec)((offset << kind.left) + ((vec_u64)v_lane_numbers(8) + (ST_LEAST_PROXY + column)));
    return count < 2 ? v_zip(8, proxy, LAST, 0) : proxy;
}

INLINE uint64_t any_of(const struct wide_proxies *proxies) { return (uint64_t)(proxies->any[0] | proxies->any[1]); }

#include "cpu/kernels/lane_networks.inc"
#include "cpu/kernels/least_lanes.inc"
#endif
