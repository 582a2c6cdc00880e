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

/* Whether a line begins with three capitals, as a currency code or the id SKU100 does, and then one of the characters in `next`. */
static int begins_with_code(st_plain_field line, const char *next) {
    enum { CODE_LETTERS = 3 };
    size_t at = 0;
    while (at < line.length && line.text[at] >= 'A' && line.text[at] <= 'Z') at++;
    return at == CODE_LETTERS && at < line.length && st_is_one_of(line.text[at], next);
}

/* Whether a line is one number, perhaps with a unit, and has its commas where the options allow them: 1,5% or <0,1, but not 1,2,3. */
static int is_one_number(const st_dialect *dialect, st_plain_field line) {
    char bare[ST_MEASURED_BYTES + ST_CELL_SLACK] = "";
    uint64_t measure;
    if (begins_with_code(line, ",")) return 0; /* USA,331 is a row, and no fraction of a currency */
    if (line.length > 1 && st_is_one_of(line.text[0], "<>")) line.text++, line.length--;
    /* The number format is detected after the delimiter. So allow sizes, and the thousands separators of 1.234 and 1 234,5. */
    st_cell_rules rules = dialect->cells;
    if (rules.cells == ST_CELLS_NUMBERS) rules.cells = ST_CELLS_UNITS;
    if (rules.decimal == ',' && rules.thousands == 0) rules.thousands = '.';
    const st_plain_field number = {.text = bare, .length = st_measure_take(line.text, line.length, bare, &measure)};
    if (rules.decimal == ',' && st_number_marks(&number, NULL) == ST_MARKS_DECIMAL_COMMA) return 1;
    return st_cell_kind(&rules, line) == ST_CELL_NUMBER || st_cell_kind(&rules, number) == ST_CELL_NUMBER || is_one_duration(dialect, line);
}

/*
 * Whether line `at`, which must have a digit, is one number with an unknown unit, such as 1,50kr. A unit in front, as in R$1,50, could be
 * part of an id, as in a1,5, so it counts only below a first line of one field.
 */
static int has_unknown_unit(const st_dialect *dialect, const st_first_lines *lines, int at) {
    const st_plain_field line = st_line_at(lines, at);
    st_plain_field digits = line;
    while (!st_is_digit(digits.text[0])) digits.text++, digits.length--;
    while (!st_is_digit(digits.text[digits.length - 1])) digits.length--;

    if (digits.length == line.length || st_first_lines_width(dialect, lines, at) != 2) return 0;
    return (digits.text == line.text || st_first_lines_width(dialect, lines, 0) == 1) && is_one_number(dialect, digits);
}

/* Whether the options select more columns than a whole line gives. The first and the last, as in by=1 and column=-1, count as two. */
static int selects_several(const st_delimited_options *options, const st_first_lines *whole_lines, const st_dialect *dialect) {
    const char *const lists[] = {options->show, options->by};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        if (st_has_position(lists[i]) && (lists[i][0] == '-') != (options->column[0] == '-')) return 1;
    }
    return !st_columns_exist(options, whole_lines, dialect);
}

/* What a line is that its commas would split into several fields. */
typedef enum line_kind {
    NUMBER,    /* 1,5 */
    AMOUNT,    /* a number with an unknown unit, which is an error in one column: 1,50kr */
    ID,        /* a number that may be an id and a number: SKU100,5 */
    OPEN_END,  /* a number that may be a row with an empty field: "2," */
    DASH,      /* a price or an empty reading with a dash for its decimals: 8,- or --,- */
    PROSE,     /* text, and a space after its comma: "timeout, 30s" */
    NAMES,     /* no value: a,b */
    EMPTY_ROW, /* only commas, as a spreadsheet writes an empty row */
    DAMAGED,   /* a row, or a damaged number: 2,5,3 */
    ROW,       /* ann,5 or 2,NA */
    LINE_KINDS
} line_kind;

