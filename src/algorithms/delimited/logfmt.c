/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * logfmt.c - parses a line of key=value pairs. Words without = are ignored, such as the time that a log collector puts first.
 *
 *     2024-03-01T12:00:00Z router: at=info path="/a b" service=18ms
 */
#include "delimited/log_scan.h"

static int is_space(char c) { return (unsigned char)c <= ' '; }

int st_logfmt_line_read(const st_log_fields *fields, const char *at, const char *end, st_log_keys *keys, st_log_value *values) {
    int pairs = 0;
    for (;;) {
        while (at < end && is_space(*at)) at++;
        if (at >= end) return pairs;
        const char *const key = at;
        while (!is_space(*at) && *at != '=' && *at != '"') at++;
        const size_t length = (size_t)(at - key);
        const int is_pair = *at == '=' && length > 0;
        at += is_pair;
        st_log_value value = {.text = at, .kind = ST_LOG_BARE};
        const int is_quoted = *at == '"' && (is_pair || length == 0);
        if (is_quoted && (at = st_log_read_string(at, end, &value)) == NULL) return 0;
        while (!is_space(*at)) at++;
        if (!is_quoted) value.length = (uint32_t)(at - value.text);
        if (!is_pair) continue;
        pairs++;
        st_log_store(values, st_log_fields_named(fields, key, length), value);
        if (keys != NULL) st_log_keys_add(keys, key, length);
    }
}
