/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* dialect.c - runs the steps of dialect detection in order. */
#include "delimited/dialect.h"

#include <string.h>
#include <strings.h>

#include "base/fail.h"
#include "delimited/escaped_quotes.h"
#include "delimited/first_lines.h"
#include "delimited/time_format.h"

/*
 * If line 1 of a TSV file opens a quote that is still open after this many bytes, detection stops waiting for more text, and treats the
 * quote as an ordinary character.
 */
enum { MAX_OPEN_QUOTE_BYTES = 1 << 20 };

enum { ASCII_DELETE = 127 }; /* the first code after the printable characters */

/* Whether a character can be a separator: printable ASCII other than a space, a double quote, a sign or a digit. */
static int is_mark(int32_t c) { return c > ' ' && c < ASCII_DELETE && c != '"' && c != '-' && c != '+' && !(c >= '0' && c <= '9'); }

static st_status check_options(const st_delimited_options *options) {
    const int32_t delimiter = options->delimiter;
    const int32_t thousands = options->thousands;

    if (delimiter != ST_DELIMITER_AUTO && delimiter != ST_DELIMITER_BLANKS && delimiter != '\t' && !is_mark(delimiter))
        return st_fail(ST_E_ARGUMENT, "options.delimiter: must be an ASCII character that is not part of a number, such as , or ;");
    if (options->header < ST_HEADER_AUTO || options->header > ST_HEADER_NO)
        return st_fail(ST_E_ARGUMENT, "options.header: %d is not one of ST_HEADER_*", options->header);
    if (options->cells < ST_CELLS_NUMBERS || options->cells > ST_CELLS_MILLI)
        return st_fail(ST_E_ARGUMENT, "options.cells: %d is not one of ST_CELLS_*", options->cells);
    if (options->missing < ST_MISSING_LEFT_OUT || options->missing > ST_MISSING_ANY)
        return st_fail(ST_E_ARGUMENT, "options.missing: %d is not one of ST_MISSING_*", options->missing);

    if (options->decimal != 0 && options->decimal != '.' && options->decimal != ',')
        return st_fail(ST_E_ARGUMENT, "options.decimal: must be . or ,");
    if (thousands != 0 && thousands != ' ' && !is_mark(thousands))
        return st_fail(ST_E_ARGUMENT, "options.thousands: must be an ASCII character that is not part of a number, such as ,");
    if (thousands != 0 && thousands == (options->decimal != 0 ? options->decimal : '.'))
        return st_fail(ST_E_ARGUMENT, "options.thousands: %c is also the decimal separator; give another options.decimal", (char)thousands);

    if (options->day < ST_DAY_AUTO || options->day > ST_YEAR_FIRST)
        return st_fail(ST_E_ARGUMENT, "options.day: %d is not one of ST_DAY_AUTO, ST_DAY_FIRST, ST_MONTH_FIRST and ST_YEAR_FIRST",
                       options->day);
    if (options->skip_lines < 0) return st_fail(ST_E_ARGUMENT, "options.skip_lines: %lld is below 0", (long long)options->skip_lines);

    if (options->time_format == NULL) return ST_OK;
    if (options->cells != ST_CELLS_DATES && options->bucket == NULL)
        return st_fail(ST_E_ARGUMENT, "options.time_format: needs options.cells ST_CELLS_DATES");
    return st_time_format_check(options->time_format);
}

/* Whether a quote that follows the character `before` may open a quoted field. That needs a line break or any possible delimiter. */
static int may_open(char before) { return before == '\r' || before == '\n' || before == '\t' || before == ' ' || is_mark(before); }

/* Returns '\r' if the text has a carriage return but no line feed outside quoted fields. Otherwise returns '\n'. */
static char find_line_end(const char *text, size_t length, int is_whole) {
    if (!is_whole && length > 0 && text[length - 1] == '\r') length--; /* a line feed may follow */

    char before = '\n';
    char found = '\n';
    for (size_t at = 0; at < length; at++) {
        if (text[at] == '\n') return '\n';
        const int opens = text[at] == '"' && may_open(before);
        if (text[at] == '\r') found = '\r';
        before = text[at];
        if (!opens) continue;

        /* Line breaks inside a quoted field are data, so skip the field. */
        at = st_closing_quote(text, length, at + 1);
        before = '"';
    }
    return found;
}

