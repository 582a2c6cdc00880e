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

#define FLOAT_MAX_KEEPS_NAN 0
#define NEEDS_PREFETCH 1
#define KEEP_POINTER(pointer) (void)(pointer)

/* The instructions return their second operand if either is NaN. */
INLINE vec v_best_float(st_dtype type, int is_max, vec best, vec v) { return is_max ? v_max(type, v, best) : v_min(type, v, best); }
INLINE vec v_rough_best_float(int is_max, vec best, vec v) { return v_best_float(ST_F32, is_max, best, v); }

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

INLINE unsigned v_lane_bits(size_t size, vec mask) {
    return (unsigned)(size == 4 ? _mm256_movemask_ps((__m256)mask) : _mm256_movemask_pd((__m256d)mask));
}

INLINE vec v_load_widened(size_t size, const void *from) {
    return size == 1 ? _mm256_cvtepu8_epi32(_mm_loadl_epi64(from)) : _mm256_cvtepu16_epi32(_mm_loadu_si128(from));
}

INLINE vec m_select(size_t size, vmask mask, vec a, vec b) {
    if (size < 4) return _mm256_blendv_epi8(b, a, mask);
    return (vec)_mm256_blendv_ps((__m256)b, (__m256)a, (__m256)mask);
}

/* The low three bits of each lane have its source. */
INLINE vec lane_sources(unsigned bits) {
    return _mm256_srlv_epi32(_mm256_set1_epi32((int)st_eight_in_front[bits]), _mm256_setr_epi32(0, 3, 6, 9, 12, 15, 18, 21));
}

INLINE vec v_set_lanes(unsigned bits) { return lane_sources(bits) & v_splat(4, 7); }

typedef unsigned vcompressor; /* one bit for each lane */

INLINE vcompressor m_compressor(size_t size, vmask mask, size_t *count) {
    const unsigned bits = v_lane_bits(size, mask);
    *count = (size_t)__builtin_popcountll(bits);
    return bits;
}

INLINE vec v_compressed(size_t size, vec v, vcompressor lanes) {
    return size == 8 ? st_lanes_in_front(v, lanes) : _mm256_permutevar8x32_epi32(v, lane_sources(lanes));
}

INLINE size_t v_compress(size_t size, vec v, vec mask, int inverts, void *to) {
    const unsigned all = (1U << VECTOR_BYTES / size) - 1;
    const unsigned lanes = v_lane_bits(size, mask) ^ (inverts ? all : 0);
    v_store(to, v_compressed(size, v, lanes));
    return (size_t)__builtin_popcountll(lanes);
}

/* Packing works within each half of a register, so a permutation restores the order. */
INLINE vec v_saturate_to_bytes(const vec *v) {
    const vec bytes = _mm256_packs_epi16(_mm256_packs_epi32(v[0], v[1]), _mm256_packs_epi32(v[2], v[3]));
    return _mm256_permutevar8x32_epi32(bytes, _mm256_setr_epi32(0, 4, 1, 5, 2, 6, 3, 7));
}

/* Narrows the masks of 32 lanes to bytes, which takes half as long as extracting the bits of each register. */
INLINE vec byte_masks(size_t size, const vmask *masks) {
    if (size == 1) return masks[0];
    if (size == 2) return _mm256_permute4x64_epi64(_mm256_packs_epi16(masks[0], masks[1]), 0xd8);
    if (size == 4) return v_saturate_to_bytes(masks);
    vec halves[4];
    UNROLL for (int i = 0; i < 4; i++) halves[i] = (vec)_mm256_shuffle_ps((__m256)masks[2 * i], (__m256)masks[2 * i + 1], 0x88);
    const vec pairs = _mm256_packs_epi16(_mm256_packs_epi32(halves[0], halves[1]), _mm256_packs_epi32(halves[2], halves[3]));
    const __m128i order = _mm_setr_epi8(0, 1, 8, 9, 2, 3, 10, 11, 4, 5, 12, 13, 6, 7, 14, 15);
    return _mm256_shuffle_epi8(_mm256_permute4x64_epi64(pairs, 0xd8), _mm256_broadcastsi128_si256(order));
}

INLINE uint64_t m_bits_of_64(size_t size, vmask *masks) {
    const uint64_t low = (uint32_t)_mm256_movemask_epi8(byte_masks(size, masks));
    const uint64_t high = (uint32_t)_mm256_movemask_epi8(byte_masks(size, masks + size));
    return high << 32 | low;
}

INLINE vec v_with_sign(vec magnitude, vec of) { return _mm256_sign_epi32(magnitude, of); }
INLINE vec v_round_to_floats(vec a, vec b) { return (vec)_mm256_set_m128(_mm256_cvtpd_ps((__m256d)b), _mm256_cvtpd_ps((__m256d)a)); }

INLINE size_t v_sum_bytes(vec v) {
    const vec sums = _mm256_sad_epu8(v, v_zero());
    const __m128i two = _mm256_castsi256_si128(sums) + _mm256_extracti128_si256(sums, 1);
    return (size_t)(two + _mm_unpackhi_epi64(two, two))[0];
}

#endif
