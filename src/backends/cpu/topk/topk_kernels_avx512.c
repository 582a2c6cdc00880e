/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* topk_kernels_avx512.c - topk_kernels.inc for AVX-512. */
#if defined(__x86_64__)
#include "cpu/vector/vector_avx512.h"

#define KERNELS st_topk_kernels_avx512
#include "cpu/topk/topk_kernels.inc"
#endif
