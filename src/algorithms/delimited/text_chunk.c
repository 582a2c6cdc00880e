/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* text_chunk.c - reads a chunk's text, and locates its records and fields. */
#include "delimited/text_chunk.h"

#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "delimited/durations.h"
#include "delimited/escaped_quotes.h"
#include "delimited/first_lines.h"
#include "delimited/log_chunk.h"
#include "delimited/quoted_records.h"
#include "delimited/scalar_records.h"
#include "delimited/shifted_fields.h"
#include "delimited/unit_words.h"

/*
 * The text is scanned in steps of this many bytes. Space for one mark per byte, the worst case, is reserved only for the next step, because
 * most text needs far fewer marks.
 */
enum { SCANNED_AT_ONCE = 32 << 10 };

st_status st_text_chunk_fill(st_text_chunk *chunk, const st_record_rules *rules, const st_source *source, size_t wanted) {
    if (chunk->is_last || chunk->length >= wanted) return ST_OK;
    const st_status status = st_grow(rules->host, &chunk->buffer, &chunk->capacity, ST_SCAN_SLACK + wanted + 1 + ST_SCAN_SLACK);
    if (status != ST_OK) return status;
    memset(chunk->buffer, 0, ST_SCAN_SLACK); /* SIMD loads read before the first number */
    chunk->text = (char *)chunk->buffer + ST_SCAN_SLACK;

    size_t got = 0;
    const size_t missing = wanted - chunk->length;
    const st_status read =
        st_source_read(source, chunk->offset + (int64_t)chunk->length, (char *)chunk->text + chunk->length, missing, -1, &got);
    chunk->length += got;
    chunk->is_last = got < missing;

    /* If the input was stopped early, drop its incomplete last line: "12" may be the start of "123". */
    if (chunk->is_last && source->is_cut != NULL && source->is_cut()) {
        const char *text = chunk->text;
        while (chunk->length > 0 && text[chunk->length - 1] != '\n' && text[chunk->length - 1] != '\r') chunk->length--;
    }

    memset((char *)chunk->text + chunk->length, 0, 1 + ST_SCAN_SLACK); /* SIMD loads read past the end of the text */
    return read;
}

st_status st_text_chunk_reserve(st_text_chunk *chunk, const st_record_rules *rules, size_t marks) {
    void *all_marks = chunk->scan.marks, *all_ends = chunk->scan.ends;
    st_status status = st_grow(rules->host, &all_marks, &chunk->mark_capacity, (chunk->scan.mark_count + marks) * sizeof(uint32_t));
    chunk->scan.marks = all_marks;

    if (status == ST_OK) status = st_grow(rules->host, &all_ends, &chunk->end_capacity, (chunk->scan.end_count + marks) * sizeof(uint32_t));
    chunk->scan.ends = all_ends;
    return status;
}

static st_status begin_scan(st_text_chunk *chunk, const st_record_rules *rules) {
    const st_dialect *dialect = rules->dialect;
    st_scan *scan = &chunk->scan;
    const int has_separators = dialect->delimiter != 0 && dialect->delimiter != ST_DELIMITER_BLANKS;

    /* With whitespace as the delimiter, the scan finds only line breaks. Words and their quotes are found later, for each field. */
    *scan = (st_scan){.marks = scan->marks, .ends = scan->ends, .line_end = dialect->line_end, .after_mark = 1};
    scan->separator = has_separators ? dialect->delimiter : dialect->line_end;
    scan->quotes = dialect->delimiter != ST_DELIMITER_BLANKS ? dialect->quotes : ST_QUOTES_NONE;

    /* A virtual line break precedes the first record. Its offset wraps around if the record starts at 0. */
    const st_status status = st_text_chunk_reserve(chunk, rules, 1);
    if (status != ST_OK) return status;
    scan->marks[scan->mark_count++] = (uint32_t)chunk->start - 1;
    scan->ends[scan->end_count++] = 0;
    return ST_OK;
}

