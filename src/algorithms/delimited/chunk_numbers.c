/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* chunk_numbers.c - parses the numbers in one column of a chunk. */
#include <stdio.h>
#include <string.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "base/show_text.h"
#include "base/utf8.h"
#include "delimited/first_lines.h"
#include "delimited/log_chunk.h"
#include "delimited/shifted_fields.h"
#include "delimited/text_chunk.h"
#include "delimited/total_rows.h"
#include "delimited/unit_affixes.h"
#include "delimited/unit_words.h"
#include "delimited/unquote.h"

/* A longer quoted cell is not parsed as a number. */
enum { MAX_QUOTED_NUMBER_BYTES = 128 };

/* Allocates the column's four output arrays as one block, with space for a number from every record. */
static st_status reserve_numbers(st_text_chunk *chunk, const st_record_rules *rules) {
    st_column *column = &chunk->column;
    const size_t most = chunk->scan.end_count; /* one more than the number of records, so that it is never 0 */
    const size_t each = sizeof *column->values + sizeof *column->records + sizeof *column->rests + sizeof *column->rows;
    const st_status status = st_grow(rules->host, &chunk->numbers, &chunk->number_capacity, (most + 1) * each);
    if (status != ST_OK) return status;

    column->values = chunk->numbers;
    column->records = (int64_t *)(column->values + most);
    column->rests = (uint32_t *)(column->records + most);
    column->rows = column->rests + most;
    return ST_OK;
}

void st_text_chunk_stop(st_text_chunk *chunk, int error, size_t at, size_t length) {
    chunk->error = error;
    chunk->error_at = at;
    chunk->error_length = length;
}

/* Returns the number of fields of a record, not counting empty fields at its end. */
static int64_t count_fields(const st_text_chunk *chunk, const st_record_rules *rules, size_t row) {
    const char *text;
    size_t length;
    int64_t count = (int64_t)chunk->scan.ends[row + 1] - (int64_t)chunk->scan.ends[row];
    for (; count > 0 && st_text_chunk_field(chunk, rules, row, count - 1, ST_TAKES_FIELD, &text, &length); count--) {
        st_field_unquote(rules->dialect->quotes, &text, &length);
        st_trim_blanks(&text, &length);
        if (length > 0) break;
    }
    return count;
}

/* Whether a line has only whitespace. A tab does not count as whitespace if it is the delimiter. */
static int is_empty_line(const st_record_rules *rules, const char *record, size_t length) {
    const char tab = rules->dialect->delimiter != '\t' ? '\t' : ' ';

    /* Search from the end, because the rows of an aligned table often begin with spaces. */
    while (length > 0 && (record[length - 1] == ' ' || record[length - 1] == '\r' || record[length - 1] == tab)) length--;
    return length == 0;
}

/* Whether a record repeats one of the header's lines, as happens if files were concatenated or a logger restarted. */
static int repeats_header(const st_record_rules *rules, const char *record, size_t length) {
    const char line_end = rules->dialect->line_end;
    const char *line = rules->header_lines;

    /* Each of the concatenated files may start with byte-order marks. */
    const size_t marks = st_utf8_marks_length(record, length);
    if (marks < length) record += marks, length -= marks;

    for (size_t left = rules->header_lines_length; left > length;) {
        if ((line[length] == line_end || line[length] == '\r') && memcmp(line, record, length) == 0) return 1;
        const char *const end = memchr(line, line_end, left);
        if (end == NULL) break;
        left -= (size_t)(end + 1 - line);
        line = end + 1;
    }
    return 0;
}

/* Whether a comment is a #Fields line of a W3C log that differs from the header, as happens after a server was reconfigured. */
static int changes_fields(const st_record_rules *rules, const char *comment, size_t length) {
    if (rules->directive == NULL || length < ST_DIRECTIVE_BYTES || memcmp(comment, rules->directive, ST_DIRECTIVE_BYTES) != 0) return 0;
    return length != rules->dialect->header_length || memcmp(comment, rules->directive, length) != 0;
}

