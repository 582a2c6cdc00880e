/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* conversion_hint.c - see conversion_hint.h. File and column names reach the converters as quoted arguments, never as part of their code.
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
#define RECORDS(modules, getter)                                                                                                           \
    "python3 -c 'import csv," modules ",sys;k=sys.argv[1:];w=csv.writer(sys.stdout);w.writerow(k);"                                        \
    "w.writerows(map(" getter ",k) for s in sys.stdin if s.strip())'"

typedef struct converter {
    const char *format; /* as the library's message names it */
    const char *command;
    int takes_columns; /* it takes column names and reads standard input, instead of taking the file */
} converter;

static const converter converters[] = {
    {"a file of JSON lines", RECORDS("json", "json.loads(s).get"), 1},
    {"a logfmt file", RECORDS("re", "{n:q or v for n,q,v in re.findall(r\"([^\\s=]+)=(?:\\\"((?:\\\\.|[^\\\"])*)\\\"|(\\S*))\",s)}.get"),
     1},
    {"a JSON file", PANDAS("read_json"), 0},
    {"a Parquet file", PANDAS("read_parquet"), 0},
    {"an Arrow file", PANDAS("read_feather"), 0},
    {"a Feather file", PANDAS("read_feather"), 0},
    {"an Excel file", PANDAS("read_excel"), 0},
    {"an old Excel file", PANDAS("read_excel"), 0},
    {"an OpenDocument file", PANDAS("read_excel"), 0},
    {"a tar archive", "tar -xOf", 0},
    {"compressed by bzip2", "bzip2 -dc", 0},
    {"compressed by xz", "xz -dc", 0},
    {"compressed by lz4", "lz4 -dc", 0},
};

/* For JSON lines if a name has a dot: a.b is the key "a.b", or else b in the object a. */
static const char nested_json[] =
    RECORDS("functools,json",
            "lambda n,r=json.loads(s):r.get(n,functools.reduce(lambda v,p:v.get(p) if type(v)==dict else None,n.split(\".\"),r))");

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

static int has_name(const char *list, const char *end, const char *name, size_t length) {
    for (; list < end; list += strcspn(list, ",") + 1)
        if (strcspn(list, ",") == length && memcmp(list, name, length) == 0) return 1;
    return 0;
}

/* Appends each column that the options name, once. Returns 0 if there is none, or if one is given by position. */
static int add_columns(line *to, const st_input_options *options) {
    const char *const lists[] = {options->text.column, options->text.show, options->text.by, options->time_column};
    line all = {.length = 0};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        if (lists[i] == NULL) continue;
        add_text(&all, lists[i]);
        add_text(&all, ",");
    }
    for (const char *name = all.text; *name && !all.is_unusable; name += strcspn(name, ",") + 1) {
        const size_t length = strcspn(name, ",");
        if (strspn(name, "-0123456789") == length) return 0;
        if (has_name(all.text, name, name, length)) continue;
        add_text(to, " ");
        add_quoted(to, name, length);
    }
    return all.length > 0 && !all.is_unusable;
}

static const char *decompressor_of(const char *path) {
    const char *dot = strrchr(path, '.');
    return dot == NULL                ? NULL
           : strcmp(dot, ".gz") == 0  ? "gzip -dc "
           : strcmp(dot, ".zst") == 0 ? "zstd -dc "
           : strcmp(dot, ".zip") == 0 ? "unzip -p "
                                      : NULL;
}

/* Returns 0 if the converter needs the names of columns, and the user gave none. */
static int add_converter(line *to, const converter *found, const st_input_options *options) {
    const char *decompressor = found->takes_columns ? decompressor_of(options->path) : NULL;
    line columns = {.length = 0};
    if (found->takes_columns && !add_columns(&columns, options)) return 0;
    if (decompressor != NULL) {
        add_path(to, decompressor, options->path);
        add_text(to, " | ");
    }
    add_text(to, found == &converters[0] && strchr(columns.text, '.') != NULL ? nested_json : found->command);
    add_text(to, columns.text);
    to->is_unusable |= columns.is_unusable;
    if (decompressor == NULL && strcmp(options->path, "-") != 0) add_path(to, found->takes_columns ? " <" : " ", options->path);
    return 1;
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
    if (found == NULL || input->name == NULL || st_input_has_files(options)) return 0;
    const int is_piped = strcmp(options->path, "-") == 0; /* a named pipe too, but that cannot be read again */
    if (is_piped && (!found->takes_columns || strcmp(input->name, "standard input") != 0)) return 0;
    if (!add_converter(&pipeline, found, options)) {
        if (is_piped) return 0;
        st_cli_fail(options->command,
                    "%s: is %s, which is not supported; name the field, as in %s NAME, to get a pipeline that converts it", input->name,
                    found->format, "--column");
        return 1;
    }
    add_text(&pipeline, " |");
    for (int i = 0; i < argument_count; i++) {
        const char *word = arguments[i] == options->path ? "-" : arguments[i];
        is_replaced |= word != arguments[i];
        add_text(&pipeline, " ");
        add_quoted(&pipeline, word, strlen(word));
    }
    if (pipeline.is_unusable || !(is_piped ? argument_count > 0 : is_replaced)) return 0;
    st_cli_fail(options->command, "%s: is %s, which is not supported; %s: %s", input->name, found->format,
                is_piped ? "pipe it into" : "convert it with", pipeline.text);
    return 1;
}
