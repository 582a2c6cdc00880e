/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* quantile_kernels_neon.c - quantile_kernels.inc for NEON. */
#if defined(__aarch64__)
#include "cpu/kernels/vector_neon.h"

#define KERNELS st_quantile_kernels_neon
#include "cpu/kernels/quantile_kernels.inc"
#endif
