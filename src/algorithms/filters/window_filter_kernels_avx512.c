/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* window_filter_kernels_avx512.c - window_filter_kernels.inc for AVX-512. */
#if defined(__x86_64__)
#include "cpu/vector/vector_avx512.h"

#define KERNELS st_window_filter_avx512
#include "filters/window_filter_kernels.inc"
#endif
