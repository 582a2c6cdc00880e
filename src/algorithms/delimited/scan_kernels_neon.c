/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* scan_kernels_neon.c - the text scanner for ARM64. */
#if defined(__aarch64__)
#include <arm_neon.h>
#include <stdint.h>

#include "base/inline.h"

typedef uint8x16x4_t block;

INLINE block load_block(const char *text) { return vld1q_u8_x4((const uint8_t *)text); }

/* Returns a vector in which byte i is 1 << (i % 8) if byte i of `part` equals a or b, and otherwise 0. */
INLINE uint8x16_t find_part(uint8x16_t part, uint8x16_t a, uint8x16_t b) {
    static const uint8_t places[16] = {1, 2, 4, 8, 16, 32, 64, 128, 1, 2, 4, 8, 16, 32, 64, 128};
    return vandq_u8(vorrq_u8(vceqq_u8(part, a), vceqq_u8(part, b)), vld1q_u8(places));
}

/* Returns a bit mask of the bytes that equal a or b. Three rounds of pairwise addition combine the bits of eight bytes into one byte. */
INLINE uint64_t find(block bytes, char a, char b) {
    const uint8x16_t is_a = vdupq_n_u8((uint8_t)a), is_b = vdupq_n_u8((uint8_t)b);
    const uint8x16_t low = vpaddq_u8(find_part(bytes.val[0], is_a, is_b), find_part(bytes.val[1], is_a, is_b));
    const uint8x16_t high = vpaddq_u8(find_part(bytes.val[2], is_a, is_b), find_part(bytes.val[3], is_a, is_b));
    const uint8x16_t all = vpaddq_u8(low, high);
    return vgetq_lane_u64(vreinterpretq_u64_u8(vpaddq_u8(all, all)), 0);
}

#define KERNELS st_scan_neon
#include "delimited/scan_kernels.inc"
#endif
