/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * result_lines.h - the line format of tuning results, used for the tuner's saved state and the result store. Each line starts with a
 * checksum of the rest, which detects truncation and edits.
 */
#ifndef ST_TUNER_RESULT_LINES_H
#define ST_TUNER_RESULT_LINES_H

#include <stddef.h>

#include "io/whole_file.h"
#include "spiraltorch/tune.h"

/* Starts the first line of a survey's checkpoint. The signature follows. */
#define ST_CHECKPOINT_HEADING "spiraltorch tune 1 "

/* The maximum size in bytes of one line, and of a file of results that is read. */
enum { ST_MOST_LINE = 8192, ST_MOST_FINDING_BYTES = 256 << 20 };

/* Returns ST_E_FORMAT if a file of tuning results has more than ST_MOST_FINDING_BYTES. */
st_status st_findings_check_size(const char *file, size_t bytes);

/* Appends a line to a file of *size bytes, and updates *size. Errors: ST_E_IO. */
st_status st_line_write(const st_whole_file *file, int64_t *size, const char *text, size_t bytes);

/* Ends a file with its count of results and commits it. Discards it if that fails, or if `status` reports an earlier failure. */
st_status st_lines_finish(const st_host *host, st_whole_file *file, int64_t size, int64_t count, st_status status);

/* Returns the line at *at without its checksum, and advances *at. Returns NULL if the line is truncated or its checksum is wrong. */
const char *st_line_at(const char *text, size_t bytes, size_t *at, size_t *length);

/* Append a result as a line, and parse it (returns 0 if malformed). st_finding_is_sound validates the values. */
st_status st_finding_write(const st_whole_file *file, int64_t *size, const st_survey_finding *finding);
int st_finding_read(const char *line, size_t length, st_survey_finding *finding);

#endif