/* Whether a record may be truncated: it has fewer fields than the first record, or ends the file without a line break. */
static int is_cut_short(const st_text_chunk *chunk, const st_record_rules *rules, size_t row) {
    const st_scan *scan = &chunk->scan;
    if (scan->marks[scan->ends[row + 1]] >= chunk->length) return 1;
    return rules->dialect->delimiter != ST_DELIMITER_BLANKS && scan->ends[row + 1] - scan->ends[row] < rules->dialect->record_fields;
}

/* Parses a cell after removing its quotes, and returns ST_CELL_*. A cell without quotes gives ST_CELL_TEXT. */
static int read_quoted(const st_record_rules *rules, const char *cell, size_t length, double *value, uint32_t *rest) {
    char copy[MAX_QUOTED_NUMBER_BYTES + ST_CELL_SLACK];
    if (!st_number_unquote(rules->dialect, &cell, &length)) return ST_CELL_TEXT;
    if (length > MAX_QUOTED_NUMBER_BYTES) return ST_CELL_TEXT;

    if (memchr(cell, '"', length) != NULL)
        length = st_field_unescape(cell, length, 0, copy);
    else
        memcpy(copy, cell, length);
    memset(copy + length, 0, ST_CELL_SLACK);

    return st_cell_read(&rules->dialect->cells, copy, length, value, rest);
}

/* Reads a cell for ST_CELLS_TEXT. Any text is valid, and counts as the number 0. A cell that is empty, even inside quotes, is missing. */
static int read_text(const st_record_rules *rules, const char *cell, size_t length, double *value, uint32_t *rest) {
    st_field_unquote(rules->dialect->quotes, &cell, &length);
    while (length > 0 && (cell[length - 1] == ' ' || cell[length - 1] == '\t')) length--;

    *value = 0;
    *rest = 0;
    return length > 0 ? ST_CELL_NUMBER : ST_CELL_MISSING;
}

/*
 * Parses the first word of a cell in an aligned table, if a remark follows it, as in "12 (3h ago)" and "12.5MiB / 7GiB". Returns ST_CELL_*.
 */
static int read_first_word(const st_dialect *dialect, const char *cell, size_t length, double *value, uint32_t *rest) {
    char word[ST_MEASURED_BYTES + ST_CELL_SLACK] = "";
    size_t size = 0;
    while (size < length && cell[size] != ' ') size++;
    if (size >= ST_MEASURED_BYTES || size + 1 >= length || (cell[size + 1] != '(' && cell[size + 1] != '/')) return ST_CELL_TEXT;

    memcpy(word, cell, size);
    return st_cell_read(&dialect->cells, word, size, value, rest);
}

static int count_missing(st_text_chunk *chunk) {
    chunk->missing++;
    chunk->column.record_count++;
    return 1;
}

/* Skips the record at offset `at`, whose number cannot be read, and counts it as both unread and missing. Returns 1. */
static int skip_unreadable(st_text_chunk *chunk, size_t at) {
    if (chunk->unread++ == 0) chunk->first_unread = at;
    return count_missing(chunk);
}

/*
 * Whether a cell is a number with separators, such as 1,234,567, that --thousands or --decimal would make readable. Skipping such a cell as
 * text would silently give a wrong result.
 */
static int is_number_with_separators(const st_record_rules *rules, const char *cell, size_t length) {
    if (rules->dialect->cells.cells == ST_CELLS_DATES) return 0;

    st_number_unquote(rules->dialect, &cell, &length);
    if (length > 0 && cell[length - 1] == ',') return 0; /* a trailing comma is punctuation, as in "retry 1, waiting" */

    const int marks = st_number_marks(&(st_plain_field){.text = cell, .length = length}, NULL);
    return (marks != ST_MARKS_NOT_A_NUMBER && marks != ST_MARKS_NONE) || st_has_apostrophe_groups(cell, length);
}

