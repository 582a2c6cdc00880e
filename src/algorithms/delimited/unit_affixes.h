/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * unit_affixes.h - the prefix or suffix of a number that gives its unit, here called its measure: a percent sign, a currency, or a unit
 * that is not converted, such as kg.
 */
#ifndef ST_DELIMITED_UNIT_AFFIXES_H
#define ST_DELIMITED_UNIT_AFFIXES_H

#include <stddef.h>
#include <stdint.h>

/* Buffer sizes in bytes: for a number together with its unit, and for the name of a unit including its NUL. */
enum { ST_MEASURED_BYTES = 64, ST_MEASURE_BYTES = 8 };

/*
 * Copies a number to `bare` without its unit or surrounding whitespace. A Unicode minus, (5) and 5- all become a leading "-". *measure gets
 * the unit, encoded as by st_measure_number, or 0 if there is none. Returns the copy's length, or 0 if the text is too long, has no number,
 * or has an unknown unit.
 */
size_t st_measure_take(const char *text, size_t length, char bare[ST_MEASURED_BYTES], uint64_t *measure);

/* Whether text is a zero in Excel's accounting format, such as "$ -": a dash next to a currency sign, or to the currency code `measure`. */
int st_is_accounting_zero(const char *text, size_t length, uint64_t measure);

/* These convert between a unit's name and its integer code, which packs the name's bytes. "" and 0 mean no unit. */
uint64_t st_measure_number(const char *name);
void st_measure_name(uint64_t measure, char name[ST_MEASURE_BYTES]);

/* Whether a unit is a physical one such as kg or mV, and not a currency, a percentage, degrees Celsius or Fahrenheit, or a unit of time. */
int st_measure_is_physical(uint64_t measure);

#endif
