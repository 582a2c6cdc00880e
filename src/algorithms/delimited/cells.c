/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* cells.c - parses fields as numbers: 64-bit integers exactly, and everything else as the nearest double. */
#include "delimited/cells.h"

#include <string.h>

#include "base/decimal.h"
#include "delimited/dates.h"
#include "delimited/durations.h"
#include "delimited/size_units.h"
#include "delimited/time_format.h"
#include "delimited/unit_affixes.h"
#include "spiraltorch/delimited.h"

/* As spreadsheets, databases, R, pandas and Stata write them; and what a spreadsheet could not work out. */
static const char *const missing_words[] = {"NA", "N/A", "n/a",    "#N/A",   "<NA>",    "NaT",     "NULL",  "null",  "None",  "\\N",
                                            ".",  "?",   "\u2013", "\u2014", "#DIV/0!", "#VALUE!", "#REF!", "#NUM!", "#NAME?"};

/* Above it not every integer is a double. */
static const uint64_t all_exact = (uint64_t)1 << 53;

enum { GROUPED_BYTES = 512 }; /* longest number with separators in it */

static int is_blank(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

int st_cell_split(int is_negative, uint64_t size, double *value, uint32_t *rest) {
    if (is_negative && size > (uint64_t)1 << 63) return 0;
    const int excess = size <= all_exact ? 0 : 11 - __builtin_clzll(size); /* bits beyond the 53 that a double has */
    const uint64_t unit = (uint64_t)1 << excess, below = size & (unit - 1);
    if (!is_negative) {
        *value = (double)(size - below);
        *rest = (uint32_t)below;
    } else {
        *value = -(double)(size - below + (below != 0 ? unit : 0));
        *rest = (uint32_t)(below != 0 ? unit - below : 0);
    }
    return 1;
}

/*
 * Digits with or without a point and more behind it that say an integer of 64 bits too large for each to be a double: the nearest such
 * integer, ties to even. So whole numbers and fractions compare as they should, and 9007199254740993.0 is what it says.
 */
static int read_large(const char *text, size_t length, char point, double *value, uint32_t *rest) {
    const char *at = text, *const end = text + length;
    const int is_negative = length > 0 && *at == '-';
    at += is_negative || (length > 0 && *at == '+');
    uint64_t size = 0;
    for (; at < end && st_is_digit(*at); at++)
        if (__builtin_mul_overflow(size, (uint64_t)10, &size) || __builtin_add_overflow(size, (uint64_t)(*at - '0'), &size)) return 0;
    if (size < all_exact) return 0;
    if (at < end && *at == point) {
        const char *const first = ++at;
        int beyond = 0; /* something after the first place */
        for (; at < end && st_is_digit(*at); at++) beyond |= at > first && *at != '0';
        const char tenths = at > first ? *first : '0';
        const int is_up = tenths > '5' || (tenths == '5' && (beyond || (size & 1) != 0));
        if (__builtin_add_overflow(size, (uint64_t)is_up, &size)) return 0;
    }
    return at == end && st_cell_split(is_negative, size, value, rest);
}

/* A number without anything around it or between its digits. */
static inline int read_bare(const char *text, size_t length, char point, int has_slack, double *value, uint32_t *rest) {
    st_plain_number number;
    if (st_read_plain(text, length, point, has_slack, &number)) {
        if (number.digits > all_exact) {
            if (number.places == 0 && st_cell_split(number.is_negative, number.digits, value, rest)) return 1;
            /* With more places, 19 digits leave too few before the point. */
            if (number.places <= 3 && read_large(text, length, point, value, rest)) return 1;
        }
        const double magnitude = st_nearest_double(number.digits, -number.places);
        *value = number.is_negative ? -magnitude : magnitude;
    } else if (read_large(text, length, point, value, rest)) {
        return 1;
    } else if (!st_read_decimal(text, length, point, value)) {
        return 0;
    }
    *rest = 0;
    return 1;
}

/* How many bytes of text the separator between two groups takes; 0: there is none. */
static size_t separator_length(const char *text, size_t length, char wanted) {
    /* Blanks that do not break the line, thin ones and plain; apostrophes as typewriters and printers have them. In UTF-8, and as Windows
       saves them. */
    static const char *const blanks[] = {" ", "\xc2\xa0", "\xe2\x80\xaf", "\xe2\x80\x89", "\xa0", NULL};
    static const char *const apostrophes[] = {"'", "\xe2\x80\x99", "\x92", NULL};
    if (wanted != ' ' && wanted != '\'') return length > 0 && text[0] == wanted;
    for (const char *const *one = wanted == ' ' ? blanks : apostrophes; *one != NULL; one++) {
        const size_t bytes = strlen(*one);
        if (bytes <= length && memcmp(text, *one, bytes) == 0) return bytes;
    }
    return 0;
}

/*
 * Copies a number without the separators between its groups of digits, which must be of three, the first of one to three and no zero
 * before others. Returns its length; 0: it has no groups, or wrong ones.
 */
static size_t join_groups(const char *text, size_t length, char thousands, char joined[GROUPED_BYTES + ST_CELL_SLACK]) {
    size_t at = 0, used = 0, group = 0, groups = 0;
    if (length > GROUPED_BYTES || thousands == 0) return 0;
    if (length > 0 && (text[0] == '-' || text[0] == '+')) joined[used++] = text[at++];
    if (at < length && text[at] == '0') return 0;
    for (;;) {
        for (group = 0; at < length && st_is_digit(text[at]); group++) joined[used++] = text[at++];
        if (group == 0 || group > 3 || (groups > 0 && group != 3)) return 0;
        const size_t bytes = separator_length(text + at, length - at, thousands);
        if (bytes == 0) break;
        at += bytes;
        groups++;
    }
    if (groups == 0) return 0;
    memcpy(joined + used, text + at, length - at);
    used += length - at;
    memset(joined + used, 0, ST_CELL_SLACK);
    return used;
}

/* 1,234 where neither a decimal comma nor separators were said. */
static int has_two_readings(char decimal, const char *text, size_t length) {
    const char other = decimal == ',' ? '.' : ',';
    char joined[GROUPED_BYTES + ST_CELL_SLACK];
    const size_t used = join_groups(text, length, other, joined);
    return used > 0 && used == length - 1 && text[length - 4] == other; /* one separator, and one group after it */
}

/* Whether a number is written as programs write doubles: 1.358e-01. Its point parts a fraction, whatever the decimal sign is. */
static int has_exponent(const char *text, size_t length) {
    return memchr(text, '.', length) != NULL && (memchr(text, 'e', length) != NULL || memchr(text, 'E', length) != NULL);
}

/* A number whose digits have separators between them, or one with a unit. */
static int read_grouped(const st_cell_rules *rules, const char *text, size_t length, double *value, uint32_t *rest) {
    char joined[GROUPED_BYTES + ST_CELL_SLACK];
    char thousands = rules->thousands;
    if (rules->decimal == ',' && has_exponent(text, length) && read_bare(text, length, '.', 0, value, rest)) return 1;
    /* Blanks that do not break the line stand between groups of digits, and mean nothing else. */
    if (thousands == 0 && memchr(text, ' ', length) == NULL) thousands = ' ';
    /* So do commas in front of a point. */
    if (rules->thousands == 0 && rules->decimal == '.' && memchr(text, ',', length) != NULL && memchr(text, '.', length) != NULL)
        thousands = ',';
    const size_t used = join_groups(text, length, thousands, joined);
    if (used > 0) {
        text = joined;
        length = used;
        if (read_bare(text, length, rules->decimal, 1, value, rest)) return 1;
    }
    return rules->cells == ST_CELLS_UNITS && st_units_read(text, length, rules->decimal, value, rest);
}

int st_cell_is_missing(const char *text, size_t length) {
    size_t dashes = 0;
    if (length > 0 && st_is_digit(text[length - 1])) return 0;
    while (dashes < length && text[dashes] == '-') dashes++;
    if (dashes == length) return 1;
    for (size_t i = 0; i < sizeof missing_words / sizeof missing_words[0]; i++)
        if (missing_words[i][0] == text[0] && strlen(missing_words[i]) == length && memcmp(text, missing_words[i], length) == 0) return 1;
    return 0;
}

/* A duration, in the unit that the column has. */
static int read_duration(const st_cell_rules *rules, const char *text, size_t length, double *value) {
    char unit[ST_MEASURE_BYTES] = "s";
    int scale;
    if (rules->cells != ST_CELLS_DURATIONS) st_measure_name(rules->measure, unit);
    return st_duration_scale(unit, &scale) && st_duration_read(text, length, rules->decimal, scale, value);
}

/* A number with the suffix m, where the options say that it means thousandths or meters. */
static int read_with_m(const st_cell_rules *rules, const char *text, size_t length, double *value) {
    st_plain_number number;
    if ((rules->cells != ST_CELLS_MILLI && rules->measure != 'm') || !st_has_lone_m(text, length)) return 0;
    if (!st_read_plain(text, length - 1 - (text[length - 2] == ' '), rules->decimal, 0, &number)) return 0;
    const double magnitude = st_nearest_double(number.digits, -number.places - (rules->cells == ST_CELLS_MILLI ? 3 : 0));
    *value = number.is_negative ? -magnitude : magnitude;
    return 1;
}

int st_cell_read_date(const st_cell_rules *rules, const char *text, size_t length, st_date *date) {
    if (rules->time_format == NULL) return st_date_read(text, length, rules->day, date);
    return length > 0 && st_time_format_read(rules->time_format, text, length, date) == length ? ST_DATE : ST_NO_DATE;
}

const char *st_cell_date_end(const st_cell_rules *rules, const char *text, const char *word_end, const char *end, int spans_words) {
    st_date date;
    const size_t length = (size_t)(end - text);
    const char *const stop = text + (rules->time_format != NULL ? st_time_format_read(rules->time_format, text, length, &date)
                                                                : st_date_length(text, length, spans_words));
    return stop > word_end && (stop == end || is_blank(*stop)) ? stop : word_end;
}

/* A plain number followed by the column's measure. This is faster than identifying the measure. */
static int read_with_suffix(const st_cell_rules *rules, const char *text, size_t length, double *value, uint32_t *rest) {
    for (uint64_t suffix = rules->measure; suffix != 0; suffix >>= 8)
        if (length == 0 || (unsigned char)text[--length] != (suffix & 0xff)) return 0;
    length -= length > 0 && text[length - 1] == ' ';
    return length > 0 && st_is_digit(text[length - 1]) && read_bare(text, length, rules->decimal, 1, value, rest);
}

/* Neither the plain number that nearly every cell is, nor one with blanks around it. */
static int read_other(const st_cell_rules *rules, const char *text, size_t length, double *value, uint32_t *rest) {
    if (st_cell_is_missing(text, length)) return ST_CELL_MISSING;
    if (rules->cells == ST_CELLS_DATES) {
        st_date date;
        const int found = st_cell_read_date(rules, text, length, &date);
        if (found != ST_DATE) return found == ST_EITHER_DATE ? ST_CELL_AMBIGUOUS : ST_CELL_TEXT;
        *value = (double)date.seconds;
        *rest = date.nanoseconds;
        return ST_CELL_NUMBER;
    }
    if (rules->cells == ST_CELLS_DURATIONS) {
        *rest = 0;
        return read_duration(rules, text, length, value) ? ST_CELL_NUMBER : ST_CELL_TEXT;
    }
    if (rules->cells == ST_CELLS_NUMBERS && rules->measure != 0 && read_with_suffix(rules, text, length, value, rest))
        return ST_CELL_NUMBER;
    if (read_grouped(rules, text, length, value, rest)) return ST_CELL_NUMBER;
    const char *const whole = text;
    const size_t whole_length = length;
    char bare[ST_MEASURED_BYTES + ST_CELL_SLACK];
    uint64_t measure;
    const size_t used = st_measure_take(text, length, bare, &measure);
    if (used > 0 && (measure == 0 || measure == rules->measure)) {
        memset(bare + used, 0, ST_CELL_SLACK);
        text = bare;
        length = used;
        if (read_bare(text, length, rules->decimal, 1, value, rest) || read_grouped(rules, text, length, value, rest))
            return ST_CELL_NUMBER;
    }
    if ((rules->measure != 0 && read_duration(rules, whole, whole_length, value)) || read_with_m(rules, whole, whole_length, value)) {
        *rest = 0;
        return ST_CELL_NUMBER;
    }
    if (st_is_accounting_zero(whole, whole_length, rules->measure)) {
        *value = 0;
        *rest = 0;
        return ST_CELL_NUMBER;
    }
    return rules->thousands == 0 && has_two_readings(rules->decimal, text, length) ? ST_CELL_AMBIGUOUS : ST_CELL_TEXT;
}

int st_cell_read_any(const st_cell_rules *rules, const char *text, size_t length, double *value, uint32_t *rest) {
    while (length > 0 && is_blank(text[0])) text++, length--;
    while (length > 0 && is_blank(text[length - 1])) length--;
    if (rules->cells != ST_CELLS_DATES && read_bare(text, length, rules->decimal, 1, value, rest)) return ST_CELL_NUMBER;
    return read_other(rules, text, length, value, rest);
}
