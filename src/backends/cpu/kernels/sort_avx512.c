/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * sort_avx512.c - quicksort and quickselect of 64-bit integers with AVX-512: four lanes at a time in the base, eight when
 * splitting.
 * Splitting by one permutation is from M. Blacher, J. Giesen, L. Kuehne, "Fast and robust vectorized in-place sorting of
 * primitive types", SEA 2021.
 */
#if defined(__x86_64__)
#include "cpu/kernels/sort_avx512.h"

#include <string.h>

#include "base/inline.h"
#include "base/x86_intrinsics.h"
#include "cpu/kernels/mask_avx512.h"
#include "cpu/vector/partition_avx512_64.h"

#define SORT_NAME(operation) st_avx512_##operation

/*
 * After it a <= b in every lane. The greater is what the other two leave of all three's exclusive or: minima keep two of
 * the processor's four vector units busy, logic runs on any.
 */
INLINE void order_pair(__m256i *a, __m256i *b) {
    const __m256i low = _mm256_min_epu64(*a, *b);
    *b = _mm256_ternarylogic_epi64(*a, *b, low, 0x96);
    *a = low;
}

/* The same, but a >= b in the lanes of `upper`. */
INLINE void order_within(__m256i *a, __m256i *b, __mmask8 upper) {
    const __m256i low = _mm256_min_epu64(*a, *b);
    const __m256i first = _mm256_mask_ternarylogic_epi64(low, upper, *a, *b, 0x96);
    *b = _mm256_ternarylogic_epi64(*a, *b, first, 0x96);
    *a = first;
}

/* The compiler must not see that rows lie side by side: it would load them in pairs, and take these apart through memory. */
INLINE __m256i opaque(__m256i v) {
    __asm__("" : "+v"(v));
    return v;
}

INLINE __mmask8 lanes_below(ptrdiff_t count) {
    return _mm256_cmpgt_epi64_mask(_mm256_set1_epi64x(count), _mm256_setr_epi64x(0, 1, 2, 3));
}

INLINE __m256i load_row(const st_narrow *from) { return opaque(_mm256_loadu_si256((const void *)from)); }
INLINE void store_row(st_narrow *to, __m256i v) { _mm256_storeu_si256((void *)to, opaque(v)); }
INLINE __m256i load_row_padded(const st_narrow *from, ptrdiff_t count) {
    return _mm256_mask_loadu_epi64(_mm256_set1_epi64x(-1), lanes_below(count), from);
}
INLINE void store_row_padded(st_narrow *to, ptrdiff_t count, __m256i v) {
    _mm256_mask_storeu_epi64(to, lanes_below(count), v);
}

#define HALF ST_AVX512_SORT_HALF
#include "cpu/kernels/sort_columns.inc"

#include "cpu/kernels/many_avx512.h"

#include "cpu/kernels/sort_split.inc"
#include "cpu/kernels/sort_buckets.inc"

#endif
