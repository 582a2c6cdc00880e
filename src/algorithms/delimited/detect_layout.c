/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * detect_layout.c - detects what instruments and loggers write above their data: a preamble, and a row of units below the names.
 *
 *     Model,MDO3054         X,CH1,Start,Increment        "TOA5","Station",...      the preamble
 *     Vertical Units,V      Sequence,Volt,-3e-3,5e-6     "TIMESTAMP","AirTC"       the names
 *     TIME,CH1              0,0.024                      "TS","Deg C"              the units
 *     -2e-3,0.04            1,0.008                      "","Avg"                  how values were processed
 *     Tektronix             Rigol                        Campbell Scientific
 *
 * The layout is inferred from all columns, not from the selected one, so that it is the same whichever column the user selects. The main
 * criterion is that lines of data begin with a number or a timestamp, and lines of a preamble do not.
 */
#include <math.h>
#include <string.h>
#include <strings.h>

#include "delimited/first_lines.h"
#include "delimited/name_encodings.h"
#include "delimited/unit_symbols.h"

enum { LONGEST_PREAMBLE = 256 }; /* in lines */

static const char no_text[ST_CELL_SLACK] = "";

static int is_value(int kind) { return kind != ST_LOOKS_MISSING && kind != ST_LOOKS_NAME && kind != ST_LOOKS_SIGNS; }

static int equals(const st_plain_field *field, const char *word) {
    return field->length == strlen(word) && strncasecmp(field->text, word, field->length) == 0;
}

/* Returns the trimmed field at a 0-based position, or an empty one if there is none. With whitespace, a leading "# " is skipped. */
static st_plain_field field_at(const st_dialect *dialect, const char *text, const st_plain_record *record, int64_t position) {
    st_plain_fields fields = st_plain_fields_of(dialect, text + record->start, record->length);
    st_plain_field field;
    if (dialect->delimiter == ' ' && fields.length > 2 && memcmp(fields.record, "# ", 2) == 0) fields.at = 2;
    while (st_plain_fields_next(&fields, &field)) {
        if (fields.count - 1 != position) continue;
        st_trim_blanks(&field.text, &field.length);
        return field;
    }
    return (st_plain_field){.text = no_text};
}

static int classify_at(const st_dialect *dialect, const st_first_lines *lines, int at, int64_t position) {
    const st_plain_field field = field_at(dialect, lines->text, &lines->records[at], position);
    return st_cell_classify(&dialect->cells, &field);
}

static int is_toa5(const char *text, size_t length) {
    return length > 6 && (memcmp(text, "\"TOA5\"", 6) == 0 || memcmp(text, "TOA5,", 5) == 0);
}

/* ---- the row of units ---- */

/* Removes the brackets around a field such as [mV] or (mV). Returns whether it had any. */
static int strip_brackets(st_plain_field *field) {
    if (field->length < 2) return 0;
    const char first = field->text[0], last = field->text[field->length - 1];
    if (!(first == '[' && last == ']') && !(first == '(' && last == ')')) return 0;
    field->text++;
    field->length -= 2;
    return 1;
}

static int is_unit(st_plain_field field) {
    if (field.length > 0 && field.text[0] == '#') field.text++, field.length--;
    return strip_brackets(&field) || st_is_unit_symbol(field.text, field.length) || equals(&field, "Sequence") || equals(&field, "unit") ||
           equals(&field, "units");
}

/*
 * Whether record 1 is a row of units, such as "s,mV". None of its cells may be a number or a date. Of its cells above numeric or date
 * columns, at least half must be known units. Its other cells must be units or empty.
 */
static int has_units_row(const st_dialect *dialect, const st_first_lines *lines) {
    enum { ROWS = 8 };
    int units = 0, others = 0;
    if (lines->count < 3 || is_value(classify_at(dialect, lines, 0, 0))) return 0;
    const int64_t names = st_first_lines_filled(dialect, lines, 0);
    const int64_t columns = st_first_lines_filled(dialect, lines, 2);
    for (int64_t column = 0; column < columns && column < ST_FIRST_COLUMNS; column++) {
        const st_plain_field cell = field_at(dialect, lines->text, &lines->records[1], column);
        const int kind = st_cell_classify(&dialect->cells, &cell);
        int is_above_values = 0;
        if (kind == ST_LOOKS_MISSING) continue;
        if (is_value(kind) || column >= names) return 0;
        for (int at = 2; at < lines->count && at < 2 + ROWS; at++) is_above_values |= is_value(classify_at(dialect, lines, at, column));
        if (!is_above_values && !is_unit(cell)) return 0;
        units += is_above_values && is_unit(cell);
        others += !is_unit(cell);
    }
    const st_plain_record *const records = lines->records;
    const int is_repeated = records[0].length == records[1].length &&
                            memcmp(lines->text + records[0].start, lines->text + records[1].start, records[0].length) == 0;
    return units > 0 && units >= others && !is_repeated;
}

/*
 * Returns the sampling interval of a Rigol oscilloscope's file, or 0. Its last two columns, Start and Increment, have a value only in the
 * row of units, and Increment is the interval.
 */
