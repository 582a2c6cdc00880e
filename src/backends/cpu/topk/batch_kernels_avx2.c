/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* batch_kernels_avx2.c - batch_kernels.inc for AVX2. */
#if defined(__x86_64__)
#include "cpu/vector/vector_avx2.h"

#define KERNELS st_batch_kernels_avx2
#include "cpu/topk/batch_kernels.inc"
#endif
