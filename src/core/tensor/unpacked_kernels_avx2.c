/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* unpacked_kernels_avx2.c - products with unpacked weights for x86-64 with AVX2, FMA and F16C. */
#if defined(__x86_64__)
#include <immintrin.h>

#define KERNELS st_unpacked_avx2
#define LANES 8
#define WIDE_ROWS 6
#define MULTIPLY_ADD _mm256_fmadd_ps
#define LOAD_F16(from) _mm256_cvtph_ps(_mm_loadu_si128(from))
#define LOAD_U16(from) _mm256_cvtepu16_epi32(_mm_loadu_si128(from))
#include "tensor/unpacked_kernels.inc"
#endif