/* If the next line declares the delimiter, as Excel's "sep=;" does, skips that line and returns the delimiter. Otherwise returns 0. */
static char read_separator_line(const st_dialect *dialect, st_plain_text *text) {
    enum { DELIMITER_AT = sizeof "sep=" - 1, LINE_END_AT = DELIMITER_AT + 1 }; /* byte offsets in the line */
    const char *line = text->text + text->next;
    if (text->length - text->next < LINE_END_AT + 1 || memcmp(line, "sep=", DELIMITER_AT) != 0) return 0;
    if (line[LINE_END_AT] != dialect->line_end && line[LINE_END_AT] != '\r') return 0;
    if (line[DELIMITER_AT] != '\t' && !is_mark(line[DELIMITER_AT])) return 0;

    st_plain_skip_line(dialect, text);
    return line[DELIMITER_AT];
}

/* Returns the error for a first record that is malformed, or ST_E_STATE if it is only incomplete. */
static st_status fail_first(const char *file, const st_first_lines *lines) {
    const long long line = lines->stopped_at.line;
    if (lines->stopped == ST_PLAIN_OPEN_QUOTE) return st_fail(ST_E_FORMAT, "%s, line %lld: a quote opens and never closes", file, line);
    if (lines->stopped == ST_PLAIN_TEXT_AFTER_QUOTE)
        return st_fail(ST_E_FORMAT, "%s, line %lld: text follows a closing quote; double the quotes inside a quoted field", file, line);
    return st_fail(ST_E_STATE, "%s, line %lld: does not end in the text read so far", file, line);
}

/* Completes the dialect of a file without records. Such a file has no header, so selecting a column by name is an error. */
static st_status find_empty(const st_delimited_options *options, const char *file, const st_plain_text *text, st_dialect *dialect) {
    enum { COLUMN_OPTIONS = 3 }; /* the options that select columns */
    const char *const texts[] = {options->column, options->show, options->by};
    static const char *const names[] = {"column", "show", "by"};

    dialect->first = text->length;
    dialect->first_line = text->line;
    memcpy(dialect->column_name, "value", sizeof "value");

    for (int i = 0; i < COLUMN_OPTIONS; i++)
        if (texts[i] != NULL && !st_is_negative_position(texts[i], strlen(texts[i])) && !st_is_position(texts[i]))
            return st_fail(ST_E_ARGUMENT, "options.%s: %s is empty and has no columns", names[i], file);
    return ST_OK;
}

/* Detects the delimiter and reads the first lines, starting at text->next. If the file has no records, `lines` is left empty. */
static st_status read_first(const st_delimited_options *options, const char *file, st_plain_text *text, st_first_lines *lines,
                            st_dialect *dialect) {
    if (!st_plain_skip_empty(dialect, text))
        return text->is_whole ? ST_OK : st_fail(ST_E_STATE, "%s: no record begins in the text read so far", file);

    st_delimited_options own = *options;
    const char declared = options->delimiter == ST_DELIMITER_AUTO ? read_separator_line(dialect, text) : 0;
    if (declared != 0) own.delimiter = (unsigned char)declared;
    st_separator_find(&own, text, dialect);
    st_first_lines_read(dialect, text, lines);

    /* Line 1 of a TSV file has a quote that does not close. Pretending that the file ends here makes it an ordinary character. */
    if (lines->count == 0 && lines->stopped == ST_PLAIN_CUT && dialect->quotes == ST_QUOTES_TSV && text->length >= MAX_OPEN_QUOTE_BYTES &&
        memchr(text->text + text->next, dialect->line_end, text->length - text->next) != NULL) {
        text->is_whole = 1;
        st_first_lines_read(dialect, text, lines);
    }

    if (own.delimiter == ST_DELIMITER_AUTO && lines->count > 0) st_whitespace_try(options, text, lines, dialect);
    return lines->count == 0 && lines->stopped != ST_PLAIN_END ? fail_first(file, lines) : ST_OK;
}

/* Returns the number of nonempty fields in a record. */
static int64_t count_cells(const st_dialect *dialect, const char *record, size_t length) {
    st_plain_fields fields = st_plain_fields_of(dialect, record, length);
    st_plain_field field;
    int64_t count = 0;
    while (st_plain_fields_next(&fields, &field)) count += field.length > 0;
    return count;
}

