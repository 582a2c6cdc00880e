/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * scalar_records.h - the scalar parser: splits in-memory text into records and fields, one character at a time.
 *
 * Dialect detection uses it on the first lines, and the SIMD scanner is tested against it.
 *
 * Blank lines and lines that begin with dialect->comment are skipped. In CSV, a field that begins with a quote ends at the next undoubled
 * quote. In TSV, that quote must also directly precede a tab or a line break. A TSV field spans lines only if those lines, read separately,
 * would not all have dialect->fields fields:
 *
 *     7 <tab> "Mind" the gap       text follows the second quote: no quoted field, the quotes are characters
 *     7 <tab> "x                   two fields
 *     8 <tab> y"                   two fields too: again no quoted field
 *     7 <tab> "two                 two fields
 *     lines"                       one field: so this is a field of two lines
 */
#ifndef ST_DELIMITED_SCALAR_RECORDS_H
#define ST_DELIMITED_SCALAR_RECORDS_H

#include <stddef.h>
#include <stdint.h>

#include "delimited/dialect.h"

/* CUT: the text ends inside the record, but the file continues. The later values are CSV errors, `length` bytes into the record. */
enum { ST_PLAIN_RECORD = 0, ST_PLAIN_END, ST_PLAIN_CUT, ST_PLAIN_OPEN_QUOTE, ST_PLAIN_TEXT_AFTER_QUOTE };

typedef struct st_plain_text {
    const char *text;
    size_t length;
    int is_whole; /* the text reaches the end of the file */
    size_t next;  /* where the search for the next record starts */
    int64_t line; /* the number of the line at `next` */
} st_plain_text;

typedef struct st_plain_record {
    size_t start, length; /* without its line end */
    int64_t line;
    int has_escapes; /* see escaped_quotes.h. For ST_PLAIN_CUT: only more text can tell */
} st_plain_record;

/* Gets the next record, and returns ST_PLAIN_*. Only ST_PLAIN_RECORD advances `next` past the record. */
int st_plain_next(const st_dialect *dialect, st_plain_text *text, st_plain_record *record);

/* Skips empty lines and comments before the next record. Returns 0 if no record follows. */
int st_plain_skip_empty(const st_dialect *dialect, st_plain_text *text);

/* Skips one line unconditionally. Returns 0 at the end of the text. */
int st_plain_skip_line(const st_dialect *dialect, st_plain_text *text);

/* Skips one line, and the further lines of its quoted fields. The delimiter need not be known. Returns 0 at the end of the text. */
int st_plain_skip_wrapped_line(const st_dialect *dialect, st_plain_text *text);

/* Returns the position of the first undoubled quote from `at` on, or `length`. */
size_t st_closing_quote(const char *text, size_t length, size_t at);

/* Skips carriage returns if they are part of a line break. Returns `length` if they reach the end of the text, which leaves that open. */
static inline size_t st_skip_returns(char line_end, const char *text, size_t length, size_t at) {
    size_t after = at;
    while (line_end == '\n' && after < length && text[after] == '\r') after++;
    return after == length || text[after] == '\n' ? after : at;
}

/* Returns the position after a closing quote, and after the spaces that may pad a CSV field, as in: "a" ; 14. */
static inline size_t st_skip_closing_quote(const char *text, size_t length, size_t close) {
    size_t at = close + 1;
    while (at < length && text[at] == ' ') at++;
    return at;
}

/*
 * Returns the opening quote of a CSV field with leading spaces, as in: a, "b, c". The quote must close on the same line, at the end of the
 * field. Otherwise returns `at`, and the quotes are ordinary characters.
 */
size_t st_skip_to_quote(char separator, char line_end, const char *text, size_t length, size_t at);

/* A field's text, between its quotes or its delimiters. Inner quotes are still doubled or escaped. */
typedef struct st_plain_field {
    const char *text;
    size_t length;
    int is_quoted;
    int has_escapes; /* as in its dialect */
} st_plain_field;

/* An iterator over a record's fields. With whitespace, field number dialect->fields takes the rest of the line, unless it is 0. */
typedef struct st_plain_fields {
    const st_dialect *dialect;
    const char *record;
    size_t length, at;
    int64_t count; /* fields returned so far */
    int has_more;
    int has_escapes; /* as in its record */
} st_plain_fields;

st_plain_fields st_plain_fields_of(const st_dialect *dialect, const char *record, size_t length);

/* Returns 0 after the last field. */
int st_plain_fields_next(st_plain_fields *fields, st_plain_field *field);

static inline int st_is_blank(char c) { return c == ' ' || c == '\t'; }

/* Trims surrounding spaces and tabs. */
void st_trim_blanks(const char **text, size_t *length);

/* Copies a field, as st_field_unescape does if it is quoted, and returns the bytes written. `copy` needs field->length bytes. */
size_t st_plain_field_copy(const st_plain_field *field, char *copy);

#endif
