/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* window_filter_kernels_avx2.c - window_filter_kernels.inc for AVX2. */
#if defined(__x86_64__)
#include "cpu/vector/vector_avx2.h"

#define KERNELS st_window_filter_avx2
#include "filters/window_filter_kernels.inc"
#endif