/* Whether every line in text[start, end) has fewer than `columns` nonempty fields, as titles above a table of that width do. */
static int is_above_table(const st_dialect *dialect, const char *text, size_t start, size_t end, int64_t columns) {
    while (start < end) {
        const char *stop = memchr(text + start, dialect->line_end, end - start);
        const size_t next = stop != NULL ? (size_t)(stop - text) : end;
        if (count_cells(dialect, text + start, next - start) >= columns) return 0;
        start = next + 1;
    }
    return 1;
}

/* Whether the line before the one at `start` is empty. */
static int follows_empty_line(const st_dialect *dialect, const char *text, size_t start) {
    if (start == 0) return 0;

    size_t at = start - 1; /* the line break that ends the previous line */
    while (at > 0 && text[at - 1] == '\r' && dialect->line_end == '\n') at--;
    return at > 0 && text[at - 1] == dialect->line_end;
}

/*
 * If an option has a name with a space, such as "CPU %", splitting into words cannot find it. This tries the text as an aligned table
 * instead, and returns 1 if that finds the columns, in which case `lines` and `dialect` are updated.
 */
static int finds_spaced_name(const st_delimited_options *options, const st_plain_text *text, st_first_lines *lines, st_dialect *dialect) {
    const char *const lists[] = {options->column, options->show, options->by};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
        if (lists[i] != NULL && strchr(lists[i], ' ') != NULL) return st_aligned_table_find_names(options, text, lines, dialect);
    return 0;
}

/* Whether line 1 is a word and a number, and all other lines have many words, as with the "total 48" that `ls -l` prints first. */
static int is_total(const st_dialect *dialect, const st_first_lines *lines) {
    enum { MIN_ROW_WORDS = 6 }; /* in each line below line 1 */
    if (dialect->delimiter != ' ' || st_first_lines_width(dialect, lines, 0) != 2) return 0;
    for (int at = 1; at < lines->count; at++)
        if (st_first_lines_width(dialect, lines, at) < MIN_ROW_WORDS) return 0;

    const st_plain_field word = st_field_at(dialect, lines, 0, 0);
    const st_plain_field number = st_field_at(dialect, lines, 0, 1);
    return lines->count > 1 && st_cell_classify(&dialect->cells, &word) == ST_LOOKS_NAME &&
           st_cell_classify(&dialect->cells, &number) <= ST_LOOKS_SIZE;
}

/*
 * Skips title lines, such as "Sales report" above "region,amount". Looks in the next ST_MAX_TITLE_LINES lines for the first one that has
 * the selected columns. If the lines above it look like titles, restarts `lines` and `dialect` there and returns 1. Otherwise returns 0.
 */
OWN_FRAME int skip_title(const st_delimited_options *options, const char *file, const st_plain_text *from, st_first_lines *lines,
                         st_dialect *dialect) {
    st_plain_text text = *from;
    const size_t start = lines->records[0].start;
    /* If line 1 has the selected columns too, only a line that clearly is a header may replace it. */
    const int needs_names = st_columns_exist(options, lines, dialect) && !is_total(dialect, lines);

    for (int i = 0; i < ST_MAX_TITLE_LINES; i++) {
        /* Detect the dialect again, starting one line further down. */
        st_first_lines later = {0};
        st_dialect other = *dialect;
        other.note[0] = '\0';
        if (!st_plain_skip_wrapped_line(&other, &text) || !st_plain_skip_empty(&other, &text)) return 0;
        if (read_first(options, file, &text, &later, &other) != ST_OK || later.count == 0) return 0;

        const st_plain_record *header = &later.records[0];
        if (!st_columns_exist(options, &later, &other) && !finds_spaced_name(options, &text, &later, &other)) continue;
        const int64_t cells = count_cells(&other, text.text + header->start, header->length);
        if (cells < (needs_names ? 2 : 1)) continue;
        if (needs_names && !st_first_line_has_names(&other, &later, dialect->fields)) return 0;

        /*
         * Titles must have fewer cells than the header. The exception is a header that follows an empty line and has a selected name,
         * as in the output of `top`, which starts with long summary lines.
         */
        const int is_set_apart = follows_empty_line(&other, text.text, header->start) && st_columns_match_a_name(options, &later, &other);
        if (!is_set_apart && !is_above_table(&other, text.text, start, header->start, cells)) return 0;

        *lines = later;
        *dialect = other;
        return 1;
    }
    return 0;
}

