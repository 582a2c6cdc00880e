/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * vector.h - the operations that the selection kernels need on one SIMD register, so that all instruction sets share their source.
 *
 * Operations take the lane type or size as an argument, which must be a constant after inlining. This file has those that GCC's and Clang's
 * vector extensions express well. vector_avx512.h, vector_avx2.h, vector_simd128.h and vector_portable.h define VECTOR_BYTES, include it,
 * and add:
 *
 *   v_min(type, a, b), v_max     for signed integers, ST_U32, and floats that are not NaN. Of two zeros, either may be returned
 *   v_best_float(type, is_max, best, v)
 *                                the maximum or minimum in each lane, or `best` where v is NaN
 *   v_rough_best_float(is_max, best, v)
 *                                the same for ST_F32, but a lane in which v is a signaling NaN may forget `best`
 *   v_unordered(type, a, b)      the mask of the lanes in which a or b is NaN
 *   v_any(mask)                  whether any bit is set
 *   v_lane_bits(size, mask)      one bit for each lane of 4 or 8 bytes
 *   v_set_lanes(bits)            the numbers of the set bits, of which there is one for each lane of 4 bytes, in the first lanes
 *   v_load_pieces(from, step)    loads the i-th 16 bytes of the register from `from + i * step`
 *   v_load_widened(size, from)   unsigned integers of 1 or 2 bytes, as lanes of 4 bytes
 *   v_zip(size, a, b, is_high)   interleaves the low or the high halves of each 16 bytes of a and b
 *   v_compress(size, v, mask, inverts, to)
 *                                stores the 4- or 8-byte lanes of the mask, or the others, in order. Returns their count. May write a
 *                                whole register
 *   FLOAT_MAX_KEEPS_NAN          whether v_min and v_max return NaN if an operand is NaN, and are faster than v_best_float
 *   NEEDS_PREFETCH               whether a sequential scan is faster with software prefetches
 *   KEEP_POINTER(pointer)        a hint for a loop's pointer, in every iteration
 *
 * AVX-512 compares into mask registers, and turning those into vectors would cost half as much again. So hot loops use the type `vmask`:
 *
 *   m_less, m_at_most, m_unordered
 *                                like v_less for signed integers and floats, and v_at_most and v_unordered for floats
 *   m_select(size, mask, a, b)   like v_select
 *   m_count(size, counts, mask)  adds 1 to the lanes of the mask
 *   m_bits_of_64(size, masks)    one bit for each of 64 lanes of `size` bytes, from as many masks as that takes. Overwrites them
 *   m_compressor(size, mask, &count)
 *                                a `vcompressor` for the set lanes of 4 or 8 bytes
 *   v_compressed(size, v, compressor)
 *                                moves those lanes to the front, in order
 *
 * All but the portable header also have:
 *
 *   v_with_sign(magnitude, of)   negates the 4-byte lanes in which `of` is negative. Where `of` is 0, the magnitude must be 0
 *   v_round_to_floats(a, b)      the doubles of a and then b, as floats
 *   v_saturate_to_bytes(v)       the signed 4-byte lanes of four vectors, in order, clamped to signed bytes
 *   v_sum_bytes(v)               the sum of unsigned bytes
 */
#ifndef ST_CPU_KERNELS_VECTOR_H
#define ST_CPU_KERNELS_VECTOR_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/inline.h"
#include "spiraltorch/dtype.h"

/* Unrolls a loop of at most 64 iterations whose bounds are constant after inlining. Given a count, Clang would unroll before it inlines. */
#if defined(__clang__)
#define UNROLL _Pragma("clang loop unroll(full)")
#else
#define UNROLL _Pragma("GCC unroll 64")
#endif

#define NOT_INLINE static __attribute__((noinline, unused))

/* Keeps a loop from being vectorized. Scalar loads are faster than gathers on most CPUs. */
#define KEEP_SCALAR __asm__("")

