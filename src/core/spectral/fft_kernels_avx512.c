/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fft_kernels_avx512.c - passes for x86-64 with AVX-512. */
#if defined(__x86_64__)
#include "base/x86_intrinsics.h"

/* Transposes a 4 x 4 matrix of complex doubles, with one row in each register. */
static inline void transpose_block_f64(__m512d x[4]) {
    const __m512d ab = _mm512_shuffle_f64x2(x[0], x[1], 0x44), cd = _mm512_shuffle_f64x2(x[2], x[3], 0x44);
    const __m512d ab_later = _mm512_shuffle_f64x2(x[0], x[1], 0xee), cd_later = _mm512_shuffle_f64x2(x[2], x[3], 0xee);
    x[0] = _mm512_shuffle_f64x2(ab, cd, 0x88);
    x[1] = _mm512_shuffle_f64x2(ab, cd, 0xdd);
    x[2] = _mm512_shuffle_f64x2(ab_later, cd_later, 0x88);
    x[3] = _mm512_shuffle_f64x2(ab_later, cd_later, 0xdd);
}

/*
 * Transposes an 8 x 8 matrix of complex floats. Interleaving each pair of rows yields 128-bit units of two numbers, which are then
 * transposed as two 4 x 4 matrices.
 */
static inline void transpose_block_f32(__m512 x[8]) {
    __m512d even[4], odd[4];
    for (int i = 0; i < 4; i++) {
        const __m512d a = _mm512_castps_pd(x[2 * i]), b = _mm512_castps_pd(x[2 * i + 1]);
        even[i] = _mm512_unpacklo_pd(a, b);
        odd[i] = _mm512_unpackhi_pd(a, b);
    }
    transpose_block_f64(even);
    transpose_block_f64(odd);
    for (int i = 0; i < 4; i++) {
        x[2 * i] = _mm512_castpd_ps(even[i]);
        x[2 * i + 1] = _mm512_castpd_ps(odd[i]);
    }
}

static inline __m512 reverse_f32(__m512 v) {
    const __m512d pairs = _mm512_permutex_pd(_mm512_castps_pd(v), 0x1b);
    return _mm512_castpd_ps(_mm512_shuffle_f64x2(pairs, pairs, 0x4e));
}

/*
 * These return the index vector a, b, a + step, b + step, ... for a two-register permutation. Indices from 16 up (for floats) or from 8 up
 * (for doubles) select from the second register.
 */
static inline __m512i indices_f32(int a, int b, int step) {
    return _mm512_setr_epi32(a, b, a + step, b + step, a + 2 * step, b + 2 * step, a + 3 * step, b + 3 * step, a + 4 * step, b + 4 * step,
                             a + 5 * step, b + 5 * step, a + 6 * step, b + 6 * step, a + 7 * step, b + 7 * step);
}
static inline __m512i indices_f64(int a, int b, int step) {
    return _mm512_setr_epi64(a, b, a + step, b + step, a + 2 * step, b + 2 * step, a + 3 * step, b + 3 * step);
}

#define NAME(x) x##_f32
#define REAL float
#define VECTOR __m512
#define LANES 8
#define LOAD(p) _mm512_loadu_ps(p)
#define STORE(p, v) _mm512_storeu_ps(p, v)
#define EACH(x) _mm512_set1_ps(x)
#define SWAP(v) _mm512_permute_ps(v, 0xb1)
#define EVEN(v) _mm512_moveldup_ps(v)
#define ODD(v) _mm512_movehdup_ps(v)
#define REVERSE(v) reverse_f32(v)
#define MULTIPLY_ADD(a, b, c) _mm512_fmadd_ps(a, b, c)
#define ALTERNATE(a, b, c) _mm512_fmaddsub_ps(a, b, c)
#define FIRST_PAIRS(re, im) _mm512_permutex2var_ps(re, indices_f32(0, 16, 1), im)
#define LAST_PAIRS(re, im) _mm512_permutex2var_ps(re, indices_f32(8, 24, 1), im)
#define REAL_PARTS(first, last) _mm512_permutex2var_ps(first, indices_f32(0, 2, 4), last)
#define IMAGINARY_PARTS(first, last) _mm512_permutex2var_ps(first, indices_f32(1, 3, 4), last)
#define TRANSPOSE(x) transpose_block_f32(x)
#define STORE_FOURS(p, x) store_fours_f32(p, x)
static inline void store_fours_f32(float *to, const __m512 *x) {
    const __m512d a = _mm512_castps_pd(x[0]), b = _mm512_castps_pd(x[1]), c = _mm512_castps_pd(x[2]), d = _mm512_castps_pd(x[3]);
    __m512d transposed[] = {_mm512_unpacklo_pd(a, b), _mm512_unpacklo_pd(c, d), _mm512_unpackhi_pd(a, b), _mm512_unpackhi_pd(c, d)};
    transpose_block_f64(transposed);
    for (int i = 0; i < 4; i++) _mm512_storeu_pd(to + 16 * i, transposed[i]);
}
#include "spectral/fft_kernels.inc"

#define NAME(x) x##_f64
#define REAL double
#define VECTOR __m512d
#define LANES 4
#define LOAD(p) _mm512_loadu_pd(p)
#define STORE(p, v) _mm512_storeu_pd(p, v)
#define EACH(x) _mm512_set1_pd(x)
#define SWAP(v) _mm512_permute_pd(v, 0x55)
#define EVEN(v) _mm512_movedup_pd(v)
#define ODD(v) _mm512_permute_pd(v, 0xff)
#define REVERSE(v) _mm512_shuffle_f64x2(v, v, 0x1b)
#define MULTIPLY_ADD(a, b, c) _mm512_fmadd_pd(a, b, c)
#define ALTERNATE(a, b, c) _mm512_fmaddsub_pd(a, b, c)
#define FIRST_PAIRS(re, im) _mm512_permutex2var_pd(re, indices_f64(0, 8, 1), im)
#define LAST_PAIRS(re, im) _mm512_permutex2var_pd(re, indices_f64(4, 12, 1), im)
#define REAL_PARTS(first, last) _mm512_permutex2var_pd(first, indices_f64(0, 2, 4), last)
#define IMAGINARY_PARTS(first, last) _mm512_permutex2var_pd(first, indices_f64(1, 3, 4), last)
#define TRANSPOSE(x) transpose_block_f64(x)
#include "spectral/fft_kernels.inc"

const st_transform_kernels st_transform_avx512 = {ST_PASS_KERNELS(8, f32, NULL), ST_PASS_KERNELS(4, f64, NULL)};
#endif