static double find_increment(const st_dialect *dialect, const st_first_lines *lines) {
    const st_cell_rules rules = {.cells = ST_CELLS_NUMBERS, .decimal = '.'};
    const int64_t names = st_first_lines_filled(dialect, lines, 0);
    const st_plain_field name = field_at(dialect, lines->text, &lines->records[0], names - 1);
    const st_plain_field cell = field_at(dialect, lines->text, &lines->records[1], names - 1);
    double interval;
    uint32_t rest;
    if (!equals(&name, "Increment") || st_cell_read(&rules, cell.text, cell.length, &interval, &rest) != ST_CELL_NUMBER) return 0;
    return interval > 0 && isnormal(interval) && isnormal(1 / interval) ? interval : 0;
}

int st_units_row_remove(const st_plain_text *text, st_first_lines *lines, st_dialect *dialect, st_plain_record *units) {
    const int has_toa5_header = is_toa5(text->text, text->length) && lines->records[0].line == 2 && lines->count >= 3;
    const int rows = has_toa5_header ? 2 : has_units_row(dialect, lines);
    if (rows == 0) return 0;
    *units = lines->records[1];
    dialect->sample_interval = find_increment(dialect, lines);
    st_first_lines_extend_header(dialect, text, rows, lines);
    return 1;
}

/*
 * Returns the ranked column's unit from a Tektronix preamble, or an empty field. The line "Horizontal Units" has the unit of the first
 * column, and "Vertical Units" has those of the others.
 */
static st_plain_field find_preamble_unit(const st_dialect *dialect, const char *content) {
    st_plain_text preamble = {.text = content, .length = dialect->header, .is_whole = 1};
    st_plain_record record;
    for (int i = 0; i < LONGEST_PREAMBLE && st_plain_next(dialect, &preamble, &record) == ST_PLAIN_RECORD; i++) {
        const st_plain_field key = field_at(dialect, content, &record, 0);
        if (!equals(&key, dialect->column == 0 ? "Horizontal Units" : "Vertical Units")) continue;
        const st_plain_field unit = field_at(dialect, content, &record, dialect->column == 0 ? 1 : dialect->column);
        if (st_is_unit_symbol(unit.text, unit.length)) return unit;
    }
    return (st_plain_field){.text = no_text};
}

void st_column_unit_find(const st_first_lines *lines, const st_plain_record *units, st_dialect *dialect) {
    const char *const name = dialect->column_name;
    st_plain_field unit = units != NULL ? field_at(dialect, lines->text, units, dialect->column) : find_preamble_unit(dialect, lines->text);
    /* In a whitespace-delimited row of units, a column without a unit shifts the later units left, so a short row cannot be trusted. */
    const int is_shifted = units != NULL && dialect->delimiter == ' ' && !dialect->is_placed &&
                           field_at(dialect, lines->text, units, dialect->fields - 1).length == 0;
    strip_brackets(&unit);
    if (!is_shifted && dialect->cells.cells != ST_CELLS_NONE && st_cell_classify(&dialect->cells, &unit) != ST_LOOKS_MISSING)
        st_show_name(dialect->column_unit, sizeof dialect->column_unit, unit.text, unit.length);
    if (units == NULL) return;
    if (dialect->column_unit[0] == '\0')
        st_dialect_note(dialect, "line %lld was taken as a row of units", (long long)units->line);
    else
        st_dialect_note(dialect, "line %lld was taken as a row of units: %s is in %s", (long long)units->line, name, dialect->column_unit);
}

/* ---- the preamble ---- */

static int begins_with_digits(const char *text, size_t length) {
    size_t at = 0;
    while (at < length && text[at] != '\0' && strchr(" \"[+-.", text[at]) != NULL) at++;
    return at < length && text[at] >= '0' && text[at] <= '9';
}

/*
 * Returns the number of columns if `body` looks like data, and otherwise 0. At least 90% of its records must begin with a number, and its
 * first record must have several cells, most of them numbers or dates.
 */
static int64_t count_data_columns(const st_dialect *dialect, const st_first_lines *body) {
    int64_t values = 0;
    int begun = 0;
    if (body->count < 2) return 0;
    for (int at = 0; at < body->count; at++) begun += begins_with_digits(body->text + body->records[at].start, body->records[at].length);
    const int64_t columns = st_first_lines_filled(dialect, body, 0);
    for (int64_t column = 0; column < columns && column < ST_FIRST_COLUMNS; column++)
        values += is_value(classify_at(dialect, body, 0, column));
    return columns > 1 && 2 * values > columns && 10 * begun >= 9 * body->count ? columns : 0;
}

int st_first_line_has_names(const st_dialect *dialect, const st_first_lines *lines, int64_t columns) {
    if (lines->count == 0 || is_value(classify_at(dialect, lines, 0, 0))) return 0;
    for (int64_t column = 1; column < columns && column < ST_FIRST_COLUMNS; column++)
        if (classify_at(dialect, lines, 0, column) != ST_LOOKS_NAME) return 0;
    return columns > 1;
}