typedef long long vec __attribute__((vector_size(VECTOR_BYTES)));
typedef int8_t vec_i8 __attribute__((vector_size(VECTOR_BYTES)));
typedef uint8_t vec_u8 __attribute__((vector_size(VECTOR_BYTES)));
typedef int16_t vec_i16 __attribute__((vector_size(VECTOR_BYTES)));
typedef uint16_t vec_u16 __attribute__((vector_size(VECTOR_BYTES)));
typedef int32_t vec_i32 __attribute__((vector_size(VECTOR_BYTES)));
typedef uint32_t vec_u32 __attribute__((vector_size(VECTOR_BYTES)));
typedef uint64_t vec_u64 __attribute__((vector_size(VECTOR_BYTES)));
typedef float vec_f32 __attribute__((vector_size(VECTOR_BYTES)));
typedef double vec_f64 __attribute__((vector_size(VECTOR_BYTES)));

/* A lane type is ST_I8, ST_I16, ST_I32, ST_I64, ST_U32, ST_U64, ST_F32 or ST_F64. */
INLINE size_t lane_size(st_dtype type) {
    return type == ST_I8 ? 1 : type == ST_I16 ? 2 : type == ST_I32 || type == ST_U32 || type == ST_F32 ? 4 : 8;
}

INLINE st_dtype signed_lane(size_t size) { return size == 1 ? ST_I8 : size == 2 ? ST_I16 : size == 4 ? ST_I32 : ST_I64; }
INLINE uint64_t sign_bit(size_t size) { return (uint64_t)1 << (8 * size - 1); }

INLINE vec v_zero(void) { return (vec){0}; }

INLINE vec v_load(const void *from) {
    vec v;
    memcpy(&v, from, sizeof v);
    return v;
}

INLINE void v_store(void *to, vec v) { memcpy(to, &v, sizeof v); }

/* The low `size` bytes of `bits` in every lane. */
INLINE vec v_splat(size_t size, uint64_t bits) {
    if (size == 1) return (vec)((vec_u8){0} + (uint8_t)bits);
    if (size == 2) return (vec)((vec_u16){0} + (uint16_t)bits);
    return size == 4 ? (vec)((vec_u32){0} + (uint32_t)bits) : (vec)((vec_u64){0} + bits);
}

/* Wraps around. Subtracting a mask adds 1 to its lanes. */
INLINE vec v_sub(size_t size, vec a, vec b) {
    if (size == 1) return (vec)((vec_u8)a - (vec_u8)b);
    if (size == 2) return (vec)((vec_u16)a - (vec_u16)b);
    return size == 4 ? (vec)((vec_u32)a - (vec_u32)b) : (vec)((vec_u64)a - (vec_u64)b);
}

/* Comparisons return a mask, which has all bits set in the lanes where they hold. They are false for NaN. */
INLINE vec v_less(st_dtype type, vec a, vec b) {
    switch (type) {
        case ST_I8: return (vec)((vec_i8)a < (vec_i8)b);
        case ST_I16: return (vec)((vec_i16)a < (vec_i16)b);
        case ST_I32: return (vec)((vec_i32)a < (vec_i32)b);
        case ST_U32: return (vec)((vec_u32)a < (vec_u32)b);
        case ST_U64: return (vec)((vec_u64)a < (vec_u64)b);
        case ST_F32: return (vec)((vec_f32)a < (vec_f32)b);
        case ST_F64: return (vec)((vec_f64)a < (vec_f64)b);
        default: return (vec)(a < b);
    }
}

INLINE vec v_at_most(st_dtype type, vec a, vec b) {
    if (type == ST_F32) return (vec)((vec_f32)a <= (vec_f32)b);
    return type == ST_F64 ? (vec)((vec_f64)a <= (vec_f64)b) : ~v_less(type, b, a);
}

INLINE vec v_differ(st_dtype type, vec a, vec b) {
    return type == ST_F32 ? (vec)((vec_f32)a != (vec_f32)b) : (vec)((vec_f64)a != (vec_f64)b);
}

/* For ST_F32 and ST_F64. */
INLINE vec v_is_nan(st_dtype type, vec v) { return v_differ(type, v, v); }

