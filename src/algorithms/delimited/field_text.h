/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* field_text.h - the text that belongs to a number of a chunk. */
#ifndef ST_DELIMITED_FIELD_TEXT_H
#define ST_DELIMITED_FIELD_TEXT_H

#include "delimited/text_chunk.h"

/* Finds a field of a table's record, with its quotes. `which` is ST_TEXT_NUMBER or a column of `show` or `by`. Returns 0 if absent. */
int st_field_find(const st_text_chunk *piece, const st_record_rules *rules, size_t row, int32_t which, const char **text, size_t *length);

/* Gives what st_delimited_text does, for valid arguments. Text that has to be rewritten goes to `copy`. Can return ST_E_MEMORY. */
st_status st_field_text(const st_text_chunk *piece, const st_record_rules *rules, int64_t at, int32_t which, st_text_buffer *copy,
                        const char **text, size_t *length);

#endif
