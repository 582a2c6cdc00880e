/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* product_kernels_portable.c - the sparse product for any CPU. */
#define KERNELS st_product_portable
#define VECTOR_BYTES 16
#include "sparse/product_kernels.inc"
