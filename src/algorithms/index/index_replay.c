/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * index_replay.c - applies the parts that others have appended, in time that does not depend on the size of the index. This keeps the
 * mapping, the lookup table, the filters' caches and a GPU's copy.
 *
 * Rows can only be appended or marked, so unsaved changes are undone by more changes. Here the index has removed b and added x, and another
 * writer has saved y. Marked rows are in parentheses:
 *
 *     the index            a (b) c  x
 *     changes undone       a (b) c (x)  b
 *     parts applied        a (b) c (x)  b  y        the contents of the file
 *     changes reapplied    a (b) c (x) (b) y  x     by st_index_rebase; only this state is published
 *
 * A restored row such as b never stays, because one of the two sides removes it. So the live rows have the order of the file.
 */
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "index/index_format.h"

static st_status remove_row(const st_host *host, st_index_state *next, st_index_place place) {
    const st_status status = st_index_block_need_marks(host, next->spans[place.span].block);
    if (status == ST_OK) st_index_mark(next, place);
    return status;
}

/* Appends rows of a block, whose names have `text` bytes. *next is replaced by a copy, because that has capacity for another span. */
static st_status append_rows(const st_host *host, const st_index_block *source, int64_t from, int64_t count, size_t text,
                             st_index_state **next) {
    st_index_state *state;
    st_status status = st_index_state_copy(host, *next, &state);
    if (status != ST_OK) return status;
    st_index_state_release(host, *next);
    *next = state;
    status = st_index_need_table(host, state, count);
    if (status == ST_OK) status = st_index_reserve_rows(host, state, count, text);
    if (status != ST_OK) return status;
    const st_index_span *last = &state->spans[state->span_count - 1];
    st_index_block_copy_rows(&state->shape, source, from, count, last->block, last->count);
    st_index_commit_rows(state, count);
    return ST_OK;
}

static st_status undo_unsaved_changes(const st_host *host, const st_index_file *file, st_index_state **next) {
    const int64_t rows = (*next)->rows;
    st_index_place place = {0, 0};
    st_status status = ST_OK;
    if (file->known == rows && file->dropped_count == 0) return ST_OK;
    if ((*next)->ascends && (*next)->tail == NULL) status = st_index_start_tail(host, *next, rows, 0);
    for (int64_t row = file->known; row < rows && status == ST_OK; row++) {
        const st_index_place added = st_index_place_of(*next, row);
        if (!st_index_is_gone(*next, added)) status = remove_row(host, *next, added);
    }
    if (status == ST_OK && file->dropped_count > 0) status = st_index_need_table(host, file->base, 0);
    for (int64_t i = 0; i < file->dropped_count && status == ST_OK; i++) {
        if (!st_index_find_id(file->base, file->dropped[i], &place)) continue; /* only in a corrupt file */
        const st_index_block *block = file->base->spans[place.span].block;
        const size_t text = file->base->shape.has_names ? strlen(st_index_block_name(block, place.at)) + 1 : 0;
        status = append_rows(host, block, place.at, 1, text, next);
    }
    return status;
}

/* `bytes` is the beginning of the part. */
static st_status apply_part(const st_host *host, const st_part_view *part, char *bytes, st_index_state **next) {
    st_index_state *state = *next;
    st_index_place place = {0, 0};
    if (!state->shape.has_names && !part->head.ascends) state->ascends = 0;
    state->next_id = part->head.next_id;
    st_status status = st_index_need_table(host, state, part->head.rows);
    for (int64_t i = 0; i < part->head.removed && status == ST_OK; i++)
        if (st_index_find_id(state, part->removed[i], &place)) status = remove_row(host, state, place);
    if (status != ST_OK || part->head.rows == 0) return status;
    const st_index_block source = st_part_block(&state->shape, part, bytes);
    return append_rows(host, &source, 0, source.room, source.text_used, next);
}

/*
 * Builds the state of the file, whose `size` new bytes are given, and updates *file. *next stays NULL if they have no valid part. Their
 * stamps are appended to the index's list, which would be slow to copy.
 */
static st_status apply_parts(st_index *index, char *bytes, int64_t size, st_index_state **next, st_index_file *file) {
    const st_host *host = &index->resources->host;
    st_status status = ST_OK;
    st_part_view part;
    for (int64_t at = 0; status == ST_OK; at += part.record.size) {
        const st_part_finding found = st_part_find(&index->state->shape, file->format, bytes, size, at, file->check, &part);
        if (found != ST_PART_WHOLE || !st_part_is_sound(&part)) break;
        if (*next == NULL) {
            status = st_index_state_copy(host, index->state, next);
            if (status != ST_OK) break;
            (*next)->change++;
            status = undo_unsaved_changes(host, &index->file, next);
        }
        if (status == ST_OK) status = apply_part(host, &part, bytes + at, next);
        st_index_file_add_part(file, &part.head, &part.record);
        if (status == ST_OK) status = st_stamp_list_add(host, &index->file.stamps, st_appended_stamp(file, &part.record));
        file->known = (*next)->rows;
    }
    return status;
}

/* Returns a copy that owns nothing: it has no path, stamps or unsaved changes. */
static st_index_file saved_part_of(st_index_file file) {
    file.path = (st_index_path){0};
    file.stamps = (st_stamp_list){0};
    file.failed_check = 0;
    file.dropped = NULL;
    file.dropped_count = 0;
    file.dropped_bytes = 0;
    file.base = NULL;
    return file;
}

st_status st_index_replay(st_index *index, const st_source *source, int32_t keep) {
    const st_host *host = &index->resources->host;
    st_index_file file = saved_part_of(index->file);
    st_index_state *next = NULL;
    const size_t size = (size_t)(source->size - file.end);
    const int64_t known_stamps = index->file.stamps.count;
    size_t got = 0;
    char *bytes = st_allocate(host, size); /* not mapped, because a writer may truncate an unfinished part */
    if (bytes == NULL) return st_fail(ST_E_MEMORY, "%s: no memory to read its changes", source->name);
    st_status status = st_source_read(source, file.end, bytes, size, -1, &got);
    if (status == ST_OK) status = st_index_need_table(host, index->state, 0);
    if (status == ST_OK) status = apply_parts(index, bytes, (int64_t)got, &next, &file);
    st_release(host, bytes, size);
    if (next == NULL) return status;
    if (status == ST_OK) status = st_index_rebase(index, source->name, keep, &next, &file);
    if (status != ST_OK) {
        index->detach_as = next->compactions + 1;
        index->file.stamps.count = known_stamps;
        st_index_state_release(host, next);
        st_index_file_forget(host, &file);
        return status;
    }
    file.stamps = index->file.stamps;
    index->file.stamps = (st_stamp_list){0};
    st_index_replace_file(index, &file);
    st_index_set_state(index, next);
    st_index_compact_rows(index);
    return ST_OK;
}
