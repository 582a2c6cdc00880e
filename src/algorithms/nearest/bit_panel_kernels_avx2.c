/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* bit_panel_kernels_avx2.c - Hamming distances to panels of 64 rows, with AVX2. */
#if defined(__x86_64__)
#include "cpu/vector/vector_avx2.h"

INLINE vec look_up(const uint8_t table[16], vec nibbles) {
    return _mm256_shuffle_epi8(_mm256_broadcastsi128_si256(_mm_loadu_si128((const void *)table)), nibbles);
}

/* Adding the distances of both nibbles first would take more than the 16 registers. */
#define KEEP_ORDER(sum) __asm__("" : "+x"(sum))

#define KERNEL st_bit_panels_avx2
#include "nearest/bit_panel_kernels.inc"
#endif
