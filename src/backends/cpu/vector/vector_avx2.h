/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* vector_avx2.h - the operations of vector.h that depend on the instruction set, for AVX2. */
#ifndef ST_CPU_KERNELS_VECTOR_AVX2_H
#define ST_CPU_KERNELS_VECTOR_AVX2_H

#include "base/x86_intrinsics.h"

#define VECTOR_BYTES 32
#include "cpu/kernels/front_avx2.h"
#include "cpu/vector/compress_permutations.h"
#include "cpu/vector/vector.h"

/* AVX2 has no minimum or maximum of 64-bit integers. Both share these bits, which exchange a and b in the lanes where b is less. */
INLINE vec exchange_bits(vec a, vec b) { return _mm256_andnot_si256(_mm256_cmpgt_epi64(b, a), a ^ b); }

INLINE vec v_min(st_dtype type, vec a, vec b) {
    switch (type) {
        case ST_I8: return _mm256_min_epi8(a, b);
        case ST_I16: return _mm256_min_epi16(a, b);
        case ST_I32: return _mm256_min_epi32(a, b);
        case ST_U32: return _mm256_min_epu32(a, b);
        case ST_F32: return (vec)_mm256_min_ps((__m256)a, (__m256)b);
        case ST_F64: return (vec)_mm256_min_pd((__m256d)a, (__m256d)b);
        default: return a ^ exchange_bits(a, b);
    }
}

INLINE vec v_max(st_dtype type, vec a, vec b) {
    switch (type) {
        case ST_I8: return _mm256_max_epi8(a, b);
        case ST_I16: return _mm256_max_epi16(a, b);
        case ST_I32: return _mm256_max_epi32(a, b);
        case ST_U32: return _mm256_max_epu32(a, b);
        case ST_F32: return (vec)_mm256_max_ps((__m256)a, (__m256)b);
        case ST_F64: return (vec)_mm256_max_pd((__m256d)a, (__m256d)b);
        default: return b ^ exchange_bits(a, b);
    }
}

/* What minima.h needs besides; see vector_simd128.h. The instructions return their second operand if either is NaN. */
#define FLOAT_MAX_KEEPS_NAN 0
#define KEEP_POINTER(pointer) (void)(pointer)
INLINE vec v_best_float(st_dtype type, int is_max, vec best, vec v) { return is_max ? v_max(type, v, best) : v_min(type, v, best); }

INLINE vec v_unordered(st_dtype type, vec a, vec b) {
    if (type == ST_F32) return (vec)_mm256_cmp_ps((__m256)a, (__m256)b, _CMP_UNORD_Q);
    return (vec)_mm256_cmp_pd((__m256d)a, (__m256d)b, _CMP_UNORD_Q);
}

INLINE int v_any(vec mask) { return !_mm256_testz_si256(mask, mask); }

INLINE vec v_load_pieces(const char *from, ptrdiff_t step) {
    const __m128i low = _mm_loadu_si128((const void *)from), high = _mm_loadu_si128((const void *)(from + step));
    return _mm256_inserti128_si256(_mm256_castsi128_si256(low), high, 1);
}

INLINE vec v_zip(size_t size, vec a, vec b, int is_high) {
    if (size == 1) return is_high ? _mm256_unpackhi_epi8(a, b) : _mm256_unpacklo_epi8(a, b);
    if (size == 2) return is_high ? _mm256_unpackhi_epi16(a, b) : _mm256_unpacklo_epi16(a, b);
    if (size == 4) return is_high ? _mm256_unpackhi_epi32(a, b) : _mm256_unpacklo_epi32(a, b);
    return is_high ? _mm256_unpackhi_epi64(a, b) : _mm256_unpacklo_epi64(a, b);
}

INLINE size_t v_compress(size_t size, vec v, vec mask, int inverts, void *to) {
    const unsigned set = (unsigned)(size == 4 ? _mm256_movemask_ps((__m256)mask) : _mm256_movemask_pd((__m256d)mask));
    const unsigned lanes = inverts ? set ^ (size == 4 ? 0xff : 0xf) : set;
    if (size == 4) {
        const __m256i shifts = _mm256_setr_epi32(0, 3, 6, 9, 12, 15, 18, 21);
        v_store(to, _mm256_permutevar8x32_epi32(v, _mm256_srlv_epi32(_mm256_set1_epi32((int)st_eight_in_front[lanes]), shifts)));
    } else {
        v_store(to, st_lanes_in_front(v, lanes));
    }
    return (size_t)__builtin_popcountll(lanes);
}

#endif
