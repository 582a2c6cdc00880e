/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* unquote.c - strips the quotes around a field, and decodes the doubled or escaped quotes in it. */
#include "delimited/unquote.h"

#include <string.h>

#include "delimited/escaped_quotes.h"
#include "delimited/scalar_records.h"

int st_field_unquote(int32_t quotes, const char **text, size_t *length) {
    const char *open = *text, *end = *text + *length;
    while (quotes == ST_QUOTES_CSV && open < end && *open == ' ') open++;
    if (quotes == ST_QUOTES_NONE || end - open < 2 || *open != '"') return 0;
    while (quotes == ST_QUOTES_CSV && end[-1] == ' ') end--;
    if (end - open < 2 || end[-1] != '"') return 0;
    /* The field's last quote must be the one that closes it. The CSV scanner has already verified that, unless spaces precede the field. */
    const int is_sure = quotes == ST_QUOTES_CSV && open == *text;
    const size_t size = (size_t)(end - open);
    const int needs_check = !is_sure && memchr(open + 1, '"', size - 2) != NULL;
    if (needs_check && st_closing_quote(open, size, 1) != size - 1 && st_unescaped_quote(open, size, 1) != size - 1) return 0;
    *text = open + 1;
    *length = size - 2;
    return 1;
}

int st_number_unquote(const st_dialect *dialect, const char **text, size_t *length) {
    return st_field_unquote(dialect->quotes == ST_QUOTES_NONE ? ST_QUOTES_LINE : dialect->quotes, text, length);
}

/* Whether every backslash starts an escape: of a quote, a backslash, or, as MySQL writes them, a line break or NUL (\0). */
static int has_only_escapes(const char *text, size_t length) {
    for (size_t i = 0; i < length; i++)
        if (text[i] == '\\' && (++i == length || strchr("\"\\\r\n0", text[i]) == NULL)) return 0;
    return 1;
}

/*
 * Copies text without its escaping backslashes, and returns the bytes written. Some writers escape only quotes, and leave backslashes as
 * they are. A backslash that escapes nothing reveals that, like the third one in \\host\share. Only quotes are unescaped then, so that the
 * leading pair is kept. MySQL's \0 is always copied unchanged.
 */
static size_t remove_escapes(const char *text, size_t length, char *copy) {
    const char *const escaped = has_only_escapes(text, length) ? "\"\\\r\n" : "\"";
    size_t used = 0;
    for (size_t i = 0; i < length; i++) {
        if (text[i] == '\\' && i + 1 < length && strchr(escaped, text[i + 1]) != NULL) i++;
        copy[used++] = text[i];
    }
    return used;
}

size_t st_field_unescape(const char *text, size_t length, int has_escapes, char *copy) {
    size_t used = 0;
    if (has_escapes && memchr(text, '"', length) == NULL) return remove_escapes(text, length, copy);
    for (size_t i = 0; i < length; i++) {
        copy[used++] = text[i];
        if (text[i] == '"' && (++i == length || text[i] != '"')) return remove_escapes(text, length, copy);
    }
    return used;
}
