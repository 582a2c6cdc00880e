/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * vector_neon.h - the operations of vector_simd128.h for NEON on AArch64.
 *
 * NEON has no instruction that gathers one bit of each lane. A mask is weighted and summed, or narrowed with SHRN, and masks are joined
 * first where possible, because each transfer to a general register is slow.
 */
#ifndef ST_CPU_KERNELS_VECTOR_NEON_H
#define ST_CPU_KERNELS_VECTOR_NEON_H

#include <arm_neon.h>

#define FLOAT_MAX_KEEPS_NAN 1
#define NEEDS_PREFETCH 0 /* the hardware prefetchers of ARM cores follow a stream across pages */
#define KEEP_POINTER(pointer) (void)(pointer)

INLINE vec v_blend(vec mask, vec a, vec b) { return (vec)vbslq_u8((uint8x16_t)mask, (uint8x16_t)a, (uint8x16_t)b); }

INLINE vec v_min(st_dtype type, vec a, vec b) {
    switch (type) {
        case ST_I8: return (vec)vminq_s8((int8x16_t)a, (int8x16_t)b);
        case ST_I16: return (vec)vminq_s16((int16x8_t)a, (int16x8_t)b);
        case ST_I32: return (vec)vminq_s32((int32x4_t)a, (int32x4_t)b);
        case ST_U32: return (vec)vminq_u32((uint32x4_t)a, (uint32x4_t)b);
        case ST_F32: return (vec)vminq_f32((float32x4_t)a, (float32x4_t)b);
        case ST_F64: return (vec)vminq_f64((float64x2_t)a, (float64x2_t)b);
        default: return v_blend((vec)(a < b), a, b);
    }
}

INLINE vec v_max(st_dtype type, vec a, vec b) {
    switch (type) {
        case ST_I8: return (vec)vmaxq_s8((int8x16_t)a, (int8x16_t)b);
        case ST_I16: return (vec)vmaxq_s16((int16x8_t)a, (int16x8_t)b);
        case ST_I32: return (vec)vmaxq_s32((int32x4_t)a, (int32x4_t)b);
        case ST_U32: return (vec)vmaxq_u32((uint32x4_t)a, (uint32x4_t)b);
        case ST_F32: return (vec)vmaxq_f32((float32x4_t)a, (float32x4_t)b);
        case ST_F64: return (vec)vmaxq_f64((float64x2_t)a, (float64x2_t)b);
        default: return v_blend((vec)(a < b), b, a);
    }
}

INLINE vec v_unordered(st_dtype type, vec a, vec b) { return v_is_nan(type, v_max(type, a, b)); }

/* Not FMAXNM, which skips only quiet NaN. */
INLINE vec v_best_float(st_dtype type, int is_max, vec best, vec v) {
    return v_blend(is_max ? v_less(type, best, v) : v_less(type, v, best), v, best);
}

INLINE vec v_rough_best_float(int is_max, vec best, vec v) {
    return (vec)(is_max ? vmaxnmq_f32((float32x4_t)best, (float32x4_t)v) : vminnmq_f32((float32x4_t)best, (float32x4_t)v));
}

/* UMAXP has half the latency of UMAXV. */
INLINE int v_any(vec mask) { return vgetq_lane_u64((uint64x2_t)vpmaxq_u32((uint32x4_t)mask, (uint32x4_t)mask), 0) != 0; }

INLINE vec v_permute(vec v, vec bytes) { return (vec)vqtbl1q_u8((uint8x16_t)v, (uint8x16_t)bytes); }

INLINE vec v_narrow(size_t size, vec a, vec b) {
    if (size == 2) return (vec)vuzp1q_u8((uint8x16_t)a, (uint8x16_t)b);
    return size == 4 ? (vec)vuzp1q_u16((uint16x8_t)a, (uint16x8_t)b) : (vec)vuzp1q_u32((uint32x4_t)a, (uint32x4_t)b);
}

INLINE unsigned v_lane_bits(size_t size, vec mask) {
    if (size == 8) return (unsigned)vaddvq_u64((uint64x2_t)(mask & (vec){1, 2}));
    return vaddvq_u32((uint32x4_t)mask & (uint32x4_t){1, 2, 4, 8});
}

/* One sum has the bits in its low four bits, and their number above. */
INLINE unsigned v_counted_bits(vec mask, size_t *count) {
    const unsigned sum = vaddvq_u32((uint32x4_t)mask & (uint32x4_t){0x11, 0x12, 0x14, 0x18});
    *count = sum / 16;
    return sum % 16;
}

