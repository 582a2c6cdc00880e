/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fft_kernels_avx2.c - passes for x86-64 with AVX2 and FMA. */
#if defined(__x86_64__)
#include <stddef.h>

#include "base/x86_intrinsics.h"

#define NAME(x) x##_f32
#define REAL float
#define VECTOR __m256
#define LANES 4
#define LOAD(p) _mm256_loadu_ps(p)
#define STORE(p, v) _mm256_storeu_ps(p, v)
#define EACH(x) _mm256_set1_ps(x)
#define SWAP(v) _mm256_permute_ps(v, 0xb1)
#define EVEN(v) _mm256_moveldup_ps(v)
#define ODD(v) _mm256_movehdup_ps(v)
#define REVERSE(v) _mm256_castpd_ps(_mm256_permute4x64_pd(_mm256_castps_pd(v), 0x1b))
#define MULTIPLY_ADD(a, b, c) _mm256_fmadd_ps(a, b, c)
#define ALTERNATE(a, b, c) _mm256_fmaddsub_ps(a, b, c)
#define FIRST_PAIRS(re, im) _mm256_permute2f128_ps(_mm256_unpacklo_ps(re, im), _mm256_unpackhi_ps(re, im), 0x20)
#define LAST_PAIRS(re, im) _mm256_permute2f128_ps(_mm256_unpacklo_ps(re, im), _mm256_unpackhi_ps(re, im), 0x31)
#define IN_ORDER(v) _mm256_castpd_ps(_mm256_permute4x64_pd(_mm256_castps_pd(v), 0xd8))
#define REAL_PARTS(first, last) IN_ORDER(_mm256_shuffle_ps(first, last, 0x88))
#define IMAGINARY_PARTS(first, last) IN_ORDER(_mm256_shuffle_ps(first, last, 0xdd))
#define LOAD_APART(p, pitch) _mm256_set_m128(load_two_f32((p) + 2 * (pitch), pitch), load_two_f32(p, pitch))
#define STORE_APART(p, pitch, v) (store_two_f32(p, pitch, _mm256_castps256_ps128(v)), store_two_f32((p) + 2 * (pitch), pitch, HIGH(v)))
#define HIGH(v) _mm256_extractf128_ps(v, 1)
static inline __m128 load_two_f32(const char *from, ptrdiff_t pitch) {
    return _mm_loadh_pi(_mm_castsi128_ps(_mm_loadu_si64(from)), (const void *)(from + pitch));
}
static inline void store_two_f32(char *to, ptrdiff_t pitch, __m128 v) {
    _mm_storel_pi((void *)to, v);
    _mm_storeh_pi((void *)(to + pitch), v);
}
#define TRANSPOSE(x) transpose_block_f32(x)
static inline void transpose_block_f32(__m256 x[4]) {
    const __m256d a = _mm256_castps_pd(x[0]), b = _mm256_castps_pd(x[1]), c = _mm256_castps_pd(x[2]), d = _mm256_castps_pd(x[3]);
    const __m256d ab = _mm256_unpacklo_pd(a, b), cd = _mm256_unpacklo_pd(c, d);
    const __m256d ab_odd = _mm256_unpackhi_pd(a, b), cd_odd = _mm256_unpackhi_pd(c, d);
    x[0] = _mm256_castpd_ps(_mm256_permute2f128_pd(ab, cd, 0x20));
    x[1] = _mm256_castpd_ps(_mm256_permute2f128_pd(ab_odd, cd_odd, 0x20));
    x[2] = _mm256_castpd_ps(_mm256_permute2f128_pd(ab, cd, 0x31));
    x[3] = _mm256_castpd_ps(_mm256_permute2f128_pd(ab_odd, cd_odd, 0x31));
}
#include "spectral/fft_kernels.inc"

#define NAME(x) x##_f64
#define REAL double
#define VECTOR __m256d
#define LANES 2
#define LOAD(p) _mm256_loadu_pd(p)
#define STORE(p, v) _mm256_storeu_pd(p, v)
#define EACH(x) _mm256_set1_pd(x)
#define SWAP(v) _mm256_permute_pd(v, 5)
#define EVEN(v) _mm256_movedup_pd(v)
#define ODD(v) _mm256_permute_pd(v, 15)
#define REVERSE(v) _mm256_permute2f128_pd(v, v, 1)
#define MULTIPLY_ADD(a, b, c) _mm256_fmadd_pd(a, b, c)
#define ALTERNATE(a, b, c) _mm256_fmaddsub_pd(a, b, c)
#define FIRST_PAIRS(re, im) _mm256_permute2f128_pd(_mm256_unpacklo_pd(re, im), _mm256_unpackhi_pd(re, im), 0x20)
#define LAST_PAIRS(re, im) _mm256_permute2f128_pd(_mm256_unpacklo_pd(re, im), _mm256_unpackhi_pd(re, im), 0x31)
#define REAL_PARTS(first, last) _mm256_permute4x64_pd(_mm256_unpacklo_pd(first, last), 0xd8)
#define IMAGINARY_PARTS(first, last) _mm256_permute4x64_pd(_mm256_unpackhi_pd(first, last), 0xd8)
#define LOAD_APART(p, pitch) _mm256_loadu2_m128d((const void *)((p) + (pitch)), (const void *)(p))
#define STORE_APART(p, pitch, v) _mm256_storeu2_m128d((void *)((p) + (pitch)), (void *)(p), v)
#define TRANSPOSE(x) transpose_block_f64(x)
static inline void transpose_block_f64(__m256d x[2]) {
    const __m256d a = x[0], b = x[1];
    x[0] = _mm256_permute2f128_pd(a, b, 0x20);
    x[1] = _mm256_permute2f128_pd(a, b, 0x31);
}
#include "spectral/fft_kernels.inc"

const st_transform_kernels st_transform_avx2 = {ST_PASS_KERNELS(4, f32, &short_lines_f32), ST_PASS_KERNELS(2, f64, &short_lines_f64)};
#endif