/* Whether line 1 has three or more fields, at most one of them nonempty. A spreadsheet exports a title that way: "Sales report,,,". */
static int is_padded_title(const st_dialect *dialect, const st_first_lines *lines) {
    return dialect->delimiter != ' ' && dialect->fields > 2 &&
           count_cells(dialect, lines->text + lines->records[0].start, lines->records[0].length) <= 1;
}

/*
 * Whether the reader itself skips records whose ranked cell is not a number, as with ST_MISSING_ANY. Skipped records still take up an
 * index, so removing them here as a preamble or a row of units would shift the indices of all later records.
 */
static int skips_any_text(const st_delimited_options *options) { return options->missing == ST_MISSING_ANY && !options->is_series; }

/*
 * If a preamble or a title precedes the table, restarts `lines` and `dialect` at the table and returns 1. If several lines could start the
 * table, one that has the selected columns is preferred.
 */
OWN_FRAME int find_table(const st_delimited_options *options, const char *file, const st_plain_text *from, st_first_lines *lines,
                         st_dialect *dialect) {
    st_plain_text text = *from;
    st_first_lines later = {0};
    st_dialect other = *dialect;
    other.note[0] = '\0';

    /* If the reader skips text anyway, keep the record numbers, and drop only a line such as "total 48", which has a number. */
    const int has_columns = st_columns_exist(options, lines, dialect);
    if (has_columns && skips_any_text(options)) return is_total(dialect, lines) && skip_title(options, file, from, lines, dialect);

    /* Look for an instrument's preamble first. A plain list of numbers is not checked for one. */
    const int is_table = options->column != NULL || options->by != NULL || dialect->fields > 1;
    const int has_preamble = options->header != ST_HEADER_NO && is_table && st_preamble_skip(options, dialect, &text) &&
                             read_first(options, file, &text, &later, &other) == ST_OK && later.count > 0;

    /* If that did not lead to the selected columns, look for a title. Failing that, skip the preamble only if line 1 lacks them too. */
    if (!has_preamble || !st_columns_exist(options, &later, &other)) {
        const int may_be_title = options->header == ST_HEADER_AUTO && st_cells_are_numbers(options->cells) &&
                                 is_padded_title(dialect, lines) && !st_columns_match_a_name(options, lines, dialect);
        if ((!has_columns || may_be_title || is_total(dialect, lines)) && skip_title(options, file, from, lines, dialect)) return 1;
        if (has_columns || !has_preamble) return 0;
    }

    *lines = later;
    *dialect = other;
    return 1;
}

/*
 * If the line at `from` has all selected columns, at least one of them by name, restarts `lines` and `dialect` with it as line 1 and
 * returns 1. Otherwise returns 0.
 */
OWN_FRAME int try_header(const st_delimited_options *options, const char *file, const st_plain_text *from, st_first_lines *lines,
                         st_dialect *dialect) {
    st_plain_text text = *from;
    st_first_lines later = {0};
    st_dialect other = *dialect;
    other.note[0] = '\0';

    if (read_first(options, file, &text, &later, &other) != ST_OK || later.count == 0) return 0;
    if (!st_columns_exist(options, &later, &other) || !st_columns_match_a_name(options, &later, &other)) return 0;

    *lines = later;
    *dialect = other;
    return 1;
}

/*
 * If line 1 lacks the selected columns, tries the first line after the leading # comments as the header, and then the last comment. Unlike
 * skip_title, this works for any number of comments. Returns whether it found the header.
 */
static int skip_comments(const st_delimited_options *options, const char *file, const st_comments *comments, st_first_lines *lines,
                         st_dialect *dialect) {
    if (comments->count == 0 || options->header == ST_HEADER_NO || st_columns_exist(options, lines, dialect)) return 0;
    return try_header(options, file, &comments->after, lines, dialect) || try_header(options, file, &comments->last, lines, dialect);
}

/*
 * Whether the first record has at least two fields, and no more than the #Fields line names. This tells a real directive from an ordinary
 * comment that happens to start with "#Fields:".
 */
