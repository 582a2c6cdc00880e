/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* escape_text.h - writes names from the input, such as labels, keys and ids, so that they cannot control a terminal or break a table. */
#ifndef ST_CLI_SUPPORT_ESCAPE_TEXT_H
#define ST_CLI_SUPPORT_ESCAPE_TEXT_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

/* Decodes the UTF-8 character at text, with `length` bytes available, into *code. Returns its size, or 0 if it is invalid. */
int st_utf8_character(const char *text, int64_t length, uint32_t *code);

/* Whether the text is valid UTF-8. */
int st_utf8_is(const char *text, int64_t length);

/* Returns the text's width on a terminal, assuming one column per character. */
int st_shown_width(const char *text, int64_t length);

/* Where a name goes. Quotes are written as in CSV: around the name, and doubled inside it. */
typedef enum st_name_form {
    ST_NAME_ON_TERMINAL, /* tabs and line breaks become spaces; other control characters and invalid UTF-8 become question marks */
    ST_NAME_IN_PIPE,     /* tabs and line breaks become spaces, and a name that starts with a quote is quoted */
    ST_NAME_IN_FILE      /* the name is kept whole, and is quoted if it starts with a quote or has a tab or a line break */
} st_name_form;

/* Writes a name to `to`, which needs 2 * length + 2 bytes, without a NUL. Returns the bytes written. */
size_t st_name_format(st_name_form form, const char *text, int64_t length, char *to);

/* The same for a stream. */
void st_name_print(FILE *out, st_name_form form, const char *text, int64_t length);

#endif
