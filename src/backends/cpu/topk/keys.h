/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * keys.h - the keys of rank/order.h for a vector of elements, and cheaper ways to compare elements with each other.
 *
 * Kernels take the size of an element, 1, 2, 4 or 8 bytes, as a constant. A vector_*.h must be included first.
 */
#ifndef ST_CPU_TOPK_KEYS_H
#define ST_CPU_TOPK_KEYS_H

#include "base/invariant.h"
#include "base/min_max.h"
#include "cpu/vector/lanes.h"
#include "rank/element_bits.h"

enum { CACHE_LINE = 64 }; /* bytes */

/* Calls an inline function with a constant size as its first argument. */
#define WITH_WIDE_SIZE(size, function, ...) ((size) == 4 ? function(4, __VA_ARGS__) : function(8, __VA_ARGS__))
#define WITH_NARROW_SIZE(size, function, ...) ((size) == 1 ? function(1, __VA_ARGS__) : function(2, __VA_ARGS__))
#define WITH_SIZE(size, function, ...)                                                                                                     \
    ((size) < 4 ? WITH_NARROW_SIZE(size, function, __VA_ARGS__) : WITH_WIDE_SIZE(size, function, __VA_ARGS__))

INLINE size_t element_size(const st_order *order) { return order->bits / 8; }
INLINE int has_floats(const st_order *order) { return order->negative_zero != 0; }
INLINE int is_descending(const st_order *order) { return (int)(order->flip & 1); }
INLINE st_dtype float_lane(size_t size) { return size == 4 ? ST_F32 : ST_F64; }

/* ---- Keys ---- */

/* Keys are computed in lanes of at least 4 bytes. Narrower elements and their keys take the top bits of a lane. */
INLINE size_t key_size(size_t size) { return st_max(size, 4); }
INLINE int spare_bits(size_t size) { return 8 * (int)(key_size(size) - size); }

INLINE vec v_load_elements(size_t size, const void *from) {
    return size >= 4 ? v_load(from) : (vec)((vec_u32)v_load_widened(size, from) << spare_bits(size));
}

typedef struct key_map {
    vec negative_fill, flip, infinity, nan_key;
} key_map;

/* With `is_signed`, the top bit of each key is flipped, for signed comparisons. */
INLINE key_map key_map_of(size_t size, const st_order *order, int is_signed) {
    const size_t lane = key_size(size);
    const uint64_t sign = is_signed ? sign_bit(lane) : 0;
    const int up = spare_bits(size);
    return (key_map){v_splat(lane, order->negative_fill << up), v_splat(lane, order->flip << up ^ sign),
                     v_splat(lane, order->infinity << up), v_splat(lane, order->nan_key << up ^ sign)};
}

INLINE vec v_keys(size_t size, int is_float, const key_map *map, vec bits) {
    if (!is_float) return bits ^ map->flip;
    const size_t lane = key_size(size);
    const vec sign = v_splat(lane, sign_bit(lane));
    vec plain = bits & ~v_same_bits(lane, bits, sign);
    if (size == 4) plain = (vec)((vec_f32)bits + 0.0F); /* makes +0 of -0, too */
    if (size == 8) plain = (vec)((vec_f64)bits + 0.0);
    const vmask is_nan = size < 4 ? m_less(ST_I32, map->infinity, bits & ~sign) : m_unordered(float_lane(size), bits, bits);
    return m_select(lane, is_nan, map->nan_key, plain ^ (v_is_negative(lane, plain) & map->negative_fill) ^ map->flip);
}

INLINE void store_keys_as(size_t size, int is_float, const st_order *order, const char *elements, size_t count, char *keys) {
    const key_map map = key_map_of(size, order, 0);
    _Pragma("GCC unroll 2") for (size_t at = 0; at < count; at += VECTOR_BYTES / key_size(size)) {
        const vec v = v_keys(size, is_float, &map, v_load_elements(size, elements + at * size));
        v_store(keys + at * key_size(size), size < 4 ? (vec)((vec_u32)v >> spare_bits(size)) : v);
    }
}

INLINE void store_keys_of_size(size_t size, const st_order *order, const char *elements, size_t count, char *keys) {
    if (size > 1 && has_floats(order)) {
        store_keys_as(size, 1, order, elements, count, keys);
    } else {
        store_keys_as(size, 0, order, elements, count, keys);
    }
}

