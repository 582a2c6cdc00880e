/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * escaped_quotes.h - records whose quotes are escaped by a backslash, as Spark and MySQL write them, instead of doubled.
 *
 * The first such quote may come anywhere in a file, so each record is judged independently of the others, and the result does not depend on
 * which thread reads it. A record that is valid by RFC 4180 is read that way. In a table of three columns:
 *
 *     1,"C:\dir\",5          valid, so the backslash is a character
 *     2,"a 27\" screen",5    text would follow a closing quote, so the quote is escaped
 *     3,"27\", black",5      by RFC 4180, there would be four fields and a stray quote, so the quote is escaped
 *
 * If the first lines have such a record (dialect->has_escapes), escapes take precedence wherever they give the right number of fields.
 */
#ifndef ST_DELIMITED_ESCAPED_QUOTES_H
#define ST_DELIMITED_ESCAPED_QUOTES_H

#include <stddef.h>

#include "delimited/dialect.h"

typedef enum st_escaping { ST_ESCAPING_NONE, ST_ESCAPING_BACKSLASH, ST_ESCAPING_NEEDS_MORE } st_escaping;

/* Whether the text contains a backslash that is directly followed by a quote. */
int st_has_backslash_quote(const char *text, size_t length);

/*
 * Decides whether the CSV or TSV record at the start of `text` escapes its quotes with backslashes. `is_final` means that no more text can
 * follow. If the result is ST_ESCAPING_BACKSLASH, *record_length gets the record's length without its line break.
 */
st_escaping st_record_escaping(const st_dialect *dialect, const char *text, size_t length, int is_final, size_t *record_length);

/* Returns the position of the first quote from `at` on that no backslash escapes, or `length`. */
size_t st_unescaped_quote(const char *text, size_t length, size_t at);

/*
 * Returns the position of the opening quote of the field that starts at `at`, in a record with backslash escapes. In CSV, spaces may
 * precede that quote. Returns `at` if the field is not quoted.
 */
size_t st_escaped_field_start(const st_dialect *dialect, const char *text, size_t length, size_t at);

/*
 * Returns the position of the quote that closes the whitespace-delimited field whose opening quote is at `open`. If there is none, the
 * opening quote is an ordinary character, and `open` is returned. The line ends at `length`. Inner quotes may be escaped with a backslash,
 * which is R's default, or doubled.
 */
size_t st_quoted_word_end(const char *text, size_t length, size_t open);

#endif
