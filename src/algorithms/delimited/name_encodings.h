/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* name_encodings.h - compares and displays names, whichever encoding and Unicode normalization form a file uses. */
#ifndef ST_DELIMITED_NAME_ENCODINGS_H
#define ST_DELIMITED_NAME_ENCODINGS_H

#include <stddef.h>
#include <stdint.h>

/* Whether the text is valid UTF-8. */
int st_is_utf8(const char *text, size_t length);

/* Whether two names are equal, as in st_delimited_same_name. `ignores_case` applies only to the letters A to Z and their accented forms. */
int st_names_match(const char *a, size_t a_length, const char *b, size_t b_length, int ignores_case);

/* As st_show_text, but if the text is not valid UTF-8, all of it is decoded as Windows-1252. */
const char *st_show_name(char *shown, size_t size, const char *text, size_t length);

/* Writes a code point in UTF-8, and returns the number of bytes, from 1 to 4. */
size_t st_encode_utf8(uint32_t code, char *bytes);

#endif
