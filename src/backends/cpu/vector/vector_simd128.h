/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * vector_simd128.h - vector.h for the 128-bit instruction sets, which share all of their kernels: NEON, SSE4.2 and WebAssembly SIMD.
 *
 * vector_neon.h, vector_sse42.h and vector_wasm.h each define what compilers do not find by themselves:
 *
 *   v_min, v_max, v_any        as in vector.h, and also for ST_U32, and for ST_F32 that is not NaN
 *   v_unordered(type, a, b)    the mask of the lanes in which a or b is NaN
 *   v_best_float(type, is_max, best, v)
 *                              the maximum or minimum in each lane, or `best` where v is NaN
 *   v_rough_best_float(is_max, best, v)
 *                              the same for ST_F32, but a lane in which v is a signaling NaN may forget `best`
 *   FLOAT_MAX_KEEPS_NAN        whether v_min and v_max return NaN if an operand is NaN, and are faster than v_best_float
 *   v_blend(mask, a, b)        v_select for masks of whole lanes
 *   v_permute(v, bytes)        byte i of the result is byte bytes[i] of v
 *   v_narrow(size, a, b)       joins two masks with lanes of `size` bytes into one with lanes of half the size
 *   v_lane_bits(size, mask)    one bit for each lane of 4 or 8 bytes
 *   v_counted_bits(mask, &n)   v_lane_bits of 4-byte lanes; n receives the number of bits that are set
 *   v_byte_bits(a, b, c, d)    one bit for each of 64 bytes
 *   v_first_byte(mask)         the offset of the first byte that is set, or 16
 *   v_load_widened(size, from) four unsigned integers of 1 or 2 bytes, as lanes of 4 bytes
 *   KEEP_POINTER(pointer)      a hint for a loop's pointer, in every iteration
 */
#ifndef ST_CPU_KERNELS_VECTOR_SIMD128_H
#define ST_CPU_KERNELS_VECTOR_SIMD128_H

#define VECTOR_BYTES 16
#define VECTOR_SIMD128 1
#include "cpu/vector/vector.h"

#if defined(__aarch64__)
#include "cpu/vector/vector_neon.h"
#elif defined(__wasm_simd128__)
#include "cpu/vector/vector_wasm.h"
#else
#include "cpu/vector/vector_sse42.h"
#endif

/* The even or the odd 4-byte lanes of a, then those of b. */
INLINE vec v_unzip(vec a, vec b, int is_odd) { return is_odd ? SHUFFLE(vec_u32, a, b, 1, 3, 5, 7) : SHUFFLE(vec_u32, a, b, 0, 2, 4, 6); }

/* Transposes four vectors of 4-byte lanes in place. */
INLINE void v_transpose(vec *v) {
    const vec a = v_zip(4, v[0], v[1], 0);
    const vec b = v_zip(4, v[0], v[1], 1);
    const vec c = v_zip(4, v[2], v[3], 0);
    const vec d = v_zip(4, v[2], v[3], 1);
    v[0] = v_zip(8, a, c, 0);
    v[1] = v_zip(8, a, c, 1);
    v[2] = v_zip(8, b, d, 0);
    v[3] = v_zip(8, b, d, 1);
}

/* The operand of v_permute that moves the 4-byte lanes of a mask to the front, and the others behind them, both in order. */
INLINE vec set_lanes_first(unsigned lane_bits) {
    enum { A = 0x03020100, B = 0x07060504, C = 0x0b0a0908, D = 0x0f0e0d0c };
    static const vec_u32 orders[16] = {{A, B, C, D}, {A, B, C, D}, {B, A, C, D}, {A, B, C, D}, {C, A, B, D}, {A, C, B, D},
                                       {B, C, A, D}, {A, B, C, D}, {D, A, B, C}, {A, D, B, C}, {B, D, A, C}, {A, B, D, C},
                                       {C, D, A, B}, {A, C, D, B}, {B, C, D, A}, {A, B, C, D}};
    return (vec)orders[lane_bits];
}

/* Returns that operand for a mask with lanes of 4 or 8 bytes, and sets *count to the number of its lanes. */
INLINE vec v_compressor(size_t size, vec mask, size_t *count) {
    const unsigned bits = v_counted_bits(mask, count);
    *count /= size / 4; /* an 8-byte lane is two 4-byte lanes with the same mask */
    return set_lanes_first(bits);
}

INLINE size_t v_compress(size_t size, vec v, vec mask, int inverts, void *to) {
    size_t count;
    v_store(to, v_permute(v, v_compressor(size, inverts ? ~mask : mask, &count)));
    return count;
}

#endif
