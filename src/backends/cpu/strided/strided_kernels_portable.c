/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* strided_kernels_portable.c - strided_kernels.inc for any CPU. */
#include "cpu/vector/vector_portable.h"

#define KERNELS st_strided_kernels_portable
#include "cpu/strided/strided_kernels.inc"
