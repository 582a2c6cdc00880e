/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * quantile_output.c - prints quantiles. Plain lines are streamed. A table is buffered until its widths are known, and JSON until all of its
 * lists are complete.
 */
#include "quantile/quantile_output.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "io/sink_forms.h"
#include "quantile/quantile_file.h"
#include "rank/unit_warnings.h"
#include "support/escape_text.h"
#include "support/interrupt.h"
#include "support/options.h"
#include "support/paths.h"
#include "support/terminal.h"
#include "text/entries.h"
#include "text/text_output.h"

static int fail_spill(const st_quantile_out *out) { return st_result_spill_failed(out->input->options.command, out->folder); }

/* ---- one value ------------------------------------------------------------------------------------------------------------ */

static int32_t format(const st_quantile_out *out, const void *values, const uint32_t *rests, int32_t at, char text[32]) {
    const char *element = (const char *)values + at * st_dtype_size(out->options.dtype);
    if (!out->input->is_text) return st_format_element(out->options.dtype, element, text);
    double value;
    memcpy(&value, element, sizeof value);
    const uint32_t rest = rests ? rests[at] : 0;
    if (out->input->options.text.cells == ST_CELLS_DATES && !isnan(value)) return st_format_date(value, rest, text);
    return st_format_exact(value, rest, text);
}

/* ---- lines and tables ----------------------------------------------------------------------------------------------------- */

/* Buffers one table cell, prefixed by its length, and widens its column if necessary. */
static int keep_cell(st_quantile_out *out, int32_t column, const char *text, int64_t length) {
    const int width = st_shown_width(text, length);
    out->widths[column] = width > out->widths[column] ? width : out->widths[column];
    return st_spill_add(&out->lines, &length, sizeof length) != 0 || st_spill_add(&out->lines, text, (size_t)length) != 0 ? fail_spill(out)
                                                                                                                          : ST_CLI_OK;
}

/* A table's cell is kept in `out`. Any other cell only changes `line`, so threads that each have a `line` can format rows at once. */
static int put_cell(st_quantile_out *out, st_line_buffer *line, int32_t column, const char *text, int64_t length) {
    if (out->form == ST_SINK_TABLE) return keep_cell(out, column, text, length);
    st_line_add_field(line, text, length);
    return ST_CLI_OK;
}

/* Returns the number of label columns before the quantiles: the --by columns for text input, or an optional row index for arrays. */
static int32_t leading(const st_quantile_out *out) { return out->input->is_text ? out->input->about.by_count : out->options.is_numbered; }

static int put_line(st_quantile_out *out, st_line_buffer *line, int64_t row, const char *group, const void *values, const uint32_t *rests) {
    char text[32];
    int32_t column = 0;
    int status = ST_CLI_OK;
    for (; column < leading(out) && status == ST_CLI_OK; column++) {
        int64_t length = group ? 0 : st_format_element(ST_I64, &row, text);
        const char *name = group ? st_texts_next(&group, &length) : text;
        status = put_cell(out, line, column, name, length);
    }
    for (int32_t i = 0; i < out->options.count && status == ST_CLI_OK; i++) {
        const int32_t length = format(out, values, rests, i, text);
        status = put_cell(out, line, column + i, text, out->form == ST_SINK_TABLE ? st_terminal_round(text) : length);
    }
    if (out->form == ST_SINK_LINES) st_line_end(line);
    return status;
}

/* The names above a table, or above lines: p50, p99.9. */
static int put_names(st_quantile_out *out) {
    const st_delimited_info *about = &out->input->about;
    int status = ST_CLI_OK;
    for (int32_t i = 0; i < out->columns && status == ST_CLI_OK; i++) {
        char name[33] = "p", heading[ST_HEADING_BYTES];
        const int32_t at = i - leading(out);
        if (at >= 0) {
            st_format_element(ST_F64, &out->options.percents[at], name + 1);
            st_terminal_heading(heading, name, out->form == ST_SINK_TABLE ? about->column_unit : NULL);
            status = put_cell(out, &out->line, i, heading, (int64_t)strlen(heading));
        } else {
            const char *text = out->input->is_text ? about->names[about->show_count + i] : "row";
            status = put_cell(out, &out->line, i, text, (int64_t)strlen(text));
        }
    }
    if (out->form != ST_SINK_LINES) return status;
    st_line_end(&out->line);
    return st_lines_print(&out->line, out->input->options.command);
}

