/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * table_signal.c - reads table columns as the rows of a signal, one pass per column. Each column's number format is
 * detected separately, but the layout only once, so that all passes number the rows alike.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fft/signal.h"
#include "support/options.h"

/* Whether the table has a column that is called so, or stands there. */
static int has_column(const st_input *table, const char *column) {
    st_delimited_options options = table->options.text;
    st_delimited *reader = NULL;
    options.column = column;
    const st_status status = st_delimited_open(NULL, table->options.path, &options, &reader);
    if (status == ST_OK) st_delimited_close(reader);
    return status != ST_E_ARGUMENT;
}

/*
 * Ends a list behind its first column: the longest piece up to a comma or the end that is a name, or else the first piece. Returns the
 * others; NULL: there are none.
 */
static char *cut_first(const st_input *table, char *list) {
    char *rest = NULL;
    for (char *comma; (comma = strrchr(list, ',')) != NULL && !has_column(table, list); rest = comma + 1) {
        if (rest != NULL) rest[-1] = ',';
        *comma = '\0';
    }
    return rest;
}

/* Takes a column's numbers as the signal's next row. */
static int append(st_signal *signal, const st_input *input, st_signal *column, int64_t rows) {
    const int64_t cols = column->shape[0];
    if (rows > 0 && cols != signal->shape[signal->dims - 1])
        return st_cli_fail(signal->command, "%s: column %s has %lld numbers, and %s has %lld; use --header to say whether line 1 has names",
                           input->name, input->about.column, (long long)cols, signal->names[0], (long long)signal->shape[signal->dims - 1]);
    double *const numbers = realloc(rows > 0 ? signal->numbers : column->numbers, (size_t)((rows + 1) * cols + 1) * sizeof *numbers);
    if (numbers == NULL) return st_signal_no_memory(signal);
    if (rows == 0)
        column->numbers = NULL;
    else if (cols > 0)
        memcpy(numbers + rows * cols, column->numbers, (size_t)cols * sizeof *numbers);
    st_signal_take_rows(signal, numbers, rows + 1, cols);
    snprintf(signal->names[rows], sizeof signal->names[rows], "%s", input->about.column);
    memcpy(signal->units[rows], column->units[0], sizeof signal->units[rows]);
    return ST_CLI_OK;
}

static void keep_layout(st_signal *signal, st_delimited_options *options, const st_delimited_info *found) {
    if (found->fields == 0) return;
    options->skip_lines = found->table_line - 1;
    options->delimiter = found->delimiter;
    options->header = found->has_header ? ST_HEADER_YES : ST_HEADER_NO;
    signal->interval = found->sample_interval;
}

static int read_column(st_signal *signal, st_input *table, const char *name, int64_t rows, int is_only) {
    st_input_options options = table->options;
    st_signal column = {.command = signal->command};
    st_input input;
    options.text.column = name;
    options.format = ST_INPUT_FORMAT_TEXT;
    options.defers_text = 0;
    int status = st_input_open(&input, &options);
    /* The reader is asked for one column at a time, so it may take 1,5 for one number although the command wants several columns. */
    if (status == ST_CLI_OK && !is_only && input.about.fields == 1 && input.about.delimiter == 0) {
        st_input_close(&input);
        options.text.delimiter = ',';
        status = st_input_open(&input, &options);
    }
    input.repeated_headers = table->repeated_headers; /* one note is enough */
    if (status == ST_CLI_OK && rows == 0) keep_layout(signal, &table->options.text, &input.about);
    if (status == ST_CLI_OK) status = st_signal_read(&column, &input);
    if (status == ST_CLI_OK) status = append(signal, &input, &column, rows);
    table->repeated_headers = input.repeated_headers;
    st_signal_free(&column);
    st_input_close(&input);
    return status;
}

int st_signal_read_table(st_signal *signal, st_input *table) {
    char *const list = strdup(table->options.text.column);
    int status = list != NULL ? ST_CLI_OK : st_signal_no_memory(signal);
    int64_t rows = 0;
    for (char *name = list, *rest; name != NULL && status == ST_CLI_OK; name = rest) {
        rest = cut_first(table, name);
        const int is_only = rows == 0 && rest == NULL && table->options.time_column == NULL;
        status = rows < ST_SIGNAL_COLUMNS ? read_column(signal, table, name, rows++, is_only)
                                          : st_cli_usage(signal->command, "--column: names more than %d columns", ST_SIGNAL_COLUMNS);
    }
    free(list);
    return status;
}
