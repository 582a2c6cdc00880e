/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* u8_kernels_portable.c - the u8 kernels of the primitives, for any processor. */
#define IS_U8
#define KERNELS st_u8_kernels_portable
#include "primitives/typed_kernels.inc"
