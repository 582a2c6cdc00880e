/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* cells.h - parses a field as an exact number, a missing value, or text. */
#ifndef ST_DELIMITED_CELLS_H
#define ST_DELIMITED_CELLS_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/digits.h"
#include "delimited/dates.h"
#include "spiraltorch/delimited.h"

typedef struct st_cell_rules {
    int32_t cells;           /* ST_CELLS_* of delimited.h */
    char decimal;            /* '.' or ',' */
    char thousands;          /* the thousands separator, or 0 for none. ' ' and '\'' also match their Unicode variants */
    uint64_t measure;        /* the unit that numbers may have, encoded by st_measure_number; 0 for none */
    int32_t day;             /* ST_DAY_* */
    int32_t nan_is_missing;  /* as in st_delimited_options */
    const char *time_format; /* likewise */
} st_cell_rules;

/* Whether cells of this type (ST_CELLS_*) are parsed to numbers, as sizes, dates and durations are too. */
static inline int st_cells_are_numbers(int32_t cells) { return cells != ST_CELLS_TEXT && cells != ST_CELLS_NONE; }

/*
 * The results of parsing a cell. AMBIGUOUS marks a cell with two possible values. If no thousands separator is set, 1,234 may be 1234 or
 * 1.234, and so may 1.234 in a file of decimal commas. If no date order is set, 05/06/2024 may be in May or in June. OTHER_UNIT
 * marks a number whose next word is a unit that cannot be converted (see unit_words.h).
 */
enum { ST_CELL_NUMBER = 0, ST_CELL_MISSING, ST_CELL_TEXT, ST_CELL_AMBIGUOUS, ST_CELL_OTHER_UNIT };

/* This many bytes after a cell must be readable, so that the parser can load whole words. Their contents do not matter. */
enum { ST_CELL_SLACK = 32 };

static inline int st_is_digit(char c) { return c >= '0' && c <= '9'; }

static inline int st_is_one_of(char c, const char *set) { return c != '\0' && strchr(set, c) != NULL; }

/*
 * Parses text[0, length), an unquoted field, ignoring surrounding whitespace, and returns ST_CELL_*. *value and *rest are as in
 * st_delimited_block, and are valid only for ST_CELL_NUMBER.
 */
int st_cell_read_any(const st_cell_rules *rules, const char *text, size_t length, double *value, uint32_t *rest);

/* Whether a trimmed cell is empty, has only dashes, or is a marker such as NA. */
int st_cell_is_missing(const char *text, size_t length);

/* Parses a trimmed cell as a timestamp, and returns ST_DATE, ST_NO_DATE or ST_EITHER_DATE. */
int st_cell_read_date(const st_cell_rules *rules, const char *text, size_t length, st_date *date);

/*
 * Returns the end of the timestamp at the start of [text, end), whose first word ends at `word_end`. Returns `word_end` if no timestamp
 * extends beyond that word. `spans_words` is as in st_date_length.
 */
const char *st_cell_date_end(const st_cell_rules *rules, const char *text, const char *word_end, const char *end, int spans_words);

/*
 * Parses a decimal of up to 16 characters, with an optional leading minus. Returns 0 for any other text, in a column of dates, or if the
 * digits exceed 2^53. This is the hot spot of text input.
 */
static inline int st_cell_read_short(const st_cell_rules *rules, const char *text, size_t length, double *value) {
    static const double powers[16] = {1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15};
    uint64_t digits, bits;
    uint32_t places;
    const size_t is_negative = length > 0 && text[0] == '-';
    if (rules->cells == ST_CELLS_DATES || !st_digits_short(text + is_negative, length - is_negative, rules->decimal, &digits, &places) ||
        digits > (uint64_t)1 << 53)
        return 0;
    /* Both operands are exact, so the division is correctly rounded. */
    const double magnitude = places == 0 ? (double)(int64_t)digits : (double)(int64_t)digits / powers[places];
    memcpy(&bits, &magnitude, sizeof bits);
    bits |= (uint64_t)is_negative << 63;
    memcpy(value, &bits, sizeof bits);
    return 1;
}

/* The same as st_cell_read_any, with an inline fast path for short numbers. */
static inline int st_cell_read(const st_cell_rules *rules, const char *text, size_t length, double *value, uint32_t *rest) {
    if (!st_cell_read_short(rules, text, length, value)) return st_cell_read_any(rules, text, length, value, rest);
    *rest = 0;
    return ST_CELL_NUMBER;
}

#endif
