/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* date_fields.h - the fields of a timestamp, and the parsers for single fields that dates.c and time_format.c share. */
#ifndef ST_DELIMITED_DATE_FIELDS_H
#define ST_DELIMITED_DATE_FIELDS_H

#include <stddef.h>
#include <stdint.h>

#include "spiraltorch/delimited.h"

typedef struct st_date_fields {
    int year, month, day;
    int day_of_year; /* 1-based; 0 if the date is given by `month` and `day` instead */
    int hour, minute, second;
    uint32_t nanoseconds;
    int offset;    /* seconds ahead of UTC */
    int32_t parts; /* ST_TIME_HAS_* */
} st_date_fields;

/* The defaults for fields that a timestamp lacks. */
#define ST_NO_DATE_FIELDS ((st_date_fields){.year = ST_ASSUMED_YEAR, .month = 1, .day = 1})

/* Converts to Unix time. Returns 0 if a field is out of range. 24:00 is the end of the day, and second 60 starts the next minute. */
int st_date_fields_to_seconds(const st_date_fields *fields, int64_t *seconds);

/* The unread part of a text. Each st_take_ function advances the cursor past what it parses, and leaves it unchanged on failure. */
typedef struct st_date_cursor {
    const char *at, *end;
} st_date_cursor;

/* The character `ahead` positions from the cursor, or NUL beyond the end. */
static inline char st_peek(const st_date_cursor *cursor, int ahead) { return cursor->end - cursor->at > ahead ? cursor->at[ahead] : '\0'; }

static inline int st_take(st_date_cursor *cursor, char wanted) {
    if (cursor->at == cursor->end || *cursor->at != wanted) return 0;
    cursor->at++;
    return 1;
}

/* The number of consecutive digits at the cursor, up to `most`. */
static inline int st_count_digits(const st_date_cursor *cursor, int most) {
    int count = 0;
    while (count < most && (unsigned)(st_peek(cursor, count) - '0') < 10) count++;
    return count;
}

/* Parses up to `most` digits, which may be at most 9, and returns their value. Returns -1 if there are fewer than `least`. */
static inline int st_take_digits(st_date_cursor *cursor, int least, int most) {
    int count = 0, value = 0;
    for (unsigned digit; count < most && (digit = (unsigned)(st_peek(cursor, count) - '0')) < 10; count++) value = 10 * value + (int)digit;
    if (count < least) return -1;
    cursor->at += count;
    return value;
}

/* Expands a two-digit year as POSIX strptime does: 69 to 99 are 1969 to 1999, and 00 to 68 are 2000 to 2068. */
static inline int st_full_year(int two_digits) { return two_digits + (two_digits < 69 ? 2000 : 1900); }

/* Skips spaces, including no-break spaces. Returns whether there were any. */
int st_take_spaces(st_date_cursor *cursor);

/* Parses the digits after a decimal separator as nanoseconds. Returns 0 if there are none, or if a digit after the ninth is not 0. */
int st_take_fraction(st_date_cursor *cursor, uint32_t *nanoseconds);

/*
 * These parse an English name, in full or abbreviated, in upper or lower case. They return 1 for January or Monday, 2 for February or
 * Tuesday, and so on, or 0 if there is no such name.
 */
int st_take_month(st_date_cursor *cursor);
int st_take_weekday(st_date_cursor *cursor);

/* st_take_half_day parses AM, PM, a.m. or p.m., and returns ST_AM or ST_PM. It returns 0 for any other text. */
enum { ST_AM = 1, ST_PM };
int st_take_half_day(st_date_cursor *cursor);

/* Converts an hour from 1 to 12 to the 24-hour clock. Returns 0 for any other hour. */
int st_apply_half_day(int half_day, int *hour);

/*
 * Parses a time zone: Z, an offset such as +02, -0530 or +02:00, an unambiguous abbreviation such as CET, or GMT+1. Sets fields->offset,
 * and ST_TIME_HAS_ZONE in fields->parts. Returns 0 if there is no zone.
 */
int st_take_zone(st_date_cursor *cursor, st_date_fields *fields);

/*
 * Classes of zone abbreviations. WORD: unambiguous as a zone, but also an ordinary word, such as WEST. AMBIGUOUS: names several zones,
 * such as CST.
 */
enum { ST_ZONE_UNKNOWN = 0, ST_ZONE_KNOWN, ST_ZONE_WORD, ST_ZONE_AMBIGUOUS };

/* Parses a time zone abbreviation, and returns its class (ST_ZONE_*). *offset, in seconds ahead of UTC, is valid for KNOWN and WORD. */
int st_take_zone_name(st_date_cursor *cursor, int *offset);

#endif