INLINE vec v_same_bits(size_t size, vec a, vec b) {
    if (size == 1) return (vec)((vec_i8)a == (vec_i8)b);
    if (size == 2) return (vec)((vec_i16)a == (vec_i16)b);
    return size == 4 ? (vec)((vec_i32)a == (vec_i32)b) : (vec)(a == b);
}

INLINE vec v_select(vec mask, vec if_set, vec if_clear) { return (mask & if_set) | (~mask & if_clear); }

/* The mask of the first `bytes` bytes. */
INLINE vec leading_bytes(size_t bytes) {
    enum { SET_BYTES = 64 }; /* the ramp has this many set bytes, and then as many clear ones */
    static const int64_t ramp[16] = {-1, -1, -1, -1, -1, -1, -1, -1};
    return v_load((const char *)ramp + SET_BYTES - bytes);
}

/* Lane i holds i. For lanes of 4 or 8 bytes. */
INLINE vec v_lane_numbers(size_t size) {
    static const uint32_t narrow[16] = {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15};
    static const uint64_t wide[8] = {0, 1, 2, 3, 4, 5, 6, 7};
    return size == 4 ? v_load(narrow) : v_load(wide);
}

/* The sum of lanes of 4 or 8 bytes, which must fit one lane. */
INLINE size_t v_sum(size_t size, vec v) {
    uint64_t sum = 0;
    for (size_t i = 0; i < VECTOR_BYTES / 8; i++) sum += (uint64_t)v[i];
    return (size_t)(size == 4 ? (sum & UINT32_MAX) + (sum >> 32) : sum);
}

/* Loads one lane from memory, zero-extended. */
INLINE uint64_t load_lane(size_t size, const void *from) {
    union {
        uint8_t u8;
        uint16_t u16;
        uint32_t u32;
        uint64_t u64;
    } lane;
    memcpy(&lane, from, size);
    return size == 1 ? lane.u8 : size == 2 ? lane.u16 : size == 4 ? lane.u32 : lane.u64;
}

#if !defined(HAS_MASK_REGISTERS)
typedef vec vmask;
INLINE vmask m_less(st_dtype type, vec a, vec b) { return v_less(type, a, b); }
INLINE vmask m_at_most(st_dtype type, vec a, vec b) { return v_at_most(type, a, b); }
#define m_unordered v_unordered
#define m_count v_sub
#endif

#if VECTOR_BYTES == 16
#if defined(__clang__)
#define SHUFFLE(type, a, b, ...) ((vec)__builtin_shufflevector((type)(a), (type)(b), __VA_ARGS__))
#else
#define SHUFFLE(type, a, b, ...) ((vec)__builtin_shuffle((type)(a), (type)(b), (type){__VA_ARGS__}))
#endif

INLINE vec v_load_pieces(const char *from, ptrdiff_t step) {
    (void)step;
    return v_load(from);
}

INLINE vec v_zip(size_t size, vec a, vec b, int is_high) {
    if (size == 1 && is_high) return SHUFFLE(vec_u8, a, b, 8, 24, 9, 25, 10, 26, 11, 27, 12, 28, 13, 29, 14, 30, 15, 31);
    if (size == 1) return SHUFFLE(vec_u8, a, b, 0, 16, 1, 17, 2, 18, 3, 19, 4, 20, 5, 21, 6, 22, 7, 23);
    if (size == 2) return is_high ? SHUFFLE(vec_u16, a, b, 4, 12, 5, 13, 6, 14, 7, 15) : SHUFFLE(vec_u16, a, b, 0, 8, 1, 9, 2, 10, 3, 11);
    if (size == 4) return is_high ? SHUFFLE(vec_u32, a, b, 2, 6, 3, 7) : SHUFFLE(vec_u32, a, b, 0, 4, 1, 5);
    return is_high ? SHUFFLE(vec_u64, a, b, 1, 3) : SHUFFLE(vec_u64, a, b, 0, 2);
}
#endif

#endif
