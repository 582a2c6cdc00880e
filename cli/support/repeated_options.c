/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* repeated_options.c - see repeated_options.h. */
#include "support/repeated_options.h"

#include <stdio.h>
#include <string.h>

#include "support/shell_quote.h"

enum { LIST_BYTES = 512 };

static int is_quiet(const st_command *command) {
    for (int32_t i = 0; i < command->option_count; i++)
        if (strcmp(command->options[i].name, "quiet") == 0) return *(const int32_t *)command->options[i].target;
    return 0;
}

/* Whether the value is a comma-separated list. The placeholder in --help shows this, except for two lists of columns. */
static int takes_list(const st_option *option) {
    return strstr(option->value, ",...") != NULL || strcmp(option->value, "LIST") == 0 || strcmp(option->name, "by") == 0 ||
           strcmp(option->name, "show") == 0;
}

static int is_same(const st_option_use *one, const st_option_use *other) {
    return one->option == other->option && strcmp(one->value, other->value) == 0;
}

/* Joins the distinct values of the option of uses[last] with commas, and quotes them for a shell. Returns 0 if they do not fit. */
static int join_values(const st_option_use *uses, int last, char quoted[LIST_BYTES]) {
    char list[LIST_BYTES] = "";
    size_t length = 0;
    for (int i = 0; i <= last; i++) {
        if (uses[i].option != uses[last].option) continue;
        int first = 0;
        while (!is_same(&uses[first], &uses[i])) first++;
        if (first < i) continue;
        length += (size_t)snprintf(list + length, sizeof list - length, "%s%s", length > 0 ? "," : "", uses[i].value);
        if (length >= sizeof list) return 0;
    }
    return st_shell_quote(quoted, LIST_BYTES, list, length);
}

static void print_note(const st_command *command, const st_option_use *uses, int last) {
    const st_option *option = uses[last].option;
    char name[64], list[LIST_BYTES];
    if (uses[last].is_short)
        snprintf(name, sizeof name, "-%c", option->letter);
    else
        snprintf(name, sizeof name, "--%s", option->name);
    if (takes_list(option) && join_values(uses, last, list))
        st_cli_fail(command->name, "%s: is repeated, and only its last value, '%s', is used; to use all, write %s %s", name,
                    uses[last].value, name, list);
    else
        st_cli_fail(command->name, "%s: is repeated, and only its last value, '%s', is used", name, uses[last].value);
}

void st_repeated_options_note(const st_command *command, const st_option_use *uses, int count) {
    if (is_quiet(command)) return;
    for (int32_t i = 0; i < command->option_count; i++) {
        int last = -1, differs = 0;
        for (int at = 0; at < count; at++) {
            if (uses[at].option != &command->options[i]) continue;
            differs |= last >= 0 && !is_same(&uses[last], &uses[at]);
            last = at;
        }
        if (differs) print_note(command, uses, last);
    }
}
