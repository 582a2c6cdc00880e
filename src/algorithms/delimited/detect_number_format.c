/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * detect_number_format.c - detects the decimal separator, the thousands separator and the unit of a file's numbers.
 *
 *     1,5   1.234,5        a decimal comma            2.25   0.125         a decimal point
 *     1.500.000            thousands separators       1.500                ambiguous
 *
 * An ambiguous point is decided by the other numbers of the first lines. If these have decimal commas, it is a thousands separator.
 */
#include <string.h>

#include "base/show_text.h"
#include "delimited/dates.h"
#include "delimited/durations.h"
#include "delimited/first_lines.h"
#include "delimited/name_encodings.h"
#include "delimited/size_units.h"
#include "delimited/unit_affixes.h"

/* Counts of the separators and units in the first lines. Members that start with own_ cover only the ranked column. */
typedef struct format_counts {
    int decimal_commas, thousands_commas;   /* the numbers, in any column, whose comma must be a decimal or a thousands separator */
    int points;                             /* the numbers, in any column, whose point must be a decimal point */
    int own_points, own_either, own_groups; /* the numbers for which judge_points returns FRACTION, EITHER and GROUPS */
    int own_commas, own_exponents; /* the numbers with a decimal comma, and those like 1.5e3, whose point is always a decimal point */
    int own_bare, own_mixed;       /* the nonzero numbers without a unit, and the numbers whose unit differs from the first unit */
    char groups;                   /* the thousands separator in numbers with a decimal comma, as in 1.234,5; 0 if none has one */
    char example[24];              /* the first ranked number with an ambiguous point, such as 1.500; otherwise "" */
} format_counts;

enum { NO_POINT = 0, FRACTION, EXPONENT, EITHER, GROUPS };

/*
 * Classifies the points in a number: FRACTION for 2.25, EXPONENT for 1.5e3, EITHER for 1.500, and GROUPS for 1.500.000. Returns NO_POINT if
 * the field has no point, has a comma, or is not a number.
 */
static int judge_points(const st_plain_field *field) {
    static const st_cell_rules plain = {.cells = ST_CELLS_NUMBERS, .decimal = '.'};
    static const st_cell_rules grouped = {.cells = ST_CELLS_NUMBERS, .decimal = ',', .thousands = '.'};
    int points = 0;
    for (size_t i = 0; i < field->length; i++) points += field->text[i] == '.';
    if (points == 0 || memchr(field->text, ',', field->length) != NULL) return NO_POINT;
    const int has_exponent = memchr(field->text, 'e', field->length) != NULL || memchr(field->text, 'E', field->length) != NULL;
    if (has_exponent) return st_cell_kind(&plain, *field) == ST_CELL_NUMBER ? EXPONENT : NO_POINT;
    if (st_cell_kind(&grouped, *field) == ST_CELL_NUMBER) return points > 1 ? GROUPS : EITHER;
    return st_number_marks(field, NULL) == ST_MARKS_POINT ? FRACTION : NO_POINT;
}

int st_has_comma_and_exponent(const st_plain_field *field) {
    static const st_cell_rules commas = {.cells = ST_CELLS_NUMBERS, .decimal = ','};
    if (memchr(field->text, ',', field->length) == NULL) return 0;
    if (memchr(field->text, 'e', field->length) == NULL && memchr(field->text, 'E', field->length) == NULL) return 0;
    return st_cell_kind(&commas, *field) == ST_CELL_NUMBER;
}

static void count_separators(const st_plain_field *field, int is_own, format_counts *found) {
    char groups = 0;
    const int marks = st_has_comma_and_exponent(field) ? ST_MARKS_DECIMAL_COMMA : st_number_marks(field, &groups),
              points = judge_points(field);
    found->decimal_commas += marks == ST_MARKS_DECIMAL_COMMA;
    found->thousands_commas += marks == ST_MARKS_THOUSANDS_COMMA;
    if (groups != 0) found->groups = groups;
    found->points += points == FRACTION;
    if (!is_own) return;
    found->own_points += points == FRACTION;
    found->own_commas += marks == ST_MARKS_DECIMAL_COMMA;
    found->own_exponents += points == EXPONENT;
    found->own_groups += points == GROUPS;
    if (points == EITHER && found->own_either++ == 0) st_show_text(found->example, sizeof found->example, field->text, field->length);
}

int st_point_may_group(const st_plain_field *number) { return judge_points(number) == EITHER; }

int st_is_below_1(const st_plain_field *field) {
    size_t at = field->length > 0 && (field->text[0] == '-' || field->text[0] == '+') ? 1 : 0;
    while (at < field->length && field->text[at] == '0') at++;
    return at < field->length && (field->text[at] == '.' || field->text[at] == ',') &&
           st_number_marks(field, NULL) != ST_MARKS_NOT_A_NUMBER;
}

