/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* conversion_hint.c - see conversion_hint.h. File names reach the converters as quoted arguments, never as part of their code.
 */
#include "io/conversion_hint.h"

#include <stdio.h>
#include <string.h>

#include "io/input_files.h"
#include "support/options.h"
#include "support/shell_quote.h"

enum { MAX_ARGUMENTS = 64, LINE_BYTES = 1500 };

static const char *arguments[MAX_ARGUMENTS];
static int argument_count;

#define PANDAS(read) "python3 -c 'import pandas,sys;pandas." read "(sys.argv[1]).to_csv(sys.stdout,index=False)'"

typedef struct converter {
    const char *format; /* as the library's message names it */
    const char *command;
} converter;

static const converter converters[] = {
    {"a JSON file", PANDAS("read_json")},
    {"a Parquet file", PANDAS("read_parquet")},
    {"an Arrow file", PANDAS("read_feather")},
    {"a Feather file", PANDAS("read_feather")},
    {"an Excel file", PANDAS("read_excel")},
    {"an old Excel file", PANDAS("read_excel")},
    {"an OpenDocument file", PANDAS("read_excel")},
    {"a tar archive", "tar -xOf"},
    {"compressed by bzip2", "bzip2 -dc"},
    {"compressed by xz", "xz -dc"},
    {"compressed by lz4", "lz4 -dc"},
};

typedef struct line {
    char text[LINE_BYTES];
    size_t length;
    int is_unusable; /* too long, or with control characters, which error messages replace */
} line;

static void add(line *to, const char *text, size_t length) {
    for (size_t i = 0; i < length; i++) to->is_unusable |= (unsigned char)text[i] < ' ' || text[i] == 127;
    to->is_unusable |= length >= LINE_BYTES - to->length;
    if (to->is_unusable) return;
    memcpy(to->text + to->length, text, length);
    to->length += length;
}

static void add_text(line *to, const char *text) { add(to, text, strlen(text)); }

/* Appends one word, quoted for a POSIX shell if necessary. */
static void add_quoted(line *to, const char *word, size_t length) {
    char quoted[LINE_BYTES];
    to->is_unusable |= !st_shell_quote(quoted, sizeof quoted, word, length);
    add_text(to, quoted);
}

/* "./" keeps a name from being taken for an option, a URL or a remote host. */
static void add_path(line *to, const char *before, const char *path) {
    add_text(to, before);
    if (path[0] == '-' || (path[0] != '/' && strchr(path, ':') != NULL)) add_text(to, "./");
    add_quoted(to, path, strlen(path));
}

void st_conversion_hint_start(int argc, char **argv) {
#ifndef _WIN32 /* whose shells quote differently */
    for (argument_count = 0; argc <= MAX_ARGUMENTS && argument_count < argc; argument_count++)
        arguments[argument_count] = argv[argument_count];
#else
    (void)argc, (void)argv;
#endif
}

static const converter *find_converter(const char *message) {
    for (size_t i = 0; i < sizeof converters / sizeof converters[0]; i++) {
        char phrase[96];
        snprintf(phrase, sizeof phrase, ": is %s, which is not supported;", converters[i].format);
        if (strstr(message, phrase) != NULL) return &converters[i];
    }
    return NULL;
}

int st_conversion_hint_print(const st_input *input, const char *message) {
    const st_input_options *options = &input->options;
    const converter *found = find_converter(message);
    line pipeline = {.length = 0};
    int is_replaced = 0;
    /* A named pipe has the path "-" too. */
    if (found == NULL || input->name == NULL || st_input_has_files(options) || strcmp(options->path, "-") == 0) return 0;
    add_text(&pipeline, found->command);
    add_path(&pipeline, " ", options->path);
    add_text(&pipeline, " |");
    for (int i = 0; i < argument_count; i++) {
        const char *word = arguments[i] == options->path ? "-" : arguments[i];
        is_replaced |= word != arguments[i];
        add_text(&pipeline, " ");
        add_quoted(&pipeline, word, strlen(word));
    }
    if (pipeline.is_unusable || !is_replaced) return 0;
    st_cli_fail(options->command, "%s: is %s, which is not supported; convert it with: %s", input->name, found->format, pipeline.text);
    return 1;
}
