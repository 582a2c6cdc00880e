/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* sink_forms.c - results of arrays as a table for a person, lines for a program, or JSON. */
#include "io/sink_forms.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "support/escape_text.h"
#include "support/interrupt.h"
#include "support/options.h"
#include "support/standard_output.h"
#include "support/terminal.h"

int st_sink_stdout_failed(void) {
    int cause = errno;
    st_cli_output_failed(cause);
    return st_cli_is_closed_pipe(cause) ? ST_CLI_DONE : ST_CLI_FAILED;
}

/* ---- tables and lines -------------------------------------------------------------------------------------------- */

static int digits(int64_t number) { return snprintf(NULL, 0, "%lld", (long long)number); }

/* What is printed for an index: its name, or else the number, which is written to `number`. */
static const char *show_index(const st_sink *sink, int64_t index, char number[32]) {
    const char *name = sink->options.index == NULL ? NULL : st_index_name(sink->options.index, index);
    if (name != NULL) return name;
    st_format_element(ST_I64, &index, number);
    return number;
}

static int width_of(const char *name) { return st_shown_width(name, (int64_t)strlen(name)); }

static void widen(int *width, int needed) { *width = needed > *width ? needed : *width; }

static int32_t format_value(const st_sink *sink, const void *values, int64_t at, char text[32]) {
    const st_dtype dtype = sink->options.dtype;
    const int32_t length = st_format_element(dtype, (const char *)values + at * st_dtype_size(dtype), text);
    return sink->form == ST_SINK_TABLE && sink->options.is_computed ? st_terminal_round(text) : length;
}

/* A table of one row has no column for its number. */
static void print_cells(const st_sink *sink, const char *row, const char *position, const char *index, const char *value) {
    if (sink->options.rows != 1) {
        printf("%*s  ", sink->widths[0], row);
    }
    printf("%*s  %*s", sink->widths[1], position, sink->widths[2] - width_of(index), "");
    st_name_print(stdout, ST_NAME_ON_TERMINAL, index, (int64_t)strlen(index));
    printf("  %*s", sink->widths[3], value);
}

static void measure(st_sink *sink, int64_t count, const void *values, const int64_t *indices) {
    char text[32];
    widen(&sink->widths[0], digits(sink->row));
    widen(&sink->widths[1], digits(sink->position + count - 1));
    for (int64_t i = 0; i < count; i++) {
        widen(&sink->widths[2], width_of(show_index(sink, indices[i], text)));
        widen(&sink->widths[3], format_value(sink, values, i, text));
    }
}

static void print_header(st_sink *sink) {
    const st_sink_options *options = &sink->options;
    widen(&sink->widths[0], 3);
    widen(&sink->widths[0], options->rows > 0 ? digits(options->rows - 1) : 0);
    widen(&sink->widths[1], 8);
    widen(&sink->widths[2], 5);
    widen(&sink->widths[2], options->cols > 0 ? digits(options->cols - 1) : 0);
    widen(&sink->widths[3], 5);
    st_terminal_bold(1);
    print_cells(sink, "row", "position", "index", "value");
    st_terminal_bold(0);
    putchar('\n');
    sink->header = 1;
}

int st_sink_print_names(st_sink *sink) {
    if (sink->form != ST_SINK_LINES || !sink->options.names || sink->header) {
        return ST_CLI_OK;
    }
    fputs("row\tposition\tindex\tvalue\n", stdout);
    sink->header = 1;
    return ferror(stdout) ? st_sink_stdout_failed() : ST_CLI_OK;
}

static int print_piece(st_sink *sink, int64_t count, const void *values, const int64_t *indices) {
    int is_table = sink->form == ST_SINK_TABLE;
    if (is_table) {
        measure(sink, count, values, indices);
        if (sink->options.progress) {
            st_progress_hide(sink->options.progress);
        }
        if (!sink->header) {
            print_header(sink);
        }
    }
    for (int64_t i = 0; i < count; i++) {
        char row[32], position[32], shown[32], value[32];
        int64_t place = sink->position + i;
        st_format_element(ST_I64, &sink->row, row);
        st_format_element(ST_I64, &place, position);
        const char *index = show_index(sink, indices[i], shown);
        format_value(sink, values, i, value);
        if (!is_table) {
            fputs(row, stdout);
            putchar('\t');
            fputs(position, stdout);
            putchar('\t');
            if (index == shown) {
                fputs(index, stdout);
            } else {
                st_name_print(stdout, ST_NAME_IN_PIPE, index, (int64_t)strlen(index));
            }
            putchar('\t');
            fputs(value, stdout);
            putchar('\n');
        } else {
            print_cells(sink, row, position, index, value);
            putchar('\n');
        }
        if (i % 1024 == 0 && st_cli_interrupted()) {
            return ST_CLI_INTERRUPTED;
        }
        if (ferror(stdout)) {
            return st_sink_stdout_failed();
        }
    }
    return ST_CLI_OK;
}

