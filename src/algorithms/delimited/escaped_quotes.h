/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * escaped_quotes.h - records whose quotes are escaped by a backslash, as Spark and MySQL write them, instead of doubled.
 *
 * The first such quote may come anywhere in a file, so each record is judged by itself, and any thread comes to the same result. A record
 * that is valid by RFC 4180 is read that way. In a table of three columns:
 *
 *     1,"C:\dir\",5          valid, so the backslash is a character
 *     2,"a 27\" screen",5    text would follow a closing quote, so the quote is escaped
 *     3,"27\", black",5      a fourth field would have a stray quote, and the escape gives three fields
 *
 * If the first lines have such a record (dialect->has_escapes), escapes take precedence wherever they give the right number of fields.
 */
#ifndef ST_DELIMITED_ESCAPED_QUOTES_H
#define ST_DELIMITED_ESCAPED_QUOTES_H

#include <stddef.h>

#include "delimited/dialect.h"

typedef enum st_escaping { ST_ESCAPING_NONE, ST_ESCAPING_BACKSLASH, ST_ESCAPING_NEEDS_MORE } st_escaping;

/* Whether some quote follows a backslash. */
int st_has_backslash_quote(const char *text, size_t length);

/*
 * Judges the CSV or TSV record that starts `text`. is_final: no more text can follow. For ST_ESCAPING_BACKSLASH, *record_length gets the
 * record's length without its line break.
 */
st_escaping st_record_escaping(const st_dialect *dialect, const char *text, size_t length, int is_final, size_t *record_length);

/* Returns the position of the first quote from `at` on that no backslash escapes, or `length`. */
size_t st_unescaped_quote(const char *text, size_t length, size_t at);

/* For a field at `at` of a record with escapes: returns its opening quote, which may follow spaces in CSV, or `at` if it has none. */
size_t st_escaped_field_start(const st_dialect *dialect, const char *text, size_t length, size_t at);

/*
 * Returns the closing quote of the whitespace-delimited field that a quote opens at `open`, or `open` if that quote is an ordinary
 * character. The line ends at `length`. Inner quotes are escaped, which is R's default, or doubled.
 */
size_t st_quoted_word_end(const char *text, size_t length, size_t open);

#endif
