/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* cells.c - parses fields as numbers: 64-bit integers exactly, and everything else as the nearest double. */
#include "delimited/cells.h"

#include <math.h>
#include <string.h>

#include "base/decimal.h"
#include "delimited/dates.h"
#include "delimited/durations.h"
#include "delimited/size_units.h"
#include "delimited/time_format.h"
#include "delimited/unit_affixes.h"
#include "spiraltorch/delimited.h"

/* The markers for a missing value that spreadsheets, databases, R, pandas and Stata write, and the error values of spreadsheets. */
static const char *const missing_words[] = {"NA", "N/A", "n/a",    "#N/A",   "<NA>",    "NaT",     "NULL",  "null",  "None",  "\\N",
                                            ".",  "?",   "\u2013", "\u2014", "#DIV/0!", "#VALUE!", "#REF!", "#NUM!", "#NAME?"};

/* 2^53. A double represents every integer up to this one exactly, but not all larger ones. */
static const uint64_t max_exact_integer = (uint64_t)1 << 53;

enum { GROUPED_BYTES = 512 }; /* the longest number with thousands separators that is parsed */

static int is_blank(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

int st_cell_split(int is_negative, uint64_t size, double *value, uint32_t *rest) {
    if (is_negative && size > (uint64_t)1 << 63) return 0;
    const int excess = size <= max_exact_integer ? 0 : 11 - __builtin_clzll(size); /* bits beyond the 53 that a double has */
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
 * Parses a decimal number whose magnitude is at least 2^53 and whose integer part fits in 64 bits, into the pair (*value, *rest) of
 * st_delimited_block. A fraction is rounded to the nearest integer, ties to even. Rounding to a double instead would misorder such numbers
 * relative to the exactly parsed integers, and would change 9007199254740993.0. Returns 0 for any other text.
 */
static int read_large(const char *text, size_t length, char point, double *value, uint32_t *rest) {
    const char *at = text, *const end = text + length;
    const int is_negative = length > 0 && *at == '-';
    at += is_negative || (length > 0 && *at == '+');
    uint64_t size = 0;
    for (; at < end && st_is_digit(*at); at++)
        if (__builtin_mul_overflow(size, (uint64_t)10, &size) || __builtin_add_overflow(size, (uint64_t)(*at - '0'), &size)) return 0;
    if (size < max_exact_integer) return 0;
    if (at < end && *at == point) {
        const char *const first = ++at;
        int beyond = 0; /* whether a nonzero digit follows the first decimal */
        for (; at < end && st_is_digit(*at); at++) beyond |= at > first && *at != '0';
        const char tenths = at > first ? *first : '0';
        const int is_up = tenths > '5' || (tenths == '5' && (beyond || (size & 1) != 0));
        if (__builtin_add_overflow(size, (uint64_t)is_up, &size)) return 0;
    }
    return at == end && st_cell_split(is_negative, size, value, rest);
}

/* Parses a number that has no surrounding whitespace, no unit and no thousands separators. Returns 0 for any other text. */
static inline int read_bare(const char *text, size_t length, char point, int has_slack, double *value, uint32_t *rest) {
    st_plain_number number;
    if (st_read_plain(text, length, point, has_slack, &number)) {
        if (number.digits > max_exact_integer) {
            if (number.places == 0 && st_cell_split(number.is_negative, number.digits, value, rest)) return 1;
            /* There are at most 19 digits here, so with more than 3 decimals the integer part is below 2^53. */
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

/* Returns the length in bytes of the thousands separator `wanted` at the start of the text, or 0 if it is not there. */
static size_t separator_length(const char *text, size_t length, char wanted) {
    /*
     * A space also matches no-break and thin spaces, and an apostrophe also matches the typographic one. The lists have both the UTF-8 and
     * the Windows-1252 encodings.
     */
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
 * Copies a number to `joined` without its thousands separators. The first group must have one to three digits and no leading zero, and
 * every other group three digits. Returns the length of the copy, or 0 if the number has no separators or is grouped wrongly.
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

/* Whether a number such as 1,234 is ambiguous: its only separator is not `decimal`, and could mark either thousands or a fraction. */
static int has_ambiguous_separator(char decimal, const char *text, size_t length) {
    const char other = decimal == ',' ? '.' : ',';
    char joined[GROUPED_BYTES + ST_CELL_SLACK];
    const size_t used = join_groups(text, length, other, joined);
    return used > 0 && used == length - 1 && text[length - 4] == other; /* one separator, and one group after it */
}

/* Whether a number has a point and an exponent, as in 1.358e-01. Such a point is a decimal point even in a file of decimal commas. */
static int has_exponent(const char *text, size_t length) {
    return memchr(text, '.', length) != NULL && (memchr(text, 'e', length) != NULL || memchr(text, 'E', length) != NULL);
}

/* Parses a number with thousands separators or, for ST_CELLS_UNITS, a size such as 4.0K. Returns 0 for any other text. */
static int read_grouped(const st_cell_rules *rules, const char *text, size_t length, double *value, uint32_t *rest) {
    char joined[GROUPED_BYTES + ST_CELL_SLACK];
    char thousands = rules->thousands;
    if (rules->decimal == ',' && has_exponent(text, length) && read_bare(text, length, '.', 0, value, rest)) return 1;
    /* A no-break space between digits can only be a thousands separator, so it is accepted without an option. */
    if (thousands == 0 && memchr(text, ' ', length) == NULL) thousands = ' ';
    /* A comma before a decimal point, as in 1,234.5, is likewise an unambiguous thousands separator. */
    if (rules->thousands == 0 && rules->decimal == '.' && memchr(text, ',', length) != NULL && memchr(text, '.', length) != NULL)
        thousands = ',';
    const size_t used = join_groups(text, length, thousands, joined);
    if (used > 0) {
        text = joined;
        length = used;
        if (read_bare(text, length, rules->decimal, 1, value, rest)) return 1;
    }
    const st_size_base base = rules->measure == ST_MEASURE_BIT ? ST_SIZE_BITS : ST_SIZE_BYTES;
    return rules->cells == ST_CELLS_UNITS && st_units_read(text, length, rules->decimal, base, value, rest);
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

/* Parses a duration and converts it to the column's unit: seconds for ST_CELLS_DURATIONS, and otherwise rules->measure, such as ms. */
static int read_duration(const st_cell_rules *rules, const char *text, size_t length, double *value) {
    char unit[ST_MEASURE_BYTES] = "s", joined[GROUPED_BYTES + ST_CELL_SLACK];
    int scale;
    const size_t used = join_groups(text, length, rules->thousands, joined);
    if (used > 0) text = joined, length = used;
    if (rules->cells != ST_CELLS_DURATIONS) st_measure_name(rules->measure, unit);
    return st_duration_scale(unit, &scale) && st_duration_read(text, length, rules->decimal, scale, value);
}

/* Parses a number with the suffix m, such as 250m, if the options say that m means thousandths or meters. Otherwise returns 0. */
static int read_with_m(const st_cell_rules *rules, const char *text, size_t length, double *value) {
    st_plain_number number;
    if ((rules->cells != ST_CELLS_MILLI && rules->measure != 'm') || !st_has_lone_m(text, length)) return 0;
    size_t digits = length - 1;
    while (digits > 0 && is_blank(text[digits - 1])) digits--;
    if (!st_read_plain(text, digits, rules->decimal, 0, &number)) return 0;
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

/* Parses a plain number followed by the column's unit, rules->measure. This shortcut is faster than identifying the unit first. */
static int read_with_suffix(const st_cell_rules *rules, const char *text, size_t length, double *value, uint32_t *rest) {
    for (uint64_t suffix = rules->measure; suffix != 0; suffix >>= 8)
        if (length == 0 || (unsigned char)text[--length] != (suffix & 0xff)) return 0;
    length -= length > 0 && text[length - 1] == ' ';
    return length > 0 && st_is_digit(text[length - 1]) && read_bare(text, length, rules->decimal, 1, value, rest);
}

/*
 * The slow path for a trimmed cell that is not a plain number: a missing value, a date, a duration, or a number with separators or a unit.
 * Returns ST_CELL_*.
 */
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
        if (read_duration(rules, text, length, value) || read_grouped(rules, text, length, value, rest)) return ST_CELL_NUMBER;
        while (length > 0 && !st_is_digit(text[length - 1])) length--; /* the unit */
        return rules->thousands == 0 && has_ambiguous_separator(rules->decimal, text, length) ? ST_CELL_AMBIGUOUS : ST_CELL_TEXT;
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
    return rules->thousands == 0 && has_ambiguous_separator(rules->decimal, text, length) ? ST_CELL_AMBIGUOUS : ST_CELL_TEXT;
}

int st_cell_read_any(const st_cell_rules *rules, const char *text, size_t length, double *value, uint32_t *rest) {
    while (length > 0 && is_blank(text[0])) text++, length--;
    while (length > 0 && is_blank(text[length - 1])) length--;
    const int is_bare = rules->cells != ST_CELLS_DATES && read_bare(text, length, rules->decimal, 1, value, rest);
    const int kind = is_bare ? ST_CELL_NUMBER : read_other(rules, text, length, value, rest);
    if (!rules->nan_is_missing) return kind;

    /* Python also writes nan for a date that is missing. */
    const int is_number = kind == ST_CELL_NUMBER || (rules->cells == ST_CELLS_DATES && st_read_decimal(text, length, '.', value));
    return is_number && isnan(*value) ? ST_CELL_MISSING : kind;
}
