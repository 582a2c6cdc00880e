/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* escape_text.c - see escape_text.h. */
#include "support/escape_text.h"

#include <stdio.h>
#include <string.h>

int st_utf8_character(const char *text, int64_t length, uint32_t *code) {
    const unsigned char *byte = (const unsigned char *)text;
    *code = byte[0];
    if (byte[0] < 0x80) return 1;
    const int count = 2 + (byte[0] >= 0xe0) + (byte[0] >= 0xf0);
    if (byte[0] < 0xc2 || byte[0] > 0xf4 || count > length) return 0;
    *code = byte[0] & (0x7f >> count);
    for (int i = 1; i < count; i++) {
        if ((byte[i] & 0xc0) != 0x80) return 0;
        *code = *code << 6 | (byte[i] & 0x3f);
    }
    /* Reject overlong encodings, code points above U+10FFFF, and UTF-16 surrogates (U+D800 to U+DFFF). */
    const int is_wrong = (count == 3 && *code < 0x800) || (count == 4 && (*code < 0x10000 || *code > 0x10ffff)) || *code >> 11 == 0x1b;
    return is_wrong ? 0 : count;
}

int st_utf8_is(const char *text, int64_t length) {
    for (int64_t at = 0; at < length;) {
        uint32_t code;
        const int bytes = st_utf8_character(text + at, length - at, &code);
        if (bytes == 0) return 0;
        at += bytes;
    }
    return 1;
}

/*
 * Examines the first character of `text`, and sets *taken to the number of bytes to advance by. Returns its length in bytes if it is safe
 * to print. Returns 0 for invalid UTF-8, control characters, line separators and bidirectional controls, which are printed as '?'.
 */
static int shown(const char *text, int64_t length, int *taken) {
    uint32_t code;
    const int bytes = st_utf8_character(text, length, &code);
    *taken = bytes > 0 ? bytes : 1;
    const int steers = code < 0x20 || (code >= 0x7f && code < 0xa0) || (code >= 0x200e && code <= 0x200f) ||
                       (code >= 0x2028 && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069);
    return steers ? 0 : bytes;
}

int st_shown_width(const char *text, int64_t length) {
    int width = 0, taken;
    for (int64_t at = 0; at < length; at += taken, width++) (void)shown(text + at, length - at, &taken);
    return width;
}

static int is_separator(char c) { return c == '\t' || c == '\n' || c == '\r'; }

/* A reader of TSV takes only a leading quote as special, so a name such as 12" mix stays as it is. */
static int needs_quotes(st_name_form form, const char *text, int64_t length) {
    if (form == ST_NAME_ON_TERMINAL || length == 0) return 0;
    for (int64_t at = 0; form == ST_NAME_IN_FILE && at < length; at++)
        if (is_separator(text[at])) return 1;
    return text[0] == '"';
}

/* Writes what stands for the first character of `text`, and returns its size, at most 4. Sets *taken to the bytes to advance by. */
static inline int put_character(st_name_form form, int is_quoted, const char *text, int64_t length, int *taken, char *to) {
    *taken = 1;
    to[0] = is_separator(text[0]) && form != ST_NAME_IN_FILE ? ' ' : text[0];
    if (is_quoted && text[0] == '"') {
        to[1] = '"';
        return 2;
    }
    if (form != ST_NAME_ON_TERMINAL || is_separator(text[0])) return 1;

    const int bytes = shown(text, length, taken);
    if (bytes == 0) {
        to[0] = '?';
        return 1;
    }
    memcpy(to, text, (size_t)bytes);
    return bytes;
}

size_t st_name_format(st_name_form form, const char *text, int64_t length, char *to) {
    const int is_quoted = needs_quotes(form, text, length);

    /* Nearly all output takes this loop, in which each byte stays one byte. */
    if (form == ST_NAME_IN_PIPE && !is_quoted) {
        for (int64_t at = 0; at < length; at++) to[at] = (unsigned char)text[at] <= '\r' && is_separator(text[at]) ? ' ' : text[at];
        return (size_t)length;
    }

    size_t used = 0;
    int taken;
    if (is_quoted) to[used++] = '"';
    for (int64_t at = 0; at < length; at += taken)
        used += (size_t)put_character(form, is_quoted, text + at, length - at, &taken, to + used);
    if (is_quoted) to[used++] = '"';
    return used;
}

void st_name_print(FILE *out, st_name_form form, const char *text, int64_t length) {
    const int is_quoted = needs_quotes(form, text, length);
    char character[4];
    int taken;
    if (is_quoted) putc('"', out);
    for (int64_t at = 0; at < length; at += taken) {
        const int bytes = put_character(form, is_quoted, text + at, length - at, &taken, character);
        for (int i = 0; i < bytes; i++) putc(character[i], out);
    }
    if (is_quoted) putc('"', out);
}