/* Whether the cell is one of the missing values that options.null lists. */
static int is_null(const st_record_rules *rules, const char *cell, size_t length, int kind, double value, uint32_t rest) {
    if (rules->nulls.count == 0) return 0;
    st_number_unquote(rules->dialect, &cell, &length);
    if (st_nulls_have(&rules->nulls, cell, length, kind, value, rest)) return 1;
    if (rules->dialect->next_unit[0] == '\0') return 0;

    /* The marker -1 also means the field of "-1 ms". Only its text counts, since the value of the marker 2s is that of the 2 in "2 ms". */
    const st_plain_field number = st_next_word(cell, cell + length);
    return st_nulls_have(&rules->nulls, number.text, number.length, ST_CELL_TEXT, 0, 0);
}

/* Parses a cell, quoted or not, without regard to the rest of its record or to options.null. Returns ST_CELL_*. */
static int read_cell(const st_record_rules *rules, const char *cell, size_t length, double *value, uint32_t *rest) {
    if (rules->dialect->cells.cells == ST_CELLS_TEXT) return read_text(rules, cell, length, value, rest);

    /* Unquote first, because st_cell_read is slow to reject a cell. A time format may itself contain the quotes, though. */
    if (length > 2 && *cell == '"' && rules->dialect->cells.time_format == NULL && cell[length - 1] == '"')
        return read_quoted(rules, cell, length, value, rest);

    const int kind = st_cell_read(&rules->dialect->cells, cell, length, value, rest);
    return kind == ST_CELL_TEXT ? read_quoted(rules, cell, length, value, rest) : kind;
}

size_t st_text_chunk_join_time(const st_text_chunk *chunk, const st_record_rules *rules, size_t row, char joined[ST_JOINED_BYTES]) {
    enum { LONGEST = (ST_JOINED_BYTES - ST_CELL_SLACK) / 2 };
    const st_dialect *dialect = rules->dialect;
    const int64_t positions[] = {dialect->column, dialect->time_column};
    size_t used = 0;

    for (int i = 0; i < 2; i++) {
        const char *text;
        size_t length;
        if (!st_text_chunk_field(chunk, rules, row, positions[i], ST_TAKES_FIELD, &text, &length)) return 0;
        st_number_unquote(dialect, &text, &length);
        st_trim_blanks(&text, &length);
        if (st_cell_is_missing(text, length)) return 0;

        if (length > LONGEST) length = LONGEST; /* a truncated cell is still too long to parse as a timestamp */
        if (i > 0) joined[used++] = ' ';
        memcpy(joined + used, text, length);
        used += length;
    }

    memset(joined + used, 0, ST_CELL_SLACK);
    return used;
}

static int read_joined(const st_text_chunk *chunk, const st_record_rules *rules, size_t row, double *value, uint32_t *rest) {
    char joined[ST_JOINED_BYTES];
    const size_t length = st_text_chunk_join_time(chunk, rules, row, joined);
    return length > 0 ? st_cell_read(&rules->dialect->cells, joined, length, value, rest) : ST_CELL_MISSING;
}

/*
 * Given that *cell is a number, with the value *value: extends the cell over its next word if that is a unit, and parses it again. Returns
 * ST_CELL_NUMBER, ST_CELL_OTHER_UNIT, or ST_CELL_TEXT if the column needs a unit and the word is none.
 */
static int read_with_unit(const st_text_chunk *chunk, const st_record_rules *rules, size_t row, const char **cell, size_t *length,
                          double *value, uint32_t *rest) {
    const char *record;
    size_t size;
    st_text_chunk_record(chunk, rules, row, &record, &size);
    const st_plain_field all = st_unit_cell(rules->dialect, (st_plain_field){.text = *cell, .length = *length}, record, record + size);
    if (all.length == *length) return ST_CELL_NUMBER;
    const st_plain_field word = st_next_word(*cell + *length, all.text + all.length);
    const bool has_parts = all.text < *cell || word.text + word.length < all.text + all.length;
    if (*value == 0 && !has_parts) return ST_CELL_NUMBER; /* zero is the same in every unit */

    const double number = *value;
    *cell = all.text;
    *length = all.length;
    if (st_units_shared_kinds(word, word) == 0) return ST_CELL_TEXT;
    if (read_cell(rules, *cell, *length, value, rest) == ST_CELL_NUMBER) return ST_CELL_NUMBER;
    *value = number;
    *rest = 0;
    return st_convert_duration(rules->dialect, *cell, *length, value) ? ST_CELL_NUMBER : ST_CELL_OTHER_UNIT;
}

