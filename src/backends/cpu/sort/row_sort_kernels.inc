/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * row_sort_kernels.inc - defines the table ROW_SORT_KERNELS of row_sort_kernels.h. It is compiled with narrow_sorter.inc, so that both
 * share one copy of the sorting networks. A loop's last step overlaps the previous one, and ends with the elements.
 */
#include "cpu/sort/row_sort_kernels.h"
#include "cpu/sort/word_sort.h"
#include "cpu/topk/keys.h"

enum { WIDE_LANES = LANES / 2 };

/* The mask of the elements that rank before the previous one. For floats, it also has those beside a NaN, which saves making keys. */
INLINE vec may_descend(const st_order *order, const key_map *map, const st_bits64 *from) {
    const size_t down = (size_t)is_descending(order);
    if (has_floats(order)) return ~v_at_most(ST_F64, v_load(from - 1 + down), v_load(from - down));
    return v_less(ST_I64, v_load(from) ^ map->flip, v_load(from - 1) ^ map->flip);
}

static size_t find_descent(const st_order *order, const st_bits64 *elements, size_t at, size_t count) {
    ST_INVARIANT(at >= 1);
    const key_map map = key_map_of(8, order, 1);
    for (; at + LANES <= count; at += LANES) {
        if (!v_any(may_descend(order, &map, elements + at) | may_descend(order, &map, elements + at + WIDE_LANES))) continue;
        unsigned descents = 0;
        UNROLL for (size_t i = 0; i < LANES; i += WIDE_LANES) {
            const vec keys = v_keys(8, has_floats(order), &map, v_load(elements + at + i));
            const vec previous = v_keys(8, has_floats(order), &map, v_load(elements + at + i - 1));
            descents |= v_lane_bits(8, v_less(ST_I64, keys, previous)) << i;
        }
        if (descents != 0) return at + (size_t)__builtin_ctz(descents);
    }
    while (at < count && st_key_of(order, elements[at - 1]) <= st_key_of(order, elements[at])) at++;
    return at;
}

static size_t find_tie(const st_order *order, const st_bits64 *elements, size_t at, size_t count) {
    ST_INVARIANT(at >= 1);
    const key_map map = key_map_of(8, order, 1);
    for (; at + WIDE_LANES <= count; at += WIDE_LANES) {
        const vec keys = v_keys(8, has_floats(order), &map, v_load(elements + at));
        const vec previous = v_keys(8, has_floats(order), &map, v_load(elements + at - 1));
        const unsigned ties = v_lane_bits(8, v_same_bits(8, keys, previous));
        if (ties != 0) return at + (size_t)__builtin_ctz(ties);
    }
    while (at < count && st_key_of(order, elements[at - 1]) != st_key_of(order, elements[at])) at++;
    return at;
}

static void copy_elements(const st_bits64 *from, size_t count, st_bits64 *to) {
    size_t at = 0;
    for (; at + WIDE_LANES <= count; at += WIDE_LANES) v_store(to + at, v_load(from + at));
    for (; at < count; at++) to[at] = from[at];
}

/* Subtracting 1 from its bits turns a zero into NaN, and adding 1 does so for infinity. v_best_float skips these. */
INLINE st_sort_bounds bounds_of_floats(const st_order *order, const st_bits64 *elements, size_t count) {
    const vec one = v_splat(8, 1);
    vec low[2] = {v_splat(8, order->infinity), v_splat(8, order->infinity)};
    vec high[2] = {one, one};
    for (size_t next = 0; next < count; next += LANES) {
        UNROLL for (size_t i = 0; i < 2; i++) {
            const vec magnitude = v_load(elements + st_min(next, count - LANES) + i * WIDE_LANES) & v_splat(8, INT64_MAX);
            low[i] = v_best_float(ST_F64, 0, low[i], v_sub(8, magnitude, one));
            high[i] = v_best_float(ST_F64, 1, high[i], v_add(8, magnitude, one));
        }
    }
    return (st_sort_bounds){.least = v_least(ST_I64, v_min(ST_I64, low[0], low[1])) + 1,
                            .greatest = ~v_least(ST_I64, ~v_max(ST_I64, high[0], high[1])) - 1};
}

