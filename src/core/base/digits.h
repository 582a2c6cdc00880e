/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* digits.h - parses decimal digits eight at a time in a 64-bit word (SWAR). */
#ifndef ST_BASE_DIGITS_H
#define ST_BASE_DIGITS_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

/*
 * Loads eight characters, the first in the low byte, and converts digits to their values. Reads past `left` only if has_slack is set.
 * Otherwise the missing characters become non-digits.
 */
static inline uint64_t st_digits_load(const char *at, size_t left, int has_slack) {
    uint64_t word = 0;
    if (has_slack || left >= 8) {
        memcpy(&word, at, sizeof word);
#if __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__
        word = __builtin_bswap64(word);
#endif
    } else {
        for (size_t i = 0; i < left; i++) word |= (uint64_t)(unsigned char)at[i] << 8 * i;
    }
    return word ^ 0x3030303030303030u;
}

/* Counts the leading digits of such a word. A byte above 9 gets its top bit set; carries affect only later bytes. */
static inline size_t st_digits_count(uint64_t word) {
    const uint64_t others = ((word + 0x7676767676767676u) | word) & 0x8080808080808080u;
    return others == 0 ? 8 : (size_t)__builtin_ctzll(others) / 8;
}

/* Returns the value of the first `count` digits (1 to 8). They are padded with leading zeros, then combined in pairs, fours and eights. */
static inline uint64_t st_digits_value(uint64_t word, size_t count) {
    word <<= 8 * (8 - count);
    word = (word & 0x0f0f0f0f0f0f0f0fu) * (10 * 256 + 1) >> 8;
    word = (word & 0x00ff00ff00ff00ffu) * (100 * 65536 + 1) >> 16;
    return (word & 0x0000ffff0000ffffu) * (((uint64_t)10000 << 32) + 1) >> 32;
}

/* Appends the digits at *at to *value and returns their count. Stops after 24. *value is exact for up to 19 digits in total. */
static inline size_t st_digits_take(const char **at, const char *end, int has_slack, uint64_t *value) {
    static const uint32_t powers[9] = {1, 10, 100, 1000, 10000, 100000, 1000000, 10000000, 100000000};
    size_t all = 0;
    for (int words = 0; words < 3; words++) {
        const size_t left = (size_t)(end - *at);
        const uint64_t word = st_digits_load(*at, left, has_slack);
        size_t count = st_digits_count(word);
        if (count > left) count = left;
        if (count - 1 >= 8) break; /* none */
        *value = *value * powers[count] + st_digits_value(word, count);
        *at += count;
        all += count;
        if (count < 8) break;
    }
    return all;
}

/*
 * Parses eight characters with an optional decimal `point` (encoded like the digits). *places is the number of fractional digits, or 8 if
 * there is no point. Returns 0 if any other character appears. Does not branch on the position of the point, which is unpredictable.
 *
 * Example: in 000012.5, the digits before the point shift over it by one position, leaving 0000125.
 */
static inline int st_digits_join(uint64_t word, unsigned char point, uint64_t *value, uint32_t *places) {
    const uint64_t others = (((word & 0x7f7f7f7f7f7f7f7fu) + 0x7676767676767676u) | word) & 0x8080808080808080u;
    *places = 8;
    if (others != 0) {
        const int at = __builtin_ctzll(others) - 7;
        const uint64_t below = ((uint64_t)1 << at) - 1, rest = word ^ (uint64_t)point << at; /* the point becomes 0 */
        if ((others & (others - 1)) != 0 || (rest >> at & 0xff) != 0) return 0;
        word = (rest & ~below) | (word & below) << 8;
        *places = 7 - (uint32_t)at / 8;
    }
    *value = st_digits_value(word, 8);
    return 1;
}

/*
 * The same for up to 16 characters, which covers nearly all numbers. *places is 0 if there is no point. 16 bytes must be readable. Returns
 * 0 for any other input.
 */
static inline int st_digits_short(const char *text, size_t length, char point, uint64_t *digits, uint32_t *places) {
    static const uint32_t powers[9] = {1, 10, 100, 1000, 10000, 100000, 1000000, 10000000, 100000000};
    const unsigned char mark = (unsigned char)point ^ 0x30;
    const uint64_t word = st_digits_load(text, 8, 1);
    if (length <= 8) {
        if (length == 0 || !st_digits_join(word << 8 * (8 - length), mark, digits, places)) return 0;
        if (*places < 8) return length > 1; /* a decimal point without any digit is not a number */
        *places = 0;
        return 1;
    }
    if (length > 16) return 0;
    uint64_t more;
    uint32_t more_places;
    size_t count = length - 8; /* digits in the second word */
    if (!st_digits_join(word, mark, digits, places)) return 0;
    if (!st_digits_join(st_digits_load(text + 8, 8, 1) << 8 * (8 - count), mark, &more, &more_places)) return 0;
    if (*places < 8) {
        if (more_places < 8) return 0;
        *places += (uint32_t)count;
    } else {
        *places = more_places < 8 ? more_places : 0;
        count -= more_places < 8;
    }
    *digits = *digits * powers[count] + more;
    return 1;
}

#endif
