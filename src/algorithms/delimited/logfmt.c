/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * logfmt.c - parses a line of key=value pairs. Words without = are ignored, such as the time that a log collector puts first.
 *
 *     2024-03-01T12:00:00Z router: at=info path="/a b" service=18ms
 */
#include "delimited/duration_parts.h"
#include "delimited/log_scan.h"
#include "delimited/unit_words.h"

static int is_space(char c) { return (unsigned char)c <= ' '; }

/*
 * Returns the end of the word at `at`. A JSON string inside the word is skipped as a whole, even if it contains spaces, so that ms=9 in
 * {"msg":"took ms=9"} is not mistaken for a pair.
 */
INLINE const char *skip_word(const char *at, const char *end) {
    st_log_value string;
    for (const char *const start = at;;) {
        while (!is_space(*at) && *at != '"') at++;
        if (*at != '"') return at;
        const int opens = at > start && strchr("{[:,", at[-1]) != NULL;
        const char *const after = opens ? st_log_read_string(at, end, &string) : NULL;
        at = after != NULL ? after : at + 1;
    }
}

/* Reads a value in single quotes, as Python prints it. Returns the position after it, or NULL if the next quote does not end a word. */
static const char *read_single_quoted(const char *at, const char *end, st_log_value *value) {
    const char *const text = ++at;
    while (at < end && *at != '\'') at += *at == '\\' ? 2 : 1;
    if (at >= end || !(is_space(at[1]) || at[1] == ',')) return NULL;
    const size_t length = (size_t)(at - text);
    *value = (st_log_value){text, (uint32_t)length, memchr(text, '\\', length) != NULL ? ST_LOG_ESCAPED : ST_LOG_STRING};
    return at + 1;
}

/* Reads the value at `at`, and returns the position after it. Returns NULL if it opens a double quote that does not close. */
static const char *read_value(const char *at, const char *end, st_log_value *value) {
    if (*at == '"') return st_log_read_string(at, end, value);
    const char *const after = *at == '\'' ? read_single_quoted(at, end, value) : NULL;
    if (after != NULL) return after;
    const char *const stop = skip_word(at, end);
    *value = (st_log_value){at, (uint32_t)(stop - at), ST_LOG_BARE};
    return stop;
}

/* Extends a bare number over a unit in the next word, and over further parts: took=30 ms, took=1 min 50 s, took=1min 50s. */
static void take_unit(st_log_value *value, const char *end, bool reads_sizes) {
    const char *const stop = value->text + value->length;
    if (value->kind != ST_LOG_BARE || *stop != ' ') return;
    if (end[-1] == '\r') end--;
    if (!st_is_digit(stop[-1])) {
        if (st_is_digit(stop[1])) value->length = (uint32_t)(st_minutes_end(value->text, stop, end, '.') - value->text);
        return;
    }
    st_plain_field word = {.text = stop + 1};
    while (!is_space(word.text[word.length]) && word.text[word.length] != '=') word.length++;
    /* Without ST_CELLS_UNITS, a number of bytes or bits can still be read as it is. */
    const double least_bytes = reads_sizes ? 0 : 1;
    const int is_unit = word.text[word.length] != '=' && (st_unit_seconds(word) != 0 || st_unit_bytes(word) > least_bytes);
    if (is_unit) value->length = (uint32_t)(st_parts_end(value->text, word.text + word.length, end, '.') - value->text);
}

int st_logfmt_line_read(const st_log_fields *fields, const char *at, const char *end, st_log_keys *keys, st_log_value *values) {
    int pairs = 0;
    for (;;) {
        while (at < end && is_space(*at)) at++;
        if (at >= end) return pairs;
        const char *const key = at;
        st_log_value value;
        while (!is_space(*at) && *at != '=' && *at != '"') at++;
        const size_t length = (size_t)(at - key);
        if (*at != '=' || length == 0) {
            at = *key == '"' ? st_log_read_string(key, end, &value) : key;
        } else if ((at = read_value(at + 1, end, &value)) != NULL) {
            const st_log_set named = st_log_fields_named(fields, key, length);
            if (named != 0) take_unit(&value, end, fields->reads_sizes);
            st_log_store(values, named, value);
            if (keys != NULL) st_log_keys_add(keys, key, length);
            pairs++;
        }
        if (at == NULL) return 0;
        at = skip_word(at, end);
    }
}
