/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fixed_kernels_portable.c - fixed_kernels.inc for the baseline instruction set. */
#define KERNELS st_fixed_kernels_portable
#include "mesh/fixed_kernels.inc"
