/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* dates.h - parses timestamps as Unix time: ISO 8601, and the common formats of spreadsheets, logs and instruments. */
#ifndef ST_DELIMITED_DATES_H
#define ST_DELIMITED_DATES_H

#include <stddef.h>
#include <stdint.h>

enum { ST_DATE = 0, ST_NO_DATE, ST_EITHER_DATE };

/* A point in time, as seconds and nanoseconds since 1970-01-01 UTC. */
typedef struct st_date {
    int64_t seconds;
    uint32_t nanoseconds;
    int32_t parts; /* ST_TIME_HAS_* */
} st_date;

/*
 * Parses text[0, length), in one of the formats that dates.c lists. The years 0001 to 9999 are valid, and the default zone is UTC. `order`
 * is the order of the parts in a date such as 05/06/2024, or ST_DAY_AUTO if it is unknown. Returns ST_DATE on success, ST_NO_DATE if the
 * text is not a timestamp, and ST_EITHER_DATE if the order is unknown and the date is ambiguous.
 */
int st_date_read(const char *text, size_t length, int order, st_date *date);

/* Whether the text is a timestamp for st_date_read, even if the order of its day and month is ambiguous. */
int st_is_date(const char *text, size_t length);

/* Returns the order implied by a numeric date such as 13/06/2024, or ST_DAY_AUTO if it is ambiguous or not such a date. */
int st_date_order(const char *text, size_t length);

/*
 * Returns the length of the longest timestamp at the start of the text that ends at the end of a word, or 0 if there is none. Unless
 * spans_words is set, the date and the time must both be in the first word, and only a zone may follow as a separate word.
 */
size_t st_date_length(const char *text, size_t length, int spans_words);

/*
 * Parses a time of day that cannot be read as a duration, such as 10:58 PM or 22:58:03:250, into the time since midnight. Returns 0 for any
 * other text, including a plain 22:58:03.
 */
int st_time_of_day_read(const char *text, size_t length, st_date *time);

#endif
