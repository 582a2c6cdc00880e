/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* program_text.c - reading a rule program from a file or a pipe. */
#include "support/program_text.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "spiraltorch/io.h"
#include "spiraltorch/spiralk.h"
#include "support/interrupt.h"
#include "support/options.h"

enum { LIMIT = ST_SPIRALK_BYTES + 1 };

int st_program_text_read(const char *command, const char *path, st_program_text *text) {
    const int is_standard = strcmp(path, "-") == 0;
    struct stat about;
    uint64_t length = 0;
    *text = (st_program_text){.name = is_standard ? "standard input" : path, .bytes = malloc(LIMIT)};
    if (!text->bytes) {
        return st_cli_fail(command, "out of memory");
    }
    if (is_standard || (stat(path, &about) == 0 && !S_ISREG(about.st_mode))) {
        st_interrupt_watch(); /* a pipe can block, and Ctrl-C must end the wait */
    }
    st_interrupt_wait_begin();
    const st_status status = st_file_read_text(NULL, path, text->bytes, LIMIT, &length);
    st_interrupt_read_end();
    text->length = (size_t)length;
    if (status == ST_OK && !st_cli_interrupted()) {
        return ST_CLI_OK;
    }
    free(text->bytes);
    text->bytes = NULL;
    return st_cli_interrupted() ? ST_CLI_INTERRUPTED : st_cli_fail(command, "%s", st_last_message());
}
