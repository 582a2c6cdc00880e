/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* product_kernels_avx2.c - the sparse product for x86-64 with AVX2. The build sets this file's compiler flags. */
#if defined(__x86_64__)
#define KERNELS st_product_avx2
#define VECTOR_BYTES 32
#include "sparse/product_kernels.inc"
#endif
