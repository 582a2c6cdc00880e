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

#endif
