/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* field_text.h - gets the text of the fields in the record that a parsed number came from. */
#ifndef ST_DELIMITED_FIELD_TEXT_H
#define ST_DELIMITED_FIELD_TEXT_H

#include "delimited/text_chunk.h"

/*
 * Finds a field of record `row` of a table, including its quotes. `which` is ST_TEXT_NUMBER, or an index into the `show` and `by` columns.
 * Returns 0 if the record lacks the field.
 */
int st_field_find(const st_text_chunk *chunk, const st_record_rules *rules, size_t row, int32_t which, const char **text, size_t *length);

/*
 * Implements st_delimited_text, without checking the arguments. Text that must be unescaped or joined is written to `copy`. Can return
 * ST_E_MEMORY.
 */
st_status st_field_text(const st_text_chunk *chunk, const st_record_rules *rules, int64_t at, int32_t which, st_text_buffer *copy,
                        const char **text, size_t *length);

#endif
