/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* input_files.c - reads several text files as one table. */
#include "io/input_files.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "support/interrupt.h"
#include "support/options.h"

int st_input_has_files(const st_input_options *options) { return options->paths && options->paths[0] && options->paths[1]; }

static int is_standard(const char *path) { return strcmp(path, "-") == 0; }

/* A file on a disk, which can be read more than once; *size: its bytes. */
static int is_file(const char *path, int64_t *size) {
    struct stat about;
    const int known = is_standard(path) ? fstat(STDIN_FILENO, &about) == 0 : stat(path, &about) == 0;
    *size = known ? (int64_t)about.st_size : -1;
    return known && (S_ISREG(about.st_mode) || S_ISBLK(about.st_mode));
}

/* Logs that have just been started are empty, and have no names of columns. */
static int is_empty(const char *path) {
    int64_t size;
    return is_file(path, &size) && size == 0 && !is_standard(path);
}

int32_t st_input_files_first(const st_input_options *options) {
    int32_t at = 0;
    while (options->paths[at + 1] && is_empty(options->paths[at])) at++;
    return options->paths[at + 1] || !is_empty(options->paths[at]) ? at : 0;
}

int st_input_begins_with_pipe(const st_input_options *options) {
    struct stat about;
    return st_input_has_files(options) && !is_standard(options->path) && stat(options->path, &about) == 0 && S_ISFIFO(about.st_mode);
}

/* ---- what was found out of the first file, which is closed before the others are read ------------------------------------- */

static const char *keep_text(char **to, const char *text, size_t length) {
    char *kept = *to;
    memcpy(kept, text, length);
    kept[length] = '\0';
    *to += length + 1;
    return kept;
}

static int keep_about(st_input *input) {
    st_delimited_info *about = &input->about;
    const int32_t count = about->show_count + about->by_count;
    size_t bytes = (size_t)count * sizeof(char *) + strlen(about->column) + strlen(about->note) + strlen(about->unit) +
                   strlen(about->column_unit) + (size_t)about->header_length + 5;
    for (int32_t i = 0; i < count; i++) bytes += strlen(about->names[i]) + 1;
    const char **names = malloc(bytes);
    if (!names) return st_cli_fail(input->options.command, "out of memory");
    char *to = (char *)(names + count);
    for (int32_t i = 0; i < count; i++) names[i] = keep_text(&to, about->names[i], strlen(about->names[i]));
    about->names = names;
    about->column = keep_text(&to, about->column, strlen(about->column));
    about->note = keep_text(&to, about->note, strlen(about->note));
    about->unit = keep_text(&to, about->unit, strlen(about->unit));
    about->column_unit = keep_text(&to, about->column_unit, strlen(about->column_unit));
    about->late_note = "";
    if (about->header) about->header = keep_text(&to, about->header, (size_t)about->header_length);
    input->kept = names;
    return ST_CLI_OK;
}

/* ---- the columns of another file ------------------------------------------------------------------------------------------ */

/* Names of the first file, parted by commas, as options have them. */
static char *join(const char *const *names, int32_t count) {
    size_t bytes = 1;
    for (int32_t i = 0; i < count; i++) bytes += strlen(names[i]) + 1;
    char *list = malloc(bytes), *to = list;
    for (int32_t i = 0; list && i < count; i++) to += sprintf(to, "%s%s", i > 0 ? "," : "", names[i]);
    return list;
}

static int is_same_name(const char *a, const char *b) {
    return strcasecmp(a, b) == 0 || st_delimited_same_name(a, (int64_t)strlen(a), b, (int64_t)strlen(b));
}

/* Whether the columns that were found are called as those of the first file; positions are, where that has no names. */
static int has_columns(const st_input *input, const st_delimited_info *found) {
    const st_delimited_info *about = &input->about;
    if (!about->has_header) return 1;
    if (!found->has_header || (input->options.text.column && !is_same_name(about->column, found->column))) return 0;
    for (int32_t i = 0; i < about->show_count + about->by_count; i++)
        if (!is_same_name(about->names[i], found->names[i])) return 0;
    return 1;
}

