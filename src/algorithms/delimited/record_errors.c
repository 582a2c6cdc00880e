/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* record_errors.c - builds the error messages for malformed records. */
#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "base/show_text.h"
#include "delimited/date_fields.h"
#include "delimited/dates.h"
#include "delimited/durations.h"
#include "delimited/first_lines.h"
#include "delimited/size_units.h"
#include "delimited/text_chunk.h"
#include "delimited/time_format.h"
#include "delimited/unit_affixes.h"
#include "delimited/unit_words.h"
#include "delimited/unquote.h"

static st_status fail_long(const st_text_chunk *chunk, const st_record_rules *rules, const char *file, long long line, int64_t first_line) {
    char quote[64] = "";
    if (chunk->error_length > 0)
        snprintf(quote, sizeof quote, " (the quote of line %lld is still open)",
                 (long long)(first_line + st_text_chunk_lines(chunk, rules, chunk->error_length)));
    return st_fail(ST_E_FORMAT, "%s, line %lld: is over %zu bytes long%s; is this text? If so, break its lines up", file, line,
                   rules->limit, quote);
}

static st_status fail_fields(const st_text_chunk *chunk, const st_record_rules *rules, const char *file, long long line) {
    const st_dialect *dialect = rules->dialect;
    const char *what = dialect->has_header ? "the header" : "the first line";
    if (dialect->fields == 1 && dialect->delimiter == ',')
        return st_fail(
            ST_E_FORMAT,
            "%s, line %lld: has %zu fields, and %s has 1; if the comma is part of a number, --decimal , or --thousands , reads it", file,
            line, chunk->error_length, what);
    char skip[96] = "";
    /* If the second line is too wide, the first may be partial: a capture from a serial port often begins in the middle of a line. */
    if (line == dialect->table_line + 1)
        snprintf(skip, sizeof skip, "; if the table begins at this line, add options.skip_lines %lld", line - 1);
    return st_fail(ST_E_FORMAT,
                   "%s, line %lld: has %zu fields, and %s has %lld; quote a field that contains the delimiter, or specify the delimiter%s",
                   file, line, chunk->error_length, what, (long long)dialect->fields - dialect->has_row_names, skip);
}

/*
 * Returns an explanation for a cell that resembles a number but has an unsupported notation, such as <5 or 5'11". Otherwise returns NULL.
 */
static const char *explain_notation(const char *cell, size_t length) {
    if (length > 1 && (cell[0] == '<' || cell[0] == '>'))
        return "a bound, not a number; replace it with a value, or skip such cells with --missing any";
    size_t at = length > 0 && (cell[0] == '-' || cell[0] == '+');
    if (at == length || cell[at] < '0' || cell[at] > '9') return NULL;
    while (at < length && st_is_one_of(cell[at], "0123456789.,: ")) at++;
    if (at == length) return NULL;
    const char next = cell[at], letter = (char)(next | ' ');
    if (memchr(cell, ':', at) != NULL) return NULL;
    if (next == '\'' || next == '"')
        return "not a number, because ' and \" are not read as units; convert it to one number, such as inches";
    if (cell[at - 1] == '0' && letter == 'x') return NULL; /* hexadecimal */
    if ((letter >= 'a' && letter <= 'z') || (unsigned char)next >= 0x80)
        return "not a number, because an unsupported unit or other text follows the digits; remove it, with all cells in one unit, or skip "
               "such cells with --missing any";
    return NULL;
}

/* Whether a cell is the ellipsis that pandas, polars or DuckDB print in place of omitted rows. */
static int is_ellipsis(const char *cell, size_t length) {
    static const char *const marks[] = {"..", "...", "…", "·"};
    for (size_t i = 0; i < sizeof marks / sizeof *marks; i++)
        if (length == strlen(marks[i]) && memcmp(cell, marks[i], length) == 0) return 1;
    return 0;
}

/* Returns advice for a number whose next word cannot be converted to dialect->next_unit. It completes the message: "CELL" ... */
static const char *advise_on_next_word(const st_dialect *dialect, const char *cell, size_t length) {
    const st_plain_field number = st_next_word(cell, cell + length);
    const st_plain_field word = st_next_word(number.text + number.length, cell + length), first = st_next_unit(dialect);
    const unsigned kinds = st_units_shared_kinds(word, first);
    const bool may_be_labels = st_may_be_label(word) && st_may_be_label(first) && dialect->cells.cells == ST_CELLS_NUMBERS;
    if (dialect->doubts_parts && word.text + word.length < cell + length)
        return "is one duration or two columns; --m-suffix minutes adds its parts, and --delimiter blanks reads columns";
    if (may_be_labels && word.text[0] == 'm' && first.text[0] == 'm')
        return "is a duration, or meters before another column; say --m-suffix minutes or --m-suffix meters";
    if (may_be_labels && (kinds & ST_UNIT_DURATION) != 0 && dialect->cells.measure != 'm')
        return "ends in a unit of time or in a label; --m-suffix minutes reads durations, and --delimiter blanks reads labels";
    if (may_be_labels && (kinds & ST_UNIT_SIZE) != 0)
        return "ends in a unit or in a label; --units compares sizes by value, and --delimiter blanks reads labels";
    if (may_be_labels && kinds == ST_UNIT_SYMBOL)
        return "ends in another unit or in a label; convert units to one, or read labels with --delimiter blanks";
    if ((kinds & ST_UNIT_SIZE) != 0 && dialect->cells.cells != ST_CELLS_UNITS)
        return "has another unit than the first size; --units compares sizes by value";
    return "is in a different unit than the other cells; convert them to one unit";
}

