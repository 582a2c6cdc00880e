/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* vector_avx512.h - the operations of vector.h that depend on the instruction set, for AVX-512. */
#ifndef ST_CPU_KERNELS_VECTOR_AVX512_H
#define ST_CPU_KERNELS_VECTOR_AVX512_H

#include "base/x86_intrinsics.h"

#define VECTOR_BYTES 64
#define HAS_MASK_REGISTERS 1
#include "cpu/kernels/mask_avx512.h"
#include "cpu/vector/vector.h"

INLINE vec v_min(st_dtype type, vec a, vec b) {
    switch (type) {
        case ST_I8: return _mm512_min_epi8(a, b);
        case ST_I16: return _mm512_min_epi16(a, b);
        case ST_I32: return _mm512_min_epi32(a, b);
        case ST_U32: return _mm512_min_epu32(a, b);
        case ST_F32: return (vec)_mm512_min_ps((__m512)a, (__m512)b);
        case ST_F64: return (vec)_mm512_min_pd((__m512d)a, (__m512d)b);
        default: return _mm512_min_epi64(a, b);
    }
}

INLINE vec v_max(st_dtype type, vec a, vec b) {
    switch (type) {
        case ST_I8: return _mm512_max_epi8(a, b);
        case ST_I16: return _mm512_max_epi16(a, b);
        case ST_I32: return _mm512_max_epi32(a, b);
        case ST_U32: return _mm512_max_epu32(a, b);
        case ST_F32: return (vec)_mm512_max_ps((__m512)a, (__m512)b);
        case ST_F64: return (vec)_mm512_max_pd((__m512d)a, (__m512d)b);
        default: return _mm512_max_epi64(a, b);
    }
}

INLINE int v_any(vec mask) { return _mm512_test_epi32_mask(mask, mask) != 0; }

INLINE vec v_load_pieces(const char *from, ptrdiff_t step) {
    __m512i v = _mm512_castsi128_si512(_mm_loadu_si128((const void *)from));
    v = _mm512_inserti32x4(v, _mm_loadu_si128((const void *)(from + step)), 1);
    v = _mm512_inserti32x4(v, _mm_loadu_si128((const void *)(from + 2 * step)), 2);
    return _mm512_inserti32x4(v, _mm_loadu_si128((const void *)(from + 3 * step)), 3);
}

INLINE vec v_zip(size_t size, vec a, vec b, int is_high) {
    if (size == 1) return is_high ? _mm512_unpackhi_epi8(a, b) : _mm512_unpacklo_epi8(a, b);
    if (size == 2) return is_high ? _mm512_unpackhi_epi16(a, b) : _mm512_unpacklo_epi16(a, b);
    if (size == 4) return is_high ? _mm512_unpackhi_epi32(a, b) : _mm512_unpacklo_epi32(a, b);
    return is_high ? _mm512_unpackhi_epi64(a, b) : _mm512_unpacklo_epi64(a, b);
}

#define FLOAT_MAX_KEEPS_NAN 0
#define NEEDS_PREFETCH 1
#define KEEP_POINTER(pointer) (void)(pointer)

/* The instructions return their second operand if either is NaN. */
INLINE vec v_best_float(st_dtype type, int is_max, vec best, vec v) { return is_max ? v_max(type, v, best) : v_min(type, v, best); }
INLINE vec v_rough_best_float(int is_max, vec best, vec v) { return v_best_float(ST_F32, is_max, best, v); }

INLINE unsigned v_lane_bits(size_t size, vec mask) {
    return (unsigned)st_mask_bits(size == 4 ? _mm512_movepi32_mask(mask) : _mm512_movepi64_mask(mask));
}

INLINE vec v_load_widened(size_t size, const void *from) {
    return size == 1 ? _mm512_cvtepu8_epi32(_mm_loadu_si128(from)) : _mm512_cvtepu16_epi32(_mm256_loadu_si256(from));
}

/* Each lane size has its own member, because compilers move a mask through a general register to widen it. */
typedef struct vmask {
    __mmask64 of_bytes;
    __mmask32 of_2;
    __mmask16 of_4;
    __mmask8 of_8;
} vmask;

INLINE vmask m_less(st_dtype type, vec a, vec b) {
    switch (type) {
        case ST_I8: return (vmask){.of_bytes = _mm512_cmpgt_epi8_mask(b, a)};
        case ST_I16: return (vmask){.of_2 = _mm512_cmpgt_epi16_mask(b, a)};
        case ST_I32: return (vmask){.of_4 = _mm512_cmpgt_epi32_mask(b, a)};
        case ST_F32: return (vmask){.of_4 = _mm512_cmp_ps_mask((__m512)b, (__m512)a, _CMP_GT_OQ)};
        case ST_F64: return (vmask){.of_8 = _mm512_cmp_pd_mask((__m512d)b, (__m512d)a, _CMP_GT_OQ)};
        default: return (vmask){.of_8 = _mm512_cmpgt_epi64_mask(b, a)};
    }
}

INLINE vmask m_at_most(st_dtype type, vec a, vec b) {
    if (type == ST_F32) return (vmask){.of_4 = _mm512_cmp_ps_mask((__m512)b, (__m512)a, _CMP_GE_OQ)};
    return (vmask){.of_8 = _mm512_cmp_pd_mask((__m512d)b, (__m512d)a, _CMP_GE_OQ)};
}

