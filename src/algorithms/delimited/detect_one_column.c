/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* detect_one_column.c - tells one column of numbers with commas from a comma-delimited table, if the options allow commas in numbers. */
#include <string.h>

#include "delimited/durations.h"
#include "delimited/first_lines.h"
#include "delimited/unit_affixes.h"

void st_note_commas_in_numbers(st_dialect *dialect) {
    st_dialect_note(dialect, "commas were taken as part of the numbers; options.delimiter , splits lines at them");
}

/* Whether a line is a duration such as 1m3,5s. If the comma is not in its last number, as in 1,3m20s, it is rather a row of a table. */
static int is_one_duration(const st_dialect *dialect, st_plain_field line) {
    double seconds;
    size_t at = line.length;
    while (at > 0 && !st_is_digit(line.text[at - 1])) at--;
    while (at > 0 && (st_is_digit(line.text[at - 1]) || line.text[at - 1] == ',')) at--;
    return memchr(line.text, ',', at) == NULL && st_duration_read(line.text, line.length, dialect->cells.decimal, 0, &seconds);
}

/* Whether a line is an id such as SKU100 or INV-100, which would otherwise be read as an amount with a currency code. */
static int is_id(st_plain_field line) {
    enum { CODE_LETTERS = 3 };
    size_t at = 0;
    while (at < line.length && line.text[at] >= 'A' && line.text[at] <= 'Z') at++;
    return at == CODE_LETTERS && at < line.length && st_is_one_of(line.text[at], "-0123456789");
}

/* Whether a line is one number, perhaps with a unit, and has its commas where the options allow them: 1,5% or <0,1, but not 1,2,3. */
static int is_one_number(const st_dialect *dialect, st_plain_field line) {
    char bare[ST_MEASURED_BYTES + ST_CELL_SLACK] = "";
    uint64_t measure;
    if (is_id(line)) return 0;
    if (line.length > 1 && st_is_one_of(line.text[0], "<>")) line.text++, line.length--;
    /* The number format is detected after the delimiter. So allow sizes, and the thousands separators of 1.234,5 and 1 234,5. */
    st_cell_rules rules = dialect->cells;
    if (rules.cells == ST_CELLS_NUMBERS) rules.cells = ST_CELLS_UNITS;
    const st_plain_field number = {.text = bare, .length = st_measure_take(line.text, line.length, bare, &measure)};
    if (rules.decimal == ',' && st_number_marks(&number, NULL) == ST_MARKS_DECIMAL_COMMA) return 1;
    return st_cell_kind(&rules, line) == ST_CELL_NUMBER || st_cell_kind(&rules, number) == ST_CELL_NUMBER || is_one_duration(dialect, line);
}

/* Whether the first comma of a line, which must have one, is between two digits. */
static int has_comma_in_digits(st_plain_field line) {
    const size_t at = (size_t)((const char *)memchr(line.text, ',', line.length) - line.text);
    return at > 0 && at + 1 < line.length && st_is_digit(line.text[at - 1]) && st_is_digit(line.text[at + 1]);
}

/* Whether the options select more columns than a whole line gives. The first and the last, as in by=1 and column=-1, count as two. */
static int selects_several(const st_delimited_options *options, const st_first_lines *whole_lines, const st_dialect *dialect) {
    const char *const lists[] = {options->show, options->by};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        if (st_has_position(lists[i]) && (lists[i][0] == '-') != (options->column[0] == '-')) return 1;
    }
    return !st_columns_exist(options, whole_lines, dialect);
}

/*
 * The text is a table if the options select several columns, if its header has a comma, or if a line is clearly a row, as ann,5 or 2,NA is.
 * Otherwise the lines with a comma vote: a few such as 2,5,3 may be damaged numbers, and only get a note. If no line has a comma, one such
 * as "7 12" leaves the decision to st_whitespace_try.
 */
int st_is_column_of_numbers(const st_delimited_options *options, st_dialect *dialect, const st_plain_text *text) {
    st_first_lines lines;
    int is_below_header = 0, has_words = 0, is_doubtful = 0, numbers = 0, rows = 0;
    st_first_lines_split(dialect, 0, ST_QUOTES_LINE, text, &lines);
    if (lines.count == 0 || selects_several(options, &lines, dialect)) return 0;
    st_first_lines_split(dialect, ',', ST_QUOTES_LINE, text, &lines);
    for (int i = 0; i < lines.count; i++) {
        const st_plain_field line = st_line_at(&lines, i);
        const int is_number = (i > 0 || options->header != ST_HEADER_YES) && is_one_number(dialect, line);
        is_below_header |= is_number;
        if (st_first_lines_width(dialect, &lines, i) == 1) {
            has_words |= !is_number && st_words_at(&lines, i) > 1 && st_line_has_value(&st_words, &lines, i);
        } else if (is_number) {
            numbers++;
            is_doubtful |= !has_comma_in_digits(line); /* "2," is a number, but may be a row with an empty field */
        } else {
            const int has_value = st_line_has_value(dialect, &lines, i);
            if (!is_below_header || (has_value && !has_comma_in_digits(line))) return 0;
            rows += has_value;
        }
    }
    if (numbers + rows == 0) return !has_words;
    if (!st_are_few(rows, rows + numbers)) return 0;
    if (rows > 0 || is_doubtful) st_note_commas_in_numbers(dialect);
    return 1;
}
