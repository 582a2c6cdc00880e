/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* filter_kernels_avx512.c - tile kernels for x86-64 with AVX-512: 32 registers of 16 floats. */
#if defined(__x86_64__)
#include "base/x86_intrinsics.h"

#define KERNEL st_filter_avx512
#define LANES 16
#define ROWS 14
#define EACH_ROWS(do)                                                                                                                      \
    do (1) do(2) do(3) do(4) do(5) do(6) do(7) do(8) do(9) do(10) do(11) do(12) do(13) do(14)
#define MULTIPLY_ADD _mm512_fmadd_ps
#define MINIMUM _mm512_min_ps
#define MAXIMUM _mm512_max_ps
#define SIGNS(v) _mm512_movepi32_mask((__m512i)(v))
#define LOAD_FIRST(from, count) _mm512_maskz_loadu_ps((__mmask16)((1U << (count)) - 1), from)
/* Builds a vector from the listed lanes: 0 to 15 are the lanes of a, and 16 to 31 those of b. */
#define PICK(a, b, ...) _mm512_permutex2var_ps(a, _mm512_setr_epi32(__VA_ARGS__), b)
#define FIRST_HALVES(a, b) PICK(a, b, 0, 16, 1, 17, 2, 18, 3, 19, 4, 20, 5, 21, 6, 22, 7, 23)
#define LAST_HALVES(a, b) PICK(a, b, 8, 24, 9, 25, 10, 26, 11, 27, 12, 28, 13, 29, 14, 30, 15, 31)
#define FROM_F16(from) _mm512_cvtph_ps(_mm256_loadu_si256(from))
#define FROM_U16(from) _mm512_cvtepu16_epi32(_mm256_loadu_si256(from))
#define FROM_I8(from) _mm512_cvtepi8_epi32(_mm_loadu_si128(from))
#define FROM_U8(from) _mm512_cvtepu8_epi32(_mm_loadu_si128(from))
#define SHORTS_FROM_I8(from) _mm512_cvtepi8_epi16(_mm256_loadu_si256(from))
#define SHORTS_FROM_U8(from) _mm512_cvtepu8_epi16(_mm256_loadu_si256(from))
#define ADD_PRODUCTS(a, b, sums) _mm512_add_epi32((__m512i)(sums), _mm512_madd_epi16((__m512i)(a), (__m512i)(b)))
#include "nearest/filter_tile.inc"
#endif