static int is_size_unit(uint64_t measure) {
    char name[ST_MEASURE_BYTES];
    st_measure_name(measure, name);
    return st_size_base_of(name, strlen(name)) != ST_SIZE_UNNAMED;
}

/* Returns advice for a cell that is not a number. It completes the message: "CELL" is ... */
static const char *advise(const st_record_rules *rules, const char *cell, size_t length) {
    st_trim_blanks(&cell, &length);
    const st_dialect *dialect = rules->dialect;
    char bare[ST_MEASURED_BYTES + ST_CELL_SLACK] = "";
    uint64_t measure;
    const size_t used = st_measure_take(cell, length, bare, &measure);
    const st_plain_field field = {.text = used > 0 ? bare : cell, .length = used > 0 ? used : length};
    const st_cell_rules dates = {.cells = ST_CELLS_DATES, .decimal = '.'};
    const st_cell_rules units = {.cells = ST_CELLS_UNITS, .decimal = dialect->cells.decimal, .thousands = dialect->cells.thousands};
    double value;
    uint32_t rest;
    const int marks = st_number_marks(&field, NULL);
    if (st_is_complex(cell, length)) return "a complex number; spiraltorch fft reads those from .npy files";
    if (marks == ST_MARKS_THOUSANDS_COMMA && dialect->cells.decimal != ',') return "not a number by itself; --thousands , reads it";
    if (dialect->cells.thousands != '\'' && st_has_apostrophe_groups(cell, length))
        return "not a number by itself; --thousands \"'\" reads it";
    if (st_duration_is_period(cell, length) && !st_duration_read(cell, length, '.', 0, &value))
        return "not a duration of fixed length; write years and months as days, as in P30D; --missing any skips such cells";
    if (length > 0 && cell[length - 1] == ',') return "not a number, because it ends with a comma; --missing any skips such cells";
    if ((marks == ST_MARKS_DECIMAL_COMMA || st_has_comma_and_exponent(&field)) && dialect->cells.decimal != ',')
        return "not a number by itself; --decimal , reads it";
    const int is_size = st_cell_read(&units, cell, length, &value, &rest) == ST_CELL_NUMBER;
    if (is_size && is_size_unit(dialect->cells.measure)) return "in another unit than the first size; --units compares sizes by value";
    if (used > 0 && measure != dialect->cells.measure && (!is_size || dialect->cells.measure != 0) && marks != ST_MARKS_NOT_A_NUMBER)
        return dialect->cells.measure != 0 ? "in a different unit than the other cells; convert them to one unit"
                                           : "not a plain number like those in the first lines; remove its unit";
    if (marks == ST_MARKS_POINT && dialect->cells.decimal == ',')
        return "not a number with a decimal comma like the others; --decimal . reads it";
    if (st_has_lone_m(cell, length) && st_duration_read(cell, length, dialect->cells.decimal, 0, &value))
        return "ambiguous; say what m means: --m-suffix minutes, --m-suffix milli, --m-suffix meters, or --units for MiB";
    if (is_size) return "not a number by itself; --units reads sizes, as 4.0K and 12MiB";
    if (st_duration_read(cell, length, dialect->cells.decimal, 0, &value))
        return "not a plain number like those in the first lines; remove its unit";
    if (st_cell_read(&dates, cell, length, &value, &rest) != ST_CELL_TEXT) return "a date, not a number; --type date reads it";
    const char *const cause = explain_notation(cell, length);
    if (cause != NULL) return cause;
    if (rules->rejects_missing) return "not a number, and missing values are not allowed; fill one in";
    if (is_ellipsis(cell, length))
        return "not a number; if it stands for omitted rows, export the whole table; if for a missing value, add --missing any";
    return dialect->cells.decimal == ','
               ? "not a number; write it with a decimal comma, or leave the cell empty; --missing any skips such cells"
               : "not a number; write it in decimal with a point, or leave the cell empty; --missing any skips such cells";
}