/*
 * Returns the offset after the last complete record. It is clamped to the text's length, because st_text_chunk_find_records may have
 * appended a line break to the last line.
 */
static size_t find_next(const st_text_chunk *chunk) {
    const size_t next = (uint32_t)(chunk->scan.marks[chunk->scan.ends[chunk->scan.end_count - 1]] + 1);
    return next < chunk->length ? next : chunk->length;
}

/* Stores an error for the first NUL byte, and drops its record and all later ones. An error at an earlier offset takes precedence. */
static void stop_at_nul(st_text_chunk *chunk) {
    const char *text = chunk->text, *nul = memchr(text + chunk->start, '\0', chunk->length - chunk->start);
    if (nul == NULL || (chunk->error != ST_CHUNK_ERROR_NONE && chunk->error_at < (size_t)(nul - text))) return;

    while (chunk->scan.end_count > 1 && chunk->scan.marks[chunk->scan.ends[chunk->scan.end_count - 1]] > (size_t)(nul - text))
        chunk->scan.end_count--;
    chunk->next = find_next(chunk);
    chunk->error = ST_CHUNK_ERROR_NUL;
    chunk->error_at = (size_t)(nul - text);
}

/* Whether the SIMD scan, which understands only regular quoting, may have found the wrong field boundaries. */
static int needs_scalar_scan(const st_text_chunk *chunk, const st_record_rules *rules) {
    const st_scan *scan = &chunk->scan;
    if (scan->has_irregular_quotes || (chunk->is_last && scan->inside != 0)) return 1;
    if (!scan->has_quotes || scan->quotes != ST_QUOTES_CSV) return 0;

    /* Even regular CSV quoting can mislead: a quote may be in a comment, or be escaped with a backslash. */
    const int may_open_in_comment = rules->comment_length > 0;
    const int may_prefer_escapes = rules->dialect->has_escapes || chunk->length > rules->limit;
    return may_open_in_comment || (may_prefer_escapes && st_has_backslash_quote(chunk->text, chunk->length));
}

st_status st_text_chunk_find_records(st_text_chunk *chunk, const st_record_rules *rules) {
    char *text = chunk->text;
    size_t end = chunk->length;
    chunk->error = ST_CHUNK_ERROR_NONE;
    st_status status = begin_scan(chunk, rules);

    /* Append a line break to the file's last line if it has none, so that the scanners need no special case. */
    if (chunk->is_last && end > chunk->start && text[end - 1] != rules->dialect->line_end) text[end++] = rules->dialect->line_end;
    if (rules->log != NULL && status == ST_OK) status = st_log_chunk_find_lines(chunk, rules, end);
    for (size_t at = chunk->start; rules->log == NULL && at < end && status == ST_OK; at += SCANNED_AT_ONCE) {
        status = st_text_chunk_reserve(chunk, rules, SCANNED_AT_ONCE + ST_SCAN_SLACK);
        if (status == ST_OK) rules->kernels->scan(&chunk->scan, text, at, end - at < SCANNED_AT_ONCE ? end : at + SCANNED_AT_ONCE);
    }
    if (status != ST_OK) return status;

    if (needs_scalar_scan(chunk, rules)) {
        chunk->scan.mark_count = chunk->scan.end_count = 1;
        status = st_scan_quoted_records(chunk, rules, end);
    }

    /* If truncated lines are allowed, a quote that is still open in the last line is not an error. */
    chunk->is_cut_in_quotes = rules->allows_cut_lines && chunk->error == ST_CHUNK_ERROR_OPEN_QUOTE &&
                              memchr(text + chunk->error_at, rules->dialect->line_end, chunk->length - chunk->error_at) == NULL;
    if (chunk->is_cut_in_quotes) chunk->error = ST_CHUNK_ERROR_NONE;
    chunk->next = find_next(chunk);
    if (chunk->scan.has_nul) stop_at_nul(chunk);

    /* Leave the records beyond the maximum to the next chunk, along with any error, which comes after them. */
    if (chunk->scan.end_count > ST_CHUNK_RECORDS + 1) {
        chunk->scan.end_count = ST_CHUNK_RECORDS + 1;
        chunk->next = find_next(chunk);
        chunk->error = ST_CHUNK_ERROR_NONE;
    }
    return status;
}

