/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* quoted_records.h - the field-by-field slow path of the scanner, for text with irregular quoting. */
#ifndef ST_DELIMITED_QUOTED_RECORDS_H
#define ST_DELIMITED_QUOTED_RECORDS_H

#include "delimited/text_chunk.h"

/*
 * Scans text[chunk->start, end) into chunk->scan (see scan.h), and records any quoting error in the chunk. If the last record is
 * incomplete, chunk->error_at is the opening quote of a field whose end is not yet known, or `end` if the text stops in an unquoted field.
 * With backslash escapes it may be another offset, such as the record's start. Can return ST_E_MEMORY.
 */
st_status st_scan_quoted_records(st_text_chunk *chunk, const st_record_rules *rules, size_t end);

/* Reserves space for `marks` more elements in both chunk->scan.marks and chunk->scan.ends. Can return ST_E_MEMORY. */
st_status st_text_chunk_reserve(st_text_chunk *chunk, const st_record_rules *rules, size_t marks);

#endif