static int print_table(st_quantile_out *out) {
    char *text = NULL;
    int64_t room = 0;
    int status = ST_CLI_OK;
    for (int64_t line = 0; line <= out->row && status == ST_CLI_OK; line++) {
        if (line == 0) st_terminal_bold(1);
        for (int32_t i = 0; i < out->columns && status == ST_CLI_OK; i++) {
            int64_t length = 0;
            if (st_spill_read(&out->lines, &length, sizeof length) != 0) status = fail_spill(out);
            if (status == ST_CLI_OK && length > room) {
                free(text);
                room = 2 * length;
                text = malloc((size_t)room);
                if (!text) status = st_cli_fail(out->input->options.command, "out of memory");
            }
            if (status == ST_CLI_OK && st_spill_read(&out->lines, text, (size_t)length) != 0) status = fail_spill(out);
            if (status != ST_CLI_OK) break;
            const int is_name = out->input->is_text && i < leading(out), pad = out->widths[i] - st_shown_width(text, length);
            if (i > 0) fputs("  ", stdout);
            if (!is_name) printf("%*s", pad, "");
            st_name_print(stdout, ST_NAME_ON_TERMINAL, text, length);
            if (is_name) printf("%*s", pad, "");
        }
        if (line == 0) st_terminal_bold(0);
        putchar('\n');
        if (ferror(stdout)) status = st_sink_stdout_failed();
        if (st_cli_interrupted()) status = ST_CLI_INTERRUPTED;
    }
    free(text);
    return status;
}

/* ---- JSON ----------------------------------------------------------------------------------------------------------------- */

static int32_t add_to_spill(void *user, const char *text, uint64_t bytes) { return st_spill_add(user, text, (size_t)bytes); }

static void write_value(const st_quantile_out *out, st_json_writer *json, const void *values, const uint32_t *rests, int32_t at) {
    char text[32];
    if (!out->input->is_text) {
        st_json_element(json, out->options.dtype, (const char *)values + at * st_dtype_size(out->options.dtype));
    } else if (out->input->options.text.cells == ST_CELLS_DATES) {
        text[format(out, values, rests, at, text)] = 0;
        st_json_string(json, text);
    } else {
        st_text_json_number(json, ((const double *)values)[at], rests ? rests[at] : 0);
    }
}

/* Finishes the JSON value of one row, which `json` has written to `list`, and appends a comma. print_list drops the last comma. */
static int add_value(st_quantile_out *out, st_spill *list, st_json_writer *json) {
    return st_json_finish(json) != ST_OK || st_spill_add(list, ",", 1) != 0 ? fail_spill(out) : ST_CLI_OK;
}

static int put_json(st_quantile_out *out, const char *group, int64_t numbers, const void *values, const uint32_t *rests) {
    st_json_writer json;
    st_json_start(&json, add_to_spill, &out->lines);
    st_json_begin_array(&json);
    for (int32_t i = 0; i < out->options.count; i++) write_value(out, &json, values, rests, i);
    st_json_end_array(&json);
    int status = add_value(out, &out->lines, &json);
    if (status != ST_CLI_OK) return status;
    st_json_start(&json, add_to_spill, &out->counts);
    st_json_integer(&json, numbers);
    status = add_value(out, &out->counts, &json);
    if (status != ST_CLI_OK || !group) return status;
    st_json_start(&json, add_to_spill, &out->groups);
    out->not_utf8 |= st_text_json_strings(&json, &group, out->input->about.by_count);
    return add_value(out, &out->groups, &json);
}

static int print_list(st_quantile_out *out, const char *name, st_spill *list) {
    char block[4096];
    printf(",\"%s\":[", name);
    for (int64_t left = list->bytes - (list->bytes > 0); left > 0;) { /* without the last comma */
        const int64_t part = left < (int64_t)sizeof block ? left : (int64_t)sizeof block;
        if (st_spill_read(list, block, (size_t)part) != 0) return fail_spill(out);
        if (fwrite(block, 1, (size_t)part, stdout) != (size_t)part) return st_sink_stdout_failed();
        if (st_cli_interrupted()) return ST_CLI_INTERRUPTED;
        left -= part;
    }
    putchar(']');
    return ST_CLI_OK;
}

static int print_json(st_quantile_out *out) {
    printf("{\"rows\":%lld,\"method\":\"%s\",\"percentiles\":[", (long long)out->row, out->options.method);
    for (int32_t i = 0; i < out->options.count; i++) {
        char text[32];
        st_format_element(ST_F64, &out->options.percents[i], text);
        printf("%s%s", i > 0 ? "," : "", text);
    }
    putchar(']');
    int status = out->input->is_text && leading(out) > 0 ? print_list(out, "groups", &out->groups) : ST_CLI_OK;
    if (status == ST_CLI_OK) status = print_list(out, "counts", &out->counts);
    if (status == ST_CLI_OK) status = print_list(out, "values", &out->lines);
    if (status != ST_CLI_OK) return status;
    const char *const unit = st_input_time_unit(out->input);
    if (unit) printf(",\"unit\":\"%s\"", unit);
    fputs("}\n", stdout);
    if (out->not_utf8) st_text_json_note_altered(out->input);
    return ferror(stdout) ? st_sink_stdout_failed() : ST_CLI_OK;
}

