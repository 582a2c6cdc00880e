/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* scan_kernels_portable.c - the portable text scanner, which works on 8-byte words. */
#include <stdint.h>
#include <string.h>

#include "base/inline.h"

typedef struct block {
    uint64_t words[8];
} block;

INLINE block load_block(const char *text) {
    block bytes;
    memcpy(&bytes, text, sizeof bytes);
#if __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__
    for (int i = 0; i < 8; i++) bytes.words[i] = __builtin_bswap64(bytes.words[i]);
#endif
    return bytes;
}

/*
 * Returns a word with the top bit set in each byte that is 0 in `word`. Adding 0x7f to a byte's low seven bits sets its top bit unless they
 * are all 0, and never carries into the next byte.
 */
INLINE uint64_t find_zeros(uint64_t word) {
    const uint64_t low = 0x7f7f7f7f7f7f7f7f;
    return ~(((word & low) + low) | word | low);
}

INLINE uint64_t find(block bytes, char a, char b) {
    const uint64_t ones = 0x0101010101010101, all_a = ones * (uint8_t)a, all_b = ones * (uint8_t)b;
    uint64_t found = 0;
    for (int i = 0; i < 8; i++) {
        const uint64_t hits = find_zeros(bytes.words[i] ^ all_a) | find_zeros(bytes.words[i] ^ all_b);
        /* The multiplication moves the bit of byte k to bit 56 + k. No two partial products overlap, so there are no carries. */
        found |= ((hits >> 7) * 0x0102040810204080) >> 56 << 8 * i;
    }
    return found;
}

#define KERNELS st_scan_portable
#include "delimited/scan_kernels.inc"
