/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * index_refresh.c - brings an index up to date with its file. A few appended parts are applied as changes, which keeps the mapping, the
 * lookup table, the filters' caches and a GPU's copy. In all other cases the file is loaded again, and unsaved changes are reapplied.
 */
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "index/index_write.h"

/* ---- appended parts ---- */

/* Does all that can fail before a part is applied to a copy of the state. */
static st_status prepare(const st_host *host, const st_part_view *part, st_index_state *next) {
    st_index_place place = {0, 0};
    if (!next->shape.has_names && !part->head.ascends) next->ascends = 0;
    st_status status = st_index_need_table(host, next, part->head.rows);
    for (int64_t i = 0; i < part->head.removed && status == ST_OK; i++)
        if (st_index_find_id(next, part->removed[i], &place)) status = st_index_block_need_marks(host, next->spans[place.span].block);
    return status == ST_OK && part->head.rows > 0 ? st_index_reserve_rows(host, next, part->head.rows, (size_t)part->head.text_bytes)
                                                  : status;
}

/* Publishes the state after one save. `bytes` is the beginning of its part. */
static st_status apply_part(st_index *index, const st_part_view *part, char *bytes) {
    const st_host *host = &index->resources->host;
    st_index_state *next;
    st_index_place place = {0, 0};
    st_status status = st_index_state_copy(host, index->state, &next);
    if (status != ST_OK) return status;
    next->change++;
    status = prepare(host, part, next);
    if (status != ST_OK) {
        st_index_state_release(host, next);
        return status;
    }
    const int32_t spans = next->span_count;
    next->span_count = index->state->span_count; /* lookups must not see a span that is still empty */
    for (int64_t i = 0; i < part->head.removed; i++)
        if (st_index_find_id(next, part->removed[i], &place)) st_index_mark(next, place);
    next->span_count = spans;
    if (part->head.rows > 0) {
        const st_index_block source = st_part_block(&next->shape, part, bytes);
        st_index_block_copy_rows(&next->shape, &source, 0, source.room, next->spans[spans - 1].block, next->spans[spans - 1].count);
        st_index_commit_rows(next, source.room);
    }
    next->next_id = part->head.next_id;
    st_index_file_add_part(&index->file, &part->head, &part->record);
    index->file.known = next->rows;
    st_index_set_state(index, next);
    st_index_compact_rows(index);
    return ST_OK;
}

/* Applies the complete and sound parts that follow the known ones. They are read, because a writer may truncate the file after them. */
static st_status apply_parts(st_index *index, const st_source *source) {
    const st_host *host = &index->resources->host;
    const st_index_file *file = &index->file;
    const size_t size = (size_t)(source->size - file->end);
    char *bytes = st_allocate(host, size);
    size_t got = 0;
    st_part_view part;
    if (bytes == NULL) return st_fail(ST_E_MEMORY, "%s: no memory to read its changes", source->name);
    st_status status = st_source_read(source, file->end, bytes, size, -1, &got);
    for (int64_t at = 0; status == ST_OK; at += part.record.size) {
        if (st_part_find(&index->state->shape, file->format, bytes, (int64_t)got, at, file->check, &part) != ST_PART_WHOLE ||
            !st_part_is_sound(&part))
            break;
        status = apply_part(index, &part, bytes + at);
    }
    st_release(host, bytes, size);
    return status;
}

/* ---- the whole file ---- */

/* Callers rely on these properties never changing once an index has them. */
static int continues(const st_row_shape *before, const st_row_shape *after) {
    return before->metric == after->metric &&
           (before->dtype == 0 || (before->dtype == after->dtype && before->cols == after->cols && before->has_names == after->has_names));
}

static int has_unsaved_changes(const st_index *index) {
    return index->file.dropped_count > 0 || st_index_count_unsaved(index->state, &index->file, NULL) > 0;
}

/*
 * Whether a file extends the index's, or was rewritten after the last save that the index knows. Otherwise it lacks what was saved,
 * although nobody has removed that.
 */