/*
 * Whether a cell is a valid timestamp followed by a zone that gives no fixed offset: an ambiguous abbreviation such as CST, or a name in
 * brackets such as [Europe/Paris].
 */
static int has_unresolved_zone(const char *cell, size_t length) {
    const char *const bracket = length > 0 ? memchr(cell + 1, '[', length - 1) : NULL;
    size_t end = bracket != NULL ? (size_t)(bracket - cell) : length - (length < 3 ? length : 3);
    st_date_cursor name = {cell + end, cell + length};
    if (bracket == NULL && st_take_zone_name(&name, &(int){0}) != ST_ZONE_AMBIGUOUS) return 0;
    while (end > 0 && cell[end - 1] == ' ') end--;
    return st_is_date(cell, end);
}

/* Whether a cell may be one of Excel's serial dates, which count days since 1899-12-30. The range tested covers the years 1954 to 2118. */
static int may_be_excel_date(const char *cell, size_t length) {
    st_date_cursor in = {cell, cell + length};
    const int days = st_take_digits(&in, 5, 5);
    return days >= 20000 && days < 80000 && (in.at == in.end || *in.at == '.' || *in.at == ',');
}

static st_status fail_date(const st_cell_rules *rules, const char *where, const char *cell, size_t length) {
    char shown[80], format[ST_SUGGESTED_FORMAT_BYTES], hint[ST_SUGGESTED_FORMAT_BYTES + 80];
    st_trim_blanks(&cell, &length);
    st_show_text(shown, sizeof shown, cell, length);
    const int order = st_date_order(cell, length);
    if (rules->time_format == NULL && rules->day != ST_DAY_AUTO && order != ST_DAY_AUTO && order != rules->day)
        return st_fail(ST_E_FORMAT, "%s: \"%s\" is %s", where, shown,
                       order == ST_MONTH_FIRST ? "not a day-first date; --type mdy reads month-first dates"
                                               : "not a month-first date; --type dmy reads day-first dates");
    if (may_be_excel_date(cell, length))
        return st_fail(ST_E_FORMAT, "%s: \"%s\" is not a date; if it is one of Excel's serial dates, read it as a number of days", where,
                       shown);
    const int has_zone = rules->time_format == NULL && has_unresolved_zone(cell, length);
    if (st_time_format_suggest(cell, length, format))
        snprintf(hint, sizeof hint, "--time-format '%s' %s", format,
                 has_zone ? "ignores the zone" : "reads it, if the fields are in that order");
    else
        snprintf(hint, sizeof hint, "write it as 2026-12-31T23:59:59Z, or give its format with --time-format");
    return st_fail(ST_E_FORMAT, "%s: \"%s\" %s; %s", where, shown,
                   rules->time_format != NULL ? "does not match --time-format"
                   : has_zone                 ? "has a time zone that gives no fixed offset; write one such as +0200"
                                              : "is not a date in a known format",
                   hint);
}

/* Whether the bad cell has several words, in a line that is aligned with both tabs and spaces, as Go's benchmarks are. */
static int may_be_split_by_blanks(const st_text_chunk *chunk, const st_record_rules *rules, const char *cell, size_t length) {
    st_trim_blanks(&cell, &length);
    if (rules->log != NULL || rules->dialect->delimiter != '\t' || memchr(cell, ' ', length) == NULL) return 0;

    const char *record;
    size_t size;
    st_text_chunk_record(chunk, rules, chunk->error_row, &record, &size);
    for (size_t at = 1; at < size; at++)
        if (record[at - 1] == '\t' && record[at] == ' ') return 1;
    return 0;
}

