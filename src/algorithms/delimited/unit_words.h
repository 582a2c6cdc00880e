/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* unit_words.h - words after a number or a time that give its unit or time zone: 900 ms, 2 GB, 09:00:00 CEST. */
#ifndef ST_DELIMITED_UNIT_WORDS_H
#define ST_DELIMITED_UNIT_WORDS_H

#include <stddef.h>
#include <stdint.h>

#include "delimited/scalar_records.h"

/* Returns the first word of [at, end) without trailing punctuation, or an empty field if there is none. */
st_plain_field st_next_word(const char *at, const char *end);

/*
 * Returns the value of the unit that `word` names: its bytes for a size, or minus its seconds for a duration. Returns 0 if the word is not
 * a unit. A word that can be both, such as m, is a size only if `cells` is ST_CELLS_UNITS.
 */
double st_unit_factor(int32_t cells, const st_plain_field *word);

/*
 * Returns the end of the unit that follows a number after one space. The unit must be a size for ST_CELLS_UNITS, and otherwise a duration.
 * If there is no such unit, returns `stop`, which is the end of the number.
 */
const char *st_unit_end(int32_t cells, const char *stop, const char *end);

/* Whether a word may name a time zone other than UTC. */
int st_is_zone(const st_plain_field *word);

#endif
