/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* time_reader.h - reads a table's time column as numbers, durations or dates, whichever it has. */
#ifndef ST_CLI_TIME_READER_H
#define ST_CLI_TIME_READER_H

#include "fft/calendar.h"
#include "fft/signal.h"

typedef struct st_time_cells {
    st_times times;   /* offsets has room for `room` times */
    int64_t *records; /* the 0-based row of each time; the same size */
    int64_t room;
    int64_t rows; /* in the table, including those without a time */

    st_delimited_options options; /* with which the column was read */
    int32_t cells, parts;         /* ST_CELLS_*, and ST_TIME_HAS_* for dates */
    int64_t position;
    char name[ST_SIGNAL_NAME], unit[ST_SIGNAL_NAME];
    char first_cell[64];
    char pair[48];     /* options.column, if the times of day were found in the next column */
    const char *guess; /* the order of day and month, if it was guessed; otherwise NULL */
} st_time_cells;

/* Reads up to found->room times into buffers that the caller provides. time_format may be NULL. */
st_status st_time_cells_read(const st_input *table, const char *column, const char *time_format, st_time_cells *found);

/* Whether the column begins with a date, in any order of day, month and year. */
int st_time_cells_begin_with_date(const st_input *table, const char *column);

/* Returns the line of the file that has row `record`, for a message; -1 if it is unknown. */
int64_t st_time_cells_line(const st_input *table, const st_time_cells *found, int64_t record);

#endif
