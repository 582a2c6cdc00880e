/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* log_records.c - helpers for structured logs: line prefixes, lists of field names and keys, and string escapes. */
#include "delimited/log_records.h"

#include <stdio.h>
#include <string.h>

#include "base/show_text.h"
#include "base/utf8.h"
#include "delimited/name_encodings.h"

const char *st_log_line_start(const char *at, const char *end) {
    for (;;) {
        while (at < end && (unsigned char)*at <= ' ') at++;
        const size_t marks = st_utf8_marks_length(at, (size_t)(end - at));
        if (marks == 0) return at;
        at += marks;
    }
}

/*
 * Whether a line's prefix ends with the tag P. In the CRI log format of container runtimes, P marks every part of a split line except the
 * last.
 */
static int ends_in_partial_tag(const char *at, const char *end) {
    enum { LENGTH = sizeof "stdout P " - 1 };
    return end - at >= LENGTH && (memcmp(end - LENGTH, "stdout P ", LENGTH) == 0 || memcmp(end - LENGTH, "stderr P ", LENGTH) == 0);
}

const char *st_json_skip_prefix(const char *at, const char *end) {
    const char *const brace = memchr(at, '{', (size_t)(end - at));
    if (brace == NULL || brace == at) return at;
    /*
     * The text before the brace is not a prefix if it contains a quote or ends with one of these characters. The object is then a cell of a
     * table, the value of a key=value pair, or part of a larger JSON text.
     */
    const char last = brace[-1];
    if (last == ',' || last == ';' || last == '=' || last == '[' || memchr(at, '"', (size_t)(brace - at)) != NULL) return at;
    return ends_in_partial_tag(at, brace) ? at : brace;
}

void st_log_fields_add(st_log_fields *fields, const char *name, size_t length) {
    memcpy(fields->names[fields->count], name, length);
    fields->names[fields->count][length] = '\0';
    fields->by_length[length] |= (st_log_set)1 << fields->count++;
}

void st_log_keys_add(st_log_keys *keys, const char *key, size_t length) {
    char shown[64];
    if (keys->is_full || length == 0) return;
    const size_t size = strlen(st_show_text(shown, sizeof shown, key, length)), used = strlen(keys->list);
    for (const char *at = keys->list; (at = strstr(at, shown)) != NULL; at++)
        if ((at == keys->list || at[-1] == ' ') && (at[size] == '\0' || at[size] == ',')) return;
    keys->is_full = used + size + sizeof ", , ..." > sizeof keys->list;
    snprintf(keys->list + used, sizeof keys->list - used, "%s%s", used > 0 ? ", " : "", keys->is_full ? "..." : shown);
}

/* Returns the UTF-16 code unit of the escape \uXXXX at `at`, or -1 if there is no such escape. */
static int32_t read_code_unit(const char *at, const char *end) {
    int32_t code = 0;
    if (end - at < 6 || at[0] != '\\' || at[1] != 'u') return -1;
    for (int i = 2; i < 6; i++) {
        const int letter = at[i] | ' ';
        const int digit = at[i] >= '0' && at[i] <= '9' ? at[i] - '0' : letter >= 'a' && letter <= 'f' ? letter - 'a' + 10 : -1;
        if (digit < 0) return -1;
        code = 16 * code + digit;
    }
    return code;
}

size_t st_log_unescape(const char *text, size_t length, char *copy) {
    static const char escapes[] = "\"'\\/bfnrt", meanings[] = "\"'\\/\b\f\n\r\t";
    size_t used = 0;
    for (const char *at = text, *const end = text + length; at < end;) {
        const char *const escape = *at == '\\' && at + 1 < end ? memchr(escapes, at[1], sizeof escapes - 1) : NULL;
        int32_t code = read_code_unit(at, end);
        if (code < 0) {
            copy[used++] = *(escape != NULL ? &meanings[escape - escapes] : at);
            at += escape != NULL ? 2 : 1;
            continue;
        }
        at += 6;
        const int32_t low = code >= 0xd800 && code < 0xdc00 ? read_code_unit(at, end) : -1;
        if (low >= 0xdc00 && low < 0xe000) {
            code = 0x10000 + (code - 0xd800) * 0x400 + (low - 0xdc00);
            at += 6;
        }
        /* Callers keep text in C strings, so NUL is replaced by U+FFFD, as an unpaired surrogate is. */
        used += st_encode_utf8(code == 0 || (code >= 0xd800 && code < 0xe000) ? 0xfffd : (uint32_t)code, copy + used);
    }
    return used;
}