int st_text_chunk_number(const st_text_chunk *chunk, const st_record_rules *rules, size_t row, const char **cell, size_t *length,
                         double *value, uint32_t *rest) {
    const st_dialect *dialect = rules->dialect;
    const int takes = dialect->takes[ST_DIALECT_COLUMNS];
    *value = 0;
    *rest = 0;

    /* With ST_CELLS_NONE, records are only counted, so every record is valid, even one that is too short to have the field. */
    if (!st_text_chunk_field(chunk, rules, row, dialect->column, takes, cell, length)) {
        *cell += *length;
        *length = 0;
        return dialect->cells.cells == ST_CELLS_NONE ? ST_CELL_NUMBER : ST_CELL_MISSING;
    }
    if (dialect->cells.cells == ST_CELLS_NONE) return ST_CELL_NUMBER;

    int kind = dialect->has_time_column ? read_joined(chunk, rules, row, value, rest) : read_cell(rules, *cell, *length, value, rest);
    if (kind == ST_CELL_TEXT && dialect->is_placed && !dialect->has_time_column)
        kind = read_first_word(dialect, *cell, *length, value, rest);
    if (kind == ST_CELL_TEXT && (takes >= ST_TAKES_OFFSET || (takes == ST_TAKES_REST && !dialect->has_header))) {
        /* The cell was extended over further words, which may be other text. Try its first word by itself. */
        st_text_chunk_field(chunk, rules, row, dialect->column, ST_TAKES_FIELD, cell, length);
        kind = read_cell(rules, *cell, *length, value, rest);
        if (kind == ST_CELL_NUMBER && dialect->next_unit[0] != '\0') kind = read_with_unit(chunk, rules, row, cell, length, value, rest);
    }

    return is_null(rules, *cell, *length, kind, *value, *rest) ? ST_CELL_MISSING : kind;
}

void st_text_chunk_inspect(st_text_chunk *chunk, const char *cell, size_t length, double value, size_t at, st_doubt_set raised) {
    st_column *const column = &chunk->column;
    column->has_large |= st_is_large(value);

    /* Each doubt is reported once, so stop watching for those that are raised now. */
    raised = (raised | st_doubts_of_cell(column->watched, column->cells, cell, length, value)) & column->watched;
    column->watched &= ~raised;
    chunk->doubts.set |= raised;

    for (; raised != 0; raised &= raised - 1) {
        st_trim_blanks(&cell, &length);
        chunk->doubts.offsets[__builtin_ctz(raised)] = at;
        st_show_text(chunk->doubts.examples[__builtin_ctz(raised)], ST_DOUBT_EXAMPLE_BYTES, cell, length);
    }
}

/* The checks that only some numbers need: counts the cell's unit, raises its doubts (see doubts.h), and notes if it may exceed 64 bits. */
static void inspect_number(st_text_chunk *chunk, const st_record_rules *rules, size_t row, const char *cell, size_t length, double value) {
    const st_dialect *const dialect = rules->dialect;
    const st_doubt_set watched = chunk->column.watched;
    const char *const stop = cell + length;
    const char *const record = (const char *)chunk->text + (uint32_t)(chunk->scan.marks[chunk->scan.ends[row]] + 1);

    /* These doubts depend on the text before the cell: a detached sign, or quoted text with an unusual number of words. */
    st_doubt_set raised = (watched & (ST_DOUBT_BIT(PLUS) | ST_DOUBT_BIT(MINUS))) != 0 ? st_doubts_of_sign(record, cell) & watched : 0;
    int32_t quotes;
    if ((watched & ST_DOUBT_BIT(SHIFT)) != 0 && !dialect->has_time_column &&
        st_count_quoted_spaces(record, cell, &quotes) != dialect->quoted_spaces && quotes > 0)
        raised |= ST_DOUBT_BIT(SHIFT);

    if (length > 0 && (stop[-1] == '"' || stop[-1] == ' ')) st_number_unquote(dialect, &cell, &length);
    if (chunk->counts_units) {
        const char *text;
        size_t record_length;
        st_text_chunk_record(chunk, rules, row, &text, &record_length);
        st_unit_counts_add_cell(&chunk->units, dialect, cell, length, value);
        st_unit_counts_add_zone(&chunk->units, dialect, stop, text + record_length);
    }

    /* The quick tests exclude nearly all cells. A short cell such as 0 has an extreme value, but cannot be out of range. */
    if (length > 0 &&
        (raised != 0 || (length > 3 && st_is_extreme(value)) || st_may_raise_doubt(watched, &dialect->cells, cell, length, value)))
        st_text_chunk_inspect(chunk, cell, length, value, (size_t)(record - (const char *)chunk->text), raised);
}

