/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* multiselect_64_simd128.c - multiselect.inc for 64-bit keys with 128-bit vectors. */
#define KEY_BYTES 8
#include "cpu/vector/partition_simd128.h"

typedef uint64_t KEY;
#define PICK st_pick_64_simd128
#include "cpu/quantiles/multiselect.inc"
