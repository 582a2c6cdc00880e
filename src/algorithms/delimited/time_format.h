/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* time_format.h - parses timestamps with the format codes of strptime, independently of the platform and the locale. */
#ifndef ST_DELIMITED_TIME_FORMAT_H
#define ST_DELIMITED_TIME_FORMAT_H

#include <stddef.h>

#include "delimited/dates.h"
#include "spiraltorch/status.h"

/*
 * Returns ST_E_ARGUMENT if a format has an unknown code, no code at all, or a 12-hour clock without %p. st_delimited_options lists the
 * codes.
 */
st_status st_time_format_check(const char *format);

/* Parses a timestamp at the start of text[0, length) with a valid format. Returns its length, or 0 if the text does not match. */
size_t st_time_format_read(const char *format, const char *text, size_t length, st_date *date);

/*
 * st_time_format_suggest guesses a format that parses the whole text, for an error message. The format has only printable ASCII characters
 * and no apostrophe. It returns 0 if it finds none.
 */
enum { ST_SUGGESTED_FORMAT_BYTES = 64 };
int st_time_format_suggest(const char *text, size_t length, char format[ST_SUGGESTED_FORMAT_BYTES]);

#endif