/* Classifies line `at`, which must have a comma. `is_number` says whether the whole line is one number. */
static line_kind classify(const st_dialect *dialect, const st_first_lines *lines, int at, int is_number) {
    const st_plain_field line = st_line_at(lines, at);
    const char *const comma = memchr(line.text, ',', line.length);
    const size_t before = (size_t)(comma - line.text), after = line.length - before - 1;
    const int is_in_digits = before > 0 && after > 0 && st_is_digit(comma[-1]) && st_is_digit(comma[1]);
    if (is_number && !is_in_digits) return OPEN_END;
    if (is_number) return begins_with_code(line, "-0123456789") ? ID : NUMBER;
    if (line.text[0] == '"') return ROW;
    if (is_in_digits && has_unknown_unit(dialect, lines, at)) return AMOUNT;
    if (dialect->cells.decimal == ',' && after > 0 && comma[1] == '-' && (after == 1 || !st_is_digit(comma[2]))) return DASH;
    if (after > 0 && comma[1] == ' ' && !is_one_number(dialect, st_field_at(dialect, lines, at, 0))) return PROSE;
    if (st_first_lines_filled(dialect, lines, at) == 0) return EMPTY_ROW;
    if (!st_line_has_value(dialect, lines, at)) return NAMES;
    return is_in_digits ? DAMAGED : ROW;
}

/*
 * The text is a table if the options select several columns, or if it has a header such as id,price. An option for the last column suggests
 * a table too: any comma in the header is then enough, and so is one row, id or dash. Otherwise numbers and rows vote. A few rows leave it
 * one column, where they are errors; splitting would shorten every number silently. Either verdict gets a note if the lines disagree.
 * If no line is a number with a comma, one such as "7 12" leaves the decision to st_whitespace_try.
 */
int st_is_column_of_numbers(const st_delimited_options *options, st_dialect *dialect, const st_plain_text *text) {
    st_first_lines lines;
    int counts[LINE_KINDS] = {0}, is_below_header = 0, has_words = 0, has_prose_header = 0;
    const int wants_last = options->column[0] == '-';
    st_first_lines_split(dialect, 0, ST_QUOTES_LINE, text, &lines);
    if (lines.count == 0 || selects_several(options, &lines, dialect)) return 0;
    st_first_lines_split(dialect, ',', ST_QUOTES_LINE, text, &lines);
    for (int i = 0; i < lines.count; i++) {
        const int is_number = (i > 0 || options->header != ST_HEADER_YES) && is_one_number(dialect, st_line_at(&lines, i));
        is_below_header |= is_number;
        if (st_first_lines_width(dialect, &lines, i) == 1) {
            has_words |= !is_number && st_words_at(&lines, i) > 1 && st_line_has_value(&st_words, &lines, i);
            continue;
        }
        const line_kind kind = classify(dialect, &lines, i, is_number);
        is_below_header |= kind == AMOUNT;
        if (!is_below_header && kind != DASH && kind != PROSE) return 0;
        has_prose_header |= !is_below_header && kind == PROSE;
        counts[kind]++;
    }
    const int numbers = counts[NUMBER] + counts[AMOUNT] + counts[ID] + counts[OPEN_END];
    const int rows = counts[ROW] + counts[DAMAGED] + counts[EMPTY_ROW];
    const int suggests_table = has_prose_header || counts[ROW] + counts[EMPTY_ROW] + counts[ID] + counts[DASH] > 0;
    if (numbers == 0) return rows == 0 && !has_words && st_first_lines_width(dialect, &lines, 0) == 1;
    if (!st_are_few(rows, rows + numbers) || (wants_last && suggests_table)) {
        st_note_split_at_commas(dialect);
        return 0;
    }
    if (rows + counts[AMOUNT] + counts[OPEN_END] + counts[DASH] + counts[PROSE] + counts[NAMES] > 0) st_note_commas_in_numbers(dialect);
    return 1;
}
