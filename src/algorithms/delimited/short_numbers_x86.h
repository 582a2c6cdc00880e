/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * short_numbers_x86.h - SIMD parsing of numbers of up to 16 characters.
 *
 * A shuffle right-aligns the digits and drops the decimal point. Adjacent digits are then combined into groups of two, four and eight. No
 * branch depends on a number's length, which is unpredictable in most columns.
 */
#ifndef ST_DELIMITED_SHORT_NUMBERS_X86_H
#define ST_DELIMITED_SHORT_NUMBERS_X86_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/inline.h"
#include "base/x86_intrinsics.h"

/*
 * Parses a number of up to 16 characters: digits, with an optional leading minus and an optional decimal separator `point`. Returns 0 for
 * any other text, or if the digits exceed 2^53. If `rejected_places` is not 0, also returns 0 for a number with exactly that many decimals.
 * 16 bytes must be readable at `text`.
 */
INLINE int st_short_number(const char *text, size_t length, char point, uint32_t rejected_places, double *value) {
    static const double powers[17] = {1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16};
    if (length - 1 >= 16) return 0;
    const __m128i characters = _mm_loadu_si128((const __m128i *)text);
    const __m128i values = _mm_sub_epi8(characters, _mm_set1_epi8('0'));
    const __m128i are_digits = _mm_cmpeq_epi8(_mm_min_epu8(values, _mm_set1_epi8(9)), values);
    const uint32_t all = ((uint32_t)1 << length) - 1, is_negative = text[0] == '-';
    const uint32_t others = ~(uint32_t)_mm_movemask_epi8(are_digits) & all & ~is_negative;
    const uint32_t points = (uint32_t)_mm_movemask_epi8(_mm_cmpeq_epi8(characters, _mm_set1_epi8(point)));
    const uint32_t has_point = others != 0, digits = (uint32_t)length - has_point - is_negative;
    if ((others & (others - 1)) != 0 || (others & ~points) != 0 || digits == 0) return 0;

    const uint32_t at = (uint32_t)__builtin_ctz(others | (uint32_t)1 << length), end = (uint32_t)length - has_point;
    if (rejected_places > 0 && end - at == rejected_places) return 0;
    const __m128i places = _mm_setr_epi8(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15);
    const __m128i from = _mm_add_epi8(places, _mm_set1_epi8((char)(end - 16))); /* a negative index makes the shuffle give 0 */
    const __m128i over_point = _mm_cmpgt_epi8(from, _mm_set1_epi8((char)(at - 1)));
    const __m128i moved = _mm_shuffle_epi8(_mm_and_si128(values, are_digits), _mm_sub_epi8(from, over_point));
    const __m128i pairs = _mm_maddubs_epi16(moved, _mm_set1_epi16(1 << 8 | 10));
    const __m128i fours = _mm_madd_epi16(pairs, _mm_set1_epi32(1 << 16 | 100));
    const __m128i eights = _mm_madd_epi16(_mm_packus_epi32(fours, fours), _mm_set1_epi32(1 << 16 | 10000));
    const uint64_t both = (uint64_t)_mm_cvtsi128_si64(eights), whole = (both & UINT32_MAX) * 100000000 + (both >> 32);
    if (whole > (uint64_t)1 << 53) return 0;

    /* Both operands are exact, so the division is correctly rounded. */
    const double magnitude = (double)(int64_t)whole / powers[end - at];
    uint64_t bits;
    memcpy(&bits, &magnitude, sizeof bits);
    bits |= (uint64_t)is_negative << 63;
    memcpy(value, &bits, sizeof bits);
    return 1;
}

#endif
