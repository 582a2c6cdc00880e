/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tree_kernels_avx2.c - tree_kernels.inc for AVX2. */
#if defined(__x86_64__)
#include "cpu/vector/vector_avx2.h"

#define KERNELS st_tree_kernels_avx2
#include "rolling/tree_kernels.inc"
#endif
