/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* scalar_records.c - splits in-memory text into records and fields, one character at a time. */
#include "delimited/scalar_records.h"

#include <string.h>

#include "delimited/escaped_quotes.h"
#include "delimited/unquote.h"

static int separates(const st_dialect *dialect, char c) {
    if (dialect->delimiter == ' ') return st_is_blank(c);
    return dialect->delimiter != 0 && c == dialect->delimiter;
}

/* Returns the length of the line break at `at`, including carriage returns, or 0 if there is none. The end of the text counts as 1 byte. */
static size_t line_end_at(const st_dialect *dialect, const char *text, size_t length, size_t at) {
    size_t end = at;
    if (dialect->line_end == '\n')
        while (end < length && text[end] == '\r') end++;
    if (end >= length) return end - at + 1;
    return text[end] == dialect->line_end ? end - at + 1 : 0;
}

size_t st_closing_quote(const char *text, size_t length, size_t at) {
    for (; at < length; at++) {
        if (text[at] != '"') continue;
        if (at + 1 == length || text[at + 1] != '"') return at;
        at++;
    }
    return length;
}

static int ends_field(const st_dialect *dialect, const char *text, size_t length, size_t at) {
    return at >= length || separates(dialect, text[at]) || line_end_at(dialect, text, length, at) > 0;
}

static size_t find_line_end(const st_dialect *dialect, const char *text, size_t length, size_t at) {
    const char *end = memchr(text + at, dialect->line_end, length - at);
    return end != NULL ? (size_t)(end - text) : length;
}

size_t st_skip_to_quote(char separator, char line_end, const char *text, size_t length, size_t at) {
    size_t open = at;
    while (open < length && text[open] == ' ') open++;
    if (open == at || open == length || text[open] != '"' || separator == ' ') return at;
    const char *const end = memchr(text + open, line_end, length - open);
    if (end != NULL) length = (size_t)(end - text);
    while (length > open && text[length - 1] == '\r') length--;
    const size_t close = st_closing_quote(text, length, open + 1);
    if (close == length) return at;
    const size_t after = st_skip_closing_quote(text, length, close);
    return after == length || text[after] == separator ? open : at;
}

/*
 * Whether a line, parsed by itself, has *fields fields. Extra fields at its end are allowed if they are empty. If *fields is 0, this is the
 * first line, and *fields is set to its count. The number of quoted fields is added to *quoted.
 */
static int has_all_fields(const st_dialect *dialect, const char *line, size_t length, int64_t *fields, int *quoted) {
    int64_t count = 1, filled = 0;
    int begins = 1; /* whether a field begins at the current character */
    while (length > 0 && line[length - 1] == '\r') length--;
    for (size_t at = 0; at < length; at++) {
        if (begins && line[at] == '"') {
            const size_t close = st_closing_quote(line, length, at + 1);
            if (close < length && ends_field(dialect, line, length, close + 1)) at = close, ++*quoted;
        }
        begins = separates(dialect, line[at]);
        count += begins;
        if (!begins) filled = count;
    }
    if (*fields == 0) *fields = count;
    return count >= *fields && filled <= *fields;
}

/*
 * Whether every line from the quote at `open` to the quote at `close` is a complete record by itself, so that the quotes are ordinary
 * characters. In the first record, the number of fields is not known yet, so more evidence is required: the following line must have the
 * same number, and none of these lines may have a quoted field. *reach gets the end of the text that was examined.
 */
static int are_separate_records(const st_dialect *dialect, const char *text, size_t length, size_t open, size_t close, size_t *reach) {
    size_t line = open;
    int64_t fields = dialect->fields;
    int quoted = 0;
    while (line > 0 && text[line - 1] != dialect->line_end) line--;
    for (;;) {
        const size_t end = find_line_end(dialect, text, length, line);
        *reach = end;
        if (!has_all_fields(dialect, text + line, end - line, &fields, &quoted)) return 0;
        line = end + 1;
        if (end >= close) break;
    }
    if (dialect->fields > 0) return 1;
    if (line > length) line = length;
    *reach = find_line_end(dialect, text, length, line);
    return quoted == 0 && (*reach == line || has_all_fields(dialect, text + line, *reach - line, &fields, &quoted));
}

/*
 * Returns the position of the quote that closes the field whose opening quote is at `open`. Returns `open` if that quote is an ordinary
 * character, and `length` if a CSV field never closes. *reach gets the end of the text that was examined. Pass NULL for `reach` if the text
 * is known to be a single record.
 */
