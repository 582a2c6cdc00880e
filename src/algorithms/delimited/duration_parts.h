/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* duration_parts.h - finds the other parts of a duration whose units are separate words, as in "1 min 50 s" or "1 day, 2:00:00". */
#ifndef ST_DELIMITED_DURATION_PARTS_H
#define ST_DELIMITED_DURATION_PARTS_H

#include "delimited/scalar_records.h"

/*
 * What follows a duration. A part is less than one of the unit before it, and follows a whole number after no wide gap. Any other duration
 * is a column, but a clock such as 4:05 is neither.
 */
typedef enum st_part { ST_PART_NONE, ST_PART_FITS, ST_PART_COLUMN, ST_PART_CLOCK } st_part;

/*
 * Classifies what follows the number and unit in [start, *stop), in a record that ends at `end`. If that is a part, moves *stop to its end.
 * ST_PART_CLOCK is for the 4:05 of uptime's "3 days, 4:05", which may be hours or minutes.
 */
st_part st_part_take(const char *start, const char **stop, const char *end, char decimal);

/* Returns the seconds in the unit that ends [start, stop), or 0 if there is none. */
double st_last_unit_seconds(const char *start, const char *stop);

/* Returns the end of all the parts that follow the number and unit in [start, stop). */
const char *st_parts_end(const char *start, const char *stop, const char *end, char decimal);

/*
 * The same for a number with an attached unit, but only if some part is in min, as systemd and IPython print it: "1min 50s", "1h 5min".
 * Otherwise returns `stop`, because "5d 3h" and "100m 12s" may well be columns.
 */
const char *st_minutes_end(const char *start, const char *stop, const char *end, char decimal);

/* Returns how many numbers with a unit of time begin [at, end), whether they are parts or columns. */
int st_parts_count(const char *at, const char *end);

/* Returns the word of a record that ends before `at`, without trailing punctuation. */
st_plain_field st_word_before(const char *record, const char *at);

/* Returns the start of the number that stands with a unit of time before the word at `word`, or nullptr if there is none. */
const char *st_part_before(const char *record, const char *word);

/* Returns the start of the duration that has the number at `number` as a part. That is `number` if no part comes before it. */
const char *st_parts_start(const char *record, const char *number, const char *end, char decimal);

/* Returns the word before `word` if it is a number with an attached unit of time, and otherwise an empty field. */
st_plain_field st_duration_word_before(const char *record, const char *word);

/* Returns the start of the duration of st_minutes_end that has the word [word, stop) as a part, or `word` if there is none. */
const char *st_minutes_start(const char *record, const char *word, const char *stop, char decimal);

#endif
