/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* unsupported_formats.c - identifies unsupported file formats and suggests a conversion command. */
#include "io/unsupported_formats.h"

#include <string.h>

#include "base/fail.h"
#include "base/utf8.h"

#define PANDAS(read) "python3 -c \"import pandas; pandas." read "('FILE').to_csv('FILE.csv', index=False)\""

typedef struct foreign_format {
    const char *magic;
    size_t length;
    int is_text; /* a CSV header could also start with this magic, so it counts only if a control character follows */
    const char *what, *command;
} foreign_format;

static const foreign_format formats[] = {
    {"PAR1", 4, 1, "a Parquet file", PANDAS("read_parquet")},
    {"ARROW1", 6, 1, "an Arrow file", PANDAS("read_feather")},
    {"FEA1", 4, 1, "a Feather file", PANDAS("read_feather")},
    {"\xff\xff\xff\xff", 4, 0, "a stream of Arrow",
     "python3 -c \"import pyarrow; pyarrow.ipc.open_stream('FILE').read_pandas().to_csv('FILE.csv')\""},
    {"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1", 8, 0, "an old Excel file", "libreoffice --headless --convert-to csv FILE"},
    {"SQLite format 3", 16, 0, "an SQLite database", "sqlite3 -header -csv FILE 'SELECT * FROM TABLE' >FILE.csv"},
    {"\x89HDF\r\n\x1a\n", 8, 0, "an HDF5 file", "python3 -c \"import h5py, numpy; numpy.save('FILE.npy', h5py.File('FILE')['NAME'][()])\""},
    {"BZh", 3, 1, "compressed by bzip2", "bzip2 -dk FILE"},
    {"\xfd"
     "7zXZ",
     6, 0, "compressed by xz", "xz -dk FILE"},
    {"\x04\x22\x4d\x18", 4, 0, "compressed by lz4", "lz4 -dk FILE"},
};

static st_status fail_unsupported(const char *name, const char *what, const char *command) {
    return st_fail(ST_E_FORMAT, "%s: is %s, which is not supported; convert it with: %s", name, what, command);
}

static int has_control(const unsigned char *bytes, size_t count) {
    for (size_t i = 0; i < count; i++)
        if (bytes[i] < 9 || (bytes[i] > 13 && bytes[i] < 32)) return 1;
    return 0;
}

st_status st_refuse_foreign(const char *name, const unsigned char *bytes, size_t count) {
    for (size_t i = 0; i < sizeof formats / sizeof formats[0]; i++) {
        const foreign_format *format = &formats[i];
        if (count < format->length || memcmp(bytes, format->magic, format->length) != 0) continue;
        if (!format->is_text || has_control(bytes + format->length, count - format->length))
            return fail_unsupported(name, format->what, format->command);
    }
    return ST_OK;
}

st_status st_refuse_foreign_archive(const char *name, const char *member) {
    static const char *const command = "libreoffice --headless --convert-to csv FILE";
    if (strncmp(member, "xl/", 3) == 0) return fail_unsupported(name, "an Excel file", command);
    if (strcmp(member, "content.xml") == 0) return fail_unsupported(name, "an OpenDocument file", command);
    return ST_OK;
}

st_status st_refuse_tar(const char *name, const char *text, size_t length) {
    const int is_tar = length >= 512 && memcmp(text + 257, "ustar", 5) == 0 && memchr(text, '\0', 257) != NULL;
    return is_tar ? fail_unsupported(name, "a tar archive", "tar -xOf FILE") : ST_OK;
}

static size_t skip_space(const char *text, size_t length, size_t at) {
    while (at < length && (text[at] == ' ' || (text[at] >= '\t' && text[at] <= '\r'))) at++;
    return at;
}

/* Whether an object begins at `at`: a brace, and then a name in quotes. */
static int begins_object(const char *text, size_t length, size_t at) {
    if (at >= length || text[at] != '{') return 0;
    at = skip_space(text, length, at + 1);
    return at < length && text[at] == '"';
}

/* Whether the line at `at` starts with two key=value pairs, separated by a space. A value may be quoted. */
static int begins_logfmt(const char *text, size_t length, size_t at) {
    for (int pairs = 0;; at++) {
        const size_t start = at;
        while (at < length && (unsigned char)text[at] > ' ' && strchr("=\",;|", text[at]) == NULL) at++;
        if (at == start || at == length || text[at] != '=') return 0;
        if (++pairs == 2) return 1;
        for (int is_quoted = 0; at < length && text[at] != '\n' && (is_quoted || text[at] != ' '); at++) {
            if (text[at] == '"') is_quoted = !is_quoted;
            if (text[at] == '\\' && is_quoted && at + 1 < length) at++;
        }
        if (at == length || text[at] != ' ') return 0;
    }
}

int st_records_kind(const char *text, size_t length) {
    const size_t first = skip_space(text, length, st_utf8_marks_length(text, length));
    if (first < length && text[first] == '[')
        return begins_object(text, length, skip_space(text, length, first + 1)) ? ST_RECORDS_JSON : ST_RECORDS_TABLE;
    if (!begins_object(text, length, first)) return begins_logfmt(text, length, first) ? ST_RECORDS_LOGFMT : ST_RECORDS_TABLE;
    const char *end = memchr(text + first, '\n', length - first);
    while (end != NULL && (end[-1] == '\r' || end[-1] == ' ')) end--;
    return end == NULL || end[-1] == '}' ? ST_RECORDS_JSON_LINES : ST_RECORDS_JSON;
}

st_status st_refuse_json(const char *name) { return fail_unsupported(name, "a JSON file", PANDAS("read_json")); }
