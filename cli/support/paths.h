/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* paths.h - the directory of a path or output prefix, and whether a file can be written there. */
#ifndef ST_CLI_SUPPORT_PATHS_H
#define ST_CLI_SUPPORT_PATHS_H

#include <stddef.h>

/* Returns the length of the directory part, including its slash. On Windows, a backslash or a drive's colon also ends it. */
size_t st_cli_folder_length(const char *path);

/* Returns the directory, which the caller frees, or NULL if out of memory. */
char *st_cli_folder_of(const char *path);

/* Checks before long work that `path` can be written. Returns ST_CLI_OK, or prints an error and returns an exit status. */
int st_cli_check_writable(const char *command, const char *path);

/* Replaces a NULL *path by "-" if standard input is a pipe or a file. Otherwise prints an error. Returns an exit status or ST_CLI_OK. */
int st_cli_default_input(const char *command, const char **path);

/* Returns the extension of the file name with its dot, or "". */
const char *st_cli_extension(const char *path);

/* Prints a note if the path has an extension other than that of the file's real `format`, such as "a PNG image". */
void st_cli_note_extension(const char *command, const char *path, const char *extension, const char *format);

/* The same for a plot, which is a PNG image. path may be NULL. */
void st_cli_note_picture(const char *command, const char *path);

/* The same for the prefix of -o, if it looks like the name of a whole file. */
void st_cli_note_prefix(const char *command, const char *prefix);

/* Prints the error for a plot that was requested from a build without ST_PICTURE. Returns the exit status. */
int st_cli_cannot_plot(const char *command, const char *path);

/* Whether two paths name one file. Files that do not exist yet are compared by name. A NULL path names no file. */
int st_cli_is_same_file(const char *one, const char *other);

#endif
