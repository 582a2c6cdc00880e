/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* vector_portable.h - the remaining operations of vector.h in plain C, on 16 bytes. Compilers map most of them to the baseline SIMD. */
#ifndef ST_CPU_KERNELS_VECTOR_PORTABLE_H
#define ST_CPU_KERNELS_VECTOR_PORTABLE_H

#define VECTOR_BYTES 16
#define VECTOR_PORTABLE 1
#include "cpu/vector/vector.h"

/* WebAssembly without SIMD has every lane as code of its own. Unrolled, that would exceed the download budget. */
#if defined(__wasm__)
#undef UNROLL
#define UNROLL _Pragma("GCC unroll 1")
#endif

/* The bits that exchange a and b in the lanes where b is less. */
INLINE vec exchange_bits(st_dtype type, vec a, vec b) { return (a ^ b) & v_less(type, b, a); }

INLINE vec v_min(st_dtype type, vec a, vec b) { return a ^ exchange_bits(type, a, b); }
INLINE vec v_max(st_dtype type, vec a, vec b) { return b ^ exchange_bits(type, a, b); }
INLINE int v_any(vec mask) { return (mask[0] | mask[1]) != 0; }

#define FLOAT_MAX_KEEPS_NAN 0
#define NEEDS_PREFETCH 1
#define KEEP_POINTER(pointer) (void)(pointer)

INLINE vec v_best_float(st_dtype type, int is_max, vec best, vec v) {
    return v_select(is_max ? v_less(type, best, v) : v_less(type, v, best), v, best);
}

INLINE vec v_rough_best_float(int is_max, vec best, vec v) { return v_best_float(ST_F32, is_max, best, v); }
INLINE vec v_unordered(st_dtype type, vec a, vec b) { return v_is_nan(type, a) | v_is_nan(type, b); }

INLINE unsigned v_lane_bits(size_t size, vec mask) {
    const vec_u64 bits = (vec_u64)(mask & (size == 4 ? (vec)(vec_u32){1, 2, 4, 8} : (vec){1, 2}));
    const uint64_t both = bits[0] | bits[1];
    return (uint32_t)(both | both >> 32);
}

INLINE vec v_load_widened(size_t size, const void *from) {
    vec_u32 lanes = {0};
    for (size_t i = 0; i < 4; i++) lanes[i] = (uint32_t)load_lane(size, (const char *)from + i * size);
    return (vec)lanes;
}

INLINE vec m_select(size_t size, vmask mask, vec a, vec b) {
    (void)size;
    return v_select(mask, a, b);
}

/* Hides where a mask comes from. Clang for AArch64 joins comparisons with one bound by FMINNM, which a signaling NaN makes wrong. */
INLINE vec opaque_mask(vec mask) {
#if defined(__aarch64__) && defined(__clang__)
    __asm__("" : "+w"(mask));
#endif
    return mask;
}

/* Scans mostly find no lane or all of them. */
INLINE uint64_t m_bits_of_64(size_t size, vmask *masks) {
    vec any = v_zero();
    vec all = ~v_zero();
    UNROLL for (size_t i = 0; i < 4 * size; i++) {
        masks[i] = opaque_mask(masks[i]);
        any |= masks[i];
        all &= masks[i];
    }
    if (!v_any(any)) return 0;
    if (!v_any(~all)) return UINT64_MAX;
    uint64_t bits = 0;
    if (size < 4) {
        /* NOLINTNEXTLINE(clang-analyzer-core.UndefinedBinaryOperatorResult): the masks have 64 lanes */
        for (size_t i = 0; i < 64; i++) bits |= (uint64_t)(((const uint8_t *)masks)[i * size] & 1) << i;
    } else {
        UNROLL for (size_t i = 0; i < 4 * size; i++) bits |= (uint64_t)v_lane_bits(size, masks[i]) << i * VECTOR_BYTES / size;
    }
    return bits;
}

typedef unsigned vcompressor; /* one bit for each lane */

INLINE vcompressor m_compressor(size_t size, vmask mask, size_t *count) {
    *count = v_sum(size, mask & v_splat(size, 1));
    return v_lane_bits(size, mask);
}

/* The lanes are read by index, because a vector that is loaded from single stores would have to wait for them. */
INLINE vec v_compressed(size_t size, vec v, vcompressor lanes) {
    if (size == 8) return (vec){v[~lanes & 1], v[1]};
    static const uint8_t sources[16] = {0, 0, 1, 4, 2, 8, 9, 36, 3, 12, 13, 52, 14, 56, 57, 228}; /* two bits for each lane */
    const unsigned from = sources[lanes];
    const vec_u32 all = (vec_u32)v;
    return (vec)(vec_u32){all[from & 3], all[from >> 2 & 3], all[from >> 4 & 3], all[3]};
}

INLINE vec v_set_lanes(unsigned bits) { return v_compressed(4, v_lane_numbers(4), bits); }

INLINE size_t v_compress(size_t size, vec v, vec mask, int inverts, void *to) {
    size_t count = 0;
    if (inverts) mask = ~mask;
    for (size_t at = 0; at < VECTOR_BYTES; at += size) {
        memcpy((char *)to + count * size, (const char *)&v + at, size);
        count += load_lane(size, (const char *)&mask + at) & 1;
    }
    return count;
}

#endif