/* In whitespace-delimited text without a header, the last field may have text after its number, as in "3 web1". Cuts off that text. */
static void cut_trailing_text(const st_dialect *dialect, st_plain_field *field) {
    if (dialect->takes_later_parts && st_duration_read(field->text, field->length, dialect->cells.decimal, 0, &(double){0})) return;
    const char *blank = dialect->delimiter == ' ' && !dialect->has_header ? memchr(field->text, ' ', field->length) : NULL;
    const int kind = blank != NULL ? st_cell_classify(&dialect->cells, field) : ST_LOOKS_NUMBER;
    if (kind == ST_LOOKS_NAME || kind == ST_LOOKS_DATE) field->length = (size_t)(blank - field->text);
}

/* Returns the unit of a duration that is one number with one unit, as st_measure_take gives it. Returns 0 for 5m12s and 00:12:30. */
static uint64_t single_unit(st_plain_field cell) {
    char bare[ST_MEASURED_BYTES];
    uint64_t measure;
    const st_plain_field number = {.text = bare, .length = st_measure_take(cell.text, cell.length, bare, &measure)};
    return number.length == 0 || st_number_marks(&number, NULL) == ST_MARKS_NOT_A_NUMBER ? 0 : measure;
}

/*
 * Whether the ranked column must be parsed as durations, because they cannot be read as numbers with one common unit. That is so if the
 * units differ, as in 5min and 2h, or if a cell is like 5m12s or 00:12:30. A few durations among more plain numbers do not count, since
 * they are probably bad data.
 */
static int has_durations(const st_first_lines *lines, const st_dialect *dialect) {
    int found = 0, numbers = 0, others = 0, is_mixed = 0;
    uint64_t first = 0;
    for (int at = dialect->has_header; at < lines->count; at++) {
        st_plain_field cell;
        uint32_t rest;
        double value;
        if (!st_first_lines_ranked(dialect, lines, at, &cell)) continue;
        cut_trailing_text(dialect, &cell);
        const int kind = st_cell_classify(&dialect->cells, &cell);
        if (kind == ST_LOOKS_MISSING) continue;
        st_trim_blanks(&cell.text, &cell.length);
        if (st_number_marks(&cell, NULL) != ST_MARKS_NOT_A_NUMBER) {
            const int is_zero = st_cell_read(&dialect->cells, cell.text, cell.length, &value, &rest) == ST_CELL_NUMBER && value == 0;
            numbers += !is_zero;
            continue;
        }
        if (!st_duration_read(cell.text, cell.length, dialect->cells.decimal, 0, &value)) {
            others++;
            continue;
        }
        const uint64_t measure = single_unit(cell);
        if (found++ == 0) first = measure;
        is_mixed |= measure == 0 || measure != first;
    }
    return is_mixed && found > others && found >= numbers;
}

/* Whether the column's unit is a word beside its cells, so that a cell which has a unit is an exception; see unit_words.h. */
static bool has_bare_cells(const st_dialect *dialect) {
    return dialect->is_unit_implied && dialect->takes[ST_DIALECT_COLUMNS] == ST_TAKES_UNIT;
}

/* Counts the separators and units in the records below the header. Sets dialect->cells.measure, if unset, to the first ranked unit. */
OWN_FRAME format_counts count_formats(const st_first_lines *lines, st_dialect *dialect) {
    format_counts found = {0};
    st_dialect words = *dialect;
    if (dialect->column < 0) words.fields = 0; /* a position from the end counts single words, so remove the limit on fields */
    for (int at = dialect->has_header; at < lines->count; at++) {
        st_plain_fields fields = st_first_lines_fields(&words, lines, at);
        const int64_t position = st_first_lines_position(&words, lines, at, dialect->column);
        st_plain_field field;
        while (st_plain_fields_next(&fields, &field)) {
            const int is_own = fields.count - 1 == position;
            if (is_own && st_first_lines_ranked(&words, lines, at, &field)) cut_trailing_text(dialect, &field);
            char bare[ST_MEASURED_BYTES + ST_CELL_SLACK] = "";
            uint64_t measure = 0;
            const size_t length = st_measure_take(field.text, field.length, bare, &measure);
            if (length == 0) measure = 0;
            if (length > 0 && (measure != 0 || bare[0] == '-' || bare[0] == '+')) field = (st_plain_field){.text = bare, .length = length};
            count_separators(&field, is_own, &found);
            if (is_own && dialect->cells.measure == 0 && !has_bare_cells(dialect)) dialect->cells.measure = measure;
            found.own_mixed += is_own && measure != 0 && measure != dialect->cells.measure;
            found.own_bare += is_own && length > 0 && measure == 0 && strpbrk(bare, "123456789") != NULL;
        }
    }
    return found;
}

