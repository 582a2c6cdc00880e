/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* doubts.c - recognizes ambiguous cells, and formats the notes and errors about them. */
#include "delimited/doubts.h"

#include <float.h>
#include <math.h>
#include <stdio.h>

#include "delimited/durations.h"
#include "delimited/first_lines.h"
#include "delimited/unit_affixes.h"

const char *st_doubt_describe(st_doubt doubt, const char *example, char note[ST_DOUBT_NOTE_BYTES]) {
    enum { SIZE = ST_DOUBT_NOTE_BYTES };
    static const char *const prefixes[] = {"", "milli", "micro", "nano"};
    switch (doubt) {
        case ST_DOUBT_RANGE:
            snprintf(note, SIZE, "%s is beyond the range of float64 and was rounded, so such numbers may tie; rank their logarithms",
                     example);
            break;
        case ST_DOUBT_FRACTION:
            snprintf(note, SIZE, "\"%s\" can be read in two ways; say options.decimal . for a fraction, or options.decimal , for thousands",
                     example);
            break;
        case ST_DOUBT_THOUSANDS:
            snprintf(note, SIZE,
                     "%s was read with . as the thousands separator, as the file has decimal commas; options.decimal . takes it as a "
                     "fraction",
                     example);
            break;
        case ST_DOUBT_PERCENT:
            snprintf(
                note, SIZE,
                "\"%s\" has no %% among percentages, so it may be a fraction of 1 or of 100; write it as a percentage with %%, or skip "
                "it with options.null",
                example);
            break;
        case ST_DOUBT_CLOCK:
            snprintf(note, SIZE, "%s was read as minutes and seconds; write hours and minutes as %s:00", example, example);
            break;
        case ST_DOUBT_SHIFT:
            snprintf(note, SIZE,
                     "%s lies behind a quoted text of varying length, so this position is not the same field in every line; negative "
                     "positions count from the end",
                     example);
            break;
        case ST_DOUBT_ADDRESSES:
            snprintf(note, SIZE,
                     "a list of addresses varies in length, so %s is not the same field in every line; count from the line's other end, "
                     "where -1 is the last field",
                     example);
            break;
        case ST_DOUBT_WIDTH:
            snprintf(note, SIZE, "%s, so its values may be in the wrong columns; look for an extra or a missing delimiter", example);
            break;
        case ST_DOUBT_ALIGNMENT:
            snprintf(note, SIZE,
                     "%s and is not aligned with the header, so its values may be in the wrong columns; separate the cells with tabs or "
                     "commas",
                     example);
            break;
        case ST_DOUBT_KEY_ZONE: snprintf(note, SIZE, "%s has no time zone, so it was read as UTC", example); break;
        case ST_DOUBT_KEY_CLOCK: snprintf(note, SIZE, "%s has no time of day, so it was read as midnight", example); break;
        case ST_DOUBT_KEY_SECONDS:
        case ST_DOUBT_KEY_MILLIS:
        case ST_DOUBT_KEY_MICROS:
        case ST_DOUBT_KEY_NANOS:
            snprintf(note, SIZE, "%s was read as %sseconds since 1970; options.epoch gives the unit", example,
                     prefixes[doubt - ST_DOUBT_KEY_SECONDS]);
            break;
        case ST_DOUBT_KEY_YEAR:
        case ST_DOUBT_YEAR: snprintf(note, SIZE, "%s has no year, so %d was assumed", example, ST_ASSUMED_YEAR); break;
        case ST_DOUBT_KEY_CENTURY:
        case ST_DOUBT_CENTURY: snprintf(note, SIZE, "%s was read as day, month and year; --type ymd reads the year first", example); break;
        default: snprintf(note, SIZE, "the + and - before the numbers were read as a separate field; if they are signs, remove the space");
    }
    return note;
}

/* Whether a nonzero number overflowed to infinity, or underflowed to zero or a subnormal. The shortest such cell, 1e309, has 5 bytes. */
static int is_out_of_range(const char *cell, size_t length, double value) {
    if (length < 5 || !(fabs(value) < DBL_MIN || isinf(value))) return 0;
    size_t at = 0;
    while (at < length && (cell[at] < '1' || cell[at] > '9') && (cell[at] | ' ') != 'e') at++;
    if (at == length || cell[at] > '9') return 0;
    if (length > -DBL_MIN_10_EXP) return 1;
    /* A cell this short can be out of range only if it has an exponent. This rejects "0 m2", whose nonzero digit is part of the unit. */
    while (at + 1 < length && (cell[at] | ' ') != 'e') at++;
    return at + 1 < length && cell[at + 1] <= '9';
}

static st_doubt_set doubts_of_number(const char *cell, size_t length, double value) {
    char bare[ST_MEASURED_BYTES + ST_CELL_SLACK] = "";
    uint64_t measure;
    const st_plain_field number = {.text = bare, .length = st_measure_take(cell, length, bare, &measure)};
    if (st_point_may_group(&number)) return ST_DOUBT_BIT(FRACTION) | ST_DOUBT_BIT(THOUSANDS);
    return measure == 0 && value != 0 && st_is_below_1(&number) ? ST_DOUBT_BIT(PERCENT) : 0;
}

static st_doubt_set doubts_of_date(const st_cell_rules *rules, const char *cell, size_t length) {
    st_date date;
    if (st_cell_read_date(rules, cell, length, &date) != ST_DATE) return 0;
    if ((date.parts & ST_TIME_HAS_YEAR) == 0) return ST_DOUBT_BIT(YEAR);
    const int order = rules->day != ST_DAY_AUTO ? rules->day : st_date_order(cell, length);
    return (date.parts & ST_TIME_HAS_CENTURY) == 0 && order == ST_DAY_FIRST ? ST_DOUBT_BIT(CENTURY) : 0;
}

st_doubt_set st_doubts_of_cell(st_doubt_set watched, const st_cell_rules *rules, const char *cell, size_t length, double value) {
    st_trim_blanks(&cell, &length);
    if (length == 0) return 0;
    st_doubt_set raised = is_out_of_range(cell, length, value) ? ST_DOUBT_BIT(RANGE) : 0;
    if (!st_may_raise_doubt(watched, rules, cell, length, value)) return raised & watched;
    if (rules->cells == ST_CELLS_DATES) return doubts_of_date(rules, cell, length) & watched;
    if (length > 3 && memchr(cell, ':', length) == cell + length - 3 && value != 0) raised |= ST_DOUBT_BIT(CLOCK);
    return (raised | doubts_of_number(cell, length, value)) & watched;
}

st_doubt_set st_doubts_of_sign(const char *record, const char *cell) {
    while (cell > record && cell[-1] == ' ') cell--;
    if (cell == record || (cell - record > 1 && cell[-2] != ' ' && cell[-2] != '\t')) return 0;
    return cell[-1] == '+' ? ST_DOUBT_BIT(PLUS) : cell[-1] == '-' ? ST_DOUBT_BIT(MINUS) : 0;
}
