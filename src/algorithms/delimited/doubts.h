/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * doubts.h - warnings and errors about input that can be read, but may mean something other than what was assumed.
 *
 * Such an ambiguity is called a doubt. Each kind of doubt produces at most one note for the user, which quotes its first occurrence.
 * Detection decides which kinds apply to a file. If the first lines have no occurrence of one, the reader watches for it in later lines.
 * The doubts of ST_DOUBTS_REFUSED are errors instead, because neither reading is nearly always right. The reader watches all lines for
 * them.
 */
#ifndef ST_DELIMITED_DOUBTS_H
#define ST_DELIMITED_DOUBTS_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "delimited/cells.h"

typedef enum st_doubt {
    ST_DOUBT_RANGE,     /* a number such as 1e-400 or 1e400 is outside the range of a double */
    ST_DOUBT_FRACTION,  /* 2.500 may mean 2.5 or 2500, in a file that has semicolons, or tabs and decimal commas */
    ST_DOUBT_THOUSANDS, /* 2.500 was read as 2500, because other numbers have decimal commas */
    ST_DOUBT_PERCENT,   /* 0.3 in a column of percentages may mean 0.3% or 30% */
    ST_DOUBT_CLOCK,     /* 08:30 was read as minutes and seconds, but may mean hours and minutes */
    ST_DOUBT_YEAR,      /* a timestamp has no year, so ST_ASSUMED_YEAR was used */
    ST_DOUBT_CENTURY,   /* 13/06/24 was read as day/month/year, but may have the year first */
    ST_DOUBT_PLUS,      /* the + of "+ 5" was read as a separate field, but may be a sign, because other lines have "- 5" */
    ST_DOUBT_MINUS,     /* the - of "- 5" was read as a separate field, but may be a sign, because other lines have "+ 5" */
    ST_DOUBT_SHIFT,     /* a selected field comes after a quoted string whose number of words varies between lines */
    ST_DOUBT_ADDRESSES, /* a selected field comes after a list of IP addresses whose length varies between lines */
    ST_DOUBT_WIDTH,     /* a record has an unusual number of fields */
    ST_DOUBT_ALIGNMENT, /* a row is not aligned with the header, and has an unusual number of words */

    /* The remaining doubts concern the timestamps that options.bucket groups the records by. */
    ST_DOUBT_KEY_ZONE,
    ST_DOUBT_KEY_YEAR,
    ST_DOUBT_KEY_CENTURY,
    ST_DOUBT_KEY_CLOCK,
    ST_DOUBT_KEY_SECONDS, /* a number was read as Unix time in seconds; the next three are the same for smaller units */
    ST_DOUBT_KEY_MILLIS,
    ST_DOUBT_KEY_MICROS,
    ST_DOUBT_KEY_NANOS,
    ST_DOUBT_COUNT
} st_doubt;

/* A bit mask of doubts, in which each member sets the bit 1 << doubt. */
typedef uint32_t st_doubt_set;
#define ST_DOUBT_BIT(name) ((st_doubt_set)1 << ST_DOUBT_##name)
#define ST_DOUBTS_REFUSED (ST_DOUBT_BIT(FRACTION) | ST_DOUBT_BIT(PERCENT))
#define ST_DOUBTS_OF_RECORDS (ST_DOUBT_BIT(ADDRESSES) | ST_DOUBT_BIT(WIDTH) | ST_DOUBT_BIT(ALIGNMENT))
#define ST_DOUBTS_OF_KEYS (ST_DOUBT_BIT(COUNT) - ST_DOUBT_BIT(KEY_ZONE))

enum { ST_DOUBT_EXAMPLE_BYTES = 48, ST_DOUBT_NOTE_BYTES = 256 };

/* The doubts that were raised in one chunk of the file, with the offset and the text of the first occurrence of each. */
typedef struct st_raised_doubts {
    st_doubt_set set;
    size_t offsets[ST_DOUBT_COUNT];
    char examples[ST_DOUBT_COUNT][ST_DOUBT_EXAMPLE_BYTES];
} st_raised_doubts;

/* Writes the message for `doubt` to `note`, and returns `note`. `example` is the offending text, which the message quotes. */
const char *st_doubt_describe(st_doubt doubt, const char *example, char note[ST_DOUBT_NOTE_BYTES]);

/*
 * Returns the doubts in `watched` that a cell raises. `cell` is its text without quotes, and `value` is the number that it was parsed as.
 * The doubts that depend on the text around the cell, such as ST_DOUBT_PLUS, are left to the caller.
 */
st_doubt_set st_doubts_of_cell(st_doubt_set watched, const st_cell_rules *rules, const char *cell, size_t length, double value);

/* If the word before `cell` in `record` is a lone + or -, returns a set with just ST_DOUBT_PLUS or ST_DOUBT_MINUS. Otherwise returns 0. */
st_doubt_set st_doubts_of_sign(const char *record, const char *cell);

/* Whether a value is zero, subnormal, at least 2^63 in magnitude, or NaN. All other values can skip the range checks. */
static inline int st_is_extreme(double value) {
    uint64_t bits;
    memcpy(&bits, &value, sizeof bits);
    return (bits << 1 >> 53) - 1 >= 1023 + 63 - 1;
}

static inline int st_has_four_digits(const char *text) { return st_digits_count(st_digits_load(text, 8, 1)) >= 4; }

/*
 * A fast filter that rules out nearly all cells. If it returns 0, st_doubts_of_cell would find no doubt in `watched`, except possibly
 * ST_DOUBT_RANGE. The cell must not be empty, and ST_CELL_SLACK bytes after it must be readable.
 */
static inline int st_may_raise_doubt(st_doubt_set watched, const st_cell_rules *rules, const char *cell, size_t length, double value) {
    const char last = cell[length - 1];
    const int ends_in_digit = last >= '0' && last <= '9';
    if ((watched & (ST_DOUBT_BIT(FRACTION) | ST_DOUBT_BIT(THOUSANDS))) != 0) {
        /* An ambiguous point, as in 2.500, is the fourth character from the end. A branch on the length would be hard to predict. */
        const size_t point = length - 1 - 3 * (size_t)(length > 4);
        if (ends_in_digit && rules->measure == 0 ? cell[point] == '.' : memchr(cell, '.', length) != NULL) return 1;
    }
    if ((watched & ST_DOUBT_BIT(PERCENT)) != 0 && last != '%') return 1;
    if ((watched & ST_DOUBT_BIT(CLOCK)) != 0 && last < 'A' && memchr(cell, ':', length) != NULL) return 1;
    /* The bounds are the Unix times of the end and the start of ST_ASSUMED_YEAR, each widened by a day to allow for time zones. */
    if ((watched & ST_DOUBT_BIT(YEAR)) != 0 && value < 978393600 && value >= 946598400 && !st_has_four_digits(cell)) return 1;
    if ((watched & ST_DOUBT_BIT(CENTURY)) == 0) return 0;
    /* Rule out dates with a four-digit year, as in 2024-06-13, 13/06/2024, 1/6/2024 and 13/6/2024, and then those with a month name. */
    if (st_has_four_digits(cell) || (length >= 10 && st_has_four_digits(cell + 6))) return 0;
    if (length >= 9 && (st_has_four_digits(cell + 4) || st_has_four_digits(cell + 5))) return 0;
    return rules->day != ST_DAY_AUTO || (cell[0] < 'A' && cell[2] < 'A' && cell[3] < 'A');
}

#endif