static size_t quoted_field_end(const st_dialect *dialect, const char *text, size_t length, size_t open, size_t *reach) {
    size_t unused;
    const int is_record = reach == NULL;
    if (is_record) reach = &unused;
    *reach = open;
    if (dialect->quotes == ST_QUOTES_NONE) return open;
    if (dialect->quotes == ST_QUOTES_LINE) length = find_line_end(dialect, text, length, open);
    if (dialect->quotes == ST_QUOTES_LINE && dialect->delimiter == ' ') {
        while (text[length - 1] == '\r') length--;
        return st_quoted_word_end(text, length, open);
    }
    const int is_near = dialect->quotes == ST_QUOTES_TSV && length - open > ST_QUOTES_REACH;
    const size_t end = is_near ? open + ST_QUOTES_REACH : length, close = st_closing_quote(text, end, open + 1);
    *reach = close;
    if (dialect->quotes == ST_QUOTES_CSV) return close;
    if (close == end || !ends_field(dialect, text, length, close + 1)) return open;
    if (find_line_end(dialect, text, close, open) == close) return close; /* on one line */
    return !is_record && are_separate_records(dialect, text, length, open, close, reach) ? open : close;
}

/*
 * Finds the end of the record at `start`. Returns ST_PLAIN_RECORD and sets *end to its line break, or returns a quoting error and sets *end
 * to the position of that error. *reach gets how far the search for closing quotes looked ahead.
 */
static int find_record_end(const st_dialect *dialect, const char *text, size_t length, size_t start, size_t *end, size_t *reach) {
    int begins = 1;
    *reach = start;
    for (size_t at = start;; at++) {
        if (begins && dialect->quotes == ST_QUOTES_CSV) at = st_skip_to_quote(dialect->delimiter, dialect->line_end, text, length, at);
        *end = at;
        if (begins && at < length && text[at] == '"') {
            size_t read;
            const size_t close = quoted_field_end(dialect, text, length, at, &read);
            if (read > *reach) *reach = read;
            if (close == length) return ST_PLAIN_OPEN_QUOTE;
            if (close > at) {
                *end = at = dialect->quotes == ST_QUOTES_CSV ? st_skip_closing_quote(text, length, close) : close + 1;
                if (!ends_field(dialect, text, length, at)) return ST_PLAIN_TEXT_AFTER_QUOTE;
            }
        }
        if (line_end_at(dialect, text, length, at) > 0) return ST_PLAIN_RECORD;
        begins = separates(dialect, text[at]);
    }
}

static int64_t count_lines(const st_dialect *dialect, const char *text, size_t length) {
    int64_t count = 0;
    for (size_t i = 0; i < length; i++) count += text[i] == dialect->line_end;
    return count;
}

static int is_comment(const st_dialect *dialect, const char *text, size_t length) {
    const size_t size = dialect->comment != NULL ? strlen(dialect->comment) : 0;
    return size > 0 && size <= length && memcmp(text, dialect->comment, size) == 0;
}

/* Whether a line has only whitespace. A tab does not count as whitespace if it is the delimiter. */
static int is_empty(const st_dialect *dialect, const char *line, size_t length) {
    for (size_t i = 0; i < length; i++)
        if (line[i] != ' ' && line[i] != '\r' && (line[i] != '\t' || dialect->delimiter == '\t')) return 0;
    return 1;
}

int st_plain_skip_line(const st_dialect *dialect, st_plain_text *text) {
    if (text->next >= text->length) return 0;
    const size_t end = find_line_end(dialect, text->text, text->length, text->next);
    text->next = end < text->length ? end + 1 : end;
    text->line++;
    return 1;
}

static int may_separate_fields(const st_dialect *dialect, char c) {
    return c != '\0' && (strchr(",;|\t\r\n", c) != NULL || (c == dialect->delimiter && c != ' '));
}

static size_t count_in_line(const st_dialect *dialect, const st_plain_text *text, size_t at, char wanted) {
    size_t count = 0;
    for (; at < text->length && text->text[at] != dialect->line_end; at++) count += text->text[at] == wanted;
    return count;
}

/*
 * Whether the quotes at `open` and `close` enclose a whole row of a table, which suggests that they are ditto or inch marks. The last
 * complete line between them is taken for a row if it has a tab, or as many delimiters as each of the two lines after it.
 */
static int encloses_row(const st_dialect *dialect, const st_plain_text *text, size_t open, size_t close) {
    size_t row = open, last = open;
    for (size_t at = open; at < close; at++)
        if (text->text[at] == dialect->line_end) row = last, last = at + 1;
    if (row == open) return 0;
    if (count_in_line(dialect, text, row, '\t') > 0) return 1;
    const size_t next = find_line_end(dialect, text->text, text->length, close) + 1;
    const char delimiters[] = {',', ';', '|', dialect->delimiter == ' ' ? ',' : dialect->delimiter};
    for (size_t i = 0; i < sizeof delimiters; i++) {
        const size_t count = count_in_line(dialect, text, row, delimiters[i]);
        if (count == 0 || count != count_in_line(dialect, text, last, delimiters[i])) continue;
        if (next >= text->length || count == count_in_line(dialect, text, next, delimiters[i])) return 1;
    }
    return 0;
}