/* Gets the trimmed ranked timestamp of record `at`, which may span several words. Returns 0 if the record has too few fields. */
static int find_timestamp(const st_dialect *dialect, const st_first_lines *lines, int at, st_plain_field *cell) {
    const int takes = dialect->takes[ST_DIALECT_COLUMNS];
    const char *const end = lines->text + lines->records[at].start + lines->records[at].length;
    if (!st_first_lines_ranked(dialect, lines, at, cell)) return 0;
    st_trim_blanks(&cell->text, &cell->length);
    if (cell->is_quoted || (takes != ST_TAKES_OFFSET && takes != ST_TAKES_DATE_TIME)) return 1;
    const char *const stop = st_timestamp_end(dialect, takes, cell->text, cell->text + cell->length, end);
    cell->length = (size_t)(stop - cell->text);
    return 1;
}

/* Returns the order of day and month in the first ranked date that is unambiguous, such as 13/06/2024, or ST_DAY_AUTO if none is. */
static int32_t find_day_order(const st_first_lines *lines, const st_dialect *dialect) {
    int order = ST_DAY_AUTO;
    for (int at = dialect->has_header; at < lines->count && order == ST_DAY_AUTO; at++) {
        st_plain_field cell;
        if (find_timestamp(dialect, lines, at, &cell)) order = st_date_order(cell.text, cell.length);
    }
    return order;
}

/* Sets dialect->time_parts from the first valid timestamp. Adds a note if it has no year, or a two-digit year that may be the day. */
static void describe_dates(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect) {
    st_date date = {0};
    st_plain_field cell = {.text = ""};
    char shown[48];
    for (int at = dialect->has_header; at < lines->count && dialect->time_parts == 0; at++) {
        if (!find_timestamp(dialect, lines, at, &cell)) continue;
        if (st_cell_read_date(&dialect->cells, cell.text, cell.length, &date) == ST_DATE) dialect->time_parts = date.parts;
    }
    if (dialect->time_parts != 0 && dialect->has_time_column) dialect->time_parts |= ST_TIME_HAS_CLOCK;
    if (options->time_format != NULL) return;
    st_show_text(shown, sizeof shown, cell.text, cell.length);
    const int has_year = (date.parts & ST_TIME_HAS_YEAR) != 0, has_century = (date.parts & ST_TIME_HAS_CENTURY) != 0;
    st_dialect_doubt(dialect, ST_DOUBT_YEAR, has_year || date.parts == 0 ? "" : shown);
    if (options->day == ST_DAY_AUTO && dialect->cells.day != ST_MONTH_FIRST)
        st_dialect_doubt(dialect, ST_DOUBT_CENTURY, has_year && !has_century && dialect->cells.day == ST_DAY_FIRST ? shown : "");
}

/*
 * Keeps a detected physical unit such as kg, with a note, only if plain numbers were requested and no nonzero ranked number in the first
 * lines lacks a unit. Otherwise clears it.
 */
static void check_physical_unit(const st_delimited_options *options, const format_counts *found, st_dialect *dialect) {
    char name[ST_MEASURE_BYTES], shown[ST_DIALECT_UNIT_BYTES];
    if (options->unit != NULL || !st_measure_is_physical(dialect->cells.measure)) return;
    if (found->own_bare > 0 || options->cells != ST_CELLS_NUMBERS) {
        dialect->cells.measure = 0;
        return;
    }
    if (found->own_mixed > 0) return; /* no note is needed, because the cells with another unit will be an error */
    st_measure_name(dialect->cells.measure, name);
    st_dialect_note(dialect, "the numbers were read in %s, the unit of the first cells",
                    st_show_name(shown, sizeof shown, name, strlen(name)));
}

/* Whether the first size that says what it counts is in bits, as 941 Mbits/sec is. */
static int counts_bits(const st_first_lines *lines, const st_dialect *dialect) {
    st_size_base base = ST_SIZE_UNNAMED;
    for (int at = dialect->has_header; at < lines->count && base == ST_SIZE_UNNAMED; at++) {
        st_plain_field cell;
        if (!st_first_lines_ranked(dialect, lines, at, &cell)) continue;
        st_trim_blanks(&cell.text, &cell.length);
        if (st_cell_kind(&dialect->cells, cell) == ST_CELL_NUMBER) base = st_size_base_of(cell.text, cell.length);
    }
    return base == ST_SIZE_BITS;
}

/*
 * Sets has_hours and has_several_units. Also raises ST_DOUBT_CLOCK: 08:30 is read as minutes and seconds, but may mean hours and minutes,
 * unless the first lines have a cell with a fraction (1:23.4) or with three parts (1:02:03), which confirms the reading.
 */
