/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* reading_notes.c - see reading_notes.h. */
#include "io/reading_notes.h"

#include <string.h>

#include "io/input_files.h"

static void print(st_input *input, const char *note) {
    st_progress_hide(&input->progress);
    st_input_note(input, st_input_has_files(&input->options) ? input->options.paths[input->file] : NULL, note);
}

void st_reading_notes_print(st_input *input, const st_delimited_info *info, int is_end) {
    if (input->options.quiet || input->file < input->noted_files) return; /* the latter on a second pass */
    if (strlen(info->late_note) > input->noted_bytes) {
        print(input, info->late_note + input->noted_bytes + (input->noted_bytes > 0 ? strlen("; ") : 0));
        input->noted_bytes = strlen(info->late_note);
    }
    if (!is_end) return;
    input->noted_files = input->file + 1;
    input->noted_bytes = 0;
}
