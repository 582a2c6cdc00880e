/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* shell_quote.h - quotes the words of commands that messages suggest. */
#ifndef ST_CLI_SUPPORT_SHELL_QUOTE_H
#define ST_CLI_SUPPORT_SHELL_QUOTE_H

#include <stddef.h>

/* Writes a word as a C string, quoted for a POSIX shell if necessary. Returns 0 if it had to be cut. size must be at least 3. */
int st_shell_quote(char *to, size_t size, const char *word, size_t length);

#endif