/* Parses records from `row` on with the fast kernel. Returns the first row that needs the general path, or `rows`. */
static size_t read_plain(st_text_chunk *chunk, const st_record_rules *rules, size_t row, size_t rows) {
    st_column *column = &chunk->column;
    const int64_t first = column->count;
    row = rules->kernels->read_numbers(column, chunk->text, row, rows);

    /* The kernel does not count units. */
    for (int64_t i = first; chunk->counts_units && i < column->count; i++) {
        const uint32_t *marks = column->marks + column->ends[column->rows[i]] + column->position;
        const uint32_t from = marks[0] + 1;
        const char *cell = (const char *)chunk->text + from;
        size_t length = marks[1] - from;
        if (*cell == '"') {
            length -= cell[length - 1] == '\r';
            st_number_unquote(rules->dialect, &cell, &length);
        }
        st_unit_counts_add_cell(&chunk->units, rules->dialect, cell, length, column->values[i]);
    }

    return row;
}

int st_text_chunk_reject(st_text_chunk *chunk, const st_record_rules *rules, size_t row, int kind, size_t at, size_t cell_at,
                         size_t length) {
    const char *const cell = (const char *)chunk->text + cell_at;
    if (kind == ST_CELL_MISSING && !rules->rejects_missing) return count_missing(chunk);
    if (kind == ST_CELL_TEXT && rules->skips_unread && !is_number_with_separators(rules, cell, length)) return skip_unreadable(chunk, at);

    static const int errors[] = {[ST_CELL_MISSING] = ST_CHUNK_ERROR_MISSING,
                                 [ST_CELL_TEXT] = ST_CHUNK_ERROR_TEXT,
                                 [ST_CELL_AMBIGUOUS] = ST_CHUNK_ERROR_AMBIGUOUS,
                                 [ST_CELL_OTHER_UNIT] = ST_CHUNK_ERROR_OTHER_UNIT};
    st_text_chunk_stop(chunk, errors[kind], cell_at, length);
    chunk->error_row = row;
    return 0;
}

/*
 * Raises `doubt`, one of ST_DOUBTS_OF_RECORDS, for the record at offset `at`. Returns the buffer in which the caller describes the record.
 */
static char *doubt_record(st_text_chunk *chunk, st_doubt doubt, size_t at) {
    chunk->watched_records = 0;
    chunk->doubts.set |= (st_doubt_set)1 << doubt;
    chunk->doubts.offsets[doubt] = at;
    return chunk->doubts.examples[doubt];
}

/* Raises a doubt if a record's number of fields, `width`, is outside the range that the first lines have. */
static void check_width(st_text_chunk *chunk, const st_dialect *dialect, uint32_t width, size_t at) {
    if (width >= dialect->min_width && width <= dialect->max_width) return;
    const int64_t usual = width < dialect->min_width ? dialect->min_width : dialect->max_width;
    snprintf(doubt_record(chunk, ST_DOUBT_WIDTH, at), ST_DOUBT_EXAMPLE_BYTES, "has %u field%s instead of %u", width, width == 1 ? "" : "s",
             (unsigned)usual);
}

/* Raises a doubt if a record lists another number of addresses than the first lines do, which shifts the fields after them. */
static void check_addresses(st_text_chunk *chunk, const st_dialect *dialect, size_t at, size_t length) {
    const char *const record = (const char *)chunk->text + at;
    if (dialect->listed_addresses == 0 && memchr(record, ',', st_min(length, dialect->address_bytes)) == NULL) return;
    if (st_count_listed_addresses(record, length, dialect->last_position) == dialect->listed_addresses) return;
    snprintf(doubt_record(chunk, ST_DOUBT_ADDRESSES, at), ST_DOUBT_EXAMPLE_BYTES, "field %lld", (long long)dialect->last_position + 1);
}