OWN_FRAME int fits_directive(const st_first_lines *lines, const st_dialect *dialect) {
    st_dialect unlimited = *dialect;
    unlimited.fields = 0; /* so that no field takes the rest of the line */
    const int64_t count = lines->count > 1 ? st_first_lines_width(&unlimited, lines, 1) : dialect->fields;
    return count > 1 && count <= dialect->fields;
}

/*
 * Restarts `lines` after any title, preamble or comments, and adds a note if it skipped some. Returns 1 only if the skipped lines may
 * really have been the header of a pandas pivot table, so that the new line 1 may be a row of data.
 */
static int skip_to_table(const st_delimited_options *options, const char *file, const st_plain_text *text, const st_comments *comments,
                         st_first_lines *lines, st_dialect *dialect) {
    const int may_be_pivot_table = options->header == ST_HEADER_AUTO && st_may_be_pivot_table(lines, &dialect->cells);
    if (!find_table(options, file, text, lines, dialect) && !skip_comments(options, file, comments, lines, dialect)) return 0;

    st_dialect_note(dialect, ST_TABLE_START_NOTE, (long long)lines->records[0].line);
    return may_be_pivot_table && dialect->delimiter == ' ' && !st_columns_match_a_name(options, lines, dialect);
}

/* Whether the first record repeats the names of the #Fields line exactly, in which case that record is the real header. */
static int repeats_directive(const st_first_lines *lines, const st_dialect *dialect) {
    const st_plain_record *const directive = &lines->records[0];
    const st_plain_record *const first = &lines->records[1];
    return lines->count > 1 && first->length + dialect->directive_length == directive->length &&
           memcmp(lines->text + first->start, lines->text + directive->start + dialect->directive_length, first->length) == 0;
}

/*
 * Makes the #Fields line the header, and returns 1, if the options use one of its names. If options.comment is not set, it is also enough
 * that the first record fits the line (fits_directive).
 */
OWN_FRAME int try_directive(const st_delimited_options *options, const st_comments *comments, st_first_lines *lines, st_dialect *dialect) {
    st_first_lines declared = {0};
    st_dialect other = *dialect;
    if (comments->directive.length == 0 || options->header == ST_HEADER_NO) return 0;

    st_directive_read(options, comments, &declared, &other);
    const int fits = options->comment == NULL && fits_directive(&declared, &other);
    if (repeats_directive(&declared, &other) || !(fits || st_columns_match_a_name(options, &declared, &other))) return 0;

    *lines = declared;
    *dialect = other;
    return 1;
}

/*
 * Whether line 1 is plausible as a header: a record follows it, and the ranked cell of that record does not look like a name. This rejects
 * a line of data that merely contains the column's name as a value.
 */
OWN_FRAME int has_values_below(const st_delimited_options *options, const char *file, const st_first_lines *lines, const st_dialect *from) {
    st_dialect dialect = *from;
    st_plain_field cell;
    if (lines->count < 2) return 0;
    if (options->column == NULL) return 1;

    dialect.has_header = 1;
    return st_columns_find(options, file, lines, &dialect) == ST_OK && st_first_lines_ranked(&dialect, lines, 1, &cell) &&
           st_cell_classify(&dialect.cells, &cell) != ST_LOOKS_NAME;
}

/*
 * Call this after the error that a column is missing. If a later line has the selected columns, appends the options.skip_lines value that
 * makes it the header to the error message. Always returns ST_E_ARGUMENT.
 */
OWN_FRAME st_status suggest_later_header(const st_delimited_options *options, const char *file, st_plain_text text,
                                         const st_dialect *from) {
    enum { MAX_TRIES = 8 }; /* the most lines that are tried as the header */
    st_dialect dialect = *from;
    const char *const name = options->column != NULL ? options->column : options->by;
    char message[ST_MESSAGE_BYTES];
    st_first_lines lines;
    if (name == NULL || options->header == ST_HEADER_NO) return ST_E_ARGUMENT;

    /* Save the message, because the attempts below may overwrite it. */
    st_message_copy(message);
    const size_t length = strcspn(name, ",");
    for (int tries = 0; tries < MAX_TRIES && st_plain_skip_line(&dialect, &text);) {
        /* Skip lines that do not contain the first name, in any case. `| ' '` lowercases an ASCII letter, for a cheap first test. */
        const char *at = text.text + text.next;
        const char *const end = text.text + text.length;
        while (at + length <= end && *at != dialect.line_end && ((*at | ' ') != (*name | ' ') || strncasecmp(at, name, length) != 0)) at++;
        if (at + length > end || *at == dialect.line_end) continue;

        if (try_header(options, file, &text, &lines, &dialect) && has_values_below(options, file, &lines, &dialect))
            return st_fail(ST_E_ARGUMENT, "%s; line %lld has it: add options.skip_lines %lld", message, (long long)text.line,
                           (long long)text.line - 1);
        tries++;
    }

    return st_message_set(ST_E_ARGUMENT, message);
}

