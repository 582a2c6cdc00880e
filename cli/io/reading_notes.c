/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* reading_notes.c - see reading_notes.h. */
#include "io/reading_notes.h"

#include <stdio.h>
#include <string.h>

#include "io/input_files.h"

static void print(st_input *input, const char *note) {
    st_progress_hide(&input->progress);
    st_input_note(input, st_input_has_files(&input->options) ? input->options.paths[input->file] : NULL, note);
}

static void print_counts(st_input *input, const st_delimited_info *info) {
    char note[256];
    if (info->totals > 0) {
        snprintf(note, sizeof note, "left out %lld %s", (long long)info->totals,
                 info->totals == 1 ? "row that looks like a total" : "rows that look like totals");
        print(input, note);
    }
    if (info->non_records > 0) {
        snprintf(note, sizeof note, "skipped %lld %s %s, the first in line %lld", (long long)info->non_records,
                 info->non_records == 1 ? "line that is not a complete" : "lines that are not a complete",
                 info->format == ST_TEXT_FORMAT_LOGFMT ? "logfmt record" : "JSON object", (long long)info->first_non_record);
        print(input, note);
    }
    if (info->without_key > 0) {
        snprintf(note, sizeof note, "%lld %s no %s, so the key is empty", (long long)info->without_key,
                 info->without_key == 1 ? "record has" : "records have",
                 info->by_count == 1 ? info->names[info->show_count] : "value in a field of --by");
        print(input, note);
    }
}

void st_reading_notes_print(st_input *input, const st_delimited_info *info, int is_end) {
    if (input->options.quiet || input->file < input->noted_files) return; /* the latter on a second pass */
    if (strlen(info->late_note) > input->noted_bytes) {
        print(input, info->late_note + input->noted_bytes + (input->noted_bytes > 0 ? strlen("; ") : 0));
        input->noted_bytes = strlen(info->late_note);
    }
    if (!is_end) return;
    print_counts(input, info);
    input->noted_files = input->file + 1;
    input->noted_bytes = 0;
}