st_status st_text_chunk_reject_long(st_text_chunk *chunk, const st_record_rules *rules) {
    /* An unclosed quote is a likely cause. The scalar scan finds its offset, for the message. */
    chunk->error_at = chunk->length;
    if (chunk->scan.has_quotes && chunk->scan.quotes == ST_QUOTES_CSV) {
        chunk->scan.mark_count = chunk->scan.end_count = 1;
        const st_status status = st_scan_quoted_records(chunk, rules, chunk->length);
        if (status != ST_OK) return status;
    }

    chunk->error = ST_CHUNK_ERROR_LONG;
    chunk->error_length = chunk->error_at < chunk->length ? chunk->error_at : 0;
    chunk->error_at = chunk->next;
    return ST_OK;
}

void st_text_chunk_cut(st_text_chunk *chunk, size_t stop) {
    st_scan *scan = &chunk->scan;
    const size_t all = scan->end_count;
    while (scan->end_count > 1 && (size_t)(uint32_t)(scan->marks[scan->ends[scan->end_count - 2]] + 1) >= stop) scan->end_count--;
    chunk->next = find_next(chunk);

    /* An error in a record that starts at `stop` or later belongs to the next chunk. */
    if (scan->end_count < all || chunk->next >= stop) chunk->error = ST_CHUNK_ERROR_NONE;
}

int64_t st_text_chunk_lines(const st_text_chunk *chunk, const st_record_rules *rules, size_t offset) {
    const char *text = chunk->text;
    int64_t lines = 0;
    for (size_t i = chunk->start; i < offset; i++) lines += text[i] == rules->dialect->line_end;
    return lines;
}

/* ---- fields ---- */

/* Masks for eight characters in a 64-bit word. */
static const uint64_t TOP_BITS = 0x8080808080808080u;    /* the top bit of each byte */
static const uint64_t LOW_BITS = 0x0101010101010101u;    /* the low bit of each byte */
static const uint64_t ASCII_ZEROS = 0x3030303030303030u; /* st_digits_load XORs the text with this, and a second XOR restores it */

/* Returns a word with the top bit set in each byte that is a space or a tab in `word`. */
static inline uint64_t find_blanks(uint64_t word) {
    typedef uint8_t eight_bytes __attribute__((vector_size(8)));
    const eight_bytes bytes = (eight_bytes)word;
    return (uint64_t)((bytes == ' ') | (bytes == '\t')) & TOP_BITS;
}

/*
 * Returns the start of the word with the 0-based index `position`, or `end` if there are too few words. Reads eight characters at a time,
 * so it may read past `end`.
 */
static inline const char *find_word(const char *at, const char *end, int64_t position) {
    uint64_t before = 0x80; /* the top bit of the low byte is set if the previous character was whitespace */
    for (; at < end; at += 8) {
        const uint64_t blanks = find_blanks(st_digits_load(at, 8, 1) ^ ASCII_ZEROS);
        uint64_t begins = (blanks << 8 | before) & ~blanks & TOP_BITS;
        const int count = (int)((begins >> 7) * LOW_BITS >> 56); /* the number of bits set in `begins` */
        before = blanks >> 56;
        if (position >= count) {
            position -= count;
            continue;
        }

        /* The word starts within these eight characters. */
        while (position-- > 0) begins &= begins - 1;
        at += __builtin_ctzll(begins) / 8;
        break;
    }
    return at < end ? at : end;
}

/* Returns the first space or tab from `at` on, or `end`. May read up to seven bytes past `end`. */
static inline const char *find_blank(const char *at, const char *end) {
    for (; at < end; at += 8) {
        const uint64_t blanks = find_blanks(st_digits_load(at, 8, 1) ^ ASCII_ZEROS);
        if (blanks == 0) continue;
        at += __builtin_ctzll(blanks) / 8;
        break;
    }
    return at < end ? at : end;
}

