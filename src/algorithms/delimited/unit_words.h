/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* unit_words.h - words after a number or a time that give its unit or time zone: 900 ms, 2 GB, 09:00:00 CEST. */
#ifndef ST_DELIMITED_UNIT_WORDS_H
#define ST_DELIMITED_UNIT_WORDS_H

#include <stddef.h>
#include <stdint.h>

#include "delimited/scalar_records.h"

/* Returns the first word of [at, end) without trailing punctuation, or an empty field if there is none. */
st_plain_field st_next_word(const char *at, const char *end);

/* Returns a unit's factor: bytes for a size, negated seconds for a duration, or 0 if the word is not a unit. */
double st_unit_factor(int32_t cells, const st_plain_field *word);

/* Returns the end of the unit that follows a number after one space, or `stop`, the number's end, if there is none. */
const char *st_unit_end(int32_t cells, const char *stop, const char *end);

/* Whether a word may name a time zone other than UTC. */
int st_is_zone(const st_plain_field *word);

#endif
