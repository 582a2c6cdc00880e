/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* multiselect_32_avx512.c - multiselect.inc for 32-bit keys with AVX-512, using its masks on eight-lane registers. */
#if defined(__x86_64__)
#include "cpu/vector/partition_avx2_32.h"
#include "cpu/vector/vector_avx512.h"

typedef uint32_t KEY;
#define SORTS_WORDS
#define PICK st_pick_32_avx512
#include "cpu/quantiles/multiselect.inc"
#endif
