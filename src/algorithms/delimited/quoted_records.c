/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * quoted_records.c - scans records with irregular quoting.
 *
 * CSV (RFC 4180): a quote at the start of a field opens it. The first undoubled quote closes it, and must precede a delimiter or a line
 * break, apart from spaces. Any other quote is an ordinary character, except after leading spaces (see scalar_records.h). A record that
 * breaks these rules may have escaped quotes (see escaped_quotes.h).
 *
 * TSV: quotes are often literal. A leading quote opens a field only if the next undoubled quote directly precedes a tab or a line break. If
 * that quote is on a later line, both may still be literal:
 *
 *   1 <tab> "so            each line has the expected two fields, so these are two records;
 *   2 <tab> he said"       if the second line were only `he said"`, they would be one
 */
#include "delimited/quoted_records.h"

#include <string.h>

#include "base/min_max.h"
#include "delimited/escaped_quotes.h"
#include "delimited/scalar_records.h"

/*
 * The result of scanning a field. ENDS: it ends at a delimiter or a line break. NEEDS_MORE: its end is not in the text read so far.
 * NEVER_CLOSES and TEXT_AFTER are errors: a quote is never closed, or text follows the closing quote.
 */
enum { ENDS, NEEDS_MORE, NEVER_CLOSES, TEXT_AFTER };

/* The text to scan, text[0, end), and its format. `is_last` means that the file ends at `end`. */
typedef struct st_cursor {
    const char *text;
    size_t end;
    int is_last;
    char separator, line_end;
    int64_t fields;
    int may_have_escapes;
} st_cursor;

static int is_mark(const st_cursor *cursor, char c) { return c == cursor->separator || c == cursor->line_end; }

static size_t find_byte(const st_cursor *cursor, size_t from, size_t end, char wanted) {
    const char *at = from < end ? memchr(cursor->text + from, wanted, end - from) : NULL;
    return at != NULL ? (size_t)(at - cursor->text) : end;
}

/*
 * Returns the position of the first undoubled quote in [at, end), or `end` if there is none. Also returns `end` if that quote is the last
 * byte read so far, because the next byte may double it.
 */
static size_t find_closing(const st_cursor *cursor, size_t at, size_t end) {
    for (;;) {
        at = find_byte(cursor, at, end, '"');
        if (at >= end || at + 1 >= cursor->end) return end;
        if (cursor->text[at + 1] != '"') return at;
        at += 2;
    }
}

static int end_plain(const st_cursor *cursor, size_t at, size_t *stop) {
    while (at < cursor->end && !is_mark(cursor, cursor->text[at])) at++;
    *stop = at;
    return at < cursor->end ? ENDS : NEEDS_MORE;
}

static int end_csv_field(const st_cursor *cursor, size_t at, size_t *stop) {
    at = st_skip_to_quote(cursor->separator, cursor->line_end, cursor->text, cursor->end, at);
    if (at >= cursor->end || cursor->text[at] != '"') return end_plain(cursor, at, stop);
    const size_t closing = find_closing(cursor, at + 1, cursor->end);
    *stop = at;
    if (closing == cursor->end) return cursor->is_last ? NEVER_CLOSES : NEEDS_MORE;
    const size_t after =
        st_skip_returns(cursor->line_end, cursor->text, cursor->end, st_skip_closing_quote(cursor->text, cursor->end, closing));
    if (after == cursor->end) return NEEDS_MORE;
    *stop = after;
    return is_mark(cursor, cursor->text[after]) ? ENDS : TEXT_AFTER;
}

static size_t end_of_line(const st_cursor *cursor, size_t begin, size_t end) {
    while (cursor->line_end == '\n' && end > begin && cursor->text[end - 1] == '\r') end--;
    return end;
}

/* Whether the line text[at, end) has as many fields as line 1. Extra fields at its end are allowed if they are empty. */
static int has_all_fields(const st_cursor *cursor, size_t at, size_t end) {
    int64_t count = 0, filled = 0;
    for (;; at++) {
        size_t stop = find_byte(cursor, at, end, cursor->separator);
        if (at < end && cursor->text[at] == '"') {
            const size_t closing = find_closing(cursor, at + 1, end);
            const size_t after = closing < end ? st_skip_returns(cursor->line_end, cursor->text, cursor->end, closing + 1) : end;
            if (closing < end && (after == end || is_mark(cursor, cursor->text[after]))) stop = after;
        }
        count++;
        const size_t text_end = stop == end ? end_of_line(cursor, at, end) : stop;
        if (text_end > at) filled = count;
        at = stop;
        if (at >= end) return count >= cursor->fields && filled <= cursor->fields;
    }
}

/*
 * Whether every line, from the one that contains `at` to the one that ends at `last_end`, is a complete record by itself. If so, quotes
 * that seem to enclose a multi-line TSV field are ordinary characters.
 */
static int are_separate_records(const st_cursor *cursor, size_t at, size_t last_end) {
    while (at > 0 && cursor->text[at - 1] != cursor->line_end) at--;
    while (at <= last_end) {
        const size_t end = find_byte(cursor, at, last_end, cursor->line_end);
        if (!has_all_fields(cursor, at, end)) return 0;
        at = end + 1;
    }
    return 1;
}

static int end_tsv_field(const st_cursor *cursor, size_t at, size_t *stop) {
    if (at >= cursor->end || cursor->text[at] != '"') return end_plain(cursor, at, stop);
    const size_t reach = cursor->end - at > ST_QUOTES_REACH ? at + ST_QUOTES_REACH : cursor->end;
    const int sees_all = cursor->is_last || reach < cursor->end;
    const size_t closing = find_closing(cursor, at + 1, reach);
    *stop = at;
    if (closing == reach) return sees_all ? end_plain(cursor, at, stop) : NEEDS_MORE;
    const size_t after = st_skip_returns(cursor->line_end, cursor->text, cursor->end, closing + 1);
    if (after == cursor->end) return NEEDS_MORE;
    if (!is_mark(cursor, cursor->text[after])) return end_plain(cursor, at, stop);
    if (find_byte(cursor, at, closing, cursor->line_end) < closing) {
        const size_t last_end = find_byte(cursor, after, cursor->end, cursor->line_end);
        if (last_end == cursor->end && !cursor->is_last) return NEEDS_MORE;
        if (are_separate_records(cursor, at, last_end)) return end_plain(cursor, at, stop);
    }
    *stop = after;
    return ENDS;
}

/*
 * Finds the end of a field in a record with backslash escapes. It does not check the syntax, because st_record_escaping has already
 * validated the record, up to the limit on a record's length.
 */
static int end_escaped_field(const st_dialect *dialect, const st_cursor *cursor, size_t at, size_t *stop) {
    at = st_escaped_field_start(dialect, cursor->text, cursor->end, at);
    if (at < cursor->end && cursor->text[at] == '"') at = st_unescaped_quote(cursor->text, cursor->end, at + 1);
    return at == cursor->end && cursor->is_last ? NEVER_CLOSES : end_plain(cursor, at, stop);
}

static st_escaping find_escaping(const st_record_rules *rules, const st_cursor *cursor, size_t at) {
    if (!cursor->may_have_escapes) return ST_ESCAPING_NONE;
    /* Treat the limit on a record's length like the end of the file: an interpretation whose quote is still open there is invalid. */
    const size_t length = st_min(cursor->end - at, rules->limit + 1);
    const int is_final = cursor->is_last || length > rules->limit;
    size_t record_length = 0;
    const st_escaping escaping = st_record_escaping(rules->dialect, cursor->text + at, length, is_final, &record_length);
    return record_length > rules->limit ? ST_ESCAPING_NONE : escaping;
}

/*
 * Appends the end of each field of the record at `at` to the chunk's marks. *how gets the scan result of the last field. *stop gets the
 * record's line break if that result is ENDS, or the position of the error if it is an error.
 */
static st_status mark_record(st_text_chunk *chunk, const st_record_rules *rules, const st_cursor *cursor, size_t at, int *how,
                             size_t *stop) {
    const int is_csv = rules->dialect->quotes == ST_QUOTES_CSV;
    const st_escaping escaping = find_escaping(rules, cursor, at);
    *how = NEEDS_MORE;
    if (escaping == ST_ESCAPING_NEEDS_MORE) return ST_OK;
    for (;; at = *stop + 1) {
        if (escaping == ST_ESCAPING_BACKSLASH)
            *how = end_escaped_field(rules->dialect, cursor, at, stop);
        else
            *how = is_csv ? end_csv_field(cursor, at, stop) : end_tsv_field(cursor, at, stop);
        if (*how != ENDS) return ST_OK;
        if (chunk->scan.mark_count * sizeof(uint32_t) == chunk->mark_capacity) {
            const st_status status = st_text_chunk_reserve(chunk, rules, 1);
            if (status != ST_OK) return status;
        }
        chunk->scan.marks[chunk->scan.mark_count++] = (uint32_t)*stop;
        if (cursor->text[*stop] == cursor->line_end) return ST_OK;
    }
}

st_status st_scan_quoted_records(st_text_chunk *chunk, const st_record_rules *rules, size_t end) {
    const st_cursor cursor = {.text = chunk->text,
                              .end = end,
                              .is_last = chunk->is_last,
                              .separator = chunk->scan.separator,
                              .line_end = chunk->scan.line_end,
                              .fields = rules->dialect->fields,
                              .may_have_escapes = st_has_backslash_quote(chunk->text, end)};
    st_status status = ST_OK;
    size_t at = chunk->start;
    chunk->scan.has_quoted_breaks = 0;
    while (status == ST_OK && at < end) {
        const size_t marks = chunk->scan.mark_count;
        size_t stop = at;
        int how;
        if (st_is_comment(rules, cursor.text + at, end - at)) {
            stop = find_byte(&cursor, at, end, cursor.line_end);
            how = stop < end ? ENDS : NEEDS_MORE;
            status = st_text_chunk_reserve(chunk, rules, 1);
            if (status == ST_OK) chunk->scan.marks[chunk->scan.mark_count++] = (uint32_t)stop;
        } else {
            status = mark_record(chunk, rules, &cursor, at, &how, &stop);
        }
        if (status == ST_OK && how == ENDS) status = st_text_chunk_reserve(chunk, rules, 1);
        if (status != ST_OK || how != ENDS) {
            chunk->scan.mark_count = marks;
            chunk->error_at = stop;
            if (how != NEEDS_MORE) chunk->error = how == NEVER_CLOSES ? ST_CHUNK_ERROR_OPEN_QUOTE : ST_CHUNK_ERROR_AFTER_QUOTE;
            break;
        }
        chunk->scan.ends[chunk->scan.end_count++] = (uint32_t)chunk->scan.mark_count - 1;
        chunk->scan.has_quoted_breaks |= find_byte(&cursor, at, stop, cursor.line_end) < stop;
        at = stop + 1;
    }
    return status;
}