static int has_same_history(const st_index *index, const st_source *source, const st_index_file *loaded) {
    const st_file_history *known = &index->file.format.history;
    for (int i = 0; i < 2; i++)
        if (known->first_saves[i] != 0 && known->first_saves[i] != loaded->format.history.first_saves[i]) return 0;
    return loaded->earlier_saves >= known->saves || st_index_compare_file(index, source) != ST_FILE_OTHER;
}

static st_status reload(st_index *index, const st_source *source, int is_saving, int32_t keep) {
    const char *name = source->name;
    const st_host *host = &index->resources->host;
    const st_row_shape *shape = &index->state->shape;
    const st_index_path path = index->file.path;
    const st_index_options options = {
        .path = is_saving ? path.target : path.name, .checks = index->checks, .no_first_pass = !shape->wants_codes};
    st_index_state *state;
    st_index_file file;
    st_status status = st_index_load(host, &options, ST_LARGE_PART, &state, &file);
    if (status != ST_OK) return status;
    const int needs_same_history = keep == ST_INDEX_FAIL_ON_CONFLICT && (is_saving || has_unsaved_changes(index));
    if (!continues(shape, &state->shape))
        status = st_fail(ST_E_STATE, "%s: now has another metric, dtype, dimension or kind of ids; load it as a new index", name);
    else if (needs_same_history && !has_same_history(index, source, &file))
        status = st_fail(ST_E_STATE,
                         "%s: another program has changed it since, by replacing it with another index; save to another file, or refresh "
                         "with keep \"theirs\" or \"ours\", which keeps only the unsaved changes",
                         name);
    else
        status = st_index_rebase(index, name, keep, &state, &file);
    if (status != ST_OK) {
        st_index_state_release(host, state);
        st_index_file_forget(host, &file);
        return status;
    }
    if (is_saving) {
        index->file.path = file.path;
        file.path = path;
    }
    st_index_adopt(index, state, &file);
    return ST_OK;
}

st_status st_index_catch_up(st_index *index, const st_source *source, int is_saving, int32_t keep) {
    const st_index_file *file = &index->file;
    const int is_readable = st_index_check_mapping(index->state) == ST_OK;
    const st_file_change change = is_readable ? st_index_compare_file(index, source) : ST_FILE_OTHER;
    if (change == ST_FILE_SAME || change == ST_FILE_FAILED_SAVE) return ST_OK;
    if (!is_readable && has_unsaved_changes(index))
        return st_fail(ST_E_STATE, "%s: was overwritten in place, and the index has unsaved changes; load it again", source->name);
    if (change == ST_FILE_EXTENDED && source->size - file->end < ST_LARGE_PART && file->known == index->state->rows &&
        file->dropped_count == 0) {
        const st_status status = apply_parts(index, source);
        if (status != ST_OK || st_index_compare_file(index, source) == ST_FILE_SAME) return status;
    }
    return reload(index, source, is_saving, keep); /* which also reports damage */
}

static st_status refresh(st_index *index, int32_t keep) {
    st_source source;
    if (index->file.path.name == NULL) return st_fail(ST_E_STATE, "the index has no file to refresh from; load it from one");
    st_status status = st_source_open_file(index->file.path.name, &source);
    if (status != ST_OK) return status;
    status = st_index_catch_up(index, &source, 0, keep);
    st_source_close(&source);
    return status;
}

st_status st_index_refresh(st_index *index, int32_t *changed) { return st_index_refresh_with(index, ST_INDEX_FAIL_ON_CONFLICT, changed); }

st_status st_index_refresh_with(st_index *index, int32_t keep, int32_t *changed) {
    ST_PLAIN_FLOATS;
    if (changed != NULL) *changed = 0;
    if (keep < ST_INDEX_FAIL_ON_CONFLICT || keep > ST_INDEX_KEEP_OURS)
        return st_fail(ST_E_ARGUMENT, "keep is %d; use ST_INDEX_FAIL_ON_CONFLICT, ST_INDEX_KEEP_THEIRS or ST_INDEX_KEEP_OURS", keep);
    st_status status = st_index_begin_reload(index);
    if (status != ST_OK) return status;
    const uint64_t before = index->file.check;
    status = refresh(index, keep);
    if (changed != NULL) *changed = index->file.check != before;
    st_index_end_change(index);
    return status;
}