static int open_with(const st_input *input, const char *path, const st_delimited_options *options, st_delimited **reader,
                     st_delimited_info *found) {
    st_interrupt_wait_begin();
    const st_status status = st_delimited_open(NULL, path, options, reader);
    st_interrupt_read_end();
    if (status != ST_OK) return st_input_fail_text(input, status);
    if (st_delimited_get_info(*reader, found) == ST_OK && has_columns(input, found)) return ST_CLI_OK;
    st_delimited_close(*reader);
    *reader = NULL;
    return st_cli_fail(input->options.command, "%s: lacks a column that %s has, or its name", path, input->name);
}

/* Finds the columns by their names in the first file. Where two there have one name, the position has been given, and is tried first. */
static int open_by_names(const st_input *input, const char *path, st_delimited_options *options, st_delimited **reader,
                         st_delimited_info *found) {
    const st_delimited_info *about = &input->about;
    int64_t size;
    if (!about->has_header) return open_with(input, path, options, reader, found);
    if (is_file(path, &size) && st_delimited_open(NULL, path, options, reader) == ST_OK) {
        if (st_delimited_get_info(*reader, found) == ST_OK && has_columns(input, found)) return ST_CLI_OK;
        st_delimited_close(*reader);
        *reader = NULL;
    }
    char *show = join(about->names, about->show_count), *by = join(about->names + about->show_count, about->by_count);
    if (options->column) options->column = about->column;
    if (options->show) options->show = show;
    if (options->by) options->by = by;
    const int status = show && by ? open_with(input, path, options, reader, found) : st_cli_fail(input->options.command, "out of memory");
    free(show);
    free(by);
    return status;
}

/* Records that are printed as they stand make one table only where all files are written alike. */
static int check_records(const st_input *input, const char *path, const st_delimited_info *found) {
    const st_delimited_info *about = &input->about;
    if (!input->options.lines || (about->fields == 0 && !about->has_header)) return ST_CLI_OK;
    const int is_header = about->has_header == found->has_header && about->header_length == found->header_length &&
                          (!about->has_header || memcmp(about->header, found->header, (size_t)about->header_length) == 0);
    if (is_header && about->delimiter == found->delimiter && about->format == found->format) return ST_CLI_OK;
    return st_cli_fail(input->options.command,
                       "--lines: %s has a different %s than %s, so the records would not form one table; --show prints columns", path,
                       is_header ? "separator" : "header", input->name);
}

/* Whether the headers of two files give different units. Units in the cells are checked or converted by the reader. */
static int has_other_unit(const st_delimited_info *first, const st_delimited_info *found) {
    if (*found->unit || found->cells == ST_CELLS_DURATIONS || found->cells == ST_CELLS_DATES) return 0;
    return *first->column_unit && *found->column_unit && strcmp(first->column_unit, found->column_unit) != 0;
}

static int open_file(const st_input *input, const char *path, int threads, st_delimited **reader, st_delimited_info *found) {
    st_delimited_options options = input->options.text;
    options.threads = threads;
    options.first_record = input->records;
    if (input->cells == ST_CELLS_DURATIONS) options.cells = ST_CELLS_DURATIONS;
    if (input->cells == ST_CELLS_UNITS) options.unit = "B"; /* so that a later file of bits is converted */
    if (*input->unit) options.unit = input->unit;
    const int status = open_by_names(input, path, &options, reader, found);
    if (status == ST_CLI_OK && has_other_unit(&input->about, found))
        return st_cli_fail(input->options.command, "%s: column %s is in %s, but in %s in %s; convert them to one unit", path, found->column,
                           found->column_unit, input->about.column_unit, input->name);
    return status == ST_CLI_OK ? check_records(input, path, found) : status;
}

