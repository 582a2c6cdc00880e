/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* log_scan.h - the inner loops that the parsers of JSON Lines and logfmt share. */
#ifndef ST_DELIMITED_LOG_SCAN_H
#define ST_DELIMITED_LOG_SCAN_H

#include <string.h>
#ifdef __SSE2__
#include <emmintrin.h>
#endif

#include "base/digits.h"
#include "base/inline.h"
#include "delimited/log_records.h"

/* Loads eight characters into a word, with the first in the low byte. The XOR undoes the one that st_digits_load applies. */
INLINE uint64_t st_load_characters(const char *text) { return st_digits_load(text, 8, 1) ^ 0x3030303030303030u; }

/* Returns a word in which the lowest set bit is the top bit of the first byte of `word` that equals `wanted`, or 0 if no byte does. */
INLINE uint64_t st_mark_first(uint64_t word, unsigned char wanted) {
    const uint64_t ones = 0x0101010101010101u, other = word ^ wanted * ones;
    return (other - ones) & ~other & 0x80 * ones;
}

/*
 * st_find_string_stops searches STOP_BYTES bytes for a quote or a backslash, and returns 0 if there is none. Otherwise the index of the
 * result's lowest set bit, divided by STOP_BITS, is the offset of the first one.
 */
#ifdef __SSE2__
enum { STOP_BYTES = 16, STOP_BITS = 1 };
INLINE uint64_t st_find_string_stops(const char *text) {
    const __m128i bytes = _mm_loadu_si128((const void *)text);
    return (uint32_t)_mm_movemask_epi8(_mm_or_si128(_mm_cmpeq_epi8(bytes, _mm_set1_epi8('"')), _mm_cmpeq_epi8(bytes, _mm_set1_epi8('\\'))));
}
#else
enum { STOP_BYTES = 8, STOP_BITS = 8 };
INLINE uint64_t st_find_string_stops(const char *text) {
    const uint64_t word = st_load_characters(text);
    return st_mark_first(word, '"') | st_mark_first(word, '\\');
}
#endif

/* Reads the string whose opening quote is at `at`. Returns the position after its closing quote, or NULL if the line has none. */
INLINE const char *st_log_read_string(const char *at, const char *end, st_log_value *value) {
    value->text = ++at;
    value->kind = ST_LOG_STRING;
    while (at < end) {
        const uint64_t stops = st_find_string_stops(at);
        if (stops == 0) {
            at += STOP_BYTES;
            continue;
        }
        at += __builtin_ctzll(stops) / STOP_BITS;
        if (*at == '"') {
            value->length = (uint32_t)(at - value->text);
            return at < end ? at + 1 : NULL;
        }
        value->kind = ST_LOG_ESCAPED;
        at += 2;
    }
    return NULL;
}

/* Returns the set of requested fields that have this name. It has several members if a field was requested more than once. */
INLINE st_log_set st_log_fields_named(const st_log_fields *fields, const char *name, size_t length) {
    st_log_set found = 0;
    for (st_log_set left = length <= ST_LOG_MAX_NAME ? fields->by_length[length] : 0; left != 0; left &= left - 1)
        if (memcmp(fields->names[__builtin_ctzll(left)], name, length) == 0) found |= left & (0 - left);
    return found;
}

INLINE void st_log_store(st_log_value *values, st_log_set fields, st_log_value value) {
    for (; fields != 0; fields &= fields - 1) values[__builtin_ctzll(fields)] = value;
}

#endif
