/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* topk_kernels_avx2.c - topk_kernels.inc for AVX2. */
#if defined(__x86_64__)
#include "cpu/vector/vector_avx2.h"

#define KERNELS st_topk_kernels_avx2
#include "cpu/topk/topk_kernels.inc"
#endif
