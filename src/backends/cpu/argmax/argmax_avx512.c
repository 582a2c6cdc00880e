/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* argmax_avx512.c - argmax.inc for AVX-512. */
#if defined(__x86_64__)
#include "cpu/vector/vector_avx512.h"

#define ARGMAX st_argmax_avx512
#include "cpu/argmax/argmax.inc"
#endif
