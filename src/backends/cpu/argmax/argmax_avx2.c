/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* argmax_avx2.c - argmax.inc for AVX2. */
#if defined(__x86_64__)
#include "cpu/vector/vector_avx2.h"

#define ARGMAX st_argmax_avx2
#include "cpu/argmax/argmax.inc"
#endif