/* Raises a doubt if a record of an aligned table is out of line, so that the wrong cell may have been read. */
__attribute__((noinline)) static void check_alignment(st_text_chunk *chunk, const st_dialect *dialect, size_t at, size_t length) {
    const char *const record = (const char *)chunk->text + at;
    if (!st_is_row_misplaced(dialect, record, length)) return;
    snprintf(doubt_record(chunk, ST_DOUBT_ALIGNMENT, at), ST_DOUBT_EXAMPLE_BYTES, "has %lld words",
             (long long)st_count_words(record, length));
}

/*
 * Checks the record at offset `at` for the one doubt of ST_DOUBTS_OF_RECORDS that is watched. `width` is its number of fields, and `cell`
 * is the offset of its ranked cell.
 */
static inline void check_record(st_text_chunk *chunk, const st_dialect *dialect, uint32_t width, size_t at, size_t length, size_t cell,
                                size_t cell_length) {
    if (chunk->watched_records == ST_DOUBT_BIT(WIDTH)) {
        check_width(chunk, dialect, width, at);
    } else if (chunk->watched_records == ST_DOUBT_BIT(ADDRESSES)) {
        check_addresses(chunk, dialect, at, length);
    } else if (cell - at != dialect->ranked_start && cell + cell_length - at != dialect->ranked_end) {
        /* The cell touches neither edge of its column, so the row may be misaligned. */
        check_alignment(chunk, dialect, at, length);
    }
}

/* The general path for one record: appends its number, skips it, or counts it as missing. Returns 0 after storing an error in the chunk. */
static int read_record(st_text_chunk *chunk, const st_record_rules *rules, size_t row) {
    const st_dialect *dialect = rules->dialect;
    const char *record, *cell;
    const char *text = chunk->text;
    size_t length, cell_length;
    st_text_chunk_record(chunk, rules, row, &record, &length);
    const size_t at = (size_t)(record - text);
    if (length > rules->limit) return st_text_chunk_stop(chunk, ST_CHUNK_ERROR_LONG, at, 0), 0;

    /* Skip the lines that are not records: empty lines, comments, and the horizontal rules of a drawn table. */
    if (is_empty_line(rules, record, length)) return chunk->column.record_count += dialect->counts_empty_lines, 1;
    if (st_is_comment(rules, record, length))
        return !changes_fields(rules, record, length) || (st_text_chunk_stop(chunk, ST_CHUNK_ERROR_DIRECTIVE, at, 0), 0);
    if (dialect->has_rules && st_is_drawing(dialect, (st_plain_field){.text = record, .length = length})) return 1;

    /* In a series, a gap in the record numbers would mean a lost sample. */
    if (rules->skips_totals && st_is_total_row(record, length)) {
        chunk->totals++;
        chunk->column.record_count += !rules->is_series;
        return 1;
    }

    /* A record may have more fields than line 1 only if the extra ones are empty. */
    const uint32_t width = chunk->scan.ends[row + 1] - chunk->scan.ends[row];
    if (width > dialect->fields) {
        const int64_t fields = count_fields(chunk, rules, row);
        if (fields > dialect->fields && repeats_header(rules, record, length)) return chunk->repeated_headers++, 1;
        if (fields > dialect->fields && rules->skips_unread) return skip_unreadable(chunk, at);
        if (fields > dialect->fields) return st_text_chunk_stop(chunk, ST_CHUNK_ERROR_FIELDS, at, (size_t)fields), 0;
    }

    st_column *column = &chunk->column;
    double *value = &column->values[column->count];
    uint32_t *rest = &column->rests[column->count];
    const int kind = st_text_chunk_number(chunk, rules, row, &cell, &cell_length, value, rest);
    if (kind == ST_CELL_NUMBER) {
        const int is_extreme = st_is_extreme(*value) && dialect->cells.cells != ST_CELLS_NONE; /* a counted record has the value 0 */
        if (chunk->inspects_all || is_extreme) inspect_number(chunk, rules, row, cell, cell_length, *value);
        if ((chunk->doubts.set & ST_DOUBTS_REFUSED) != 0)
            return st_text_chunk_reject(chunk, rules, row, ST_CELL_AMBIGUOUS, at, (size_t)(cell - text), cell_length);
        if (chunk->watched_records != 0) check_record(chunk, dialect, width, at, length, (size_t)(cell - text), cell_length);
        st_column_append(column, row);
        return 1;
    }

    /* The cell is not a number. That is expected in a repeated header, and in a truncated line of a series. */
    if ((kind != ST_CELL_MISSING || rules->is_series) && repeats_header(rules, record, length)) return chunk->repeated_headers++, 1;
    if (kind == ST_CELL_MISSING && chunk->watched_records == ST_DOUBT_BIT(ALIGNMENT)) check_alignment(chunk, dialect, at, length);
    if (rules->allows_cut_lines && is_cut_short(chunk, rules, row)) return count_missing(chunk);
    return st_text_chunk_reject(chunk, rules, row, kind, at, (size_t)(cell - text), cell_length);
}

