/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* durations.h - parses durations such as 1h30m, 5min, 10 Hours, 00:12:30, 1-04:05:06 and PT5M. */
#ifndef ST_DELIMITED_DURATIONS_H
#define ST_DELIMITED_DURATIONS_H

#include <stddef.h>

/*
 * Parses the duration text[0, length), and sets *value to its seconds times 10^scale. Returns 1, or 0 if the text is not a duration.
 *
 * Accepts numbers with units, largest unit first; h:m:s or m:s, with optional leading days; and ISO 8601 without years or months. A number
 * without a unit is not accepted. m means minutes, a week is 7 days, and a year is 365 days. A time of day such as 10:58 PM is the time
 * since midnight.
 */
int st_duration_read(const char *text, size_t length, char decimal, int scale, double *value);

/*
 * Whether text is one duration of several words, such as "10 Hours" or "1h 30m". A unit that is a separate word must have at least three
 * letters, so "7 h" does not qualify.
 */
int st_duration_has_words(const char *text, size_t length);

/*
 * Returns the length of the duration at the start of text[0, length), whose first word has `word` bytes. The duration includes any
 * following words with smaller units: in "1min 12.5s boot.service", it is the first two words.
 */
size_t st_duration_end(const char *text, size_t length, size_t word);

/* Whether text is an ISO 8601 period, including those with years or months, which have no fixed length: P1Y, P2M3D. */
int st_duration_is_period(const char *text, size_t length);

/* Whether text is one number followed by m, as in 250m or 1.82 m. That suffix may mean minutes, thousandths or meters. */
static inline int st_has_lone_m(const char *text, size_t length) {
    if (length < 2 || text[length - 1] != 'm') return 0;
    for (size_t i = 0; i + 1 < length; i++)
        if (text[i] > '9') return 0; /* another unit, or a colon */
    return 1;
}

/* Sets *scale so that a second has 10^scale of `unit`: 0 for s, and 3 for ms. Returns 0 unless the unit is a second or a part of one. */
int st_duration_scale(const char *unit, int *scale);

#endif