/* Whether every '|' in the first lines is next to a space, as in "a | b", or next to a dash, as in the rule "--|--". */
static int is_padded(const char *content, const st_first_lines *lines) {
    for (int i = 0; i < lines->count; i++) {
        const char *line = content + lines->records[i].start;
        const size_t length = lines->records[i].length;
        for (size_t at = 0; at < length; at++) {
            const char before = at > 0 ? line[at - 1] : 0;
            const char after = at + 1 < length ? line[at + 1] : 0;
            if (line[at] == '|' && before != ' ' && after != ' ' && before != '-' && after != '-') return 0;
        }
    }
    return 1;
}

/* Whether the records from index `first` on are at least two, and an empty line follows each but the last. */
static int is_double_spaced(const st_first_lines *lines, int first) {
    for (int at = first + 1; at < lines->count; at++)
        if (lines->records[at].line == lines->records[at - 1].line + 1) return 0;
    return lines->count > first + 1;
}

st_status st_dialect_finish(const st_delimited_options *options, const char *file, const st_first_lines *lines,
                            const st_plain_record *units, st_dialect *dialect) {
    dialect->first = dialect->header = lines->records[0].start;
    dialect->first_line = dialect->table_line = lines->records[0].line;
    if (dialect->has_header) {
        dialect->header_length = lines->records[0].length;
        dialect->first = lines->after_first;
        dialect->first_line = lines->line_after_first;
    }
    if (lines->count > dialect->has_header) dialect->record_fields = st_first_lines_width(dialect, lines, dialect->has_header);

    /* In a one-column series, an empty line is a lost sample. If those are rejected, the series begins at its first record. */
    dialect->counts_empty_lines = options->is_series && dialect->fields == 1 && !is_double_spaced(lines, dialect->has_header);
    if (dialect->counts_empty_lines && options->missing == ST_MISSING_REFUSED && lines->count > dialect->has_header) {
        dialect->first = lines->records[dialect->has_header].start;
        dialect->first_line = lines->records[dialect->has_header].line;
    }

    const st_status status = st_columns_find(options, file, lines, dialect);
    if (status == ST_OK) st_column_unit_find(lines, units, dialect);
    if (status == ST_OK) st_number_marks_find(options, lines, dialect);
    return status;
}

/*
 * Whether detection should wait for more text because of a field such as "27\"". In plain CSV that field is still open, and with backslash
 * escapes it is closed. Until later text decides this, the first lines would stop at the field and give too little evidence.
 */
OWN_FRAME int needs_more_for_escapes(const st_delimited_options *options, const st_plain_text *text, const st_dialect *from) {
    st_dialect dialect = *from;
    st_first_lines lines;
    const int exceeds_limit = options->line_limit > 0 && (int64_t)text->length > options->line_limit;
    if (text->is_whole || text->length >= ST_MAX_READ_AHEAD || exceeds_limit || !st_has_backslash_quote(text->text, text->length)) return 0;

    st_separator_find(options, text, &dialect);
    st_first_lines_read(&dialect, text, &lines);
    return st_first_lines_need_more(&lines) && !dialect.has_escapes;
}

st_cell_rules st_cell_rules_of(const st_delimited_options *options) {
    return (st_cell_rules){.cells = st_cells_are_numbers(options->cells) ? options->cells : ST_CELLS_NUMBERS,
                           .decimal = (char)(options->decimal != 0 ? options->decimal : '.'),
                           .thousands = (char)options->thousands,
                           .day = options->day,
                           .nan_is_missing = options->nan_is_missing != 0,
                           .time_format = options->time_format};
}

