/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* weight_kernels_avx2.c - the logit kernels for x86-64 with AVX2. The build sets this file's compiler flags. */
#include "base/x86_intrinsics.h"

#define KERNELS st_weight_avx2
#define BYTES 32
#define KEEP_ORDER(v) __asm__("" : "+x"(v))
#define MOST(a, b) _mm256_max_ps(a, b)
#define MAX_DOUBLE(a, b) _mm256_max_pd(a, b)
#define MULTIPLY_ADD(a, b, c) _mm256_fmadd_ps(a, b, c)
#define WITHIN(v, least, below)                                                                                                            \
    (uint32_t)_mm256_movemask_ps(                                                                                                          \
        _mm256_and_ps(_mm256_cmp_ps(v, _mm256_set1_ps(least), _CMP_GE_OQ), _mm256_cmp_ps(v, _mm256_set1_ps(below), _CMP_LT_OQ)))
#include "sampling/weight_kernels.inc"
