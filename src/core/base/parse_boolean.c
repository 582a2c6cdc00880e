/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* parse_boolean.c - parses Boolean words such as on and off. */
#include "base/parse_boolean.h"

#include <stddef.h>

#include "base/environment.h"
#include "base/fail.h"

/* Whether text equals the lowercase `word`, ignoring case. Only ASCII letters are folded, so the locale has no effect. */
static int is_word(const char *text, const char *word) {
    while (*text != '\0' && (*text == *word || (*text >= 'A' && *text <= 'Z' && *text + ('a' - 'A') == *word))) {
        text++;
        word++;
    }
    return *text == '\0' && *word == '\0';
}

int st_switch_of(const char *text) {
    static const char *const words[][2] = {{"0", "1"}, {"off", "on"}, {"no", "yes"}, {"false", "true"}};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (is_word(text, words[i][0])) return ST_SWITCH_OFF;
        if (is_word(text, words[i][1])) return ST_SWITCH_ON;
    }
    return ST_SWITCH_UNKNOWN;
}

st_status st_switch_variable(const char *name, int32_t by_default, int32_t *is_on) {
    const char *text = st_variable(name);
    const int value = text == NULL ? by_default : st_switch_of(text);
    *is_on = value == ST_SWITCH_UNKNOWN ? by_default : value;
    if (value != ST_SWITCH_UNKNOWN) return ST_OK;
    return st_fail(ST_E_ARGUMENT, "%s is \"%.40s\"; set it to on or off (or 1 or 0), or unset it", name, text);
}
