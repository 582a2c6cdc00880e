/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* line_buffer.h - tab-separated lines that are formatted in memory, on any thread, and then printed in order. */
#ifndef ST_CLI_LINE_BUFFER_H
#define ST_CLI_LINE_BUFFER_H

#include <stddef.h>
#include <stdint.h>

#include "io/input.h"

/* A zeroed struct is empty. Release it with free(buffer.bytes). */
typedef struct st_line_buffer {
    char *bytes;
    size_t used, capacity;
    int has_failed; /* out of memory, which printing reports */
} st_line_buffer;

/* Appends a field, written as ST_NAME_IN_PIPE of escape_text.h says, and a tab. */
void st_line_add_field(st_line_buffer *buffer, const char *text, int64_t length);

/* Ends a line that has at least one field. */
void st_line_end(st_line_buffer *buffer);

/* Prints and empties the buffer. These functions print errors, and return an exit status or ST_CLI_OK. */
int st_lines_print(st_line_buffer *buffer, const char *command);

/* Formats rows [first, last) into the buffer, on any thread. */
typedef int st_row_formatter(void *argument, int64_t first, int64_t last, st_line_buffer *buffer);

/* Formats rows [0, count), which have about `width` numbers each, on the context's threads, and prints them. */
int st_lines_print_rows(st_context *context, st_input *input, int64_t count, int64_t width, st_row_formatter *format, void *argument);

#endif
