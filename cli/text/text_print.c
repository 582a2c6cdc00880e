/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* text_print.c - prints numbers selected from text as tab-separated lines, an aligned table, or whole records. */
#include <stdio.h>
#include <string.h>

#include "io/sink_forms.h"
#include "support/escape_text.h"
#include "support/interrupt.h"
#include "support/options.h"
#include "support/terminal.h"
#include "text/output_formats.h"

typedef struct one_cell {
    const char *text;
    int64_t length;
    int is_text; /* 1: text from the input, left-aligned; -1: such text, right-aligned; 0: a formatted number, right-aligned */
} one_cell;

/* The cells of one output line, for a table or for tab-separated output. The cells of formatted numbers point into `digits`. */
typedef struct one_line {
    int count;
    one_cell cells[ST_MAX_TEXTS + 4];
    char digits[4][32];
} one_line;

static void add_text(one_line *line, const char **texts) {
    one_cell *next = &line->cells[line->count++];
    next->text = st_texts_next(texts, &next->length);
    next->is_text = 1;
}

static void add_integer(one_line *line, int place, int64_t number) {
    char *digits = line->digits[place];
    line->cells[line->count++] = (one_cell){.text = digits, .length = st_format_element(ST_I64, &number, digits)};
}

static void add_right_aligned(one_line *line, const char **texts) {
    add_text(line, texts);
    line->cells[line->count - 1].is_text = -1;
}

static void add_value(const st_text_out *out, one_line *line, const st_entries *list, int64_t at) {
    char *digits = line->digits[3];
    int32_t length = st_format_exact(list->values[at], list->rests ? list->rests[at] : 0, digits);
    if (out->form == ST_TEXT_AS_TABLE && out->options.is_computed) length = st_terminal_round(digits);
    line->cells[line->count++] = (one_cell){.text = digits, .length = length};
}

static void fill(const st_text_out *out, const char *group, const st_entries *list, int64_t at, int64_t position, one_line *line) {
    const st_delimited_info *about = &out->input->about;
    const char *texts = list->texts ? list->texts[at] : NULL;
    line->count = 0;
    for (int32_t i = 0; group && i < about->by_count; i++) add_text(line, &group);
    if (line->count == 0 && out->form != ST_TEXT_AS_TABLE) add_integer(line, 0, out->row);
    add_integer(line, 1, position);
    for (int32_t i = 0; i < about->show_count; i++) add_text(line, &texts);
    if (about->show_count == 0) add_integer(line, 2, list->records[at]);
    if (about->cells == ST_CELLS_NUMBERS)
        add_value(out, line, list, at);
    else
        add_right_aligned(line, &texts);
    if (out->options.has_group_counts) add_right_aligned(line, &texts);
}

/* ---- a table ------------------------------------------------------------------------------------------------------ */

static int width_of(const one_cell *cell) { return cell->is_text ? st_shown_width(cell->text, cell->length) : (int)cell->length; }

void st_text_out_measure(st_text_out *out, const char *group, const st_entries *list, const int64_t *order, int64_t count) {
    one_line line;
    if (out->form != ST_TEXT_AS_TABLE) return;
    for (int64_t i = 0; i < count; i++) {
        fill(out, group, list, order ? order[i] : i, out->position + i, &line);
        for (int j = 0; j < line.count; j++) {
            const int width = width_of(&line.cells[j]);
            out->widths[j] = width > out->widths[j] ? width : out->widths[j];
        }
    }
}

/* Returns the heading for a text column: its name, or "label" if the name is only a column number, as in a file without a header. */
static const char *name_of(const char *name) { return strspn(name, "0123456789") == strlen(name) ? "label" : name; }

static void print_cells(const st_text_out *out, const one_line *line) {
    for (int i = 0; i < line->count; i++) {
        const one_cell *cell = &line->cells[i];
        const int pad = out->widths[i] - width_of(cell);
        if (i > 0) fputs("  ", stdout);
        if (cell->is_text <= 0) printf("%*s", pad, "");
        st_name_print(stdout, ST_NAME_ON_TERMINAL, cell->text, cell->length);
        if (cell->is_text > 0) printf("%*s", pad, "");
    }
}

static void format_line(const one_line *line, st_line_buffer *buffer) {
    for (int i = 0; i < line->count; i++) st_line_add_field(buffer, line->cells[i].text, line->cells[i].length);
    st_line_end(buffer);
}

/* A table names the ranked column, unless that has only a position, and gives its unit. */
static const char *value_heading(const st_text_out *out, char heading[ST_HEADING_BYTES]) {
    const st_delimited_info *about = &out->input->about;
    if (out->form != ST_TEXT_AS_TABLE || out->options.is_count) return "value";
    const char *name = about->column[strspn(about->column, "-0123456789")] != '\0' ? about->column : "value";
    return st_terminal_heading(heading, name, about->cells == ST_CELLS_NUMBERS ? about->column_unit : NULL);
}