INLINE vmask m_unordered(st_dtype type, vec a, vec b) {
    if (type == ST_F32) return (vmask){.of_4 = _mm512_cmp_ps_mask((__m512)a, (__m512)b, _CMP_UNORD_Q)};
    return (vmask){.of_8 = _mm512_cmp_pd_mask((__m512d)a, (__m512d)b, _CMP_UNORD_Q)};
}

INLINE vec m_select(size_t size, vmask mask, vec a, vec b) {
    return size == 4 ? _mm512_mask_blend_epi32(mask.of_4, b, a) : _mm512_mask_blend_epi64(mask.of_8, b, a);
}

INLINE vec m_count(size_t size, vec counts, vmask mask) {
    if (size == 1) return _mm512_mask_sub_epi8(counts, mask.of_bytes, counts, ~v_zero());
    if (size == 2) return _mm512_mask_sub_epi16(counts, mask.of_2, counts, ~v_zero());
    if (size == 4) return _mm512_mask_sub_epi32(counts, mask.of_4, counts, ~v_zero());
    return _mm512_mask_sub_epi64(counts, mask.of_8, counts, ~v_zero());
}

/* The lanes of `among` in which a <= b, for lanes of 4 or 8 bytes. */
INLINE vmask m_also_at_most(st_dtype type, vmask among, vec a, vec b) {
    switch (type) {
        case ST_F32: return (vmask){.of_4 = _mm512_mask_cmp_ps_mask(among.of_4, (__m512)a, (__m512)b, _CMP_LE_OQ)};
        case ST_F64: return (vmask){.of_8 = _mm512_mask_cmp_pd_mask(among.of_8, (__m512d)a, (__m512d)b, _CMP_LE_OQ)};
        case ST_I32: return (vmask){.of_4 = _mm512_mask_cmple_epi32_mask(among.of_4, a, b)};
        case ST_U32: return (vmask){.of_4 = _mm512_mask_cmple_epu32_mask(among.of_4, a, b)};
        case ST_U64: return (vmask){.of_8 = _mm512_mask_cmple_epu64_mask(among.of_8, a, b)};
        default: return (vmask){.of_8 = _mm512_mask_cmple_epi64_mask(among.of_8, a, b)};
    }
}

INLINE vec v_unordered(st_dtype type, vec a, vec b) {
    const vmask mask = m_unordered(type, a, b);
    return type == ST_F32 ? _mm512_movm_epi32(mask.of_4) : _mm512_movm_epi64(mask.of_8);
}

INLINE uint64_t m_bits_of_64(size_t size, vmask *masks) {
    UNROLL for (int i = 0; i < 4; i++) if (size >= 8) masks[i].of_4 = _mm512_kunpackb(masks[2 * i + 1].of_8, masks[2 * i].of_8);
    UNROLL for (int i = 0; i < 2; i++) if (size >= 4) masks[i].of_2 = _mm512_kunpackw(masks[2 * i + 1].of_4, masks[2 * i].of_4);
    return _cvtmask64_u64(size == 1 ? masks[0].of_bytes : _mm512_kunpackd(masks[1].of_2, masks[0].of_2));
}

INLINE vec v_set_lanes(unsigned bits) { return _mm512_mask_compress_epi32(v_zero(), (__mmask16)bits, v_lane_numbers(4)); }

typedef vmask vcompressor;

INLINE vcompressor m_compressor(size_t size, vmask mask, size_t *count) {
    *count = st_mask_count(size == 4 ? mask.of_4 : mask.of_8);
    return mask;
}

INLINE vec v_compressed(size_t size, vec v, vcompressor lanes) {
    return size == 4 ? _mm512_mask_compress_epi32(v, lanes.of_4, v) : _mm512_mask_compress_epi64(v, lanes.of_8, v);
}

/* Compresses in a register, because Zen 4 takes over 100 cycles to compress to memory. */
INLINE size_t v_compress(size_t size, vec v, vec mask, int inverts, void *to) {
    if (inverts) mask = ~mask;
    const vmask lanes = {.of_4 = _mm512_movepi32_mask(mask), .of_8 = _mm512_movepi64_mask(mask)};
    v_store(to, v_compressed(size, v, lanes));
    return (size_t)__builtin_popcount(size == 4 ? lanes.of_4 : lanes.of_8);
}

/* Intel has one port for minima and maxima of this width, and two for logic. */
#define HAS_OWN_OTHER 1
INLINE vec v_other(vec a, vec b, vec least) { return _mm512_ternarylogic_epi32(a, b, least, 0x96); }

INLINE vec v_with_sign(vec magnitude, vec of) { return _mm512_mask_sub_epi32(magnitude, _mm512_movepi32_mask(of), v_zero(), magnitude); }

INLINE vec v_round_to_floats(vec a, vec b) {
    return (vec)_mm512_insertf32x8(_mm512_castps256_ps512(_mm512_cvtpd_ps((__m512d)a)), _mm512_cvtpd_ps((__m512d)b), 1);
}

/* Packing works within each 16 bytes, so a permutation restores the order. */
INLINE vec v_saturate_to_bytes(const vec *v) {
    const vec bytes = _mm512_packs_epi16(_mm512_packs_epi32(v[0], v[1]), _mm512_packs_epi32(v[2], v[3]));
    return _mm512_permutexvar_epi32(_mm512_setr_epi32(0, 4, 8, 12, 1, 5, 9, 13, 2, 6, 10, 14, 3, 7, 11, 15), bytes);
}

INLINE size_t v_sum_bytes(vec v) { return (size_t)_mm512_reduce_add_epi64(_mm512_sad_epu8(v, v_zero())); }

#endif
