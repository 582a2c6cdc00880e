/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* paths.c - splits off a path's directory, and checks that it is writable. */
#define _GNU_SOURCE /* strndup */
#include "support/paths.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "support/options.h"

size_t st_cli_folder_length(const char *path) {
#ifdef _WIN32
    const char *separators = "/\\";
    const size_t drive = path[0] != '\0' && path[1] == ':' ? 2 : 0;
#else
    const char *separators = "/";
    const size_t drive = 0;
#endif
    size_t length = strlen(path);
    while (length > drive && strchr(separators, path[length - 1]) == NULL) length--;
    return length;
}

char *st_cli_folder_of(const char *path) {
    const size_t length = st_cli_folder_length(path);
    if (length == 0) return strdup(".");
    if (path[length - 1] != ':') return strndup(path, length > 1 && path[length - 2] != ':' ? length - 1 : length);
    return strdup((char[]){path[0], ':', '.', '\0'}); /* a drive's own folder */
}

int st_cli_check_writable(const char *command, const char *path) {
    struct stat about;
    if (stat(path, &about) == 0) {
        if (S_ISDIR(about.st_mode)) return st_cli_fail(command, "%s: is a folder; name a file", path);
        return ST_CLI_OK;
    }
    char *folder = st_cli_folder_of(path);
    if (folder == NULL) return st_cli_fail(command, "out of memory");
    const int is_good = access(folder, W_OK | X_OK) == 0;
    const int cause = errno;
    free(folder);
    return is_good ? ST_CLI_OK : st_cli_fail(command, "%s: cannot be written: %s", path, strerror(cause));
}

int st_cli_is_same_file(const char *one, const char *other) {
    struct stat first, second;
    if (one == NULL || other == NULL) return 0;
    /* Windows has no inode numbers. */
    if (stat(one, &first) != 0 || stat(other, &second) != 0 || first.st_ino == 0) return strcmp(one, other) == 0;
    return first.st_dev == second.st_dev && first.st_ino == second.st_ino;
}

const char *st_cli_extension(const char *path) {
    const char *name = path + st_cli_folder_length(path), *dot = strrchr(name, '.');
    return dot != NULL && dot != name ? dot : "";
}

void st_cli_note_extension(const char *command, const char *path, const char *extension, const char *format) {
    const char *given = st_cli_extension(path);
    if (*given && strcasecmp(given, extension) != 0)
        st_cli_fail(command, "%s will be %s, despite its name; %s is the usual extension", path, format, extension);
}

void st_cli_note_prefix(const char *command, const char *prefix) {
    static const char *const extensions[] = {".csv", ".tsv", ".txt", ".json", ".xlsx", ".parquet", ".npy", ".npz"};
    for (size_t i = 0; prefix != NULL && i < sizeof extensions / sizeof extensions[0]; i++)
        if (strcasecmp(st_cli_extension(prefix), extensions[i]) == 0)
            st_cli_fail(command, "-o takes a prefix, and writes NumPy arrays such as %s.values.npy; for text, leave it out and use > FILE",
                        prefix);
}

void st_cli_note_picture(const char *command, const char *path) {
    if (path != NULL) st_cli_note_extension(command, path, ".png", "a PNG image");
}

int st_cli_cannot_plot(const char *command, const char *path) {
    return st_cli_fail(command,
                       "%s: this build cannot draw plots; omit the option that names this file, or build from source on Linux or macOS "
                       "with libpng and FreeType (Debian: libpng-dev libfreetype-dev)",
                       path);
}

int st_cli_default_input(const char *command, const char **path) {
    struct stat about;
    if (*path != NULL) return ST_CLI_OK;
    if (fstat(STDIN_FILENO, &about) != 0 || !(S_ISFIFO(about.st_mode) || S_ISREG(about.st_mode) || S_ISSOCK(about.st_mode)))
        return st_cli_usage(command, "INPUT: missing; name a file, or pipe something in; see usage: spiraltorch %s --help", command);
    *path = "-";
    return ST_CLI_OK;
}
