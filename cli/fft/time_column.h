/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* time_column.h - the sample times of a table's rows. */
#ifndef ST_CLI_TIME_COLUMN_H
#define ST_CLI_TIME_COLUMN_H

#include "fft/signal.h"

/* The values of --time-as, and a NULL-terminated list of their names. */
enum { ST_TIME_AS_AUTO, ST_TIME_AS_NUMBER, ST_TIME_AS_HOURS, ST_TIME_AS_MINUTES, ST_TIME_AS_UTC };
extern const char *const st_time_readings[];

/*
 * Sets `time` of a signal that was read from the table, and `places` if the rows are unevenly spaced. column is the value of --time, which
 * also sets the rate. If it is NULL, the first column is used if it looks like times. reading is one of ST_TIME_AS_*, and format is
 * that of --time-format or NULL. Removes doubled rows, and keeps the order of the others. Prints errors, and returns an exit status or
 * ST_CLI_OK.
 */
int st_time_column_read(st_signal *signal, const st_input *table, const char *column, int32_t reading, const char *format);

/* Writes a column's name as a shell word, for a note that suggests --time. Returns argument. */
enum { ST_TIME_ARGUMENT = 4 * ST_SIGNAL_NAME + 3 };
const char *st_time_argument(const char *name, char argument[ST_TIME_ARGUMENT]);

#endif
