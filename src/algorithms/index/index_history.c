/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* index_history.c - see index_history.h. */
#include "index/index_history.h"

#include <string.h>

#include "base/fail.h"
#include "spiraltorch/sample.h"

/* A rewrite keeps the stamps of this many most recent writers, in 64 KiB. The format has no such limit. */
enum { MAX_WRITERS = 4096 };

/* ---- finding a save ---- */

st_save_point st_save_point_of(const st_index_file *file) {
    st_save_point save = {.history = file->format.history, .end = file->end, .check = file->check};
    if (file->stamps.count > 0) save.stamp = file->stamps.stamps[file->stamps.count - 1];
    return save;
}

int st_file_begins_with(const st_source *source, st_save_point save) {
    const st_file_reader reader = st_file_reader_of(source);
    uint64_t check;
    return source->size >= save.end && reader.read(reader.user, save.end - (int64_t)sizeof check, &check, sizeof check) &&
           check == save.check;
}

/* Compares two histories without their stamps. A backup passes if it was saved to often enough and then rewritten. */
static int may_be_rewrite_after(const st_index_file *file, const st_file_history *known) {
    for (int i = 0; i < 2; i++)
        if (known->first_saves[i] != 0 && known->first_saves[i] != file->format.history.first_saves[i]) return 0;
    return file->earlier_saves >= known->saves;
}

int st_file_contains(const st_source *source, const st_index_file *file, st_save_point save) {
    if (save.history.saves == 0 || st_file_begins_with(source, save)) return 1;
    if (!may_be_rewrite_after(file, &save.history)) return 0;
    if (save.stamp.writer == 0) return 1;
    for (int64_t i = 0; i < file->stamps.count; i++) {
        const st_save_stamp stamp = file->stamps.stamps[i];
        if (stamp.writer == save.stamp.writer && stamp.number >= save.stamp.number) return 1;
    }
    return 0;
}

st_status st_fail_missing_saves(const char *name) {
    return st_fail(
        ST_E_STATE,
        "%s: may lack earlier saves: another program has changed it since, by replacing it with another index or a backup, or by dropping "
        "its history; save to another file, or refresh with keep \"theirs\" or \"ours\", which keeps only the unsaved changes",
        name);
}

/* ---- starting a history ---- */

/* Whether a file, or one that it has replaced, could pass for a successor of a new index. Any file with vectors can follow an empty one. */
static int needs_salt(const st_source *replaced, int is_empty) {
    const st_file_reader reader = st_file_reader_of(replaced);
    char bytes[sizeof(st_index_header)];
    const int64_t header_size = sizeof bytes;
    st_index_header header;
    st_part_view first;
    if (reader.size < header_size || !reader.read(reader.user, 0, bytes, sizeof bytes)) return 0;
    if (st_index_header_read(replaced->name, bytes, header_size, &header) != ST_OK) return 0;
    if (header.dtype == 0) return header.salt != 0;
    const st_row_shape shape = st_row_shape_of(&header);
    if (is_empty || st_part_find_frame(&shape, st_file_format_of(&header), &reader, header_size, header.check, &first) != ST_PART_WHOLE)
        return 1;
    const int is_rewritten_or_salted = first.record.earlier.first_saves[0] != 0;
    return is_rewritten_or_salted || reader.size > header_size + first.record.size;
}

st_file_history st_history_for_replacement(const st_source *replaced, const st_row_shape *shape) {
    const int is_empty = shape->dtype == 0;
    if (!needs_salt(replaced, is_empty)) return (st_file_history){0};
    /* The first record's checksum takes the place of the salt. An empty index has no record, so the salt itself counts as its save. */
    return (st_file_history){.first_saves = {st_fresh_seed() | 1}, .saves = is_empty ? 1 : 0};
}

/* ---- writing stamps ---- */

st_save_stamp st_next_stamp(st_index_writer *writer, const st_file_history *history) {
    if (writer->id == 0) writer->id = INT64_MIN + (int64_t)(st_fresh_seed() >> 1);
    return (st_save_stamp){writer->id, history->saves + 1};
}

static st_status keep_last_of_each_writer(const st_host *host, st_stamp_list *list) {
    st_key_table *seen;
    const int64_t limit = list->count < MAX_WRITERS ? list->count : MAX_WRITERS;
    if (limit == 0) return ST_OK;
    const st_status status = st_key_table_create(host, limit, &seen);
    if (status != ST_OK) return status;
    int64_t kept = 0; /* they gather at the end of the list */
    for (int64_t i = list->count - 1; i >= 0 && kept < limit; i--) {
        const st_save_stamp stamp = list->stamps[i];
        if (st_key_table_newest(seen, (uint64_t)stamp.writer) >= 0) continue;
        st_key_table_add(seen, (uint64_t)stamp.writer, kept++);
        list->stamps[list->count - kept] = stamp;
    }
    memmove(list->stamps, list->stamps + list->count - kept, (size_t)kept * sizeof *list->stamps);
    list->count = kept;
    st_key_table_release(host, seen);
    return ST_OK;
}

st_status st_continue_history(st_index *index, int is_rewrite, st_file_history *history, st_stamp_list *list) {
    const st_host *host = &index->resources->host;
    const st_index_file *file = &index->file;
    st_status status = ST_OK;
    *history = file->format.history;
    for (int64_t i = 0; i < file->stamps.count && status == ST_OK; i++) status = st_stamp_list_add(host, list, file->stamps.stamps[i]);
    if (status == ST_OK && is_rewrite && file->failed_check != 0) { /* others may have read that save from the file */
        st_file_history_add(history, file->failed_check);
        status = st_stamp_list_add(host, list, file->failed_stamp);
    }
    if (status == ST_OK) status = st_stamp_list_add(host, list, st_next_stamp(&index->writer, history));
    return status == ST_OK ? keep_last_of_each_writer(host, list) : status;
}