/* Writes the keys of contiguous elements as integers of key_size bytes. Both arrays are rounded up to whole vectors of keys. */
NOT_INLINE void store_keys(const st_order *order, const void *elements, size_t count, void *keys) {
    WITH_SIZE(element_size(order), store_keys_of_size, order, elements, count, keys);
}

INLINE void gather_of_size(size_t size, const char *from, ptrdiff_t stride, const uint32_t *positions, size_t count, char *to) {
    v_store(to + count * size, v_zero());
    if (positions != NULL) {
        _Pragma("GCC unroll 4") for (size_t i = 0; i < count; i++) {
            memcpy(to + i * size, from + positions[i] * size, size);
            KEEP_SCALAR;
        }
        return;
    }
    _Pragma("GCC unroll 4") for (size_t i = 0; i < count; i++) {
        memcpy(to + i * size, from + (ptrdiff_t)i * stride * (ptrdiff_t)size, size);
        KEEP_SCALAR;
    }
}

/* Copies the elements at some positions, or without these the first ones, `stride` apart. A vector of zeros follows them. */
NOT_INLINE void gather_elements(size_t size, const void *from, ptrdiff_t stride, const uint32_t *positions, size_t count, void *to) {
    WITH_SIZE(size, gather_of_size, from, stride, positions, count, to);
}

/* ---- Comparing elements ---- */

/*
 * A turned element is a signed integer that ascends with the key. It takes fewer instructions than the key, and can be turned back, but it
 * tells the two zeros apart, and NaNs: turned = (folded - start) ^ flip, with order.h's folded bits.
 */
typedef struct turn {
    uint64_t negative_fill, start, flip;
} turn;

INLINE turn turn_of(const st_order *order) {
    const uint64_t sign = order->mask ^ order->mask >> 1;
    if (!has_floats(order)) return (turn){0, 0, order->flip ^ sign};
    st_fold_range all;
    (void)st_order_range(order, 0, order->mask, &all);
    return (turn){order->negative_fill, all.start, is_descending(order) ? ~sign & order->mask : sign};
}

/* How lanes are compared: as integers, as turned floats, or as floats of which the greatest or the least rank first. */
typedef enum comparison { INTEGERS, TURNED_FLOATS, GREATEST_FLOATS, LEAST_FLOATS } comparison;

INLINE int is_native(comparison how) { return how == GREATEST_FLOATS || how == LEAST_FLOATS; }

/* The fastest way for elements without NaN. */
INLINE comparison comparison_of(const st_order *order) {
    if (!has_floats(order)) return INTEGERS;
    if (order->bits < 32) return TURNED_FLOATS;
    return is_descending(order) ? GREATEST_FLOATS : LEAST_FLOATS;
}

INLINE vec v_folded(size_t size, uint64_t negative_fill, vec bits) {
    return bits ^ (v_is_negative(size, bits) & v_splat(size, negative_fill));
}

/* What v_better takes: turned elements, or floats as they are. */
INLINE vec v_comparable(size_t size, comparison how, const turn *by, vec bits) {
    if (is_native(how)) return bits;
    if (how == TURNED_FLOATS) bits = v_sub(size, v_folded(size, by->negative_fill, bits), v_splat(size, by->start));
    return bits ^ v_splat(size, by->flip);
}

/* Undoes v_comparable. */
INLINE vec v_elements(size_t size, comparison how, const turn *by, vec v) {
    if (is_native(how)) return v;
    v ^= v_splat(size, by->flip);
    return how == INTEGERS ? v : v_folded(size, by->negative_fill, v_sub(size, v, v_splat(size, -by->start)));
}

/* What ranks first in each lane. Floats keep `best` where v is NaN. */
INLINE vec v_better(size_t size, comparison how, vec best, vec v) {
    return is_native(how) ? v_best_float(float_lane(size), how == GREATEST_FLOATS, best, v) : v_min(signed_lane(size), best, v);
}

/* The same in one instruction, if neither is NaN. */
INLINE vec v_better_number(size_t size, comparison how, vec a, vec b) {
    if (!is_native(how)) return v_min(signed_lane(size), a, b);
    return how == GREATEST_FLOATS ? v_max(float_lane(size), a, b) : v_min(float_lane(size), a, b);
}

/* What no element is worse than, for v_better. */
INLINE vec v_worst(size_t size, comparison how, const st_order *order) {
    if (!is_native(how)) return v_splat(size, sign_bit(size) - 1);
    return v_splat(size, how == GREATEST_FLOATS ? order->infinity | sign_bit(size) : order->infinity);
}

#endif