INLINE st_sort_bounds bounds_of_integers(const st_order *order, const st_bits64 *elements, size_t count) {
    const vec flip = v_splat(8, order->flip ^ sign_bit(8)); /* to signed keys */
    vec low = v_splat(8, INT64_MAX);
    vec high = ~low;
    for (size_t next = 0; next < count; next += LANES) {
        const st_bits64 *const from = elements + st_min(next, count - LANES);
        const vec front = v_load(from) ^ flip;
        const vec back = v_load(from + WIDE_LANES) ^ flip;
        const vec lesser = v_min(ST_I64, front, back);
        low = v_min(ST_I64, low, lesser);
        high = v_max(ST_I64, high, front ^ back ^ lesser);
    }
    return (st_sort_bounds){.least = v_least(ST_I64, low) ^ sign_bit(8), .greatest = ~v_least(ST_I64, ~high) ^ sign_bit(8)};
}

static st_sort_bounds find_bounds(const st_order *order, const st_bits64 *elements, size_t count) {
    ST_INVARIANT(count >= LANES);
    return has_floats(order) ? bounds_of_floats(order, elements, count) : bounds_of_integers(order, elements, count);
}

/* A coarse key is the high half of (x - start) << shift, where x is an integer's key or a float's magnitude, clamped to [start, end]. */
typedef struct coarse_scale {
    vec start, end;
    key_map map;
    int shift, is_float, has_outliers;
} coarse_scale;

INLINE coarse_scale coarse_scale_of(const st_order *order, st_sort_bounds bounds) {
    coarse_scale scale = {.map = key_map_of(8, order, 1), .is_float = has_floats(order)};
    if (!scale.is_float) {
        scale.start = v_splat(8, bounds.least ^ sign_bit(8));
        scale.end = v_splat(8, bounds.greatest ^ sign_bit(8));
        scale.has_outliers = bounds.has_outliers;
        scale.shift = __builtin_clzll((bounds.greatest - bounds.least) | 1);
        return scale;
    }
    if (bounds.least > bounds.greatest) bounds = (st_sort_bounds){.least = 1, .greatest = 1}; /* only zeros, infinities and NaN */
    /* Margins give those three their own digits. The top bit is left for the sign. */
    const uint64_t margin = (bounds.greatest - bounds.least) / 256 + 1;
    const uint64_t start = bounds.least - st_min(margin, bounds.least);
    const uint64_t end = st_min(bounds.greatest + margin, order->infinity);
    scale.start = v_splat(8, start);
    scale.end = v_splat(8, end);
    scale.shift = __builtin_clzll(st_min(end - start + margin, INT64_MAX)) - 1;
    return scale;
}

/* Scaling magnitudes, and not keys, skips the many unused exponents on both sides of zero. */
INLINE vec scale_elements(const coarse_scale *scale, vec bits) {
    const vec sign = v_splat(8, sign_bit(8));
    const vec directed = bits ^ scale->map.flip;
    if (!scale->is_float) {
        const vec key = scale->has_outliers ? v_min(ST_I64, v_max(ST_I64, directed, scale->start), scale->end) : directed;
        return (vec)((vec_u64)v_sub(8, key, scale->start) << scale->shift) ^ sign;
    }
    const vec magnitude = v_min(ST_F64, v_max(ST_F64, bits & ~sign, scale->start), scale->end);
    const vec distance = (vec)((vec_u64)v_sub(8, magnitude, scale->start) << scale->shift);
    const vec is_before_zero = v_is_negative(8, directed);
    const vec with_sign = v_sub(8, distance ^ is_before_zero, is_before_zero);
    return m_select(8, m_unordered(ST_F64, bits, bits), scale->map.nan_key, with_sign);
}

/* The signed coarse keys of LANES elements. */
INLINE vec coarse_keys(const coarse_scale *scale, const st_bits64 *from) {
    return v_halves(scale_elements(scale, v_load(from)), scale_elements(scale, v_load(from + WIDE_LANES)), 1);
}

