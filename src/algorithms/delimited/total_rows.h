/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* total_rows.h - recognizes a table's total rows, as written by spreadsheets, `wc` and `du -c`. */
#ifndef ST_DELIMITED_TOTAL_ROWS_H
#define ST_DELIMITED_TOTAL_ROWS_H

#include <stddef.h>

/*
 * Whether the only words of a text are "total" or similar. Words of up to three letters are allowed, since they may be units. A part of a
 * longer name, as in sum.c and /api/total, does not count.
 */
int st_is_total_label(const char *text, size_t length);

/* Whether a record is such a text, and has a digit. Without one, it is a word in a list. */
int st_is_total_row(const char *record, size_t length);

#endif
