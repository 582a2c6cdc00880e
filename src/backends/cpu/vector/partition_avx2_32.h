/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* partition_avx2_32.h - AVX2 primitives for partition.inc on 32-bit integers. With AVX-512, they use its unsigned comparisons. */
#ifndef ST_CPU_KERNELS_PARTITION_AVX2_32_H
#define ST_CPU_KERNELS_PARTITION_AVX2_32_H

#include <stddef.h>
#include <stdint.h>

#include "base/inline.h"
#include "base/x86_intrinsics.h"
#include "cpu/vector/compress_permutations.h"

typedef __m256i VECTOR;
enum { WIDTH = 8 };

INLINE VECTOR load_vector(const uint32_t *from) { return _mm256_loadu_si256((const void *)from); }

#if defined(__AVX512VL__)
INLINE VECTOR vector_of(uint32_t key) { return _mm256_set1_epi32((int)key); }
INLINE unsigned lanes_below(VECTOR v, VECTOR pivots) { return _cvtmask8_u32(_mm256_cmplt_epu32_mask(v, pivots)); }
#else
/* AVX2 comparisons are signed, so the top bit of each operand is flipped. */
INLINE __m256i top_flipped(__m256i v) { return _mm256_xor_si256(v, _mm256_set1_epi32(INT32_MIN)); }
INLINE VECTOR vector_of(uint32_t key) { return top_flipped(_mm256_set1_epi32((int)key)); }
INLINE unsigned lanes_below(VECTOR v, VECTOR pivots) {
    return (unsigned)_mm256_movemask_ps(_mm256_castsi256_ps(_mm256_cmpgt_epi32(pivots, top_flipped(v))));
}
#endif

INLINE size_t spread(VECTOR v, VECTOR pivots, uint32_t *left, uint32_t *right) {
    const __m256i shifts = _mm256_setr_epi32(0, 3, 6, 9, 12, 15, 18, 21);
    const unsigned below = lanes_below(v, pivots);
    v = _mm256_permutevar8x32_epi32(v, _mm256_srlv_epi32(_mm256_set1_epi32((int)st_eight_in_front[below]), shifts));
    _mm256_storeu_si256((void *)left, v);
    _mm256_storeu_si256((void *)right, v);
    return (size_t)__builtin_popcountll(below);
}

#endif
