/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* multiselect_32_simd128.c - multiselect.inc for 32-bit keys with 128-bit vectors. */
#define KEY_BYTES 4
#include "cpu/vector/partition_simd128.h"

typedef uint32_t KEY;
#if !defined(__wasm__) /* where a second copy of the networks is not worth its download */
#define SORTS_WORDS
#endif
#define PICK st_pick_32_simd128
#include "cpu/quantiles/multiselect.inc"
