/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* slide_kernels_avx2.c - the sliding loop for x86-64 with AVX2 and BMI. The build sets this file's compiler flags. */
#if defined(__x86_64__)
#define KERNELS st_slide_avx2
#include "rolling/slide_kernels.inc"
#endif
