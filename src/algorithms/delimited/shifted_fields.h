/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * shifted_fields.h - notices lines whose fields are shifted relative to the other lines:
 *
 *     "curl/8" 0.3           "Wget/1.21 (linux)" 0.3          a quoted text of varying length, between whitespace
 *     192.0.2.1 200          192.0.2.1, 198.51.100.7 200      a list of forwarded addresses
 *     Ely,900,               York,1,200,                      an extra or a missing delimiter
 */
#ifndef ST_DELIMITED_SHIFTED_FIELDS_H
#define ST_DELIMITED_SHIFTED_FIELDS_H

#include "delimited/first_lines.h"

/* Returns how many words of a record, up to the one at `cell`, continue a quoted text. *quotes gets the number of quotes before it. */
int32_t st_count_quoted_blanks(const char *record, const char *cell, int32_t *quotes);

/* Returns how many words of a record, up to the one at `position`, continue a comma-separated list of IP addresses. */
int32_t st_count_listed_addresses(const char *record, size_t length, int64_t position);

/* Adds a note if the first lines shift a named column. Otherwise it may have the reader watch the other lines. */
void st_shifted_fields_note(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect);

#endif