/* ---- one after the other -------------------------------------------------------------------------------------------------- */

static int fail_pipe(const st_input *input, const char *path) {
    return st_cli_fail(input->options.command, "%s: is a pipe, and %s reads more than once; save it to a file", path,
                       input->options.command);
}

static int check_file(st_input *input, const char *path) {
    int64_t size;
    int can_repeat = is_file(path, &size);
    if (!can_repeat && input->options.again && is_standard(path)) {
        const int status = st_input_copy_pipe(input);
        if (status != ST_CLI_OK) return status;
        can_repeat = is_file(path, &size);
    }
    input->again = input->again && can_repeat;
    input->about.size = can_repeat && input->about.size >= 0 ? input->about.size + size : -1;
    if (!can_repeat && input->options.again) return fail_pipe(input, path);
    if (size == 0 || !can_repeat || is_standard(path)) return ST_CLI_OK;
    st_delimited *reader = NULL;
    st_delimited_info found = {.struct_size = sizeof found, .note = "", .unit = "", .column_unit = ""};
    const int status = open_file(input, path, 1, &reader, &found);
    st_delimited_close(reader);
    return status;
}

int st_input_files_check(st_input *input) {
    const char *const *paths = input->options.paths;
    int standard = 0, status = keep_about(input);
    for (int32_t i = 0; paths[i]; i++) standard += is_standard(paths[i]);
    if (!input->again && input->options.again) return fail_pipe(input, input->name);
    if (standard > 1) return st_cli_usage(input->options.command, "-: standard input can be read once; name it once");
    for (int32_t i = input->file + 1; paths[i] && status == ST_CLI_OK; i++) status = check_file(input, paths[i]);
    return status;
}

/* What was counted so far stays, as the next reader begins at 0. */
static void keep_counts(st_input *input) {
    input->before.missing = input->missing;
    input->before.unread = input->unread;
    input->before.beyond = input->beyond;
    input->before.units = input->units;
    input->before.bytes = input->progress.done;
}

/* The first file that has a unit sets it. Where that is one of time, the numbers before it are without one. */
static void find_unit(st_input *input, const st_delimited_info *found) {
    if (*input->unit || input->cells != ST_CELLS_NUMBERS) return;
    st_input_take_unit(input, found);
    if (st_input_time_unit(input) != NULL) input->before.units.bare = input->records - input->missing;
}

static int open_at(st_input *input, int32_t at) {
    const char *path = input->options.paths[at];
    st_delimited_info found = {.struct_size = sizeof found, .note = "", .unit = "", .column_unit = ""};
    st_delimited_close(input->text);
    input->text = NULL;
    input->file = at;
    const int status = open_file(input, path, input->options.text.threads, &input->text, &found);
    if (status == ST_CLI_OK) find_unit(input, &found);
    if (status == ST_CLI_OK && *found.note && !input->options.quiet && strcmp(found.note, input->about.note) != 0)
        st_input_note(input, path, found.note);
    if (status == ST_CLI_OK && found.doubtful_header > 0 && !input->about.has_header)
        st_input_note_header(input, path, found.doubtful_header);
    return status;
}

int st_input_files_next(st_input *input, int *is_open) {
    int32_t next = input->file + 1;
    *is_open = 0;
    if (!st_input_has_files(&input->options)) return ST_CLI_OK;
    while (input->options.paths[next] && is_empty(input->options.paths[next])) next++;
    if (!input->options.paths[next]) return ST_CLI_OK;
    *is_open = 1;
    keep_counts(input);
    return open_at(input, next);
}

int st_input_files_rewind(st_input *input) {
    input->records = input->missing = input->unread = input->first_unread = 0;
    input->units = (st_input_units){0};
    st_input_take_unit(input, &input->about);
    input->progress.done = 0;
    keep_counts(input);
    return open_at(input, st_input_files_first(&input->options));
}

void st_input_files_end(st_input *input) {
    free(input->kept);
    input->kept = NULL;
}