/* Returns the end of the whitespace-delimited field that starts at `at`, in a record that ends at `end`. Quoted spaces do not end it. */
static inline const char *find_field_end(const st_dialect *dialect, const char *at, const char *end) {
    const char *stop = at;
    if (dialect->quotes != ST_QUOTES_NONE && *at == '"') {
        const char *quote = at + 1;
        while (quote < end && *quote != '"') quote++;
        if (quote + 1 < end && quote[1] == ' ' && quote[-1] != '\\') return quote + 1; /* the usual case: no inner quote */
        stop += st_quoted_word_end(at, (size_t)(end - at), 0);
    }
    return find_blank(stop, end);
}

/* Extends the ranked word *text to its cell, in the record [record, end). */
static void take_unit(const st_dialect *dialect, const char *record, const char *end, const char **text, size_t *length) {
    const st_plain_field cell = st_unit_cell(dialect, (st_plain_field){.text = *text, .length = *length}, record, end);
    *text = cell.text;
    *length = cell.length;
}

/* Narrows *text and *length from the rest of `record` to its whitespace-delimited field at `position`. Returns 0 if there is none. */
static int find_whitespace_field(const st_dialect *dialect, int64_t position, int takes, const char *record, const char **text,
                                 size_t *length) {
    const char *at = *text;
    const char *end = at + *length;
    while (end > at && st_is_blank(end[-1])) end--;

    /* Find the field's start. Quoted fields may contain spaces, so they have to be skipped one at a time. */
    if (dialect->quotes == ST_QUOTES_NONE) {
        at = find_word(at, end, position);
    } else {
        while (at < end && st_is_blank(*at)) at++;
        for (int64_t i = 0; i < position && at < end; i++) {
            at = find_field_end(dialect, at, end);
            while (at < end && st_is_blank(*at)) at++;
        }
    }
    if (at == end) return 0;

    *text = at;
    const int takes_rest = takes == ST_TAKES_REST || takes == ST_TAKES_AS_IT_STANDS;
    const char *stop = takes_rest ? end : find_field_end(dialect, at, end);
    *length = (size_t)(stop - at);
    if (takes == ST_TAKES_FIELD || takes_rest) return 1;

    /* Extend the field over the other words of a timestamp, a duration, or a number with a unit. */
    if (takes != ST_TAKES_DURATION && takes != ST_TAKES_UNIT) stop = st_timestamp_end(dialect, takes, at, stop, end);
    if (takes == ST_TAKES_DURATION) stop = at + st_duration_end(at, (size_t)(end - at), (size_t)(stop - at));
    *length = (size_t)(stop - at);
    if (takes == ST_TAKES_UNIT) take_unit(dialect, record, end, text, length);
    return 1;
}

/*
 * Returns the start of a whitespace-delimited field that is counted from the end, where `back` is 1 for the last. Returns NULL if there are
 * too few fields.
 */
static const char *find_from_end(const st_dialect *dialect, const char *start, const char *end, int64_t back) {
    const char *at = end;
    if (dialect->quotes == ST_QUOTES_NONE) {
        for (; back > 0; back--) {
            while (at > start && st_is_blank(at[-1])) at--;
            if (at == start) return NULL;
            while (at > start && !st_is_blank(at[-1])) at--;
        }
        return at;
    }

    /* Quoted fields can only be parsed from left to right, so a second cursor trails the first by `back` fields. */
    const char *trailing = start;
    for (at = start;; back--) {
        while (at < end && st_is_blank(*at)) at++;
        if (at == end) return back <= 0 ? trailing : NULL;
        at = find_field_end(dialect, at, end);
        if (back <= 0) trailing = find_field_end(dialect, trailing, end);
        while (st_is_blank(*trailing)) trailing++;
    }
}

