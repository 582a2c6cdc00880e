/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * similar_keys.c - finds keys that print alike but form separate groups: "web" and "web ", or a letter and its Unicode decomposition.
 *
 * Each key that is not in its canonical form is converted, and looked up among the groups and among the converted keys before it.
 */
#include "rank/similar_keys.h"

#include <stdlib.h>
#include <string.h>

#include "support/escape_text.h"
#include "support/options.h"

static const char no_break_space[] = "\xc2\xa0";

static int is_space(char c) { return c == ' ' || c == '\t' || c == '\r'; }

static void trim(const char **text, int64_t *length) {
    for (;;) {
        const int leading = *length > 0 && is_space(**text) ? 1 : *length > 1 && memcmp(*text, no_break_space, 2) == 0 ? 2 : 0;
        *text += leading;
        *length -= leading;
        const char *const end = *text + *length;
        const int trailing = *length > 0 && is_space(end[-1]) ? 1 : *length > 1 && memcmp(end - 2, no_break_space, 2) == 0 ? 2 : 0;
        *length -= trailing;
        if (leading + trailing == 0) return;
    }
}

static int is_padded(st_group_name group) {
    for (const char *at = group.fields; at < group.fields + group.bytes;) {
        int64_t length;
        const char *text = st_texts_next(&at, &length);
        const int64_t before = length;
        trim(&text, &length);
        if (length != before) return 1;
    }
    return 0;
}

static int append_trimmed(st_texts *key, const char *text, int64_t length) {
    trim(&text, &length);
    return st_texts_append(key, text, length);
}

/*
 * Whether a key may have a character that NFKC changes or composes: a combining mark, a Hangul jamo, a kana voicing mark, or a sign such as
 * ohm or micro. Of two keys that differ only in normalization form, at least one does.
 */
static int may_be_unnormalized(st_group_name group) {
    const unsigned char *bytes = (const unsigned char *)group.fields;
    for (size_t i = 0; i + 1 < group.bytes; i++) {
        if (bytes[i] < 0xc2) continue;
        const int pair = bytes[i] << 8 | bytes[i + 1];
        if (bytes[i] == 0xcc || bytes[i] == 0xcd || (pair >= 0xe185 && pair <= 0xe187)) return 1;
        if (pair == 0xc2b5 || pair == 0xce87 || pair == 0xe284) return 1;
        if (pair == 0xe382 && i + 2 < group.bytes && (bytes[i + 2] == 0x99 || bytes[i + 2] == 0x9a)) return 1;
    }
    return 0;
}

static int has_non_ascii(st_group_name group) {
    for (size_t i = 0; i < group.bytes; i++)
        if ((unsigned char)group.fields[i] >= 0x80) return 1;
    return 0;
}

static int append_decomposed(st_texts *key, const char *text, int64_t length) {
    if (!st_utf8_is(text, length)) return st_texts_append(key, text, length);
    char small[256];
    const int64_t size = st_delimited_decompose_name(text, length, small, sizeof small);
    if (size <= (int64_t)sizeof small) return st_texts_append(key, small, size);
    char *large = malloc((size_t)size);
    const int failed = large == NULL || st_texts_append(key, large, st_delimited_decompose_name(text, length, large, size)) != 0;
    free(large);
    return -failed;
}

typedef struct canonical_form {
    int (*is_suspect)(st_group_name group);                         /* true of at least one key of each similar pair */
    int (*may_change)(st_group_name group);                         /* true of every key that is not in this form */
    int (*append)(st_texts *key, const char *text, int64_t length); /* converts one column; 0, or -1 if out of memory */
    const char *difference, *remedy;
} canonical_form;

static const canonical_form forms[] = {
    {is_padded, is_padded, append_trimmed, "by surrounding spaces", "trim"},
    {may_be_unnormalized, has_non_ascii, append_decomposed, "in Unicode normalization form", "normalize"},
};

/* Returns 0, or -1 if out of memory. */
static int convert_key(const canonical_form *form, st_group_name group, st_texts *key) {
    key->used = 0;
    for (const char *at = group.fields; at < group.fields + group.bytes;) {
        int64_t length;
        const char *text = st_texts_next(&at, &length);
        if (form->append(key, text, length) != 0) return -1;
    }
    return 0;
}

/* Writes the start of a key for a one-line message: columns joined by commas, control characters as spaces. */
static void format_key(st_group_name group, char *shown, size_t size) {
    size_t used = 0;
    for (const char *at = group.fields; at < group.fields + group.bytes && used + 1 < size;) {
        int64_t length;
        if (at > group.fields) shown[used++] = ',';
        const char *text = st_texts_next(&at, &length);
        for (int64_t i = 0; i < length && used + 1 < size; i++) shown[used++] = (unsigned char)text[i] < ' ' ? ' ' : text[i];
    }
    for (size_t cut = 1; used + 1 == size && cut < 4; cut++) /* do not end within a character */
        if (!st_utf8_is(shown, (int64_t)used) && st_utf8_is(shown, (int64_t)(used - cut))) used -= cut;
    shown[used] = '\0';
}

static int has_suspect(const canonical_form *form, const st_groups *groups) {
    for (int64_t i = 0; i < groups->count; i++)
        if (form->is_suspect(st_groups_name(groups, i))) return 1;
    return 0;
}

/* Returns 0, or -1 if out of memory. */
static int add_key(st_key_encoder *encoder, const st_texts *key) {
    const st_key_column column = {
        .struct_size = sizeof column, .layout = ST_KEYS_FIXED, .length = 1, .items = key->bytes, .item_size = (int64_t)key->used};
    int32_t code;
    return st_key_encoder_add(encoder, &column, &code) == ST_OK ? 0 : -1;
}

/* *found: the first group that equals another after conversion; -1: none. Returns 0; -1: out of memory. */
static int find_similar(const canonical_form *form, const st_groups *groups, int64_t *found) {
    st_key_encoder *converted = NULL;
    st_texts key = {0};
    *found = -1;
    if (!has_suspect(form, groups)) return 0;
    int failed = st_key_encoder_open(NULL, &converted) != ST_OK;
    for (int64_t i = 0; i < groups->count && *found < 0 && !failed; i++) {
        const st_group_name group = st_groups_name(groups, i);
        if (!form->may_change(group)) continue;
        const int64_t before = st_key_encoder_count(converted);
        failed = convert_key(form, group, &key) != 0 || add_key(converted, &key) != 0;
        const int32_t other = failed ? -1 : st_groups_look_up(groups, key.bytes, key.used);
        if (!failed && (st_key_encoder_count(converted) == before || (other >= 0 && other != i))) *found = i;
    }
    st_key_encoder_close(converted);
    free(key.bytes);
    return -failed;
}

int st_note_similar_keys(st_rank_job *job, const st_groups *groups) {
    for (size_t i = 0; i < sizeof forms / sizeof forms[0] && !job->quiet; i++) {
        int64_t found;
        char shown[80];
        if (find_similar(&forms[i], groups, &found) != 0)
            return st_cli_fail(job->command, "out of memory for %lld groups", (long long)groups->count);
        if (found < 0) continue;
        format_key(st_groups_name(groups, found), shown, sizeof shown);
        st_job_note(job, "\"%s\" and another key differ only %s, and form separate groups; %s the keys to merge them", shown,
                    forms[i].difference, forms[i].remedy);
    }
    return ST_CLI_OK;
}
