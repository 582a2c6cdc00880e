/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* multiselect_64_avx512.c - multiselect.inc for 64-bit keys with AVX-512. */
#if defined(__x86_64__)
#include "cpu/vector/partition_avx512_64.h"

typedef uint64_t KEY;
#define PICK st_pick_64_avx512
#include "cpu/quantiles/multiselect.inc"
#endif