static void print_names(st_text_out *out) {
    const st_delimited_info *about = &out->input->about;
    const char *names[ST_MAX_TEXTS + 4];
    one_line line = {.count = 0};
    char heading[ST_HEADING_BYTES];
    int texts_from = 0;
    if (about->by_count > 0) {
        for (int32_t i = 0; i < about->by_count; i++) names[line.count++] = name_of(about->names[about->show_count + i]);
    } else if (out->form != ST_TEXT_AS_TABLE) {
        names[line.count++] = "row";
        texts_from = 1;
    }
    const int position = line.count;
    names[line.count++] = "position";
    for (int32_t i = 0; i < about->show_count; i++) names[line.count++] = name_of(about->names[i]);
    const int last = line.count;
    if (about->show_count == 0) names[line.count++] = "index";
    names[line.count++] = value_heading(out, heading);
    if (out->options.has_group_counts) names[line.count++] = "count";
    for (int i = 0; i < line.count; i++) {
        const int is_text = i >= texts_from && i != position && i < last;
        line.cells[i] = (one_cell){.text = names[i], .length = (int64_t)strlen(names[i]), .is_text = is_text};
        const int width = st_shown_width(names[i], line.cells[i].length);
        out->widths[i] = width > out->widths[i] ? width : out->widths[i];
    }
    if (out->form == ST_TEXT_AS_TABLE) {
        st_terminal_bold(1);
        print_cells(out, &line);
        st_terminal_bold(0);
        putchar('\n');
    } else {
        format_line(&line, &out->line);
    }
    out->header = 1;
}

int st_text_print_names(st_text_out *out) {
    if (out->form == ST_TEXT_AS_LINES && out->options.names && !out->header) print_names(out);
    return st_lines_print(&out->line, out->input->options.command);
}

/* ---- lines of many groups ----------------------------------------------------------------------------------------- */

int st_text_out_has_lines(const st_text_out *out) { return out->form == ST_TEXT_AS_LINES; }

void st_text_out_format(const st_text_out *out, const char *group, const st_entries *list, const int64_t *order, int64_t count,
                        st_line_buffer *buffer) {
    one_line line;
    for (int64_t i = 0; i < count; i++) {
        fill(out, group, list, order[i], i, &line);
        format_line(&line, buffer);
    }
}

int st_text_out_rows(st_text_out *out, st_context *context, int64_t count, int64_t width, st_row_formatter *format, void *argument) {
    const int status = st_text_print_names(out);
    return status == ST_CLI_OK ? st_lines_print_rows(context, out->input, count, width, format, argument) : status;
}

/* ---- all forms ---------------------------------------------------------------------------------------------------- */

/*
 * Prints a whole input record. On a terminal, the text between its tabs is written like a name. To a file or pipe, the record is copied
 * byte for byte.
 */
static void print_record(const st_text_out *out, const char *text, int64_t length) {
    while (out->is_terminal && length > 0) {
        const char *tab = memchr(text, '\t', (size_t)length);
        const int64_t part = tab ? tab - text : length;
        st_name_print(stdout, ST_NAME_ON_TERMINAL, text, part);
        if (tab) putchar('\t');
        text += part + (tab != NULL);
        length -= part + (tab != NULL);
    }
    fwrite(text, 1, (size_t)length, stdout);
    fputs(out->is_terminal ? "\n" : out->input->about.line_end, stdout);
}

int st_text_print_header(st_text_out *out) {
    const st_delimited_info *about = &out->input->about;
    if (out->header || !about->has_header) return ST_CLI_OK;
    out->header = 1;
    print_record(out, about->header, about->header_length);
    return ferror(stdout) ? st_sink_stdout_failed() : ST_CLI_OK;
}

static int print_piece(st_text_out *out, const char *group, const st_entries *list, const int64_t *order, int64_t count) {
    one_line line;
    for (int64_t i = 0; i < count; i++) {
        const int64_t at = order ? order[i] : i;
        if (out->form == ST_TEXT_AS_RECORDS) {
            const char *texts = list->texts[at];
            int64_t length;
            const char *text = st_texts_next(&texts, &length);
            print_record(out, text, length);
        } else {
            fill(out, group, list, at, out->position + i, &line);
            if (out->form == ST_TEXT_AS_TABLE) {
                print_cells(out, &line);
                putchar('\n');
            } else {
                format_line(&line, &out->line);
            }
        }
        if (i % 1024 == 0 && st_cli_interrupted()) return ST_CLI_INTERRUPTED;
        const int status = st_lines_print(&out->line, out->input->options.command);
        if (status != ST_CLI_OK) return status;
    }
    return ST_CLI_OK;
}

int st_text_print_piece(st_text_out *out, const char *group, const st_entries *list, const int64_t *order, int64_t count) {
    if (out->form == ST_TEXT_AS_TABLE) st_text_out_measure(out, group, list, order, count);
    st_progress_hide(&out->input->progress);
    st_interrupt_wait_begin(); /* writing to a full pipe can block indefinitely, and Ctrl-C must still end the program */
    if (out->form == ST_TEXT_AS_TABLE && !out->header) print_names(out);
    int status = out->form == ST_TEXT_AS_RECORDS ? st_text_print_header(out) : st_text_print_names(out);
    if (status == ST_CLI_OK) status = print_piece(out, group, list, order, count);
    st_interrupt_wait_end();
    return status;
}
