/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * sort_avx2.c - quicksort and quickselect of 64-bit integers with AVX2: four lanes at a time in the base and when splitting.
 * Splitting by one permutation is from M. Blacher, J. Giesen, L. Kuehne, "Fast and robust vectorized in-place sorting of
 * primitive types", SEA 2021.
 */
#if defined(__x86_64__)
#include "cpu/kernels/sort_avx2.h"

#include <string.h>

#include "base/inline.h"
#include "base/x86_intrinsics.h"
#include "cpu/vector/partition_avx2_64.h"

#define SORT_NAME(operation) st_avx2_##operation

/* Lanes of b where `mask` is all ones, of a where it is 0. */
INLINE __m256i blended(__m256i a, __m256i b, __m256i mask) {
    return _mm256_castpd_si256(_mm256_blendv_pd(_mm256_castsi256_pd(a), _mm256_castsi256_pd(b), _mm256_castsi256_pd(mask)));
}

/*
 * After it a <= b in every lane. The greater is what the other two leave of all three's exclusive or: comparing and blending
 * keep two of the processor's four vector units busy, logic runs on any.
 */
INLINE void order_pair(__m256i *a, __m256i *b) {
    const __m256i low = blended(*a, *b, _mm256_cmpgt_epi64(*a, *b));
    *b = _mm256_xor_si256(_mm256_xor_si256(*a, *b), low);
    *a = low;
}

/* The same, but a >= b in the lanes of `upper`. */
INLINE void order_within(__m256i *a, __m256i *b, unsigned upper) {
    const __m256i bits = _mm256_setr_epi64x(1, 2, 4, 8);
    const __m256i lanes = _mm256_cmpeq_epi64(_mm256_and_si256(_mm256_set1_epi64x((long long)upper), bits), bits);
    const __m256i first = blended(*a, *b, _mm256_xor_si256(_mm256_cmpgt_epi64(*a, *b), lanes));
    *b = _mm256_xor_si256(_mm256_xor_si256(*a, *b), first);
    *a = first;
}

/* The compiler must not see through a row: it would undo the flips of the top bit by longer chains of exclusive ors. */
INLINE __m256i opaque(__m256i v) {
    __asm__("" : "+x"(v));
    return v;
}

INLINE __m256i lanes_below(ptrdiff_t count) {
    return _mm256_cmpgt_epi64(_mm256_set1_epi64x(count), _mm256_setr_epi64x(0, 1, 2, 3));
}

INLINE __m256i load_row(const st_narrow *from) { return opaque(top_flipped(_mm256_loadu_si256((const void *)from))); }
INLINE void store_row(st_narrow *to, __m256i v) { _mm256_storeu_si256((void *)to, top_flipped(opaque(v))); }
INLINE __m256i load_row_padded(const st_narrow *from, ptrdiff_t count) {
    const __m256i lanes = lanes_below(count);
    const __m256i v = _mm256_maskload_epi64((const void *)from, lanes);
    return opaque(blended(_mm256_set1_epi64x(INT64_MAX), top_flipped(v), lanes));
}
INLINE void store_row_padded(st_narrow *to, ptrdiff_t count, __m256i v) {
    if (count >= 4) /* masked stores are slow */
        store_row(to, v);
    else if (count > 0)
        _mm256_maskstore_epi64((void *)to, lanes_below(count), top_flipped(opaque(v)));
}

#define HALF ST_AVX2_SORT_HALF
#include "cpu/kernels/sort_columns.inc"

/* What AVX-512 has. */
INLINE int sorts_together(size_t count) { return (void)count, 0; }
INLINE size_t settle_last_ties(st_narrow *entries, size_t count, size_t k, st_narrow *spare, size_t most) {
    return (void)entries, (void)k, (void)spare, (void)most, count;
}
INLINE void sort_first_together(const st_narrow *from, st_narrow *to, size_t count, size_t k) { (void)from, (void)to, (void)count, (void)k; }

#include "cpu/kernels/sort_split.inc"
#include "cpu/kernels/sort_buckets.inc"

#endif
