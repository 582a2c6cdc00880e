/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* coordinates.c - reads and writes embedding files. */
#define _GNU_SOURCE /* open_memstream */
#include "embed/coordinates.h"

#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "spiraltorch/io.h"
#include "spiraltorch/number.h"
#include "support/escape_text.h"
#include "support/options.h"

/* ---- writing ---- */

/*
 * Writes a name with each whitespace character replaced by '_', and adds the result to the set `words`, which lets the caller count
 * collisions. Returns whether any character was replaced, or -1 if out of memory.
 */
static int put_word(FILE *out, st_name_form form, const char *name, st_names *words) {
    char *word = strdup(name);
    if (word == NULL) return -1;
    for (char *at = word; (at = strpbrk(at, " \t\n\v\f\r")) != NULL;) *at = '_';

    /* The word2vec format has no quotes. */
    if (form == ST_NAME_ON_TERMINAL)
        st_name_print(out, form, word, (int64_t)strlen(word));
    else
        fputs(word, out);

    st_names_add(words, word, strlen(word)); /* only a note depends on it */
    const int is_changed = strcmp(word, name) != 0;
    free(word);
    return is_changed;
}

/* Returns the number of names that the format changes, or -1 if out of memory. */
static int64_t put_lines(FILE *out, int32_t format, const st_names *names, const st_tensor *points, st_names *words) {
    const st_name_form form = out == stdout && isatty(STDOUT_FILENO) ? ST_NAME_ON_TERMINAL : ST_NAME_IN_FILE;
    int64_t changed = 0;
    const int64_t cols = st_tensor_cols(points);
    const float *row = st_tensor_data(points);
    char number[32];
    if (format == ST_PLACES_WORD2VEC) fprintf(out, "%lld %lld\n", (long long)names->count, (long long)cols);
    for (int64_t i = 0; i < names->count; i++, row += st_tensor_row_stride(points)) {
        const char *const name = st_names_at(names, i);
        if (format == ST_PLACES_WORD2VEC) {
            const int is_changed = put_word(out, form, name, words);
            if (is_changed < 0) return -1;
            changed += is_changed;
        } else {
            st_name_print(out, form, name, (int64_t)strlen(name));
        }
        for (int64_t j = 0; j < cols; j++) {
            const int32_t length = st_format_element(ST_F32, &row[j], number);
            putc(format == ST_PLACES_WORD2VEC ? ' ' : '\t', out);
            fwrite(number, 1, (size_t)length, out);
        }
        putc('\n', out);
    }
    return changed;
}

static void report_changed_names(const char *command, int64_t changed, int64_t same) {
    if (changed <= 0) return;
    fprintf(stderr, "spiraltorch %s: %lld name%s with spaces, written as _ because the word2vec format requires it\n", command,
            (long long)changed, changed == 1 ? "" : "s");
    if (same > 0)
        fprintf(stderr, "spiraltorch %s: %lld of them became the same as another name; readers keep the first\n", command, (long long)same);
}

int st_coordinates_write(const char *command, const char *path, int32_t format, const st_names *names, const st_tensor *points, int quiet) {
    char *text = NULL;
    size_t size = 0;
    st_names words = {0};
    FILE *out = path != NULL ? open_memstream(&text, &size) : stdout;
    const int64_t changed = out != NULL ? put_lines(out, format, names, points, &words) : -1;
    if (!quiet && format == ST_PLACES_WORD2VEC) report_changed_names(command, changed, names->count - words.count);
    st_names_free(&words);
    /* main.c checks standard output for write errors. */
    if (path == NULL) return changed < 0 ? st_cli_fail(command, "out of memory") : ST_CLI_OK;
    int status = ST_CLI_OK;
#ifdef _WIN32
    const int is_whole = out != NULL && st_windows_close_text(out, &text, &size) == 0;
#else
    const int is_whole = out != NULL && fclose(out) == 0;
#endif
    if (!is_whole || changed < 0)
        status = st_cli_fail(command, "%s: out of memory for its text", path);
    else if (st_file_write(NULL, path, text, size) != ST_OK)
        status = st_cli_fail(command, "%s", st_last_message());
    free(text);
    return status;
}

/* ---- reading ---- */

typedef struct rows {
    float *data;
    int64_t cols;
    size_t used, room;
} rows;

/* Parses the last `cols` tab-separated fields of a record into `row`. Returns 0 if a field is missing or is not a finite number. */
static int read_coordinates(const char *record, int64_t length, int64_t cols, float *row) {
    for (int64_t i = cols; i-- > 0;) {
        char number[48];
        int64_t start = length;
        while (start > 0 && record[start - 1] != '\t') start--;
        if (start == 0 || length - start >= (int64_t)sizeof number) return 0;
        memcpy(number, record + start, (size_t)(length - start));
        number[length - start] = '\0';
        if (st_parse_element(number, ST_F32, &row[i]) != ST_OK || !isfinite(row[i])) return 0;
        length = start - 1;
    }
    return 1;
}

static int read_line(st_input *input, int64_t at, int64_t record, st_names *names, rows *to) {
    const char *text;
    int64_t length;
    const char *command = input->options.command;
    int status = st_input_text(input, at, ST_TEXT_NUMBER, &text, &length);
    if (status != ST_CLI_OK) return status;
    const int64_t count = names->count, number = st_names_add(names, text, (size_t)length);
    if (number >= 0 && number < count) return ST_CLI_OK; /* a duplicate name: keep the coordinates from its first line */
    if (to->used + (size_t)to->cols > to->room) {
        const size_t room = 2 * to->room + 1024 * (size_t)to->cols;
        float *data = realloc(to->data, room * sizeof *data);
        if (data != NULL) to->room = room;
        if (data != NULL) to->data = data;
    }
    if (number < 0 || to->used + (size_t)to->cols > to->room)
        return st_cli_fail(command, "%s: out of memory for the embeddings", input->name);
    status = st_input_text(input, at, ST_TEXT_RECORD, &text, &length);
    if (status != ST_CLI_OK) return status;
    if (!read_coordinates(text, length, to->cols, to->data + to->used))
        return st_cli_fail(command,
                           "%s, record %lld: expected a name and %lld coordinates, separated by tabs, as written by spiraltorch embed -o",
                           input->name, (long long)record + 1, (long long)to->cols);
    to->used += (size_t)to->cols;
    return ST_CLI_OK;
}

int st_coordinates_read(const st_input_options *options, st_names *names, st_tensor **points) {
    st_input_options own = *options;
    st_input input;
    st_input_block block;
    rows all = {0};
    own.format = ST_INPUT_FORMAT_TEXT;
    own.text = (st_delimited_options){
        .struct_size = sizeof own.text, .delimiter = '\t', .header = ST_HEADER_NO, .cells = ST_CELLS_TEXT, .column = "1"};
    *points = NULL;
    int status = st_input_open(&input, &own);
    all.cols = input.about.fields - 1;
    if (status == ST_CLI_OK && all.cols < 1)
        status = st_cli_fail(own.command, "%s: has no coordinates; name a file that spiraltorch embed -o wrote", input.name);
    while (status == ST_CLI_OK && (status = st_input_next(&input, &block)) == ST_CLI_OK && block.count > 0)
        for (int64_t i = 0; i < block.count && status == ST_CLI_OK; i++) status = read_line(&input, i, block.records[i], names, &all);
    st_input_close(&input);
    if (status == ST_CLI_OK) status = st_exit_status(own.command, st_tensor_from_data(NULL, names->count, all.cols, all.data, points));
    free(all.data);
    return status;
}
