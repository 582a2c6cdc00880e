/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* f32_kernels_portable.c - the f32 kernels of the primitives, for any processor. */
#define IS_F32
#define KERNELS st_f32_kernels_portable
#include "primitives/typed_kernels.inc"
