/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* vector_avx512.h - the operations of vector.h that depend on the instruction set, for AVX-512. */
#ifndef ST_CPU_KERNELS_VECTOR_AVX512_H
#define ST_CPU_KERNELS_VECTOR_AVX512_H

#include "base/x86_intrinsics.h"

#define VECTOR_BYTES 64
#include "cpu/vector/vector.h"

INLINE vec v_min(st_dtype type, vec a, vec b) {
    switch (type) {
        case ST_I8: return _mm512_min_epi8(a, b);
        case ST_I16: return _mm512_min_epi16(a, b);
        case ST_I32: return _mm512_min_epi32(a, b);
        case ST_F64: return (vec)_mm512_min_pd((__m512d)a, (__m512d)b);
        default: return _mm512_min_epi64(a, b);
    }
}

INLINE vec v_max(st_dtype type, vec a, vec b) {
    switch (type) {
        case ST_I8: return _mm512_max_epi8(a, b);
        case ST_I16: return _mm512_max_epi16(a, b);
        case ST_I32: return _mm512_max_epi32(a, b);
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

/* Compresses in a register, because Zen 4 takes over 100 cycles to compress to memory. */
INLINE size_t v_compress(size_t size, vec v, vec mask, int inverts, void *to) {
    if (inverts) mask = ~mask;
    if (size == 4) {
        const __mmask16 lanes = _mm512_movepi32_mask(mask);
        v_store(to, _mm512_mask_compress_epi32(v, lanes, v));
        return (size_t)__builtin_popcount(lanes);
    }
    const __mmask8 lanes = _mm512_movepi64_mask(mask);
    v_store(to, _mm512_mask_compress_epi64(v, lanes, v));
    return (size_t)__builtin_popcount(lanes);
}

#endif
