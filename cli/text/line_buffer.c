/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* line_buffer.c - see line_buffer.h. */
#include "text/line_buffer.h"

#include <stdio.h>
#include <stdlib.h>

#include "io/sink_forms.h"
#include "support/escape_text.h"
#include "support/interrupt.h"
#include "support/options.h"
#include "support/parallel_tasks.h"

/* A task formats this many numbers. A round of tasks is printed before the next begins. */
enum { TASK_NUMBERS = 2048, TASKS_PER_THREAD = 4, MAX_TASKS = 256 };

void st_line_add_field(st_line_buffer *buffer, const char *text, int64_t length) {
    const size_t needed = buffer->used + 2 * (size_t)length + 3; /* the name, if it is all quotes, and the tab */
    if (needed > buffer->capacity) {
        char *grown = buffer->has_failed ? NULL : realloc(buffer->bytes, 2 * needed);
        buffer->has_failed = grown == NULL;
        if (grown == NULL) return;
        buffer->bytes = grown;
        buffer->capacity = 2 * needed;
    }
    buffer->used += st_name_format(ST_NAME_IN_PIPE, text, length, buffer->bytes + buffer->used);
    buffer->bytes[buffer->used++] = '\t';
}

void st_line_end(st_line_buffer *buffer) {
    if (!buffer->has_failed) buffer->bytes[buffer->used - 1] = '\n';
}

int st_lines_print(st_line_buffer *buffer, const char *command) {
    if (buffer->has_failed) return st_cli_fail(command, "out of memory for the output");
    if (buffer->used > 0) fwrite(buffer->bytes, 1, buffer->used, stdout);
    buffer->used = 0;
    return ferror(stdout) ? st_sink_stdout_failed() : ST_CLI_OK;
}

typedef struct format_round {
    st_row_formatter *format;
    void *argument;
    int64_t first, task_rows;
    st_line_buffer buffers[MAX_TASKS];
} format_round;

/* The task works on a copy of its buffer, which shares no cache line with the others. */
static int format_slice(void *argument, int64_t first, int64_t last) {
    format_round *round = argument;
    st_line_buffer buffer = round->buffers[first / round->task_rows];
    const int status = round->format(round->argument, round->first + first, round->first + last, &buffer);
    round->buffers[first / round->task_rows] = buffer;
    return status;
}

int st_lines_print_rows(st_context *context, st_input *input, int64_t count, int64_t width, st_row_formatter *format, void *argument) {
    const int64_t threads = st_context_threads(context),
                  tasks = threads < MAX_TASKS / TASKS_PER_THREAD ? threads * TASKS_PER_THREAD : MAX_TASKS;
    format_round round = {.format = format, .argument = argument, .task_rows = TASK_NUMBERS / (width + 1) + 1};
    const int64_t round_rows = tasks * round.task_rows;
    int status = ST_CLI_OK;
    st_progress_hide(&input->progress);
    for (; round.first < count && status == ST_CLI_OK; round.first += round_rows) {
        const int64_t left = count - round.first;
        status = st_cli_run_slices(context, left < round_rows ? left : round_rows, round.task_rows, format_slice, &round);
        st_interrupt_wait_begin(); /* for the reader at the other end of a pipe */
        for (int64_t i = 0; i < tasks && status == ST_CLI_OK; i++) status = st_lines_print(&round.buffers[i], input->options.command);
        st_interrupt_wait_end();
    }
    for (int64_t i = 0; i < tasks; i++) free(round.buffers[i].bytes);
    return status;
}