int st_plain_skip_wrapped_line(const st_dialect *dialect, st_plain_text *text) {
    const char *const content = text->text;
    size_t at = text->next;
    for (; at < text->length && content[at] != dialect->line_end; at++) {
        if (content[at] != '"' || (at > text->next && !may_separate_fields(dialect, content[at - 1]))) continue;
        const size_t closing = st_closing_quote(content, text->length, at + 1);
        if (closing + 1 >= text->length || !may_separate_fields(dialect, content[closing + 1])) continue;
        if (!encloses_row(dialect, text, at, closing)) at = closing;
    }
    if (!st_plain_skip_line(dialect, text)) return 0;
    while (text->next < at) st_plain_skip_line(dialect, text);
    return 1;
}

int st_plain_skip_empty(const st_dialect *dialect, st_plain_text *text) {
    for (; text->next < text->length; st_plain_skip_line(dialect, text)) {
        const char *line = text->text + text->next;
        const size_t length = find_line_end(dialect, text->text, text->length, text->next) - text->next;
        if (!is_comment(dialect, line, length) && !is_empty(dialect, line, length)) return 1;
    }
    return 0;
}

int st_plain_next(const st_dialect *dialect, st_plain_text *text, st_plain_record *record) {
    const int is_there = st_plain_skip_empty(dialect, text);
    *record = (st_plain_record){.start = text->next, .line = text->line};
    if (!is_there) return text->is_whole ? ST_PLAIN_END : ST_PLAIN_CUT;
    size_t escaped_length = 0;
    const st_escaping escaping =
        st_record_escaping(dialect, text->text + text->next, text->length - text->next, text->is_whole, &escaped_length);
    record->has_escapes = escaping != ST_ESCAPING_NONE;
    if (escaping == ST_ESCAPING_NEEDS_MORE) return ST_PLAIN_CUT;
    size_t end = text->next + escaped_length, reach = end;
    const int found = record->has_escapes ? ST_PLAIN_RECORD : find_record_end(dialect, text->text, text->length, text->next, &end, &reach);
    record->length = end - record->start;
    const size_t after = end + line_end_at(dialect, text->text, text->length, end);
    /* If parsing reached the end of an incomplete text, more text could change the result. */
    if (!text->is_whole && (reach == text->length || after > text->length)) return ST_PLAIN_CUT;
    if (found != ST_PLAIN_RECORD) return found;
    text->next = after < text->length ? after : text->length;
    text->line += 1 + count_lines(dialect, text->text + record->start, record->length);
    return ST_PLAIN_RECORD;
}

/* ---- fields ---- */

st_plain_fields st_plain_fields_of(const st_dialect *dialect, const char *record, size_t length) {
    if (dialect->delimiter == ' ')
        while (length > 0 && st_is_blank(record[length - 1])) length--;
    size_t unused;
    const int has_escapes =
        st_has_backslash_quote(record, length) && st_record_escaping(dialect, record, length, 1, &unused) == ST_ESCAPING_BACKSLASH;
    return (st_plain_fields){.dialect = dialect, .record = record, .length = length, .has_more = 1, .has_escapes = has_escapes};
}

int st_plain_fields_next(st_plain_fields *fields, st_plain_field *field) {
    const st_dialect *dialect = fields->dialect;
    const char *text = fields->record;
    const size_t length = fields->length;
    size_t at = fields->at;
    if (!fields->has_more) return 0;
    if (dialect->is_placed) {
        *field = (st_plain_field){.text = text, .length = length};
        st_aligned_field(&dialect->alignment, fields->count++, &field->text, &field->length);
        fields->has_more = fields->count < dialect->alignment.count;
        return 1;
    }
    if (dialect->delimiter == ' ')
        while (at < length && st_is_blank(text[at])) at++;
    if (fields->has_escapes) at = st_escaped_field_start(dialect, text, length, at);
    if (dialect->quotes == ST_QUOTES_CSV) at = st_skip_to_quote(dialect->delimiter, dialect->line_end, text, length, at);
    const int takes_rest = dialect->delimiter == ' ' && fields->count + 1 == dialect->fields;
    size_t close = at;
    if (at < length && text[at] == '"')
        close = fields->has_escapes ? st_unescaped_quote(text, length, at + 1) : quoted_field_end(dialect, text, length, at, NULL);
    if (takes_rest && close + 1 != length) close = at;
    *field = (st_plain_field){.text = text + at, .is_quoted = close > at, .has_escapes = dialect->has_escapes};
    size_t end = close > at ? close + 1 : at;
    while (end < length && (takes_rest || !separates(dialect, text[end]))) end++;
    field->length = end - at;
    if (field->is_quoted) {
        field->text++;
        field->length = close - at - 1;
    }
    fields->count++;
    fields->has_more = end < length;
    fields->at = end + 1;
    return 1;
}

void st_trim_blanks(const char **text, size_t *length) {
    while (*length > 0 && st_is_blank(**text)) ++*text, --*length;
    while (*length > 0 && st_is_blank((*text)[*length - 1])) --*length;
}

size_t st_plain_field_copy(const st_plain_field *field, char *copy) {
    if (field->is_quoted) return st_field_unescape(field->text, field->length, field->has_escapes, copy);
    memcpy(copy, field->text, field->length);
    return field->length;
}
