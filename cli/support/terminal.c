/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* terminal.c - see terminal.h. */
#include "support/terminal.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

void st_terminal_bold(int is_on) {
    const char *no_color = getenv("NO_COLOR"), *terminal = getenv("TERM");
    if (!isatty(STDOUT_FILENO) || (no_color != NULL && *no_color) || (terminal != NULL && strcmp(terminal, "dumb") == 0)) return;
    fputs(is_on ? "\033[1m" : "\033[0m", stdout);
}

int32_t st_terminal_round(char text[32]) {
    char rounded[32], *end;
    const double number = strtod(text, &end);
    int32_t length = (int32_t)strlen(text);
    if (*end != '\0' || strchr(text, '.') == NULL) return length;
    if (fabs(number) < 1e5 || fabs(number) >= 1e15) {
        snprintf(rounded, sizeof rounded, "%.7g", number);
    } else {
        end = rounded + snprintf(rounded, sizeof rounded, "%.2f", number);
        while (end[-1] == '0') end--;
        end[end[-1] == '.' ? -1 : 0] = '\0';
    }
    if ((int32_t)strlen(rounded) < length) length = snprintf(text, 32, "%s", rounded);
    return length;
}

const char *st_terminal_heading(char heading[ST_HEADING_BYTES], const char *name, const char *unit) {
    if (unit == NULL || *unit == '\0' || snprintf(heading, ST_HEADING_BYTES, "%s (%s)", name, unit) >= ST_HEADING_BYTES)
        snprintf(heading, ST_HEADING_BYTES, "%s", name);
    return heading;
}

void st_terminal_wrap(const char *text, int column, int indent, int width) {
    for (int size; *(text += strspn(text, " \n")); text += size) {
        size = (int)strcspn(text, " \n");
        if (column > indent && column + 1 + size > width) column = printf("\n%*s", indent, "") - 1;
        column += printf("%s%.*s", column > indent ? " " : "", size, text);
    }
    putchar('\n');
}