int st_sink_print(st_sink *sink, int64_t count, const void *values, const int64_t *indices) {
    st_interrupt_wait_begin(); /* for whoever reads at the other end */
    int status = st_sink_print_names(sink);
    if (status == ST_CLI_OK) {
        status = print_piece(sink, count, values, indices);
    }
    st_interrupt_wait_end();
    return status;
}

/* ---- JSON -------------------------------------------------------------------------------------------------------- */

int32_t st_sink_json_print(void *user, const char *text, uint64_t bytes) {
    (void)user;
    return fwrite(text, 1, (size_t)bytes, stdout) == bytes ? 0 : -1;
}

void st_sink_json_object(st_json_writer *json) {
    st_json_start(json, st_sink_json_print, NULL);
    st_json_begin_object(json);
}

void st_sink_member_array(st_json_writer *json, const char *key) {
    st_json_key(json, key);
    st_json_begin_array(json);
}

void st_sink_member_object(st_json_writer *json, const char *key) {
    st_json_key(json, key);
    st_json_begin_object(json);
}

int st_sink_json_finish(const char *command, st_json_writer *json) {
    putchar('\n');
    if (ferror(stdout)) st_cli_output_failed(errno);
    const st_status status = st_json_finish(json);
    return status == ST_OK || ferror(stdout) ? ST_CLI_OK : st_input_fail(command, status);
}

/* Rows of what was gathered; `write` writes the next element and returns 0. */
static int write_matrix(st_sink *sink, st_json_writer *json, const char *key,
                        int (*write)(st_sink *sink, st_json_writer *json)) {
    sink->counts.read = 0;
    st_sink_member_array(json, key);
    for (int64_t row = 0; row < sink->row; row++) {
        int64_t count = sink->options.width;
        if (count < 0 && st_spill_read(&sink->counts, &count, sizeof count) != 0) {
            return -1;
        }
        st_json_begin_array(json);
        for (int64_t i = 0; i < count && !json->failed; i++) {
            if (write(sink, json) != 0) {
                return -1;
            }
        }
        st_json_end_array(json);
        if (json->failed || st_cli_interrupted()) {
            break;
        }
    }
    st_json_end_array(json);
    return 0;
}

static int write_index(st_sink *sink, st_json_writer *json) {
    int64_t index = 0;
    if (st_spill_read(&sink->indices, &index, sizeof index) != 0) {
        return -1;
    }
    const char *name = sink->options.index == NULL ? NULL : st_index_name(sink->options.index, index);
    if (name == NULL)
        st_json_integer(json, index);
    else
        st_json_string(json, name);
    return 0;
}

static int write_value(st_sink *sink, st_json_writer *json) {
    char element[8] = {0};
    if (st_spill_read(&sink->values, element, (size_t)st_dtype_size(sink->options.dtype)) != 0) {
        return -1;
    }
    st_json_element(json, sink->options.dtype, element);
    return 0;
}

static int write_counts(st_sink *sink, st_json_writer *json) {
    st_sink_member_array(json, "counts");
    for (int64_t row = 0; row < sink->row && !json->failed; row++) {
        int64_t count = 0;
        if (st_spill_read(&sink->counts, &count, sizeof count) != 0) {
            return -1;
        }
        st_json_integer(json, count);
    }
    st_json_end_array(json);
    return 0;
}

static int print_json(st_sink *sink) {
    st_json_writer json;
    st_sink_json_object(&json);
    st_json_member_integer(&json, "rows", sink->row);
    int failed = 0;
    if (sink->options.width >= 0) {
        st_json_member_integer(&json, "k", sink->options.width);
    } else {
        failed = write_counts(sink, &json);
    }
    failed = failed || write_matrix(sink, &json, "indices", write_index) != 0;
    failed = failed || write_matrix(sink, &json, "values", write_value) != 0;
    st_json_end_object(&json);
    if (st_cli_interrupted()) {
        return ST_CLI_INTERRUPTED;
    }
    if (failed) {
        return st_cli_fail(sink->options.command, "reading the buffered results: %s", strerror(errno));
    }
    return st_sink_json_finish(sink->options.command, &json);
}

int st_sink_json(st_sink *sink) {
    st_interrupt_wait_begin();
    int status = print_json(sink);
    st_interrupt_wait_end();
    return status;
}