static void find_digits(const st_order *order, st_sort_bounds bounds, const st_bits64 *elements, size_t count, int bits, uint16_t *digits) {
    typedef uint16_t digit_vector __attribute__((vector_size(VECTOR_BYTES / 2)));
    ST_INVARIANT(count >= LANES && bits <= 16);
    const coarse_scale scale = coarse_scale_of(order, bounds);
    for (size_t next = 0; next < count; next += LANES) {
        const size_t at = st_min(next, count - LANES);
        const vec_u32 keys = (vec_u32)(coarse_keys(&scale, elements + at) ^ v_splat(4, sign_bit(4)));
        /* Round numbers have digits a power of two apart, whose counters would all share one cache set. */
        const vec_u32 skewed = keys - (keys >> 7);
        const digit_vector narrowed = __builtin_convertvector(skewed >> (32 - bits), digit_vector);
        memcpy(digits + at, &narrowed, sizeof narrowed);
    }
}

/* Writes the columns of a matrix one after the other. With fewer rows than lanes, each store overwrites the excess of the previous one. */
INLINE void store_columns(const vec *matrix, size_t rows, uint32_t *words) {
    for (size_t next = 0; next < rows; next += LANES) {
        const size_t first = st_min(next, st_max(rows, LANES) - LANES);
        vec tile[LANES];
        UNROLL for (size_t i = 0; i < LANES; i++) tile[i] = matrix[first + i];
        v_transpose(tile);
        UNROLL for (size_t i = 0; i < LANES; i++) v_store(words + i * rows + first, tile[i]);
    }
}

static void sort_coarse_words(const st_order *order, st_sort_bounds bounds, const st_bits64 *elements, size_t count, uint32_t position_mask,
                              void *matrix, uint32_t *words) {
    const size_t rows = network_rows((count + LANES - 1) / LANES);
    ST_INVARIANT(count >= LANES && count - 1 <= position_mask && (rows + 1) * LANES <= st_sort_words_capacity(count));
    const coarse_scale scale = coarse_scale_of(order, bounds);
    for (size_t row = count / LANES; row < st_max(rows, LANES); row++) v_store((vec *)matrix + row, last_words());
    for (size_t next = 0; next < count; next += LANES) {
        const size_t at = st_min(next, count - LANES);
        const vec positions = v_add(4, v_lane_numbers(4), v_splat(4, at));
        v_store((uint32_t *)matrix + at, (coarse_keys(&scale, elements + at) & v_splat(4, ~position_mask)) | positions);
    }
    sort_all_words(matrix, rows);
    store_columns(matrix, rows, words);
}

static void gather_pairs(const st_bits64 *elements, const uint32_t *columns, const uint32_t *words, uint32_t position_mask, size_t count,
                         const st_cpu_outputs *outputs) {
    typedef uint64_t two_elements __attribute__((vector_size(16))); /* stores are the limit */
    const st_cpu_outputs to = *outputs;
    for (size_t next = 0; next < count; next += LANES) {
        const size_t at = st_min(next, count - LANES);
        vec_u32 indices = (vec_u32)v_load(words + at) & position_mask;
        uint32_t positions[LANES];
        UNROLL for (size_t i = 0; i < LANES; i++) positions[i] = words[at + i] & position_mask;
        UNROLL for (size_t i = 0; i < LANES; i += 2) {
            const two_elements two = {elements[positions[i]], elements[positions[i + 1]]};
            memcpy((st_bits64 *)to.values + at + i, &two, sizeof two);
        }
        if (columns != NULL) {
            vec_u32 found = {0};
            UNROLL for (size_t i = 0; i < LANES; i++) found[i] = columns[positions[i]];
            indices = found;
        }
        if (to.index_size == 4) {
            v_store((uint32_t *)to.indices + at, (vec)indices);
        } else {
            v_store((uint64_t *)to.indices + at, v_interleave(4, (vec)indices, v_zero(), 0));
            v_store((uint64_t *)to.indices + at + WIDE_LANES, v_interleave(4, (vec)indices, v_zero(), 1));
        }
    }
}

const st_row_sort_kernels ROW_SORT_KERNELS = {find_descent, find_tie,          copy_elements, find_bounds,
                                              find_digits,  sort_coarse_words, gather_pairs};
