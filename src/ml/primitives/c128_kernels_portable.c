/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* c128_kernels_portable.c - the c128 kernels of the primitives, for any processor. */
#define IS_COMPLEX
#define KERNELS st_c128_kernels_portable
#include "primitives/typed_kernels.inc"
