/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* bit_panel_kernels_avx512.c - Hamming distances to panels of 128 rows, with AVX-512. */
#if defined(__x86_64__)
#include "cpu/vector/vector_avx512.h"

INLINE vec look_up(const uint8_t table[16], vec nibbles) {
    return _mm512_shuffle_epi8(_mm512_broadcast_i32x4(_mm_loadu_si128((const void *)table)), nibbles);
}

#define KEEP_ORDER(sum) (void)(sum)
#define KERNEL st_bit_panels_avx512
#include "nearest/bit_panel_kernels.inc"
#endif