static void describe_durations(const st_first_lines *lines, st_dialect *dialect) {
    char example[24] = "";
    int with_hours = 0, without_hours = 0, is_confirmed = 0;
    uint64_t first_unit = 0;
    for (int at = dialect->has_header; at < lines->count; at++) {
        st_plain_field cell;
        double seconds;
        if (!st_first_lines_ranked(dialect, lines, at, &cell)) continue;
        st_trim_blanks(&cell.text, &cell.length);
        if (st_number_marks(&cell, NULL) != ST_MARKS_NOT_A_NUMBER) continue;
        if (!st_duration_read(cell.text, cell.length, dialect->cells.decimal, 0, &seconds)) continue;

        const char *const colon = memchr(cell.text, ':', cell.length), *const end = cell.text + cell.length;
        if (colon == NULL) {
            const uint64_t unit = single_unit(cell);
            if (first_unit == 0) first_unit = unit;
            dialect->has_several_units |= unit == 0 || unit != first_unit;
            continue;
        }

        /* A letter at the end is that of AM, PM or a time zone. */
        const int has_hours = memchr(colon + 1, ':', (size_t)(end - colon - 1)) != NULL || !st_is_digit(end[-1]);
        with_hours += has_hours;
        without_hours += !has_hours;
        is_confirmed |= colon + 3 != end;
        if (example[0] == '\0' && seconds != 0) st_show_text(example, sizeof example, cell.text, cell.length);
    }
    dialect->has_hours = with_hours > 0 && without_hours == 0;
    if (!is_confirmed) st_dialect_doubt(dialect, ST_DOUBT_CLOCK, example);
}

void st_number_marks_find(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect) {
    st_cell_rules *const cells = &dialect->cells;
    const int is_ranked = st_cells_are_numbers(options->cells) && !options->is_series;
    if (is_ranked && options->cells != ST_CELLS_DATES) st_dialect_doubt(dialect, ST_DOUBT_RANGE, "");
    if (options->cells == ST_CELLS_DATES && cells->day == ST_DAY_AUTO) cells->day = find_day_order(lines, dialect);
    if (options->cells == ST_CELLS_DATES) describe_dates(options, lines, dialect);
    if (options->unit != NULL) cells->measure = st_measure_number(options->unit);
    if (options->cells == ST_CELLS_NUMBERS && cells->measure == 0 && !has_bare_cells(dialect) && has_durations(lines, dialect))
        cells->cells = ST_CELLS_DURATIONS;
    if (cells->cells == ST_CELLS_DURATIONS) {
        describe_durations(lines, dialect);
        return;
    }
    if (options->cells != ST_CELLS_NUMBERS && options->cells != ST_CELLS_UNITS && options->cells != ST_CELLS_MILLI) return;
    format_counts found = count_formats(lines, dialect);
    check_physical_unit(options, &found, dialect);
    if (found.own_commas == 0) found.own_points += found.own_exponents;
    if (cells->measure == '%') st_dialect_doubt(dialect, ST_DOUBT_PERCENT, "");
    /* A column in a unit of time that ends in s, such as ms, also accepts other durations, so a later cell may be like 08:30. */
    if ((cells->measure & 0xff) == 's') st_dialect_doubt(dialect, ST_DOUBT_CLOCK, "");
    const int is_free = options->decimal == 0 && options->thousands == 0 && found.own_points == 0;
    /* Decimal commas are inferred only in semicolon-delimited files. With other delimiters, a field such as 1,5 may be a list. */
    const int has_commas =
        dialect->delimiter == ';' && found.decimal_commas > 0 && found.thousands_commas == 0 && options->thousands != ',';
    if (options->decimal == 0 && found.own_points == 0 && (has_commas || (is_free && found.own_groups > 0))) cells->decimal = ',';
    if (cells->decimal == ',' && cells->thousands == 0 && found.own_points == 0) cells->thousands = found.groups != 0 ? found.groups : '.';
    if (options->cells == ST_CELLS_UNITS && options->unit == NULL && counts_bits(lines, dialect)) cells->measure = ST_MEASURE_BIT;
    dialect->has_detected_comma = cells->decimal == ',' && options->decimal == 0 && options->thousands == 0;
    if (!is_free || found.own_groups > 0) return;
    if (cells->decimal == ',' && found.groups == 0) st_dialect_doubt(dialect, ST_DOUBT_THOUSANDS, found.example);
    const int may_have_commas = dialect->delimiter == ';' || (dialect->delimiter == '\t' && found.decimal_commas > 0);
    if (cells->decimal == '.' && may_have_commas && found.points == 0) st_dialect_doubt(dialect, ST_DOUBT_FRACTION, "");
}
