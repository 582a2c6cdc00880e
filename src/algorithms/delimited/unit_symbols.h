/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* unit_symbols.h - recognizes units of measurement, such as mV, km/h and Volt. They label numbers, and are never converted. */
#ifndef ST_DELIMITED_UNIT_SYMBOLS_H
#define ST_DELIMITED_UNIT_SYMBOLS_H

#include <stddef.h>

/* Whether text[0, length), in UTF-8 or Windows-1252, is a known unit, or a product or quotient of such units. */
int st_is_unit_symbol(const char *text, size_t length);

/* Returns the length of the prefix that such a unit begins with: 1 for mV and km/h, and 0 for V and mol. */
size_t st_unit_prefix_length(const char *text, size_t length);

/* Whether two units are the same. Spelled ones may differ in case and number, as volt and Volts do. */
int st_is_same_symbol(const char *text, size_t length, const char *other, size_t other_length);

/* Whether a unit is also a common label beside words of any length, as day is beside night, and hr beside sales. */
int st_is_everyday_word(const char *text, size_t length);

/*
 * Returns one bit for the length and capitals of a word of up to three letters. The codes of one list share it, as GB and US do, or min and
 * max. Returns 0 for other words, and for units that are far more common than the codes of their spelling, such as ms.
 */
unsigned st_code_shape(const char *text, size_t length);

#endif
