/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* unit_affixes.h - prefixes and suffixes of numbers ("measures"): a percent sign, a currency, or a unit that is not converted. */
#ifndef ST_DELIMITED_UNIT_AFFIXES_H
#define ST_DELIMITED_UNIT_AFFIXES_H

#include <stddef.h>
#include <stdint.h>

/* The maximum size of a number with a measure, and of a measure's name including its NUL. */
enum { ST_MEASURED_BYTES = 64, ST_MEASURE_BYTES = 8 };

/*
 * Copies a number to `bare` without its measure or surrounding whitespace, and with "-" for any notation of a negative
 * number: a Unicode minus, (5) or 5-. Returns the copy's length, or 0 if the text is too long or has no digit. *measure identifies the
 * measure, and is 0 for none.
 */
size_t st_measure_take(const char *text, size_t length, char bare[ST_MEASURED_BYTES], uint64_t *measure);

/* Whether text is zero in Excel's accounting format: a dash beside a currency sign, or beside the currency code `measure`. */
int st_is_accounting_zero(const char *text, size_t length, uint64_t measure);

/* Convert between a measure's name and its number. "" and 0 mean none. */
uint64_t st_measure_number(const char *name);
void st_measure_name(uint64_t measure, char name[ST_MEASURE_BYTES]);

/* Whether a measure is a unit such as kg or mV, and not a currency, a percent sign, a temperature or a fraction of a second. */
int st_measure_is_physical(uint64_t measure);

#endif
