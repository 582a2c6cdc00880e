/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* partition_avx512_64.h - AVX-512 primitives for partition.inc on 64-bit integers. */
#ifndef ST_CPU_KERNELS_PARTITION_AVX512_64_H
#define ST_CPU_KERNELS_PARTITION_AVX512_64_H

#include <stddef.h>
#include <stdint.h>

#include "base/inline.h"
#include "base/x86_intrinsics.h"
#include "cpu/kernels/mask_avx512.h"
#include "cpu/vector/compress_permutations.h"

typedef __m512i VECTOR;
enum { WIDTH = 8 };

INLINE __m512i load_vector(const uint64_t *from) { return _mm512_loadu_si512(from); }
INLINE __m512i vector_of(uint64_t key) { return _mm512_set1_epi64((long long)key); }

INLINE size_t spread(__m512i v, __m512i pivots, uint64_t *left, uint64_t *right) {
    const __m512i shifts = _mm512_setr_epi64(0, 3, 6, 9, 12, 15, 18, 21);
    const uint64_t below = st_mask_bits(_mm512_cmplt_epu64_mask(v, pivots));
    const __m512i lanes = _mm512_srlv_epi64(_mm512_set1_epi32((int)st_eight_in_front[below]), shifts);
    v = _mm512_permutexvar_epi64(lanes, v);
    _mm512_storeu_si512(left, v);
    _mm512_storeu_si512(right, v);
    return (size_t)__builtin_popcountll(below);
}

#endif
