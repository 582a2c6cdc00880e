/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tree_kernels_avx512.c - tree_kernels.inc for AVX-512. */
#if defined(__x86_64__)
#include "cpu/vector/vector_avx512.h"

#define KERNELS st_tree_kernels_avx512
#include "rolling/tree_kernels.inc"
#endif
