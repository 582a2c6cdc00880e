/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* i64_kernels_portable.c - the i64 kernels of the primitives, for any processor. */
#define IS_I64
#define KERNELS st_i64_kernels_portable
#include "primitives/typed_kernels.inc"
