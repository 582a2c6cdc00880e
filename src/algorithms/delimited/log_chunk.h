/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* log_chunk.h - reads a chunk of a structured log, in which each line is a record. */
#ifndef ST_DELIMITED_LOG_CHUNK_H
#define ST_DELIMITED_LOG_CHUNK_H

#include "delimited/text_chunk.h"

/* Finds the line breaks of text[chunk->start, end), and appends them to chunk->scan. Can return ST_E_MEMORY. */
st_status st_log_chunk_find_lines(st_text_chunk *chunk, const st_record_rules *rules, size_t end);

/* Parses the first `rows` lines into the chunk's column, which has space for them. Can return ST_E_MEMORY. */
st_status st_log_chunk_read(st_text_chunk *chunk, const st_record_rules *rules, size_t rows);

/*
 * Returns a field of the record that the chunk's number `at` came from. `which` indexes the `show` and `by` columns, or is ST_TEXT_NUMBER.
 */
st_log_value st_log_chunk_value(const st_text_chunk *chunk, const st_record_rules *rules, int64_t at, int32_t which);

#endif
