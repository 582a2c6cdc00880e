/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* dates.h - parses timestamps as Unix time: ISO 8601, and the common formats of spreadsheets, logs and instruments. */
#ifndef ST_DELIMITED_DATES_H
#define ST_DELIMITED_DATES_H

#include <stddef.h>
#include <stdint.h>

enum { ST_DATE = 0, ST_NO_DATE, ST_EITHER_DATE };

/* The instant seconds + nanoseconds / 10^9. */
typedef struct st_date {
    int64_t seconds;
    uint32_t nanoseconds;
    int32_t parts; /* ST_TIME_HAS_* */
} st_date;

/*
 * Parses text[0, length), in one of the formats that dates.c lists. The years 0001 to 9999 are valid, and the default zone is UTC. `order`
 * is ST_DAY_AUTO, or the order of a date such as 05/06/2024. Returns ST_EITHER_DATE if it is ST_DAY_AUTO and several orders are valid.
 */
int st_date_read(const char *text, size_t length, int order, st_date *date);

/* Whether st_date_read accepts the text in some order. */
int st_is_date(const char *text, size_t length);

/* Returns the order implied by a numeric date such as 13/06/2024, or ST_DAY_AUTO if it is ambiguous or not such a date. */
int st_date_order(const char *text, size_t length);

/*
 * Returns the length of the longest timestamp that starts a line of text and ends with a word, or 0 if there is none. Unless spans_words
 * is set, the date and the time must be in the first word, and only a zone may follow.
 */
size_t st_date_length(const char *text, size_t length, int spans_words);

/* Parses a time of day that is not in the notation of a duration, 10:58 PM or 22:58:03:250, as the time since midnight. */
int st_time_of_day_read(const char *text, size_t length, st_date *time);

#endif
