/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * unit_words.h - words after a number or a time that give its unit or time zone: 900 ms, 2 GB, 09:00:00 CEST.
 *
 * If the words after the ranked numbers of the first lines are units of one kind, the first of them is dialect->next_unit. A number and its
 * unit are then one cell, as in CSV. But if that unit is implied, the numbers that have it are read without it, and only a number with
 * another unit is joined with its word:
 *
 *     a 900 ms    a 900 min    a 900 KB    a 900 mV
 *     b 2 s       ...          b 2 GB      b 2 V
 *                 z 2 h
 *     joined      converted    an error    an error
 */
#ifndef ST_DELIMITED_UNIT_WORDS_H
#define ST_DELIMITED_UNIT_WORDS_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "delimited/scalar_records.h"

/* Returns the first word of [at, end) without trailing punctuation, or an empty field if there is none. */
st_plain_field st_next_word(const char *at, const char *end);

/* The kinds of unit, as bits, because a word such as m is of all three. A symbol is one of unit_symbols.h. */
enum { ST_UNIT_DURATION = 1, ST_UNIT_SIZE = 2, ST_UNIT_SYMBOL = 4 };

/* These return the seconds or the bytes in the unit that a word names, or 0 if it is no unit of that kind. */
double st_unit_seconds(st_plain_field word);
double st_unit_bytes(st_plain_field word);

/* Returns the kinds of unit that both words are. Symbols must also differ only in their prefixes, as mV and V do. */
unsigned st_units_shared_kinds(st_plain_field word, st_plain_field other);

/* Whether two words are the same unit, as sec and seconds are. */
int st_units_are_equal(st_plain_field word, st_plain_field other);

/* Whether a unit may as well be a label: a letter, such as m for male, or two capitals that are no size, such as US. */
int st_may_be_label(st_plain_field unit);

/* Whether a word shows that the unit of other lines is a label too, as night does for day, and max for min. */
bool st_is_label_beside(const st_dialect *dialect, st_plain_field unit, st_plain_field word);

static inline st_plain_field st_next_unit(const st_dialect *dialect) {
    return (st_plain_field){.text = dialect->next_unit, .length = strlen(dialect->next_unit)};
}

/* Returns the cell of a ranked word in the record [record, end): the word, with its unit and the other parts of a duration if they count.
 */
st_plain_field st_unit_cell(const st_dialect *dialect, st_plain_field number, const char *record, const char *end);

/*
 * Converts a cell of a number and a unit of time to the unit of its column. *value must be the number. Returns 0 if the column has no
 * durations, or if the cell's unit and the implied one may both be labels.
 */
int st_convert_duration(const st_dialect *dialect, const char *cell, size_t length, double *value);

/* Whether a word may name a time zone other than UTC. */
int st_is_zone(const st_plain_field *word);

#endif
