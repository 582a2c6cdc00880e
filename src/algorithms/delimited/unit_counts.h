/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* unit_counts.h - counts cells whose unit may have been misread. Detection sees only the first lines, so it cannot rule these out. */
#ifndef ST_DELIMITED_UNIT_COUNTS_H
#define ST_DELIMITED_UNIT_COUNTS_H

#include <stddef.h>
#include <stdint.h>

#include "delimited/dialect.h"

/* The counts reported in st_delimited_info. */
typedef struct st_unit_counts {
    int64_t bare, converted, millis, words, lone_m, other_spans;
} st_unit_counts;

/* Whether a file's units need counting. They do for durations, sizes, and whitespace-delimited timestamps, which a zone may follow. */
int st_units_are_counted(const st_dialect *dialect);

/* Adds an unquoted cell, which was parsed as `value`, to the count for its kind of unit. */
void st_unit_counts_add_cell(st_unit_counts *counts, const st_dialect *dialect, const char *cell, size_t length, double value);

/* Increments counts->words if a time zone follows a whitespace-delimited timestamp. The cell ends at `stop`, and its record at `end`. */
void st_unit_counts_add_zone(st_unit_counts *counts, const st_dialect *dialect, const char *stop, const char *end);

void st_unit_counts_add(st_unit_counts *counts, const st_unit_counts *more);

#endif