/*
 * Whether the first column looks like the times of samples: its first 16 cells are all timestamps, or are strictly increasing numbers. Sets
 * *is_whole if they are all integers, which could also be years, ages or IDs.
 */
static int has_rising_times(const st_dialect *dialect, const st_first_lines *body, int *is_whole) {
    enum { ENOUGH = 16 };
    double before = -INFINITY, value;
    uint32_t rest;
    int dates = 0;
    *is_whole = 1;
    for (int at = 0; at < ENOUGH; at++) {
        if (at == body->count) return 0;
        const st_plain_field cell = field_at(dialect, body->text, &body->records[at], 0);
        const st_cell_rules rules = {.cells = ST_CELLS_NUMBERS, .decimal = memchr(cell.text, ',', cell.length) != NULL ? ',' : '.'};
        if (memchr(cell.text, ':', cell.length) != NULL && st_cell_classify(&dialect->cells, &cell) == ST_LOOKS_DATE) {
            dates++;
            continue;
        }
        if (st_cell_read(&rules, cell.text, cell.length, &value, &rest) != ST_CELL_NUMBER || !(value > before)) return 0;
        *is_whole &= value == floor(value);
        before = value;
    }
    *is_whole &= dates == 0;
    return dates == 0 || dates == ENOUGH;
}

enum { NO_SETTINGS, SETTINGS, DOUBTFUL_SETTINGS };

/*
 * Decides whether the lines of `text` above `body` are an instrument's settings, such as "Gain,10", above data without a header. If the
 * data have three or more columns, it is enough that all these lines have fewer fields. With two columns, key,value pairs look like rows,
 * so at least one value must be a number, and the first column of the data must look like times. If those times are integers, the result
 * is DOUBTFUL_SETTINGS.
 */
static int find_settings(const st_dialect *dialect, st_plain_text text, const st_first_lines *body, int64_t columns) {
    st_plain_record record;
    int has_value = 0, is_whole;
    text.length = body->records[0].start;
    text.is_whole = 1;
    for (int found; (found = st_plain_next(dialect, &text, &record)) != ST_PLAIN_END;) {
        if (found != ST_PLAIN_RECORD) return NO_SETTINGS;
        st_plain_fields fields = st_plain_fields_of(dialect, text.text + record.start, record.length);
        st_plain_field field;
        while (st_plain_fields_next(&fields, &field)) {
            const int kind = st_cell_classify(&dialect->cells, &field);
            if (fields.count == 1 ? kind == ST_LOOKS_MISSING : fields.count > 2 && fields.count >= columns) return NO_SETTINGS;
            has_value |= fields.count == 2 && is_value(kind);
        }
    }
    if (columns > 2) return SETTINGS;
    if (!has_value || !has_rising_times(dialect, body, &is_whole)) return NO_SETTINGS;
    return is_whole ? DOUBTFUL_SETTINGS : SETTINGS;
}

int st_preamble_skip(const st_delimited_options *options, st_dialect *from, st_plain_text *text) {
    st_plain_text data = *text, last = *text, before_last = *text;
    st_dialect dialect = *from;
    st_first_lines lines;
    int above = 0;
    if (text->next == 0 && is_toa5(text->text, text->length)) return st_plain_skip_line(from, text);
    for (;; above++) {
        if (above > LONGEST_PREAMBLE || !st_plain_skip_empty(from, &data)) return 0;
        if (begins_with_digits(data.text + data.next, data.length - data.next)) break;
        before_last = last;
        last = data;
        st_plain_skip_wrapped_line(from, &data);
    }
    if (above < 2) return 0;
    st_separator_find(options, &data, &dialect);
    /* Only the header shows that lines such as 1,5 have two columns. */
    if (dialect.delimiter == 0 && options->column != NULL) st_separator_find(options, &last, &dialect);
    st_first_lines_read(&dialect, &data, &lines);
    const int64_t columns = count_data_columns(&dialect, &lines);
    if (columns == 0) return 0;
    const long long data_line = lines.records[0].line;
    const int settings = options->header == ST_HEADER_AUTO ? find_settings(&dialect, *text, &lines, columns) : NO_SETTINGS;
    st_first_lines_read(&dialect, &before_last, &lines);
    const int has_units = has_units_row(&dialect, &lines);
    if (has_units && above == 2) return 0;
    st_first_lines_read(&dialect, &last, &lines);
    if (has_units || st_first_line_has_names(&dialect, &lines, columns)) {
        *text = has_units ? before_last : last;
        return 1;
    }
    st_first_lines_read(&dialect, text, &lines);
    if (settings == NO_SETTINGS || st_columns_match_a_name(options, &lines, &dialect)) return 0;
    if (settings == SETTINGS) {
        *text = data;
        return 1;
    }
    st_dialect_note(from, "the lines above line %lld were taken as part of the table; if they are settings, add options.skip_lines %lld",
                    data_line, data_line - 1);
    return 0;
}
