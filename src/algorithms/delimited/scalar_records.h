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

/*
 * The results of st_plain_next. END: there are no more records. CUT: the text ends inside a record, but the file continues. OPEN_QUOTE and
 * TEXT_AFTER_QUOTE are CSV syntax errors, which are located record->length bytes into the record.
 */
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
    /* Its quotes are escaped with backslashes (see escaped_quotes.h). With ST_PLAIN_CUT, it means that more text is needed to decide. */
    int has_escapes;
} st_plain_record;

/* Gets the next record, and returns ST_PLAIN_*. Only ST_PLAIN_RECORD advances `next` past the record. */
int st_plain_next(const st_dialect *dialect, st_plain_text *text, st_plain_record *record);

/* Skips empty lines and comments before the next record. Returns 0 if no record follows. */
int st_plain_skip_empty(const st_dialect *dialect, st_plain_text *text);

/* Skips one line unconditionally. Returns 0 at the end of the text. */
int st_plain_skip_line(const st_dialect *dialect, st_plain_text *text);

/*
 * Skips one line and, if a quoted field in it spans lines, the continuation lines too. This works before the delimiter is known. Returns 0
 * at the end of the text.
 */
int st_plain_skip_wrapped_line(const st_dialect *dialect, st_plain_text *text);

/* Returns the position of the first undoubled quote from `at` on, or `length`. */
size_t st_closing_quote(const char *text, size_t length, size_t at);

/*
 * Skips the carriage returns at `at` if they are part of a line break, and otherwise returns `at`. If they reach the end of the text, it is
 * not yet known whether they are, and `length` is returned.
 */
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
 * Returns the position of the opening quote if the CSV field at `at` has spaces before it, like the second field of: a, "b, c". The quote
 * must close on the same line, at the end of the field. Returns `at` in all other cases.
 */
size_t st_skip_to_quote(char separator, char line_end, const char *text, size_t length, size_t at);

/* A field's text, between its quotes or its delimiters. Inner quotes are still doubled or escaped. */
typedef struct st_plain_field {
    const char *text;
    size_t length;
    int is_quoted;
    int has_escapes; /* a copy of the dialect's has_escapes */
} st_plain_field;

/*
 * An iterator over a record's fields. If whitespace is the delimiter and dialect->fields is not 0, the last of that many fields takes the
 * rest of the line.
 */
typedef struct st_plain_fields {
    const st_dialect *dialect;
    const char *record;
    size_t length, at;
    int64_t count; /* fields returned so far */
    int has_more;
    int has_escapes; /* the record escapes its quotes with backslashes */
} st_plain_fields;

st_plain_fields st_plain_fields_of(const st_dialect *dialect, const char *record, size_t length);

/* Gets the next field. Returns 0 if there are no more. */
int st_plain_fields_next(st_plain_fields *fields, st_plain_field *field);

static inline int st_is_blank(char c) { return c == ' ' || c == '\t'; }

/* Trims surrounding spaces and tabs. */
void st_trim_blanks(const char **text, size_t *length);

/* Copies a field, as st_field_unescape does if it is quoted, and returns the bytes written. `copy` needs field->length bytes. */
size_t st_plain_field_copy(const st_plain_field *field, char *copy);

#endif
