/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* quantile_kernels_avx512.c - quantile_kernels.inc for AVX-512. */
#if defined(__x86_64__)
#include "cpu/vector/vector_avx512.h"

#define KERNELS st_quantile_kernels_avx512
#include "cpu/quantiles/quantile_kernels.inc"
#endif
