/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* lists.c - lists of shapes, kinds, dtypes and numbers, read entry by entry. */
#include "bench/lists.h"

#include <stdlib.h>
#include <string.h>

#include "bench/bench.h"

enum { MOST_THREADS = 4096 };

static int read_number(const char *command, const char *option, const char *text, int64_t high, st_list_entry *found) {
    if (!st_options_number(text, 1, high, &found->first)) {
        return st_cli_usage(command, "%s: '%s' is not an integer from 1 to %lld", option, text, (long long)high);
    }
    return ST_CLI_OK;
}

static int read_shape(const char *command, const char *option, const char *text, st_list_entry *found) {
    const char *cross = strchr(text, 'x');
    char rows[32] = "";
    if (cross && (size_t)(cross - text) < sizeof rows) {
        memcpy(rows, text, (size_t)(cross - text));
        if (st_options_number(rows, 1, INT64_MAX, &found->first) &&
            st_options_number(cross + 1, 1, INT64_MAX, &found->second)) {
            return ST_CLI_OK;
        }
    }
    return st_cli_usage(command, "%s: '%s' is not ROWSxCOLS with both at least 1, such as 8x65536", option, text);
}

/* Only tune takes fft and matmul in a list. */
static int read_kind(const char *command, const char *option, const char *text, int is_tuned, st_list_entry *found) {
    static const int32_t kinds[] = {ST_TOPK, ST_MIDK, ST_BOTTOMK, ST_FFT, ST_MATMUL};
    for (size_t i = 0; i < (is_tuned ? 5 : 3); i++) {
        if (strcmp(st_kind_name(kinds[i]), text) == 0) {
            found->first = kinds[i];
            return ST_CLI_OK;
        }
    }
    if (strcmp(text, st_kind_name(ST_FFT)) == 0) {
        return st_cli_usage(command, "%s: fft cannot be combined with other kinds", option);
    }
    return st_cli_usage(command, "%s: '%s' is not one of topk, midk, bottomk%s", option, text, is_tuned ? ", fft, matmul" : "");
}

static int read_dtype(const char *command, const char *option, const char *text, st_list_entry *found) {
    st_dtype dtype = 0;
    const int status = st_options_dtype(command, option, text, &dtype);
    found->first = dtype;
    return status;
}

static int read_data(const char *command, const char *option, const char *text, st_list_entry *found) {
    for (int32_t i = 0; st_bench_data_name(i); i++) {
        if (strcmp(st_bench_data_name(i), text) == 0) {
            found->first = i;
            return ST_CLI_OK;
        }
    }
    return st_cli_usage(command, "%s: '%s' is not one of normal, asc, desc, equal, few, neginf, narrow", option, text);
}

static int read_entry(const char *command, const char *option, int what, const char *text, st_list_entry *found) {
    switch (what) {
    case ST_LIST_SHAPES: return read_shape(command, option, text, found);
    case ST_LIST_KINDS: return read_kind(command, option, text, 0, found);
    case ST_LIST_TUNED_KINDS: return read_kind(command, option, text, 1, found);
    case ST_LIST_DTYPES: return read_dtype(command, option, text, found);
    case ST_LIST_DATA: return read_data(command, option, text, found);
    default: return read_number(command, option, text, what == ST_LIST_THREADS ? MOST_THREADS : INT64_MAX, found);
    }
}

int st_list_split(const char *command, const char *option, char *text, const char ***parts, int64_t *count) {
    int64_t commas = 0;
    for (const char *at = text; *at; at++) {
        commas += *at == ',';
    }
    *parts = calloc((size_t)commas + 1, sizeof **parts);
    *count = 0;
    if (!*parts) {
        return st_cli_fail(command, "%s: not enough memory for this list", option);
    }
    for (char *at = text; at;) {
        char *comma = strchr(at, ',');
        if (comma) {
            *comma = '\0';
        }
        if (!*at) {
            return st_cli_usage(command, "%s: an entry of the list is empty; write entries between single commas", option);
        }
        (*parts)[(*count)++] = at;
        at = comma ? comma + 1 : NULL;
    }
    return ST_CLI_OK;
}

int st_list_read(const char *command, const char *option, int what, const char *text, st_list *list) {
    char *copy = strdup(text);
    const char **parts = NULL;
    int64_t count = 0;
    list->entries = NULL;
    list->count = 0;
    int status = copy ? st_list_split(command, option, copy, &parts, &count)
                      : st_cli_fail(command, "%s: not enough memory", option);
    if (status == ST_CLI_OK) {
        list->entries = calloc((size_t)count, sizeof *list->entries);
        status = list->entries ? ST_CLI_OK : st_cli_fail(command, "%s: not enough memory for this list", option);
    }
    for (int64_t i = 0; status == ST_CLI_OK && i < count; i++) {
        status = read_entry(command, option, what, parts[i], &list->entries[i]);
        list->count = i + 1;
    }
    free(parts);
    free(copy);
    return status;
}
