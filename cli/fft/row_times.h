/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* row_times.h - gives every row its own time, if timestamps repeat or are missing. records[i] is the 0-based row that has time i. */
#ifndef ST_CLI_ROW_TIMES_H
#define ST_CLI_ROW_TIMES_H

#include "fft/calendar.h"

/*
 * For times that repeat because the clock is coarser than the sample rate: spaces the rows evenly at their mean rate, and keeps pauses.
 * The times must be monotonic. Returns the rate in rows per unit of time, 0 if the clock ticks too rarely to give one, or -1 if out of
 * memory. The times change only on success, and not with the order of the rows. records is the same afterward.
 */
double st_times_spread_repeats(st_times *times, int64_t *records);

/* Interpolates and extrapolates times linearly for all other of `rows` rows. Needs two times, and room for `rows` offsets. */
void st_times_fill_rows(st_times *times, const int64_t *records, int64_t rows);

#endif
