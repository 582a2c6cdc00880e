/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* batch_kernels_avx512.c - batch_kernels.inc for AVX-512. */
#if defined(__x86_64__)
#include "cpu/vector/vector_avx512.h"

#define KERNELS st_batch_kernels_avx512
#include "cpu/topk/batch_kernels.inc"
#endif