/* Reports an error in the ranked cell. The message gives the file, line and field, and then the cause. */
static st_status fail_cell(const st_text_chunk *chunk, const st_record_rules *rules, const char *file, long long line) {
    const st_dialect *dialect = rules->dialect;
    const char *name = dialect->column_name, *cell = (const char *)chunk->text + chunk->error_at;
    const long long position = (long long)dialect->column + (dialect->column >= 0) - dialect->outer_bars;
    char where[ST_SHOWN_PATH_BYTES + ST_DIALECT_NAME_BYTES + 64], shown[80], field[32] = "last field";
    const int is_named = dialect->has_header && name[0] != '\0';
    if (position != -1) snprintf(field, sizeof field, "field %lld", position);
    snprintf(where, sizeof where, "%s, line %lld, %s%s%s%s", file, line, field, is_named ? " (" : "", is_named ? name : "",
             is_named ? ")" : "");
    if (rules->log != NULL) snprintf(where, sizeof where, "%s, line %lld, field %s", file, line, name);
    if (chunk->error == ST_CHUNK_ERROR_MISSING)
        return st_fail(ST_E_FORMAT, "%s: is missing, which is not allowed; fill it in%s", where,
                       rules->is_series ? ", or interpolate it with --missing skip" : "");
    if ((chunk->doubts.set & ST_DOUBTS_REFUSED) != 0) {
        const st_doubt doubt = (st_doubt)__builtin_ctz(chunk->doubts.set & ST_DOUBTS_REFUSED);
        char cause[ST_DOUBT_NOTE_BYTES];
        return st_fail(ST_E_FORMAT, "%s: %s", where, st_doubt_describe(doubt, chunk->doubts.examples[doubt], cause));
    }
    char joined[ST_JOINED_BYTES];
    size_t length = chunk->error_length;
    st_number_unquote(dialect, &cell, &length);
    if (dialect->has_time_column) {
        length = st_text_chunk_join_time(chunk, rules, chunk->error_row, joined);
        cell = joined;
    }
    if (dialect->cells.cells == ST_CELLS_DATES && chunk->error == ST_CHUNK_ERROR_TEXT)
        return fail_date(&dialect->cells, where, cell, length);
    st_show_text(shown, sizeof shown, cell, length);
    if (chunk->error == ST_CHUNK_ERROR_OTHER_UNIT)
        return st_fail(ST_E_FORMAT, "%s: \"%s\" %s", where, shown, advise_on_next_word(dialect, cell, length));
    if (chunk->error == ST_CHUNK_ERROR_AMBIGUOUS)
        return st_fail(ST_E_FORMAT, "%s: \"%s\" can be read in two ways; say %s", where, shown,
                       dialect->cells.cells == ST_CELLS_DATES ? "--type dmy or --type mdy, or --type ymd if a two-digit year comes first"
                       : dialect->cells.decimal == ','        ? "--decimal . or --thousands ."
                                                              : "--decimal , or --thousands ,");
    return st_fail(ST_E_FORMAT, "%s: \"%s\" is %s%s", where, shown, advise(rules, cell, length),
                   may_be_split_by_blanks(chunk, rules, cell, length) ? "; --delimiter blanks splits the line at spaces too" : "");
}

static st_status fail_time(const st_text_chunk *chunk, const st_record_rules *rules, const char *file, long long line) {
    char where[ST_SHOWN_PATH_BYTES + ST_DIALECT_NAME_BYTES + 64], shown[48], time[sizeof chunk->keys.bad_time + ST_CELL_SLACK] = "";
    const size_t length = chunk->error_length;
    memcpy(time, chunk->keys.bad_time, length);
    snprintf(where, sizeof where, "%s, line %lld, field %s", file, line, rules->dialect->names[rules->dialect->show_count]);
    if (has_unresolved_zone(time, length)) return fail_date(&rules->buckets.dates, where, time, length);
    return st_fail(ST_E_FORMAT, "%s: \"%s\" %s", where, st_show_text(shown, sizeof shown, time, length),
                   st_bucket_explain(&rules->buckets, time, length));
}

st_status st_text_chunk_fail(const st_text_chunk *chunk, const st_record_rules *rules, const char *file, int64_t first_line) {
    const long long line = (long long)(first_line + st_text_chunk_lines(chunk, rules, chunk->error_at));
    switch (chunk->error) {
        case ST_CHUNK_ERROR_NUL:
            return st_fail(ST_E_FORMAT,
                           "%s, line %lld: has a NUL byte; is it binary, or UTF-16 without a byte-order mark? Save it as UTF-8, or with "
                           "the mark",
                           file, line);
        case ST_CHUNK_ERROR_LONG: return fail_long(chunk, rules, file, line, first_line);
        case ST_CHUNK_ERROR_OPEN_QUOTE: return st_fail(ST_E_FORMAT, "%s, line %lld: a quote opens and never closes", file, line);
        case ST_CHUNK_ERROR_AFTER_QUOTE:
            return st_fail(ST_E_FORMAT, "%s, line %lld: text follows a closing quote; double the quotes inside a quoted field", file, line);
        case ST_CHUNK_ERROR_FIELDS: return fail_fields(chunk, rules, file, line);
        case ST_CHUNK_ERROR_TIME: return fail_time(chunk, rules, file, line);
        case ST_CHUNK_ERROR_NO_RECORD:
            return st_fail(ST_E_FORMAT, "%s, line %lld: is not %s; remove the line, or allow missing values", file, line,
                           rules->dialect->format == ST_TEXT_FORMAT_LOGFMT ? "a logfmt record" : "a complete JSON object");
        case ST_CHUNK_ERROR_DIRECTIVE:
            return st_fail(ST_E_FORMAT, "%s, line %lld: declares other fields than line %lld; split the file there, and pass both parts",
                           file, line, (long long)rules->dialect->table_line);
        default: return fail_cell(chunk, rules, file, line);
    }
}