st_status st_dialect_find(const st_delimited_options *options, const char *file, const char *content, size_t length, int is_whole,
                          int64_t line, st_column_name names[ST_DIALECT_COLUMNS], st_dialect *dialect) {
    st_first_lines lines = {0};
    st_plain_text text = {.text = content, .length = length, .is_whole = is_whole, .line = line};

    memset(dialect, 0, sizeof *dialect);
    dialect->names = names;
    st_status status = check_options(options);
    if (status != ST_OK) return status;

    dialect->comment = options->comment;
    dialect->line_end = find_line_end(content, length, is_whole);
    dialect->cells = st_cell_rules_of(options);
    for (int64_t i = 0; i < options->skip_lines; i++) st_plain_skip_line(dialect, &text);

    /* Ask for more text if what has been read is not enough to decide. */
    if (needs_more_for_escapes(options, &text, dialect))
        return st_fail(ST_E_STATE, "%s: a quote does not close in the text read so far", file);
    st_comments comments;
    if (!st_comments_find(dialect, &text, &comments) && length < ST_MAX_READ_AHEAD)
        return st_fail(ST_E_STATE, "%s: the comments do not end in the text read so far", file);

    /* Read the first lines. A #Fields line or the last comment of a VCF file declares the header, so it need not be searched for. */
    const int has_directive = try_directive(options, &comments, &lines, dialect);
    const int is_vcf = comments.is_vcf && options->comment == NULL && options->header != ST_HEADER_NO;
    if (is_vcf) text = comments.last;
    if (!has_directive) status = read_first(options, file, &text, &lines, dialect);
    if (status != ST_OK) return status;
    if (lines.count == 0) return find_empty(options, file, &text, dialect);

    /* Find where the table starts. Titles are skipped only if line 1 does not turn out to be the header of an aligned table. */
    const int is_declared = has_directive || is_vcf;
    const int has_index = !is_declared && st_index_names_find(options, &text, &lines, dialect);
    const int lacks_columns = !st_columns_exist(options, &lines, dialect) || st_may_be_indexed_column(options, &lines, dialect);
    const int is_aligned = has_index || (!is_declared && lacks_columns && st_aligned_table_find_names(options, &text, &lines, dialect));
    const int may_lack_header =
        options->skip_lines == 0 && !is_declared && !is_aligned && skip_to_table(options, file, &text, &comments, &lines, dialect);

    /* Remove a row of units, and decide whether line 1 is a header. */
    st_plain_record units;
    const int has_units =
        !is_declared && options->header != ST_HEADER_NO && !skips_any_text(options) && st_units_row_remove(&text, &lines, dialect, &units);
    if (has_directive) {
        dialect->has_header = 1;
    } else {
        st_aligned_table_try(options, &lines, dialect);
        st_header_find(options, &lines, is_declared || has_index || has_units || st_columns_match_a_name(options, &lines, dialect),
                       dialect);
        st_columns_note_negative_name(options, &lines, dialect);
    }
    if (may_lack_header && dialect->has_header)
        st_dialect_note(dialect, "line %lld was taken as the header; if it is a pivot table's first row, add options.header yes",
                        (long long)lines.records[0].line);

    /* Resolve the columns. If the table is drawn with bars or rules, these override what was guessed so far. */
    dialect->is_padded = dialect->delimiter == '|' && is_padded(content, &lines);
    status = st_dialect_finish(options, file, &lines, has_units ? &units : NULL, dialect);
    if (!is_declared) status = st_drawing_try(options, file, text, status, &lines, dialect);
    if (status == ST_E_ARGUMENT && !st_columns_exist(options, &lines, dialect)) return suggest_later_header(options, file, text, dialect);

    /* Warn if another way of splitting the lines would select different numbers. */
    if (status == ST_OK) status = st_unnamed_units_check(options, file, &lines, dialect);
    if (status == ST_OK) st_position_check(options, &lines, dialect);
    if (status == ST_OK) status = st_edges_check(options, file, &lines, dialect);
    if (status == ST_OK) status = st_year_heading_check(options, file, &lines, dialect);

    /* Detection parsed the cells as numbers (st_cell_rules_of), so restore a text type that the options asked for. */
    if (!st_cells_are_numbers(options->cells)) dialect->cells.cells = options->cells;
    return status;
}
