/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * name_encodings.c - compares names by their canonical decompositions (Unicode Standard Annex 15). These are all the same letter:
 *
 *     C3 BC       precomposed UTF-8, as keyboards produce it
 *     75 CC 88    u and a combining diaeresis, as macOS stores file names
 *     FC          Windows-1252, as Excel saves CSV files
 *
 * Combining marks are not reordered, which matters only for text in neither NFC nor NFD.
 */
#include "delimited/name_encodings.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/show_text.h"
#include "base/utf8.h"
#include "spiraltorch/delimited.h"

/*
 * Each entry has a character, its base character, and its combining mark (0 if it has none). The table is sorted by character, and covers
 * Latin, Greek, Cyrillic and kana.
 */
static const uint16_t decompositions[][3] = {
#include "delimited/decompositions.inc"
};

/* The code points of the bytes 0x80 to 0x9f in Windows-1252. Every other byte equals its code point. */
static const uint16_t windows_1252[32] = {0x20ac, 0x0081, 0x201a, 0x0192, 0x201e, 0x2026, 0x2020, 0x2021, 0x02c6, 0x2030, 0x0160,
                                          0x2039, 0x0152, 0x008d, 0x017d, 0x008f, 0x0090, 0x2018, 0x2019, 0x201c, 0x201d, 0x2022,
                                          0x2013, 0x2014, 0x02dc, 0x2122, 0x0161, 0x203a, 0x0153, 0x009d, 0x017e, 0x0178};

typedef struct decoder {
    const unsigned char *at, *end;
    int is_utf8;
    int pending;       /* combining marks still to return */
    uint32_t marks[4]; /* the last one first */
} decoder;

int st_is_utf8(const char *text, size_t length) {
    uint32_t code;
    for (size_t at = 0; at < length;) {
        const int bytes = st_utf8_next((const unsigned char *)text + at, length - at, &code);
        if (bytes < 0) return 0;
        at += (size_t)bytes;
    }
    return 1;
}

static decoder open_decoder(const char *text, size_t length) {
    return (decoder){.at = (const unsigned char *)text, .end = (const unsigned char *)text + length, .is_utf8 = st_is_utf8(text, length)};
}

static uint32_t next_character(decoder *in) {
    uint32_t code = *in->at;
    in->at += in->is_utf8 ? st_utf8_next(in->at, (size_t)(in->end - in->at), &code) : 1;
    return !in->is_utf8 && code >= 0x80 && code < 0xa0 ? windows_1252[code - 0x80] : code;
}

static int compare_characters(const void *key, const void *entry) {
    const uint32_t code = *(const uint32_t *)key, other = *(const uint16_t *)entry;
    return (code > other) - (code < other);
}

/*
 * Returns the first letter (jamo) of a Hangul syllable, and queues the others in in->marks. `syllable` counts from U+AC00. The formula is
 * in section 3.12 of the Unicode Standard.
 */
static uint32_t decompose_hangul(decoder *in, uint32_t syllable) {
    enum { VOWELS = 21, FINALS = 28 };
    if (syllable % FINALS != 0) in->marks[in->pending++] = 0x11a7 + syllable % FINALS;
    in->marks[in->pending++] = 0x1161 + syllable / FINALS % VOWELS;
    return 0x1100 + syllable / FINALS / VOWELS;
}

static uint32_t next_decomposed(decoder *in) {
    if (in->pending > 0) return in->marks[--in->pending];
    uint32_t code = next_character(in);
    if (code >= 0xac00 && code <= 0xd7a3) return decompose_hangul(in, code - 0xac00);
    while (code >= 0x80) {
        const uint16_t *const entry =
            bsearch(&code, decompositions, sizeof decompositions / sizeof decompositions[0], sizeof decompositions[0], compare_characters);
        if (entry == NULL) break;
        code = entry[1];
        if (entry[2] != 0) in->marks[in->pending++] = entry[2];
    }
    return code;
}

static int has_more(const decoder *in) { return in->at < in->end || in->pending > 0; }

static uint32_t lower(uint32_t code) { return code >= 'A' && code <= 'Z' ? code + ('a' - 'A') : code; }

int st_names_match(const char *a, size_t a_length, const char *b, size_t b_length, int ignores_case) {
    decoder first = open_decoder(a, a_length), second = open_decoder(b, b_length);
    while (has_more(&first) && has_more(&second)) {
        const uint32_t one = next_decomposed(&first), other = next_decomposed(&second);
        if (ignores_case ? lower(one) != lower(other) : one != other) return 0;
    }
    return !has_more(&first) && !has_more(&second);
}

int32_t st_delimited_same_name(const char *a, int64_t a_length, const char *b, int64_t b_length) {
    return a != NULL && b != NULL && a_length >= 0 && b_length >= 0 && st_names_match(a, (size_t)a_length, b, (size_t)b_length, 0);
}

size_t st_encode_utf8(uint32_t code, char *bytes) {
    static const unsigned char leads[] = {0, 0xc0, 0xe0, 0xf0};
    const int tail = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);
    for (int i = tail; i > 0; i--, code >>= 6) bytes[i] = (char)(0x80 | (code & 0x3f));
    bytes[0] = (char)(leads[tail] | code);
    return (size_t)tail + 1;
}

int64_t st_delimited_decompose_name(const char *name, int64_t length, char *decomposed, int64_t capacity) {
    if (name == NULL || length < 0 || capacity < 0 || (decomposed == NULL && capacity > 0)) return -1;
    int64_t size = 0;
    for (decoder in = open_decoder(name, (size_t)length); has_more(&in);) {
        char bytes[4];
        const size_t count = st_encode_utf8(next_decomposed(&in), bytes);
        if (size + (int64_t)count <= capacity) memcpy(decomposed + size, bytes, count);
        size += (int64_t)count;
    }
    return size;
}

const char *st_show_name(char *shown, size_t size, const char *text, size_t length) {
    char utf8[256];
    size_t used = 0;
    decoder in = open_decoder(text, length);
    if (in.is_utf8) return st_show_text(shown, size, text, length);
    while (in.at < in.end && used + 3 <= sizeof utf8) used += st_encode_utf8(next_character(&in), utf8 + used);
    return st_show_text(shown, size, utf8, used);
}
