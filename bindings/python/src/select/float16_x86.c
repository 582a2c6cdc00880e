/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* float16_x86.c - see float16_x86.h. */
#include "select/float16_x86.h"

#if defined(__x86_64__)
#include <immintrin.h>
#include <math.h>

#include "spiraltorch/trace.h"

#define WITH_F16C __attribute__((target("avx,f16c")))

enum { LANES = 8 };

WITH_F16C static inline __m256 rounded(__m256 x) { return _mm256_cvtph_ps(_mm256_cvtps_ph(x, _MM_FROUND_TO_NEAREST_INT)); }

/* The steps from the nearer neighbors, rounded once to float16. Those from the upper one have the sign bit. */
WITH_F16C static inline __m128 steps_of(__m256d weights) {
    const __m256d is_upper = _mm256_cmp_pd(weights, _mm256_set1_pd(0.5), _CMP_GE_OQ);
    const __m256d size = _mm256_min_pd(weights, 1 - weights);
    const __m256d shift = _mm256_max_pd(_mm256_and_pd(size, _mm256_set1_pd(INFINITY)), _mm256_set1_pd(0x1p-14)) * 0x1.8p42;
    return _mm256_cvtpd_ps(_mm256_or_pd((size + shift) - shift, _mm256_and_pd(is_upper, _mm256_set1_pd(-0.0))));
}

WITH_F16C static size_t combine(int is_mean, st_py_neighbors of, int *is_special) {
    const __m128 first_step = steps_of(_mm256_set1_pd(of.weights[0]));
    __m256 steps = _mm256_set_m128(first_step, first_step), special = _mm256_setzero_ps();
    for (size_t i = 0; i < of.count / LANES; i++) {
        const __m256 a = _mm256_cvtph_ps(_mm_loadu_si128((const __m128i_u *)of.below + i));
        const __m256 b = _mm256_cvtph_ps(_mm_loadu_si128((const __m128i_u *)of.above + i));
        if (of.weight_stride != 0)
            steps =
                _mm256_set_m128(steps_of(_mm256_loadu_pd(of.weights + LANES * i + 4)), steps_of(_mm256_loadu_pd(of.weights + LANES * i)));
        const __m256 result = is_mean ? rounded(a + b) * 0.5F : _mm256_blendv_ps(a, b, steps) + rounded(rounded(b - a) * steps);
        special = _mm256_or_ps(special, _mm256_and_ps(_mm256_cmp_ps(a, a, _CMP_ORD_Q), _mm256_cmp_ps(a, result * 0, _CMP_UNORD_Q)));
        _mm_storeu_si128((__m128i_u *)of.results + i, _mm256_cvtps_ph(result, _MM_FROUND_TO_NEAREST_INT));
    }
    *is_special = _mm256_movemask_ps(special) != 0;
    return of.count / LANES * LANES;
}

size_t st_py_combine_float16_x86(int is_mean, st_py_neighbors of, int *is_special) {
    if (!of.allows_f16c || of.count < LANES) return 0;
    st_trace_note_path("quantile/f16c");
    return combine(is_mean, of, is_special);
}
#else
size_t st_py_combine_float16_x86(int is_mean, st_py_neighbors of, int *is_special) {
    (void)is_mean;
    (void)of;
    *is_special = 0;
    return 0;
}
#endif
