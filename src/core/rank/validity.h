/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* validity.h - reads Arrow's validity bitmaps. */
#ifndef ST_RANK_VALIDITY_H
#define ST_RANK_VALIDITY_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

static inline int st_is_null(const uint8_t *validity, int64_t bit) { return (validity[bit >> 3] >> (bit & 7) & 1) == 0; }

/* Returns a word whose bit i tells whether row `first` + i is null, for 1 to 64 rows. Reads only the bytes of these rows. */
static inline uint64_t st_null_bits(const uint8_t *validity, int64_t first, size_t count) {
    const uint8_t *bytes = validity + (first >> 3);
    const unsigned shift = (unsigned)(first & 7);
    uint64_t word = 0;
    if (count == 64)
        memcpy(&word, bytes, 8);
    else
        memcpy(&word, bytes, count + shift > 56 ? 8 : (count + shift + 7) / 8);
#if __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__
    word = __builtin_bswap64(word);
#endif
    word >>= shift;
    if (count + shift > 64) word |= (uint64_t)bytes[8] << (64 - shift);
    return ~word & UINT64_MAX >> (64 - count);
}

#endif
