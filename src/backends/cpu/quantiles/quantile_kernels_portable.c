/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* quantile_kernels_portable.c - quantile_kernels.inc for any CPU. */
#include "cpu/vector/vector_portable.h"

#define KERNELS st_quantile_kernels_portable
#include "cpu/quantiles/quantile_kernels.inc"