/*
 * Narrows *text and *length from a record to the field at `position`, found by counting words. A negative position counts from the end.
 * Returns 0 if there is no such field.
 */
static inline int count_words(const st_dialect *dialect, int64_t position, int takes, const char **text, size_t *length) {
    const char *const record = *text;
    if (position < 0) {
        const char *const end = *text + *length;
        const char *const start = find_from_end(dialect, *text, end, -position);
        *length = start != NULL ? (size_t)(end - start) : 0;
        if (start == NULL) return 0;
        *text = start;
        position = 0;
    }

    return find_whitespace_field(dialect, position, takes, record, text, length);
}

/*
 * Sets *text and *length to the trimmed `cell`. For ST_TAKES_AS_IT_STANDS, the cell extends to `end`, the end of its record. Returns 0 if
 * it is empty.
 */
static int take_cell(const char *cell, size_t size, const char *end, int takes, const char **text, size_t *length) {
    *text = cell;
    *length = takes == ST_TAKES_AS_IT_STANDS ? (size_t)(end - cell) : size;
    st_trim_blanks(text, length);
    return *length > 0;
}

/* Narrows *text and *length from a record of an aligned table to the cell in column `position`. Returns 0 if the cell is empty. */
__attribute__((noinline)) static int find_aligned_field(const st_dialect *dialect, int64_t position, int takes, const char **text,
                                                        size_t *length) {
    const char *const end = *text + *length;
    st_aligned_field(&dialect->alignment, position, text, length);
    if (!take_cell(*text, *length, end, takes, text, length)) return 0;
    if (takes == ST_TAKES_UNIT) take_unit(dialect, *text, end, text, length);
    return 1;
}

/*
 * In an aligned table, counting words gives the wrong field if a cell is empty or contains spaces. On entry, *text and *length are the word
 * that counting found, with a length of 0 if it found none. This replaces that word by the cell that the alignment gives, if the alignment
 * can be trusted for this record. Returns 0 if the resulting field is empty.
 */
__attribute__((noinline)) static int correct_word(const st_dialect *dialect, int64_t position, int takes, const char *record, size_t size,
                                                  const char **text, size_t *length) {
    const st_plain_field row = {.text = record, .length = size};
    const int column = st_column_of_word(dialect, position);
    st_plain_field cell = row;

    /* Keep the word if the row is out of line, or if the column has no straight edge and the row has the usual number of words. */
    if (!st_aligned_cell(&dialect->alignment, column, &cell.text, &cell.length)) return *length > 0;
    const int64_t words = st_count_words(row.text, row.length);
    if (dialect->alignment.columns[column].sides == 0 && words == dialect->usual_words) return *length > 0;

    /*
     * A row with little or no padding may fit the alignment by chance, and then often seems to have empty cells. Keep the word in such a
     * row, unless the row has fewer words than usual, or has text where the usual rows have a number.
     */
    const int is_ranked = position == dialect->column && dialect->cells.cells != ST_CELLS_NONE;
    const int is_doubtful = cell.length == 0 || st_is_loose_row(dialect, &dialect->alignment, row.text, row.length, is_ranked);
    if (is_doubtful && words >= dialect->usual_words && !st_has_text_for_number(dialect, row.text, row.length)) return *length > 0;

    /* Keep a word inside the cell if it was counted from the end, or if it starts the cell and its own extent is the one wanted. */
    const int is_within = *length > 0 && *text >= cell.text && *text < cell.text + cell.length;
    if (is_within && (position < 0 || (*text == cell.text && (is_ranked || takes != ST_TAKES_FIELD)))) return 1;
    return take_cell(cell.text, cell.length, row.text + row.length, takes, text, length);
}

/*
 * A quick test that confirms nearly all fields of an aligned table: whether a word is within the range that its column covers in the first
 * lines, and is the last word of its cell.
 */
