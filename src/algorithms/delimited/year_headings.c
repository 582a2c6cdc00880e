/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * year_headings.c - refuses to rank a year that may be the name of its column, as in the tables of statistics offices.
 *
 *     ,1991,1996        Households,,          ann,2015
 *     North,55,60       Region,2019,2020      bob,40
 *     South,71,70       North,55,60           eve,7
 *
 * The year is a name in the first two, and a score in the third, which has the same form. So only the user can tell.
 */
#include "base/fail.h"
#include "delimited/first_lines.h"

enum { YEAR_DIGITS = 4 };

/* Whether a cell begins with a year that no further digit or separator follows, as 2021 and "2021 GDP" do. */
static int begins_with_year(st_plain_field cell) {
    int number = 0;
    st_trim_blanks(&cell.text, &cell.length);
    if (cell.length < YEAR_DIGITS || (cell.length > YEAR_DIGITS && cell.text[YEAR_DIGITS] != ' ')) return 0;
    for (int i = 0; i < YEAR_DIGITS; i++) {
        if (!st_is_digit(cell.text[i])) return 0;
        number = 10 * number + (cell.text[i] - '0');
    }
    return st_is_year(number);
}

static int is_year(st_plain_field cell) {
    st_trim_blanks(&cell.text, &cell.length);
    return cell.length == YEAR_DIGITS && begins_with_year(cell);
}

static int is_empty(st_plain_field cell) {
    st_trim_blanks(&cell.text, &cell.length);
    return cell.length == 0;
}

/* Gets the ranked cell of record `at`, and returns whether it is a number. */
static int has_number(const st_dialect *dialect, const st_first_lines *lines, int at, st_plain_field *cell) {
    return st_first_lines_ranked(dialect, lines, at, cell) && st_cell_classify(&dialect->cells, cell) == ST_LOOKS_NUMBER;
}

/* Whether there are ranked numbers below record `first`, and most of them are no years. */
static int is_above_other_numbers(const st_dialect *dialect, const st_first_lines *lines, int first) {
    int numbers = 0, years = 0;
    for (int at = first + 1; at < lines->count; at++) {
        st_plain_field cell;
        if (!has_number(dialect, lines, at, &cell)) continue;
        numbers++;
        years += is_year(cell);
    }
    return 2 * years < numbers;
}

/* Whether a line is clearly a record: it begins with a date, or has a number that is no year. */
static int is_record(const st_dialect *dialect, const st_first_lines *lines, int at) {
    st_plain_fields fields = st_first_lines_fields(dialect->delimiter == ' ' && !dialect->is_placed ? &st_words : dialect, lines, at);
    st_plain_field field;
    while (fields.count < ST_FIRST_COLUMNS && st_plain_fields_next(&fields, &field)) {
        const int kind = st_cell_classify(&dialect->cells, &field);
        if (kind == ST_LOOKS_DATE && fields.count == 1 + dialect->outer_bars) return 1;
        if ((kind == ST_LOOKS_NUMBER || kind == ST_LOOKS_SIZE || kind == ST_LOOKS_MEASURED) && !begins_with_year(field)) return 1;
    }
    return 0;
}

/* Whether the header names the ranked column, whose first number is in record `first`. */
static int is_named(const st_delimited_options *options, const st_dialect *dialect, const st_first_lines *lines, int first) {
    st_plain_field name;
    if (dialect->has_row_names) return 1;
    if (!dialect->has_header || !st_first_lines_ranked(dialect, lines, 0, &name) || is_empty(name)) return 0;
    if (options->header == ST_HEADER_YES || st_columns_match_a_name(options, lines, dialect)) return 1;

    /* In "Region,People," above ",2019,2020", line 1 names a group of columns. Their own names follow in the one row without a label. */
    const int64_t labels = dialect->outer_bars;
    return !is_empty(st_field_at(dialect, lines, first, labels)) || is_empty(st_field_at(dialect, lines, first + 1, labels));
}

st_status st_year_heading_check(const st_delimited_options *options, const char *file, const st_first_lines *lines,
                                const st_dialect *dialect) {
    if (options->header == ST_HEADER_NO || !st_cells_are_numbers(options->cells) || options->cells == ST_CELLS_DATES) return ST_OK;
    if (dialect->next_unit[0] != '\0') return ST_OK; /* 2048 KB is no year */

    st_plain_field year;
    int first = dialect->has_header;
    while (first < lines->count && !has_number(dialect, lines, first, &year)) first++;
    if (first == lines->count || !is_year(year)) return ST_OK;

    /* A first column is exempt, because the output of `du` may begin with 2048. */
    if (st_first_lines_position(dialect, lines, first, dialect->column) <= dialect->outer_bars) return ST_OK;
    if (!is_above_other_numbers(dialect, lines, first) || is_record(dialect, lines, first)) return ST_OK;
    if (is_named(options, dialect, lines, first)) return ST_OK;

    const long long line = lines->records[first].line;
    st_trim_blanks(&year.text, &year.length);
    return st_fail(ST_E_FORMAT,
                   "%s, line %lld: %.*s may be the name of its column; add options.skip_lines %lld options.header yes if it is, or "
                   "options.skip_lines %lld options.header no if it is a value",
                   file, line, YEAR_DIGITS, year.text, line - 1, line - 1);
}