/* Three rounds of pairwise additions gather the weights of eight bytes in one. */
INLINE uint64_t v_byte_bits(vec a, vec b, vec c, vec d) {
    const vec weights = v_splat(8, 0x8040201008040201);
    const uint8x16_t front = vpaddq_u8((uint8x16_t)(a & weights), (uint8x16_t)(b & weights));
    const uint8x16_t back = vpaddq_u8((uint8x16_t)(c & weights), (uint8x16_t)(d & weights));
    const uint8x16_t both = vpaddq_u8(front, back);
    return vgetq_lane_u64((uint64x2_t)vpaddq_u8(both, both), 0);
}

/* SHRN leaves four bits of each byte. */
INLINE size_t v_first_byte(vec mask) {
    const uint64_t nibbles = vget_lane_u64((uint64x1_t)vshrn_n_u16((uint16x8_t)mask, 4), 0);
    return (size_t)(nibbles == 0 ? 64 : __builtin_ctzll(nibbles)) / 4;
}

/* Four lanes of 8 bytes. TBL takes bytes from two registers, so a pair needs one transfer of a mask, as a single vector would. */
#define HAS_VECTOR_PAIRS 1
typedef struct vec_pair {
    vec front, back;
} vec_pair;

/* Moves the lanes of a mask to the front, and the others behind them, both in order. The mask has four lanes of 4 bytes. */
INLINE vec_pair v_pair_set_first(vec_pair v, vec mask, size_t *count) {
#define PAIR(a, b) {0x0706050403020100 + (a) * 0x0808080808080808, 0x0706050403020100 + (b) * 0x0808080808080808}
    /* clang-format off */
    static const vec fronts[16] = {PAIR(0, 1), PAIR(0, 1), PAIR(1, 0), PAIR(0, 1), PAIR(2, 0), PAIR(0, 2), PAIR(1, 2), PAIR(0, 1),
                                   PAIR(3, 0), PAIR(0, 3), PAIR(1, 3), PAIR(0, 1), PAIR(2, 3), PAIR(0, 2), PAIR(1, 2), PAIR(0, 1)};
    static const vec backs[16]  = {PAIR(2, 3), PAIR(2, 3), PAIR(2, 3), PAIR(2, 3), PAIR(1, 3), PAIR(1, 3), PAIR(0, 3), PAIR(2, 3),
                                   PAIR(1, 2), PAIR(1, 2), PAIR(0, 2), PAIR(3, 2), PAIR(0, 1), PAIR(3, 1), PAIR(3, 0), PAIR(2, 3)};
    /* clang-format on */
#undef PAIR
    const unsigned bits = v_counted_bits(mask, count);
    const vec_pair order = {fronts[bits], backs[bits]};
    const uint8x16x2_t bytes = {{(uint8x16_t)v.front, (uint8x16_t)v.back}};
    return (vec_pair){(vec)vqtbl2q_u8(bytes, (uint8x16_t)order.front), (vec)vqtbl2q_u8(bytes, (uint8x16_t)order.back)};
}

INLINE vec_pair v_pair_load(const void *from) { return (vec_pair){v_load(from), v_load((const char *)from + VECTOR_BYTES)}; }

INLINE void v_pair_store(void *to, vec_pair v) {
    v_store(to, v.front);
    v_store((char *)to + VECTOR_BYTES, v.back);
}

INLINE vec v_load_widened(size_t size, const void *from) {
    if (size == 2) return (vec)vmovl_u16(vld1_u16(from));
    const vec_u32 bytes = {(uint32_t)load_lane(4, from)};
    return v_permute((vec)bytes, (vec)(vec_u32){0xffffff00, 0xffffff01, 0xffffff02, 0xffffff03});
}

INLINE vec v_with_sign(vec magnitude, vec of) { return v_blend((vec)((vec_i32)of < 0), v_sub(4, v_zero(), magnitude), magnitude); }
INLINE vec v_round_to_floats(vec a, vec b) { return (vec)vcvt_high_f32_f64(vcvt_f32_f64((float64x2_t)a), (float64x2_t)b); }

INLINE vec v_saturate_to_bytes(const vec *v) {
    const int16x8_t front = vqmovn_high_s32(vqmovn_s32((int32x4_t)v[0]), (int32x4_t)v[1]);
    const int16x8_t back = vqmovn_high_s32(vqmovn_s32((int32x4_t)v[2]), (int32x4_t)v[3]);
    return (vec)vqmovn_high_s16(vqmovn_s16(front), back);
}

INLINE size_t v_sum_bytes(vec v) { return vaddlvq_u8((uint8x16_t)v); }

#endif
