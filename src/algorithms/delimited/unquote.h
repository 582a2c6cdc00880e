/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* unquote.h - the contents of a quoted field. quoted_records.h finds where such a field ends. */
#ifndef ST_DELIMITED_UNQUOTE_H
#define ST_DELIMITED_UNQUOTE_H

#include <stddef.h>
#include <stdint.h>

#include "delimited/dialect.h"

/* Whether a field is quoted. If so, narrows *text and *length to its contents, in which quotes are still doubled or escaped. */
int st_field_unquote(int32_t quotes, const char **text, size_t *length);

/* The same as st_field_unquote, for a cell that should be a number. Its quotes are stripped even in a dialect without quoting. */
int st_number_unquote(const st_dialect *dialect, const char **text, size_t *length);

/*
 * Copies the contents of a quoted field, and either collapses doubled quotes or removes backslash escapes. The quotes in the text show
 * which convention it uses. If it has no quotes, `has_escapes` decides. Returns the bytes written, at most `length`.
 */
size_t st_field_unescape(const char *text, size_t length, int has_escapes, char *copy);

#endif
