/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* detect_one_column.c - tells one column of numbers with commas from a comma-delimited table, if the options allow commas in numbers. */
#include <string.h>

#include "delimited/durations.h"
#include "delimited/first_lines.h"
#include "delimited/unit_affixes.h"

void st_note_commas_in_numbers(st_dialect *dialect) {
    st_dialect_note(dialect, "commas were taken as part of the numbers; options.delimiter , splits lines at them");
}

void st_note_split_at_commas(st_dialect *dialect) {
    st_dialect_note(dialect, "fields were split at commas, which may be part of the numbers; options.delimiter overrides this");
}

/* Whether a line is a duration such as 1m3,5s. If the comma is not in its last number, as in 1,3m20s, it is rather a row of a table. */
static int is_one_duration(const st_dialect *dialect, st_plain_field line) {
    double seconds;
    size_t at = line.length;
    while (at > 0 && !st_is_digit(line.text[at - 1])) at--;
    while (at > 0 && (st_is_digit(line.text[at - 1]) || line.text[at - 1] == ',')) at--;
    return memchr(line.text, ',', at) == NULL && st_duration_read(line.text, line.length, dialect->cells.decimal, 0, &seconds);
}

/* Whether a line begins as the ids SKU100 and INV-100 do. So does an amount with a currency code, such as EUR100,5. */
static int may_be_id(st_plain_field line) {
    enum { CODE_LETTERS = 3 };
    size_t at = 0;
    while (at < line.length && line.text[at] >= 'A' && line.text[at] <= 'Z') at++;
    return at == CODE_LETTERS && at < line.length && st_is_one_of(line.text[at], "-0123456789");
}

/* Whether a line is one number, perhaps with a unit, and has its commas where the options allow them: 1,5% or <0,1, but not 1,2,3. */
static int is_one_number(const st_dialect *dialect, st_plain_field line) {
    char bare[ST_MEASURED_BYTES + ST_CELL_SLACK] = "";
    uint64_t measure;
    if (line.length > 1 && st_is_one_of(line.text[0], "<>")) line.text++, line.length--;
    /* The number format is detected after the delimiter. So allow sizes, and the thousands separators of 1.234 and 1 234,5. */
    st_cell_rules rules = dialect->cells;
    if (rules.cells == ST_CELLS_NUMBERS) rules.cells = ST_CELLS_UNITS;
    if (rules.decimal == ',' && rules.thousands == 0) rules.thousands = '.';
    const st_plain_field number = {.text = bare, .length = st_measure_take(line.text, line.length, bare, &measure)};
    if (rules.decimal == ',' && st_number_marks(&number, NULL) == ST_MARKS_DECIMAL_COMMA) return 1;
    return st_cell_kind(&rules, line) == ST_CELL_NUMBER || st_cell_kind(&rules, number) == ST_CELL_NUMBER || is_one_duration(dialect, line);
}

typedef enum comma_place { IN_DIGITS, BEFORE_SPACE, ELSEWHERE } comma_place;

/* Where the first comma of a line is. The line must have one. */
static comma_place first_comma(st_plain_field line) {
    const size_t at = (size_t)((const char *)memchr(line.text, ',', line.length) - line.text);
    if (at + 1 == line.length) return ELSEWHERE;
    if (line.text[at + 1] == ' ') return BEFORE_SPACE;
    return at > 0 && st_is_digit(line.text[at - 1]) && st_is_digit(line.text[at + 1]) ? IN_DIGITS : ELSEWHERE;
}

/* Whether the options select more columns than a whole line gives. The first and the last, as in by=1 and column=-1, count as two. */
static int selects_several(const st_delimited_options *options, const st_first_lines *whole_lines, const st_dialect *dialect) {
    const char *const lists[] = {options->show, options->by};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        if (st_has_position(lists[i]) && (lists[i][0] == '-') != (options->column[0] == '-')) return 1;
    }
    return !st_columns_exist(options, whole_lines, dialect);
}

typedef struct line_counts {
    int numbers;    /* lines that are one number with a comma */
    int ids;        /* those of them that may be an id and a number */
    int rows;       /* other lines that a comma splits, and that have a value */
    int clear_rows; /* lines that are no damaged number and no prose: ann,5 and 2,NA, or the empty row of a spreadsheet */
    int worded;     /* lines without a comma that have a value among several words, such as "7 12" */
    int doubtful;   /* lines that may be rows after all: the number "2,", or prose such as "timeout, 30s" */
} line_counts;

/* Counts line `at`, which its commas split into several fields. */
static void count_split_line(const st_dialect *dialect, const st_first_lines *lines, int at, int is_number, line_counts *counts) {
    const comma_place comma = first_comma(st_line_at(lines, at));
    const int has_value = st_line_has_value(dialect, lines, at);
    if (is_number) {
        counts->numbers++;
        counts->ids += may_be_id(st_line_at(lines, at));
        counts->doubtful += comma != IN_DIGITS;
    } else if (comma == BEFORE_SPACE) {
        counts->doubtful += has_value;
    } else {
        const int lacks_second = st_cell_kind(&dialect->cells, st_field_at(dialect, lines, at, 1)) == ST_CELL_MISSING;
        counts->rows += has_value;
        counts->clear_rows += comma == ELSEWHERE && (has_value || lacks_second);
    }
}

/*
 * The text is a table if the options select several columns, or if its header has a comma. If line 1 has a comma, one clear row is enough
 * too, and so are ids, unless the options rank the first column. Otherwise the lines with a comma vote: a few such as 2,5,3 may be damaged
 * numbers, and only get a note. If no line votes, one such as "7 12" leaves the decision to the caller.
 */
int st_is_column_of_numbers(const st_delimited_options *options, st_dialect *dialect, const st_plain_text *text) {
    st_first_lines lines;
    line_counts counts = {0};
    st_first_lines_split(dialect, 0, ST_QUOTES_LINE, text, &lines);
    if (lines.count == 0 || selects_several(options, &lines, dialect)) return 0;
    st_first_lines_split(dialect, ',', ST_QUOTES_LINE, text, &lines);
    const int starts_split = st_first_lines_width(dialect, &lines, 0) > 1;
    /* A first line without a comma may be a title above the header, unless the options name it as the column. */
    int is_below_header = !starts_split && !st_has_position(options->column);
    for (int i = 0; i < lines.count; i++) {
        const int is_number = (i > 0 || options->header != ST_HEADER_YES) && is_one_number(dialect, st_line_at(&lines, i));
        is_below_header |= is_number;
        if (st_first_lines_width(dialect, &lines, i) == 1)
            counts.worded += !is_number && st_words_at(&lines, i) > 1 && st_line_has_value(&st_words, &lines, i);
        else if (is_below_header)
            count_split_line(dialect, &lines, i, is_number, &counts);
        else
            return 0;
    }
    if (starts_split && counts.clear_rows > 0) return 0;
    if (starts_split && counts.ids > 0 && options->column[0] == '-') {
        st_note_split_at_commas(dialect);
        return 0;
    }
    if (counts.numbers + counts.rows == 0) return counts.worded == 0;
    if (!st_are_few(counts.rows, counts.rows + counts.numbers)) return 0;
    if (counts.rows + counts.doubtful > 0) st_note_commas_in_numbers(dialect);
    return 1;
}
