/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* clip_kernels_avx512.c - clip_kernels.inc for AVX-512. */
#if defined(__x86_64__)
#include "cpu/vector/vector_avx512.h"

#define KERNELS st_clip_kernels_avx512
#include "clipping/clip_kernels.inc"
#endif
