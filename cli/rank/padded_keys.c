/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * padded_keys.c - finds keys such as "web" and "web ", which print alike but form separate groups.
 *
 * Only padded keys cost anything. Each is trimmed and looked up among the groups, and among the trimmed keys before it.
 */
#include "rank/padded_keys.h"

#include <stdlib.h>
#include <string.h>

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

/* Writes a group's key with every column trimmed. 0; -1: out of memory. */
static int trim_key(st_group_name group, st_texts *key) {
    key->used = 0;
    for (const char *at = group.fields; at < group.fields + group.bytes;) {
        int64_t length;
        const char *text = st_texts_next(&at, &length);
        trim(&text, &length);
        if (st_texts_append(key, text, length) != 0) return -1;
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
    shown[used] = '\0';
}

/* *found: the first padded group that equals another after trimming; -1: none. Returns 0; -1: out of memory. */
static int find_padded(const st_groups *groups, int64_t *found) {
    st_groups trimmed = {0};
    st_texts key = {0};
    int failed = 0;
    *found = -1;
    for (int64_t i = 0; i < groups->count && *found < 0 && !failed; i++) {
        st_group_name group = st_groups_name(groups, i);
        if (!is_padded(group)) continue;
        const int64_t before = trimmed.count;
        failed = trim_key(group, &key) != 0 || st_groups_add(&trimmed, key.bytes, key.used) != 0;
        if (!failed && (trimmed.count == before || st_groups_look_up(groups, key.bytes, key.used) >= 0)) *found = i;
    }
    st_groups_free(&trimmed);
    free(key.bytes);
    return -failed;
}

int st_note_padded_keys(st_rank_job *job, const st_groups *groups) {
    int64_t found;
    char shown[80];
    if (job->quiet) return ST_CLI_OK;
    if (find_padded(groups, &found) != 0) return st_cli_fail(job->command, "out of memory for %lld groups", (long long)groups->count);
    if (found < 0) return ST_CLI_OK;
    format_key(st_groups_name(groups, found), shown, sizeof shown);
    st_job_note(job, "\"%s\" and another key differ only by surrounding spaces, and form separate groups; trim the keys to merge them",
                shown);
    return ST_CLI_OK;
}
