/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* strided_kernels_avx2.c - strided_kernels.inc for AVX2. */
#if defined(__x86_64__)
#include "cpu/vector/vector_avx2.h"

#define KERNELS st_strided_kernels_avx2
#include "cpu/strided/strided_kernels.inc"
#endif
