/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* quantile_kernels_avx2.c - quantile_kernels.inc for AVX2. */
#if defined(__x86_64__)
#include "cpu/vector/vector_avx2.h"

#define KERNELS st_quantile_kernels_avx2
#include "cpu/quantiles/quantile_kernels.inc"
#endif
