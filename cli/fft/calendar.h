/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* calendar.h - turns clock and calendar readings into elapsed time. */
#ifndef ST_CLI_CALENDAR_H
#define ST_CLI_CALENDAR_H

#include <stdint.h>

/* Time i is origin + offsets[i]. The origin is separate so that nanoseconds survive in the offsets. */
typedef struct st_times {
    double origin;
    double *offsets;
    int64_t count;
} st_times;

/* A way to pack a date or a time of day into the digits of a number. */
typedef struct st_stamp_layout {
    const char *name; /* YYYYMMDD */
    int is_certain;   /* a column of plain numbers is very unlikely to fit it */
    int has_date;
} st_stamp_layout;

/* Returns the index of the first time that is not finite, repeats, or reverses the direction; 0 if there is none. */
int64_t st_times_first_turn(const st_times *times);

/* Returns the number of steps that rise if direction is 1, or that fall if it is -1. */
int64_t st_times_count_steps(const st_times *times, int direction);

/* Whether more steps fall than rise. */
int st_times_fall(const st_times *times);

/* Returns how many times equal the one before, or 0 if the others do not all move in one direction. */
int64_t st_times_count_repeats(const st_times *times);

/*
 * If the numbers are packed timestamps such as 2024013123, converts them to seconds (since 1970 if they have a date) and sets *layout.
 * Otherwise sets it to NULL. digits is the width of the first number, including leading zeros. day is ST_DAY_AUTO, ST_DAY_FIRST or
 * ST_MONTH_FIRST, for timestamps that end with the year. Returns 0, or -1 if out of memory.
 */
int st_times_unpack(st_times *times, int digits, int32_t day, const st_stamp_layout **layout);

/* Whether the numbers have gaps, and each looks like a carry in a packed stamp: it skips at least 40, to the start of a hundred. */
int st_times_skip_to_hundreds(const st_times *times);

/* For times of day in seconds: adds a day whenever the clock passes midnight, or subtracts one if the times fall. */
void st_times_pass_midnight(st_times *times);

/* For dates that lack a year and were read in ST_ASSUMED_YEAR: continues past New Year, and removes February 29 if no time is on it. */
void st_times_pass_new_year(st_times *times);

/*
 * For local times in seconds since 1970: removes the one-hour jumps of daylight saving time in North America, Europe, Australia and New
 * Zealand. Returns how many; *first is the reading after the first one.
 */
int64_t st_times_remove_dst(st_times *times, double *first);

#endif
