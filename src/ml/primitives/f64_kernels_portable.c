/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* f64_kernels_portable.c - the f64 kernels of the primitives, for any processor. */
#define IS_F64
#define KERNELS st_f64_kernels_portable
#include "primitives/typed_kernels.inc"
