/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* vector_sse42.h - the operations of vector_simd128.h for x86-64 with SSE4.2 and POPCNT. */
#ifndef ST_CPU_KERNELS_VECTOR_SSE42_H
#define ST_CPU_KERNELS_VECTOR_SSE42_H

#include <nmmintrin.h>

#define FLOAT_MAX_KEEPS_NAN 0
#define NEEDS_PREFETCH 1
#define KEEP_POINTER(pointer) (void)(pointer)

INLINE vec v_blend(vec mask, vec a, vec b) { return _mm_blendv_epi8(b, a, mask); }

/* There is no minimum or maximum of 64-bit integers. Both share these bits, which exchange a and b in the lanes where b is less. */
INLINE vec exchange_bits(vec a, vec b) { return _mm_andnot_si128(_mm_cmpgt_epi64(b, a), a ^ b); }

INLINE vec v_min(st_dtype type, vec a, vec b) {
    switch (type) {
        case ST_I8: return _mm_min_epi8(a, b);
        case ST_I16: return _mm_min_epi16(a, b);
        case ST_I32: return _mm_min_epi32(a, b);
        case ST_U32: return _mm_min_epu32(a, b);
        case ST_F32: return (vec)_mm_min_ps((__m128)a, (__m128)b);
        case ST_F64: return (vec)_mm_min_pd((__m128d)a, (__m128d)b);
        default: return a ^ exchange_bits(a, b);
    }
}

INLINE vec v_max(st_dtype type, vec a, vec b) {
    switch (type) {
        case ST_I8: return _mm_max_epi8(a, b);
        case ST_I16: return _mm_max_epi16(a, b);
        case ST_I32: return _mm_max_epi32(a, b);
        case ST_U32: return _mm_max_epu32(a, b);
        case ST_F32: return (vec)_mm_max_ps((__m128)a, (__m128)b);
        case ST_F64: return (vec)_mm_max_pd((__m128d)a, (__m128d)b);
        default: return b ^ exchange_bits(a, b);
    }
}

INLINE vec v_unordered(st_dtype type, vec a, vec b) {
    return type == ST_F32 ? (vec)_mm_cmpunord_ps((__m128)a, (__m128)b) : (vec)_mm_cmpunord_pd((__m128d)a, (__m128d)b);
}

/* The instructions return their second operand if either is NaN. */
INLINE vec v_best_float(st_dtype type, int is_max, vec best, vec v) { return is_max ? v_max(type, v, best) : v_min(type, v, best); }
INLINE vec v_rough_best_float(int is_max, vec best, vec v) { return v_best_float(ST_F32, is_max, best, v); }

INLINE int v_any(vec mask) { return !_mm_testz_si128(mask, mask); }
INLINE vec v_permute(vec v, vec bytes) { return _mm_shuffle_epi8(v, bytes); }

INLINE vec v_narrow(size_t size, vec a, vec b) {
    if (size == 8) return (vec)_mm_shuffle_ps((__m128)a, (__m128)b, 0x88);
    return size == 4 ? _mm_packs_epi32(a, b) : _mm_packs_epi16(a, b);
}

INLINE unsigned v_lane_bits(size_t size, vec mask) {
    return (unsigned)(size == 4 ? _mm_movemask_ps((__m128)mask) : _mm_movemask_pd((__m128d)mask));
}

INLINE unsigned v_counted_bits(vec mask, size_t *count) {
    const unsigned bits = v_lane_bits(4, mask);
    *count = (size_t)__builtin_popcount(bits);
    return bits;
}

INLINE uint64_t byte_bits(vec mask) { return (unsigned)_mm_movemask_epi8(mask); }
INLINE uint64_t v_byte_bits(vec a, vec b, vec c, vec d) {
    return byte_bits(a) | byte_bits(b) << 16 | byte_bits(c) << 32 | byte_bits(d) << 48;
}
INLINE size_t v_first_byte(vec mask) { return (size_t)__builtin_ctzll(byte_bits(mask) | 1 << 16); }

INLINE vec v_load_widened(size_t size, const void *from) {
    const vec narrow = {(long long)load_lane(4 * size, from)};
    return size == 2 ? _mm_cvtepu16_epi32(narrow) : _mm_cvtepu8_epi32(narrow);
}

INLINE vec v_with_sign(vec magnitude, vec of) { return _mm_sign_epi32(magnitude, of); }
INLINE vec v_round_to_floats(vec a, vec b) { return (vec)_mm_movelh_ps(_mm_cvtpd_ps((__m128d)a), _mm_cvtpd_ps((__m128d)b)); }
INLINE vec v_saturate_to_bytes(const vec *v) { return _mm_packs_epi16(_mm_packs_epi32(v[0], v[1]), _mm_packs_epi32(v[2], v[3])); }
INLINE size_t v_sum_bytes(vec v) { return v_sum(8, _mm_sad_epu8(v, v_zero())); }

#endif
