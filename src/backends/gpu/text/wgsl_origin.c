/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* wgsl_origin.c - follows the comments that name the files of a composed kernel. */
#include "gpu/text/wgsl_origin.h"

#include <stdlib.h>
#include <string.h>

#include "base/fail.h"

static void begin_line(st_wgsl_origin *origin, const char *line) {
    static const char suffix[] = ".wgsl\n";
    origin->line += *line != '\t';
    if (strncmp(line, "// ", 3) != 0) return;
    const size_t stem = strcspn(line + 3, ". \n");
    if (strncmp(line + 3 + stem, suffix, sizeof suffix - 1) == 0) *origin = (st_wgsl_origin){line + 3, (int)(stem + sizeof suffix - 2), 1};
}

st_wgsl_origin st_wgsl_first_origin(const char *text) {
    static const char unnamed[] = "generated.wgsl";
    st_wgsl_origin origin = {unnamed, sizeof unnamed - 1, 0};
    begin_line(&origin, text);
    return origin;
}

void st_wgsl_advance(st_wgsl_origin *origin, const char *from, const char *to) {
    for (; from < to; from++)
        if (*from == '\n') begin_line(origin, from + 1);
}

void st_wgsl_locate_message(const char *text) {
    static const char label[] = "wgsl:";
    char message[ST_MESSAGE_BYTES], *rest;
    st_message_copy(message);
    const char *found = strstr(message, label), *line = text;
    if (found == NULL) return;
    for (long number = strtol(found + sizeof label - 1, &rest, 10); number > 1 && strchr(line, '\n') != NULL; number--)
        line = strchr(line, '\n') + 1;
    if (*rest != ':') return;
    st_wgsl_origin origin = st_wgsl_first_origin(text);
    st_wgsl_advance(&origin, text, line);
    rest += 1 + strspn(rest + 1, "0123456789"); /* the column does not count the file's indentation */
    st_fail(ST_E_UNSUPPORTED, "%.*s%.*s:%d%s", (int)(found - message), message, origin.file_length, origin.file, origin.line, rest);
}
