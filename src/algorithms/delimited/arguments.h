/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * arguments.h - numbers that the caller gives in the file's notation: bounds, and markers for missing values. One that has two readings
 * beside the detected cells is an error, because it would select other records than were meant.
 */
#ifndef ST_DELIMITED_ARGUMENTS_H
#define ST_DELIMITED_ARGUMENTS_H

#include "delimited/dialect.h"

/* Parses text[0, length) like a cell, and returns ST_CELL_*. The text needs no slack after it. */
int st_argument_read(const st_cell_rules *rules, const char *text, size_t length, double *value, uint32_t *rest);

/* Implements st_delimited_parse. */
st_status st_bound_read(const st_dialect *dialect, const char *text, double *value, uint32_t *rest);

/*
 * Returns ST_E_ARGUMENT if a text that was read as `value` is like 1.125 beside a detected decimal comma, or like 12:00 among clocks that
 * have hours. is_marker says that the text is from options.null, in which a comma separates values.
 */
st_status st_argument_check(const st_dialect *dialect, int is_marker, const char *text, size_t length, double value);

#endif
