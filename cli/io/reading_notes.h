/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* reading_notes.h - prints the notes that arise while text is read, each once. */
#ifndef ST_CLI_IO_READING_NOTES_H
#define ST_CLI_IO_READING_NOTES_H

#include "io/input.h"

/* Call this after each block with the current file's `info`. is_end: the file has no more records. */
void st_reading_notes_print(st_input *input, const st_delimited_info *info, int is_end);

#endif