static inline int is_below_name(const st_aligned_column *column, st_plain_field row, const char *word, size_t length) {
    const size_t start = (size_t)(word - row.text);
    const size_t end = start + length;
    if (start < column->start || end > column->end) return 0;
    return (end == column->end && column->sides == ST_ALIGN_RIGHT) || end + 1 >= row.length || row.text[end + 1] == ' ';
}

/*
 * Narrows *text and *length from a whitespace-delimited record to a field. Counts words, and then checks the result against the table's
 * alignment, if it has one. Returns 0 if there is no such field.
 */
__attribute__((noinline)) static int find_in_words(const st_dialect *dialect, int64_t position, int takes, const char **text,
                                                   size_t *length) {
    const st_plain_field row = {.text = *text, .length = *length};
    const int is_there = count_words(dialect, position, takes, text, length);

    const int column = dialect->alignment.count > 0 ? st_column_of_word(dialect, position) : -1;
    if (column < 0 || (is_there && is_below_name(&dialect->alignment.columns[column], row, *text, *length))) return is_there;

    if (!is_there) *length = 0;
    return correct_word(dialect, position, takes, row.text, row.length, text, length);
}

/* A faster find_in_words for the usual field: an unquoted word, or the rest of the line. Its few variables stay in registers. */
static inline int find_plain_words(const st_dialect *dialect, int64_t position, int takes, const char **text, size_t *length) {
    const st_plain_field row = {.text = *text, .length = *length};
    const char *stop = row.text + row.length;
    const char *const word = find_word(row.text, stop, position);
    if (word == stop) return find_in_words(dialect, position, takes, text, length);

    if (takes == ST_TAKES_FIELD)
        stop = find_blank(word, stop);
    else
        while (st_is_blank(stop[-1])) stop--;

    const size_t size = (size_t)(stop - word);
    const int column = st_column_of_word(dialect, position);
    *text = word;
    *length = size;
    if (column < 0 || is_below_name(&dialect->alignment.columns[column], row, word, size)) return 1;
    return correct_word(dialect, position, takes, row.text, row.length, text, length);
}

int st_text_chunk_field(const st_text_chunk *chunk, const st_record_rules *rules, size_t row, int64_t position, int takes,
                        const char **text, size_t *length) {
    const st_scan *scan = &chunk->scan;
    const st_dialect *dialect = rules->dialect;
    st_text_chunk_record(chunk, rules, row, text, length);

    if (dialect->delimiter == ST_DELIMITER_BLANKS) {
        if (dialect->is_placed) return find_aligned_field(dialect, position, takes, text, length);
        if (position < 0 || takes > ST_TAKES_AS_IT_STANDS || dialect->quotes != ST_QUOTES_NONE)
            return find_in_words(dialect, position, takes, text, length);
        return find_plain_words(dialect, position, takes, text, length);
    }

    /* With any other delimiter, the scan has already found the field boundaries. */
    const uint32_t first = scan->ends[row];
    const uint32_t last = scan->ends[row + 1];
    if (position >= (int64_t)(last - first)) return 0;

    const char *record_end = *text + *length;
    const char *all = chunk->text;
    const int is_last = takes != ST_TAKES_FIELD || first + (uint32_t)position + 1 == last;
    const char *end = is_last ? record_end : all + scan->marks[first + (uint32_t)position + 1];
    *text = all + (uint32_t)(scan->marks[first + (uint32_t)position] + 1);
    *length = (size_t)(end - *text);
    return 1;
}

void st_text_chunk_release(st_text_chunk *chunk, const st_host *host) {
    st_release(host, chunk->buffer, chunk->capacity);
    st_release(host, chunk->scan.marks, chunk->mark_capacity);
    st_release(host, chunk->scan.ends, chunk->end_capacity);
    st_release(host, chunk->log.values, chunk->log.capacity);
    st_release(host, chunk->numbers, chunk->number_capacity);
    st_release(host, chunk->keys.bytes, chunk->keys.capacity);
    st_release(host, chunk->keys.arrays, chunk->keys.array_capacity);
    st_release(host, chunk->keys.field.bytes, chunk->keys.field.capacity);
}
