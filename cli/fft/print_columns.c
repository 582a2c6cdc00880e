/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* print_columns.c - prints lines of numbers, aligned on a terminal. */
#include "fft/print_columns.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "io/sink_forms.h"
#include "support/escape_text.h"
#include "support/interrupt.h"
#include "support/options.h"

/* Returns a cell's text. Line -1 is the header. */
static const char *cell_of(const st_columns *columns, int64_t line, int32_t column, int is_table, char text[ST_HEADING_BYTES]) {
    if (line < 0) return st_terminal_heading(text, columns->names[column], columns->units[column]);
    if (is_table && column == 0 && columns->label != NULL) {
        columns->label(columns->of, line, text);
        return text;
    }
    columns->write(columns->of, line, column, text);
    if (is_table) st_terminal_round(text);
    return text;
}

static int width_of(const char *text) { return st_shown_width(text, (int64_t)strlen(text)); }

static void print_line(const st_columns *columns, int64_t line, const int *widths) {
    char text[ST_HEADING_BYTES];
    if (line < 0) st_terminal_bold(1);
    for (int32_t i = 0; i < columns->count; i++) {
        const char *const cell = cell_of(columns, line, i, widths != NULL, text);
        if (widths != NULL) printf("%s%*s", i > 0 ? "  " : "", widths[i] - width_of(cell), "");
        if (widths != NULL) st_name_print(stdout, ST_NAME_ON_TERMINAL, cell, (int64_t)strlen(cell));
        if (widths == NULL) printf("%s%s", i > 0 ? "\t" : "", cell); /* a pipe gets only numbers */
    }
    if (line < 0) st_terminal_bold(0);
    putchar('\n');
}

int st_columns_print(const st_columns *columns) {
    const int is_table = isatty(STDOUT_FILENO);
    int widths[ST_MOST_COLUMNS] = {0};
    char text[ST_HEADING_BYTES];
    for (int32_t i = 0; i < columns->count && is_table; i++)
        for (int64_t line = -1; line < columns->lines; line++) {
            const int width = width_of(cell_of(columns, line, i, 1, text));
            widths[i] = width > widths[i] ? width : widths[i];
        }
    if (is_table) print_line(columns, -1, widths);
    for (int64_t line = 0; line < columns->lines; line++) {
        print_line(columns, line, is_table ? widths : NULL);
        if (ferror(stdout)) return st_sink_stdout_failed();
        if (st_cli_interrupted()) return ST_CLI_INTERRUPTED;
    }
    return ST_CLI_OK;
}