/* Returns the number of lines in the chunk's `rows` records. Only records that span lines need a second pass over the text. */
static int64_t count_lines(const st_text_chunk *chunk, const st_record_rules *rules, size_t rows) {
    const st_scan *scan = &chunk->scan;
    if (!scan->has_quoted_breaks || rows == 0) return (int64_t)rows;

    /* Count up to the last record's end, because the source's last line may have no line break. */
    return st_text_chunk_lines(chunk, rules, scan->marks[scan->ends[rows]]) + 1;
}

st_status st_text_chunk_read_numbers(st_text_chunk *chunk, const st_record_rules *rules) {
    const st_dialect *dialect = rules->dialect;
    const st_scan *scan = &chunk->scan;

    chunk->missing = chunk->unread = chunk->repeated_headers = chunk->totals = 0;
    chunk->units = (st_unit_counts){0};
    chunk->counts_units = st_units_are_counted(dialect);
    chunk->column = (st_column){.cells = &dialect->cells, .marks = scan->marks, .ends = scan->ends};
    chunk->column.watched = rules->watched & ~ST_DOUBTS_OF_RECORDS;
    chunk->watched_records = rules->watched & ST_DOUBTS_OF_RECORDS;
    chunk->inspects_all = chunk->counts_units || (chunk->column.watched & ~(ST_DOUBT_BIT(RANGE) | ST_DOUBTS_OF_KEYS)) != 0;
    chunk->doubts.set = 0;
    chunk->may_be_cut = 0;
    chunk->column.fields = (uint32_t)dialect->fields;
    chunk->column.position = (uint32_t)dialect->column;

    const st_status status = reserve_numbers(chunk, rules);
    if (status != ST_OK) return status;

    const size_t rows = chunk->scan.end_count - 1;
    chunk->lines = count_lines(chunk, rules, rows);
    if (rules->log != NULL) return st_log_chunk_read(chunk, rules, rows);

    /*
     * The fast kernel handles only a plain numeric field between delimiters. It accepts every record that has as many fields as line 1, so
     * it cannot be used if that number of fields should itself raise a doubt.
     */
    const int is_line_1_unusual =
        chunk->watched_records == ST_DOUBT_BIT(WIDTH) && (dialect->fields < dialect->min_width || dialect->fields > dialect->max_width);
    const int is_plain = !is_line_1_unusual && dialect->delimiter != ST_DELIMITER_BLANKS && st_cells_are_numbers(dialect->cells.cells) &&
                         !dialect->has_time_column && rules->comment_length == 0 && !rules->nulls.has_numbers && !rules->skips_totals &&
                         chunk->length <= rules->limit;

    for (size_t row = 0; row < rows; row++) {
        if (is_plain) row = read_plain(chunk, rules, row, rows);
        if (row < rows && !read_record(chunk, rules, row)) break;
    }
    return ST_OK;
}
