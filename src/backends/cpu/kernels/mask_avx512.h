/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* mask_avx512.h - which lanes a mask has, and how many. */
#ifndef ST_CPU_MASK_AVX512_H
#define ST_CPU_MASK_AVX512_H

#include <stdint.h>

#include "base/x86_intrinsics.h"

/*
 * By hand, because GCC can spill a byte mask and read four bytes of it back for the count. That was seen with GCC 12 and ThreadSanitizer.
 * Before removing this, run that sanitizer on a CPU with AVX-512, also with the GCC 14 of the source bundle.
 */
static inline uint64_t st_mask_bits(__mmask16 mask) {
#if defined(ST_EMULATED_AVX512)
    return mask;
#else
    uint64_t bits;
    __asm__("kmovw %1, %k0" : "=r"(bits) : "k"(mask));
    return bits;
#endif
}

static inline size_t st_mask_count(__mmask16 mask) { return (size_t)__builtin_popcountll(st_mask_bits(mask)); }

#endif
