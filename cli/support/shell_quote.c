/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* shell_quote.c - see shell_quote.h. */
#include "support/shell_quote.h"

#include <string.h>

int st_shell_quote(char *to, size_t size, const char *word, size_t length) {
    static const char safe[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+.,/:@";
    const int is_quoted = length == 0 || strspn(word, safe) < length;
    size_t used = 0, at = 0;
    if (is_quoted) to[used++] = '\'';
    for (; at < length; at++) {
        const size_t bytes = word[at] == '\'' ? 4 : 1;
        if (used + bytes + 2 > size) break;
        memcpy(to + used, word[at] == '\'' ? "'\\''" : word + at, bytes);
        used += bytes;
    }
    if (is_quoted) to[used++] = '\'';
    to[used] = '\0';
    return at == length;
}
