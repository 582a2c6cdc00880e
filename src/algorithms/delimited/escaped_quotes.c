/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* escaped_quotes.c - parses a record twice, assuming doubled quotes and then backslash escapes, and compares the two results. */
#include "delimited/escaped_quotes.h"

#include <string.h>

#include "delimited/scalar_records.h"

typedef struct parsed_record {
    enum { VALID, INVALID, INCOMPLETE } status;
    size_t end; /* the offset of the record's line break, or of the byte at which parsing stopped */
    int64_t fields;
    int has_stray_quote; /* an unquoted field contains a quote */
    int has_inner_quote; /* a quoted field contains a quote */
} parsed_record;

int st_has_backslash_quote(const char *text, size_t length) {
    const char *const end = text + length;
    for (const char *at = text; (at = memchr(at, '\\', (size_t)(end - at))) != NULL;)
        if (++at < end && *at == '"') return 1;
    return 0;
}

size_t st_unescaped_quote(const char *text, size_t length, size_t at) {
    for (; at < length; at++) {
        if (text[at] == '"') return at;
        if (text[at] == '\\') at++;
    }
    return length;
}

size_t st_escaped_field_start(const st_dialect *dialect, const char *text, size_t length, size_t at) {
    size_t open = at;
    while (dialect->quotes == ST_QUOTES_CSV && open < length && text[open] == ' ') open++;
    return open < length && text[open] == '"' ? open : at;
}

static int closes_word(const char *text, size_t length, size_t quote) {
    return quote < length && (quote + 1 == length || text[quote + 1] == ' ' || text[quote + 1] == '\t');
}

size_t st_quoted_word_end(const char *text, size_t length, size_t open) {
    const size_t unescaped = st_unescaped_quote(text, length, open + 1);
    if (closes_word(text, length, unescaped)) return unescaped;
    const size_t undoubled = st_closing_quote(text, length, open + 1);
    return closes_word(text, length, undoubled) ? undoubled : open;
}

static int ends_field(const st_dialect *dialect, char c) { return c == dialect->line_end || (c == dialect->delimiter && c != '\0'); }

static parsed_record parse_record(const st_dialect *dialect, const char *text, size_t length, int is_final, int uses_escapes) {
    parsed_record record = {.status = VALID};
    for (size_t at = 0;; at++) {
        record.fields++;
        if (uses_escapes)
            at = st_escaped_field_start(dialect, text, length, at);
        else if (dialect->quotes == ST_QUOTES_CSV)
            at = st_skip_to_quote(dialect->delimiter, dialect->line_end, text, length, at);
        if (at < length && text[at] == '"') {
            const size_t close = uses_escapes ? st_unescaped_quote(text, length, at + 1) : st_closing_quote(text, length, at + 1);
            if (close == length) return (parsed_record){.status = is_final ? INVALID : INCOMPLETE, .end = length};
            record.has_inner_quote |= memchr(text + at + 1, '"', close - at - 1) != NULL;
            const size_t after = dialect->quotes == ST_QUOTES_CSV ? st_skip_closing_quote(text, length, close) : close + 1;
            at = st_skip_returns(dialect->line_end, text, length, after);
            if (at < length && !ends_field(dialect, text[at])) return (parsed_record){.status = INVALID, .end = at};
        }
        for (; at < length && !ends_field(dialect, text[at]); at++)
            if (text[at] == '"' && !(uses_escapes && text[at - 1] == '\\')) record.has_stray_quote = 1;
        record.end = at;
        if (at == length && !is_final) record.status = INCOMPLETE;
        if (at == length || text[at] == dialect->line_end) return record;
    }
}

st_escaping st_record_escaping(const st_dialect *dialect, const char *text, size_t length, int is_final, size_t *record_length) {
    const int is_csv = dialect->quotes == ST_QUOTES_CSV;
    if ((!is_csv && dialect->quotes != ST_QUOTES_TSV) || dialect->delimiter == ' ' || dialect->delimiter == '\\') return ST_ESCAPING_NONE;
    const char *const line_end = memchr(text, dialect->line_end, length);
    if (memchr(text, '"', line_end != NULL ? (size_t)(line_end - text) : length) == NULL) return ST_ESCAPING_NONE;

    const parsed_record doubled = parse_record(dialect, text, length, is_final, 0);
    if (!st_has_backslash_quote(text, doubled.end)) return ST_ESCAPING_NONE;
    if (!dialect->has_escapes && doubled.status == VALID && !doubled.has_stray_quote) return ST_ESCAPING_NONE;

    const parsed_record escaped = parse_record(dialect, text, length, is_final, 1);
    if (escaped.status == INCOMPLETE) return ST_ESCAPING_NEEDS_MORE;
    if (escaped.status == INVALID || !escaped.has_inner_quote) return ST_ESCAPING_NONE;
    *record_length = escaped.end;
    while (text[*record_length - 1] == '\r') --*record_length;

    const int fits = !escaped.has_stray_quote && (dialect->fields == 0 || escaped.fields == dialect->fields);
    /*
     * If the text so far ends like "27\"", the last two quotes may be one doubled quote in a field that is still open. Only the next quote
     * in the file can rule that out.
     */
    if (doubled.status == INCOMPLETE && !(fits && dialect->has_escapes)) return ST_ESCAPING_NEEDS_MORE;
    /* In TSV, the quotes may also be ordinary characters, so invalid doubling is evidence of escapes only in CSV. */
    return fits || (is_csv && doubled.status == INVALID) ? ST_ESCAPING_BACKSLASH : ST_ESCAPING_NONE;
}
