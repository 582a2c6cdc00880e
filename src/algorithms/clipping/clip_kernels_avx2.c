/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* clip_kernels_avx2.c - clip_kernels.inc for AVX2. */
#if defined(__x86_64__)
#include "cpu/vector/vector_avx2.h"

#define KERNELS st_clip_kernels_avx2
#include "clipping/clip_kernels.inc"
#endif
