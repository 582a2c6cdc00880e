/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * short_numbers_x86.h - SIMD parsing of numbers of up to 19 significant digits, with AVX2.
 *
 * One load ends at the number's last character, and another ends one character earlier. Taking the fraction from the first and the integer
 * part from the second right-aligns the digits and drops the decimal point. For -12.50 after other text:
 *
 *     first load     a b , - 1 2 . 5 0
 *     second load    x a b , - 1 2 . 5
 *     blended        x a b , - 1 2 5 0
 *     masked         0 0 0 0 0 1 2 5 0
 *
 * Adjacent digits are then combined into groups of two, four and eight. No step of that branches on a number's length, which is
 * unpredictable in most columns.
 */
#ifndef ST_DELIMITED_SHORT_NUMBERS_X86_H
#define ST_DELIMITED_SHORT_NUMBERS_X86_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/decimal.h"
#include "base/inline.h"
#include "base/x86_intrinsics.h"

/* Returns the 32 characters before `end`, with '0' subtracted from each. */
INLINE __m256i st_digits_before(const char *end) {
    return _mm256_sub_epi8(_mm256_loadu_si256((const __m256i *)(end - 32)), _mm256_set1_epi8('0'));
}

/* Returns a vector whose last `count` bytes (0 to 32) are all ones, and whose other bytes are 0. */
INLINE __m256i st_last_bytes(uint32_t count) {
    _Alignas(64) static const int64_t step[8] = {0, 0, 0, 0, -1, -1, -1, -1};
    return _mm256_loadu_si256((const __m256i *)((const char *)step + count));
}

/* Combines 32 digits, the most significant first, into *whole. Returns 0 if more than 19 are significant, which may overflow. */
INLINE int st_combine_digits(__m256i digits, uint64_t *whole) {
    const __m256i pairs = _mm256_maddubs_epi16(digits, _mm256_set1_epi16(1 << 8 | 10));
    const __m256i fours = _mm256_madd_epi16(pairs, _mm256_set1_epi32(1 << 16 | 100));
    const __m128i packed = _mm_packus_epi32(_mm256_castsi256_si128(fours), _mm256_extracti128_si256(fours, 1));
    const __m128i eights = _mm_madd_epi16(packed, _mm_set1_epi32(1 << 16 | 10000));
    const uint64_t front = (uint64_t)_mm_cvtsi128_si64(eights), back = (uint64_t)_mm_extract_epi64(eights, 1);
    *whole = ((front >> 32) * 100000000 + (back & UINT32_MAX)) * 100000000 + (back >> 32);
    return (front & UINT32_MAX) == 0 && front >> 32 < 1000;
}

/*
 * Parses a number of up to 31 characters to the nearest double: digits, with an optional leading minus and an optional decimal separator
 * `point`. Returns 0 for any other text, for more than 19 significant digits, or if the number may exceed 2^53. If `rejected_places` is not
 * 0, also returns 0 for a number with exactly that many decimals. The 32 bytes before `text` must be readable.
 */
INLINE int st_short_number(const char *text, size_t length, char point, uint32_t rejected_places, double *value) {
    static const double powers[16] = {1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15};
    if (length - 1 >= 31) return 0;

    /* In these bit masks, the last character is bit 31. */
    const __m256i last = st_digits_before(text + length);
    const __m256i are_digits = _mm256_cmpeq_epi8(_mm256_min_epu8(last, _mm256_set1_epi8(9)), last);
    const uint32_t is_negative = text[0] == '-', after_sign = ~(UINT32_MAX >> (length - is_negative));
    const uint32_t others = ~(uint32_t)_mm256_movemask_epi8(are_digits) & after_sign;
    const uint32_t points = (uint32_t)_mm256_movemask_epi8(_mm256_cmpeq_epi8(last, _mm256_set1_epi8((char)(point - '0'))));
    const uint32_t has_point = others != 0, digits = (uint32_t)length - has_point - is_negative;
    if ((others & (others - 1)) != 0 || (others & ~points) != 0 || digits == 0) return 0;

    const uint32_t from_last = _lzcnt_u32(others), places = from_last % 32; /* without a point, all 32 bytes come from `last` */
    if (rejected_places > 0 && places == rejected_places) return 0;
    const __m256i blended = _mm256_blendv_epi8(st_digits_before(text + length - 1), last, st_last_bytes(from_last));
    uint64_t whole;
    if (!st_combine_digits(_mm256_and_si256(blended, st_last_bytes(digits)), &whole)) return 0;

    /*
     * Up to 2^53, both operands are exact, so the division is correctly rounded. The test is on the number of digits, because one on their
     * value would be unpredictable for the 16 or 17 digits that pandas and polars write.
     */
    double magnitude;
    if (__builtin_expect(digits <= 15, 1) || (places <= 3 && whole <= (uint64_t)1 << 53))
        magnitude = (double)(int64_t)whole / powers[places];
    else if (places > 3) /* so the integer part has at most 15 digits */
        magnitude = whole != 0 ? st_round_product(whole, -(int)places) : 0;
    else
        return 0;

    uint64_t bits;
    memcpy(&bits, &magnitude, sizeof bits);
    bits |= (uint64_t)is_negative << 63;
    memcpy(value, &bits, sizeof bits);
    return 1;
}

#endif
