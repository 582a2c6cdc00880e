/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* escape_text.c - prints untrusted text from input files. */
#include "text/escape_text.h"

#include <stdio.h>
#include <string.h>

int st_utf8_character(const char *text, int64_t length, uint32_t *code) {
    const unsigned char *byte = (const unsigned char *)text;
    *code = byte[0];
    if (byte[0] < 0x80) return 1;
    const int count = byte[0] >= 0xf0 ? 4 : byte[0] >= 0xe0 ? 3 : 2;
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

void st_shown_print(const char *text, int64_t length) {
    int taken;
    for (int64_t at = 0; at < length; at += taken) {
        const int bytes = shown(text + at, length - at, &taken);
        if (bytes > 0) {
            fwrite(text + at, 1, (size_t)bytes, stdout);
        } else {
            putchar('?');
        }
    }
}
