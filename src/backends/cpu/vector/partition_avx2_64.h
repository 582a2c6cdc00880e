/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* partition_avx2_64.h - AVX2 primitives for partition.inc on 64-bit integers. */
#ifndef ST_CPU_KERNELS_PARTITION_AVX2_64_H
#define ST_CPU_KERNELS_PARTITION_AVX2_64_H

#include <stddef.h>
#include <stdint.h>

#include "base/inline.h"
#include "base/x86_intrinsics.h"
#include "cpu/kernels/front_avx2.h"

typedef __m256i VECTOR;
enum { WIDTH = 4 };

/* AVX2 comparisons are signed, so the top bit of each operand is flipped. */
INLINE __m256i top_flipped(__m256i v) { return _mm256_xor_si256(v, _mm256_set1_epi64x(INT64_MIN)); }

INLINE VECTOR load_vector(const uint64_t *from) { return _mm256_loadu_si256((const void *)from); }
INLINE VECTOR vector_of(uint64_t key) { return top_flipped(_mm256_set1_epi64x((long long)key)); }

INLINE size_t spread(VECTOR v, VECTOR pivots, uint64_t *left, uint64_t *right) {
    const __m256i below = _mm256_cmpgt_epi64(pivots, top_flipped(v));
    const unsigned mask = (unsigned)_mm256_movemask_pd(_mm256_castsi256_pd(below));
    v = st_lanes_in_front(v, mask);
    _mm256_storeu_si256((void *)left, v);
    _mm256_storeu_si256((void *)right, v);
    return (size_t)__builtin_popcountll(mask);
}

#endif
