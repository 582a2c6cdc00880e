/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* vector_neon.h - the operations of vector.h that depend on the instruction set, for NEON on AArch64. */
#ifndef ST_CPU_KERNELS_VECTOR_NEON_H
#define ST_CPU_KERNELS_VECTOR_NEON_H

#include <arm_neon.h>

#define VECTOR_BYTES 16
#include "cpu/kernels/vector.h"

INLINE vec v_min(st_dtype type, vec a, vec b) {
    switch (type) {
        case ST_I8: return (vec)vminq_s8((int8x16_t)a, (int8x16_t)b);
        case ST_I16: return (vec)vminq_s16((int16x8_t)a, (int16x8_t)b);
        case ST_I32: return (vec)vminq_s32((int32x4_t)a, (int32x4_t)b);
        case ST_F64: return (vec)vminq_f64((float64x2_t)a, (float64x2_t)b);
        default: return (vec)vbslq_s64((uint64x2_t)v_less(type, a, b), (int64x2_t)a, (int64x2_t)b);
    }
}

INLINE vec v_max(st_dtype type, vec a, vec b) {
    switch (type) {
        case ST_I8: return (vec)vmaxq_s8((int8x16_t)a, (int8x16_t)b);
        case ST_I16: return (vec)vmaxq_s16((int16x8_t)a, (int16x8_t)b);
        case ST_I32: return (vec)vmaxq_s32((int32x4_t)a, (int32x4_t)b);
        case ST_F64: return (vec)vmaxq_f64((float64x2_t)a, (float64x2_t)b);
        default: return (vec)vbslq_s64((uint64x2_t)v_less(type, a, b), (int64x2_t)b, (int64x2_t)a);
    }
}

INLINE int v_any(vec mask) { return vmaxvq_u32((uint32x4_t)mask) != 0; }

INLINE vec v_load_pieces(const char *from, ptrdiff_t step) {
    (void)step;
    return v_load(from);
}

INLINE vec v_zip(size_t size, vec a, vec b, int is_high) {
    if (size == 1) return (vec)(is_high ? vzip2q_u8((uint8x16_t)a, (uint8x16_t)b) : vzip1q_u8((uint8x16_t)a, (uint8x16_t)b));
    if (size == 2) return (vec)(is_high ? vzip2q_u16((uint16x8_t)a, (uint16x8_t)b) : vzip1q_u16((uint16x8_t)a, (uint16x8_t)b));
    if (size == 4) return (vec)(is_high ? vzip2q_u32((uint32x4_t)a, (uint32x4_t)b) : vzip1q_u32((uint32x4_t)a, (uint32x4_t)b));
    return (vec)(is_high ? vzip2q_u64((uint64x2_t)a, (uint64x2_t)b) : vzip1q_u64((uint64x2_t)a, (uint64x2_t)b));
}

/* A byte shuffle of four words. An 8-byte lane is two words with the same mask. */
INLINE size_t v_compress(size_t size, vec v, vec mask, int inverts, void *to) {
    enum { A = 0x03020100, B = 0x07060504, C = 0x0b0a0908, D = 0x0f0e0d0c };
    static const uint32_t front[16][4] = {{0}, {A},    {B},    {A, B},    {C},    {A, C},    {B, C},    {A, B, C},
                                          {D}, {A, D}, {B, D}, {A, B, D}, {C, D}, {A, C, D}, {B, C, D}, {A, B, C, D}};
    const uint32x4_t weights = {0x11, 0x12, 0x14, 0x18}; /* the sum has the mask in its low four bits, and the count above */
    const uint32_t sum = vaddvq_u32((uint32x4_t)(inverts ? ~mask : mask) & weights);
    v_store(to, (vec)vqtbl1q_u8((uint8x16_t)v, (uint8x16_t)vld1q_u32(front[sum % 16])));
    return sum / 16 / (size / 4);
}

#endif