/* ---- the whole ------------------------------------------------------------------------------------------------------------ */

int st_quantile_out_open(st_quantile_out *out, st_input *input, const st_quantile_out_options *options) {
    st_spill *spills[] = {&out->lines, &out->groups, &out->counts, &out->values, &out->rests};
    memset(out, 0, sizeof *out);
    out->options = *options;
    out->input = input;
    out->form = options->prefix ? ST_SINK_FILES : options->json ? ST_SINK_JSON : isatty(STDOUT_FILENO) ? ST_SINK_TABLE : ST_SINK_LINES;
    out->columns = leading(out) + options->count;
    out->widths = calloc((size_t)out->columns + 1, sizeof *out->widths);
    out->folder = options->prefix ? st_cli_folder_of(options->prefix) : NULL;
    for (size_t i = 0; i < sizeof spills / sizeof spills[0]; i++) st_spill_start(spills[i], out->folder);
    if (!out->widths || (options->prefix && !out->folder)) return st_cli_fail(input->options.command, "out of memory");
    if (options->prefix) return st_result_file_check(input->options.command, options->prefix);
    return out->form == ST_SINK_TABLE ? put_names(out) : ST_CLI_OK;
}

int st_quantile_out_row(st_quantile_out *out, const char *group, int64_t numbers, const void *values, const uint32_t *rests) {
    int status = ST_CLI_OK;
    if (out->form == ST_SINK_FILES) {
        status = st_quantile_file_row(out, values, rests);
    } else if (out->form == ST_SINK_JSON) {
        status = put_json(out, group, numbers, values, rests);
    } else {
        if (out->form == ST_SINK_LINES) st_progress_hide(&out->input->progress);
        st_interrupt_wait_begin(); /* writing to a full pipe can block indefinitely, and Ctrl-C must still end the program */
        if (out->row == 0 && out->form == ST_SINK_LINES && out->options.names) status = put_names(out);
        if (status == ST_CLI_OK) status = put_line(out, &out->line, out->row, group, values, rests);
        if (status == ST_CLI_OK) status = st_lines_print(&out->line, out->input->options.command);
        st_interrupt_wait_end();
    }
    out->row++;
    return status == ST_CLI_OK && st_cli_interrupted() ? ST_CLI_INTERRUPTED : status;
}

typedef struct row_list {
    st_quantile_out *out;
    st_quantile_row (*row_of)(void *argument, int64_t i);
    void *argument;
} row_list;

static int format_rows(void *argument, int64_t first, int64_t last, st_line_buffer *buffer) {
    const row_list *rows = argument;
    int status = ST_CLI_OK;
    for (int64_t i = first; i < last && status == ST_CLI_OK; i++) {
        const st_quantile_row row = rows->row_of(rows->argument, i);
        status = put_line(rows->out, buffer, rows->out->row + i, row.group, row.values, row.rests);
    }
    return status;
}

int st_quantile_out_rows(st_quantile_out *out, st_context *context, int64_t count, st_quantile_row (*row_of)(void *argument, int64_t i),
                         void *argument) {
    int status = ST_CLI_OK;
    if (out->form != ST_SINK_LINES) {
        for (int64_t i = 0; i < count && status == ST_CLI_OK; i++) {
            const st_quantile_row row = row_of(argument, i);
            status = st_quantile_out_row(out, row.group, row.numbers, row.values, row.rests);
        }
        return status;
    }
    row_list rows = {out, row_of, argument};
    if (out->row == 0 && count > 0 && out->options.names) status = put_names(out);
    if (status == ST_CLI_OK) status = st_lines_print_rows(context, out->input, count, out->options.count, format_rows, &rows);
    out->row += count;
    return status;
}

int st_quantile_out_finish(st_quantile_out *out) {
    st_progress_hide(&out->input->progress);
    if (out->form == ST_SINK_FILES) return st_quantile_file_finish(out);
    if (out->form == ST_SINK_LINES) return out->row == 0 && out->options.names ? put_names(out) : ST_CLI_OK;
    st_interrupt_wait_begin();
    const int status = out->form == ST_SINK_JSON ? print_json(out) : print_table(out);
    st_interrupt_wait_end();
    return status;
}

void st_quantile_out_close(st_quantile_out *out) {
    st_spill *spills[] = {&out->lines, &out->groups, &out->counts, &out->values, &out->rests};
    for (size_t i = 0; out->widths && i < sizeof spills / sizeof spills[0]; i++) st_spill_end(spills[i]);
    free(out->widths);
    free(out->folder);
    free(out->line.bytes);
    out->line.bytes = NULL;
    out->widths = NULL;
    out->folder = NULL;
}
