/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * vector_simd128.h - vector.h for the 128-bit instruction sets, which share all of their kernels: NEON, SSE4.2 and WebAssembly SIMD.
 *
 * vector_neon.h, vector_sse42.h and vector_wasm.h each define the operations of vector.h that compilers do not find by themselves, and:
 *
 *   v_blend(mask, a, b)        v_select for masks of whole lanes
 *   v_permute(v, bytes)        byte i of the result is byte bytes[i] of v
 *   v_narrow(size, a, b)       joins two masks with lanes of `size` bytes into one with lanes of half the size
 *   v_counted_bits(mask, &n)   v_lane_bits of 4-byte lanes; n receives the number of bits that are set
 *   v_byte_bits(a, b, c, d)    one bit for each of 64 bytes
 *   v_first_byte(mask)         the offset of the first byte that is set, or 16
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

INLINE vec m_select(size_t size, vmask mask, vec a, vec b) {
    (void)size;
    return v_blend(mask, a, b);
}

/* The masks are narrowed to one byte per lane, and only then converted to bits. */
INLINE uint64_t m_bits_of_64(size_t size, vmask *masks) {
    UNROLL for (int i = 0; i < 16; i++) if (size >= 8) masks[i] = v_narrow(8, masks[2 * i], masks[2 * i + 1]);
    UNROLL for (int i = 0; i < 8; i++) if (size >= 4) masks[i] = v_narrow(4, masks[2 * i], masks[2 * i + 1]);
    UNROLL for (int i = 0; i < 4; i++) if (size >= 2) masks[i] = v_narrow(2, masks[2 * i], masks[2 * i + 1]);
    return v_byte_bits(masks[0], masks[1], masks[2], masks[3]);
}

/* The operand of v_permute that moves the set lanes to the front, and the others behind them, both in order. */
typedef vec vcompressor;

INLINE vcompressor set_lanes_first(unsigned lane_bits) {
    enum { A = 0x03020100, B = 0x07060504, C = 0x0b0a0908, D = 0x0f0e0d0c }; /* the byte indices of lanes 0 to 3 */
    static const vec_u32 orders[16] = {{A, B, C, D}, {A, B, C, D}, {B, A, C, D}, {A, B, C, D}, {C, A, B, D}, {A, C, B, D},
                                       {B, C, A, D}, {A, B, C, D}, {D, A, B, C}, {A, D, B, C}, {B, D, A, C}, {A, B, D, C},
                                       {C, D, A, B}, {A, C, D, B}, {B, C, D, A}, {A, B, C, D}};
    return (vec)orders[lane_bits];
}

/* The top byte of each lane of the permutation is 4 * lane + 3. Shifting by 24 isolates that byte, and by 2 more gives the lane. */
INLINE vec v_set_lanes(unsigned bits) { return (vec)((vec_u32)set_lanes_first(bits) >> 26); }

INLINE vcompressor m_compressor(size_t size, vmask mask, size_t *count) {
    const unsigned bits = v_counted_bits(mask, count);
    *count /= size / 4; /* an 8-byte lane is two 4-byte lanes with the same mask */
    return set_lanes_first(bits);
}

INLINE vec v_compressed(size_t size, vec v, vcompressor lanes) {
    (void)size;
    return v_permute(v, lanes);
}

INLINE size_t v_compress(size_t size, vec v, vec mask, int inverts, void *to) {
    size_t count;
    v_store(to, v_permute(v, m_compressor(size, inverts ? ~mask : mask, &count)));
    return count;
}

#endif
