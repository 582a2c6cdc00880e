/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* unpacked_kernels_portable.c - products with unpacked weights for any processor. */
#define KERNELS st_unpacked_portable
#define LANES 4
#define WIDE_ROWS 6
#define MULTIPLY_ADD(a, b, c) ((a) * (b) + (c))
#include "tensor/unpacked_kernels.inc"
