/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* window_filter_kernels.inc - the kernels for one instruction set. Include a vector_*.h first. KERNELS is the table's name. */
#include "cpu/kernels/networks.h"
#include "filters/window_filter_kernels.h"
#include "rolling/rolling_job.h"

/* ---- Keys ---- */

INLINE vec recoded(size_t size, vec v, vec flip, vec negative_flip) {
    return size == 1 ? v ^ flip : v ^ flip ^ (v_less(signed_lane(size), v, v_zero()) & negative_flip);
}

/* The last vector may overlap the one before it. It is read first, in case the conversion is in place. */
INLINE int recode_vectors(size_t size, int is_float, const st_key_code *code, const char *from, char *to, size_t bytes) {
    const vec flip = is_float ? v_zero() : v_splat(size, code->flip), magnitude = is_float ? v_splat(size, sign_bit(size) - 1) : v_zero();
    const vec infinity = v_splat(size, code->infinity), last = v_load(from + bytes - VECTOR_BYTES);
    vec is_nan = v_less(signed_lane(size), infinity, last & magnitude);
#pragma GCC unroll 2
    for (size_t at = 0; at < bytes - VECTOR_BYTES; at += VECTOR_BYTES) {
        const vec v = v_load(from + at);
        is_nan |= v_less(signed_lane(size), infinity, v & magnitude);
        v_store(to + at, recoded(size, v, flip, magnitude));
    }
    v_store(to + bytes - VECTOR_BYTES, recoded(size, last, flip, magnitude));
    return is_float && v_any(is_nan);
}

static int recode_bytes(const st_key_code *code, const char *from, char *to, size_t bytes) {
    if (code->infinity == 0) {
        const uint64_t lowest_bits = code->size == 1 ? 0x0101010101010101 : code->size == 2 ? 0x0001000100010001 : 0x0000000100000001;
        const st_key_code wide = {8, code->size == 8 ? code->flip : code->flip * lowest_bits, 0};
        return recode_vectors(8, 0, &wide, from, to, bytes);
    }
    if (code->size == 2) return recode_vectors(2, 1, code, from, to, bytes);
    return code->size == 4 ? recode_vectors(4, 1, code, from, to, bytes) : recode_vectors(8, 1, code, from, to, bytes);
}

static int recode(const st_key_code *code, const char *from, char *to, size_t count) {
    const size_t bytes = count * code->size;
    if (bytes >= VECTOR_BYTES) return recode_bytes(code, from, to, bytes);
    char padded[VECTOR_BYTES] = {0};
    memcpy(padded, from, bytes);
    const int has_nan = recode_bytes(code, padded, padded, VECTOR_BYTES);
    memcpy(to, padded, bytes);
    return has_nan;
}

INLINE void mark_nan_sized(size_t size, const st_key_code *code, const char *keys, size_t words, uint64_t *marks) {
    const vec infinity = v_splat(size, code->infinity);
    for (size_t word = 0; word < words; word++) {
        vmask is_nan[64 * 8 / VECTOR_BYTES];
        UNROLL for (size_t i = 0; i < 64 * size / VECTOR_BYTES; i++) {
            const vec key = v_load(keys + word * 64 * size + i * VECTOR_BYTES);
            is_nan[i] = m_less(signed_lane(size), infinity, key ^ v_less(signed_lane(size), key, v_zero()));
        }
        marks[word] = m_bits_of_64(size, is_nan);
    }
}

static void mark_nan(const st_key_code *code, const char *keys, size_t words, uint64_t *marks) {
    switch (code->size) {
        case 2: mark_nan_sized(2, code, keys, words, marks); break;
        case 4: mark_nan_sized(4, code, keys, words, marks); break;
        default: mark_nan_sized(8, code, keys, words, marks); break;
    }
}

/* Adds 1 to the lanes of `nans` that have a NaN. */
INLINE vec unified(size_t size, uint64_t infinity, vec keys, vec *nans) {
    const vec is_nan = v_less(signed_lane(size), v_splat(size, infinity), keys ^ v_less(signed_lane(size), keys, v_zero()));
    *nans = v_sub(4, *nans, size == 2 ? (vec)(((vec_i32)is_nan >> 16) + ((vec_i32)((vec_u32)is_nan << 16) >> 16)) : is_nan);
    return v_select(is_nan, v_splat(size, st_quiet_nan(infinity)), keys);
}

INLINE size_t unify_nan_sized(size_t size, uint64_t infinity, char *keys, size_t count) {
    const size_t whole = count * size / VECTOR_BYTES * VECTOR_BYTES, rest = count * size - whole;
    vec nans = v_zero(), last = v_zero();
    for (size_t at = 0; at < whole; at += VECTOR_BYTES) v_store(keys + at, unified(size, infinity, v_load(keys + at), &nans));
    memcpy(&last, keys + whole, rest);
    last = unified(size, infinity, last, &nans);
    memcpy(keys + whole, &last, rest);
    return count - v_sum(4, nans) / (size == 8 ? 2 : 1); /* a key of 8 bytes counts in two lanes */
}

static size_t unify_nan(const st_key_code *code, char *keys, size_t count) {
    if (code->size == 2) return unify_nan_sized(2, code->infinity, keys, count);
    return code->size == 4 ? unify_nan_sized(4, code->infinity, keys, count) : unify_nan_sized(8, code->infinity, keys, count);
}

/* ---- Networks in registers ---- */

/* Applies the comparators among the first `length` items. For a sorting network, that is the network of this length. */
INLINE void compare_pairs(st_dtype type, vec *items, size_t length, const uint8_t (*pairs)[2], size_t count) {
#pragma GCC unroll 64
    for (size_t i = 0; i < count; i++) {
        if (pairs[i][1] >= length) continue;
        const vec a = items[pairs[i][0]], b = items[pairs[i][1]];
        items[pairs[i][0]] = v_min(type, a, b);
        items[pairs[i][1]] = v_max(type, a, b);
    }
}

#define APPLY(pairs, type, items, length) compare_pairs(type, items, length, pairs, sizeof(pairs) / sizeof *(pairs))

#include "filters/gather_kernel.inc"
#include "filters/histogram_kernel.inc"
#include "filters/median_kernel.inc"
#include "filters/network_kernels.inc"
#include "filters/ordinal_kernel.inc"
#if !defined(VECTOR_PORTABLE)
#include "filters/pivot_kernel.inc"
#endif

const st_window_filter_kernels KERNELS = {
    .vector_bytes = VECTOR_BYTES,
    .gather_line = gather_line,
    .recode = recode,
    .mark_nan = mark_nan,
    .unify_nan = unify_nan,
    .median_lines = median_lines,
    .run_network = {run_network_i8, run_network_i16, run_network_i32, run_network_i64},
    .doubles = DOUBLE_KERNELS,
    .stage_windows = stage_windows,
    .slide_histogram = slide_histogram,
    .slide_ordinal = slide_ordinal,
#if !defined(VECTOR_PORTABLE)
    .slide_pivots = slide_pivots,
#endif
};
