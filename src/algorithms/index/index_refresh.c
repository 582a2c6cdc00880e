/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* index_refresh.c - brings an index up to date with its file, by replaying appended parts or by loading the file again. */
#include "base/fail.h"
#include "base/fp_env.h"
#include "index/index_history.h"
#include "index/index_write.h"

/* Replaying this many bytes takes about as long as entering one row in a new lookup table. */
enum { REPLAYED_BYTES_PER_ROW = 128 };

#ifdef _WIN32 /* whose mmap, in windows/posix.h, reads the file */
enum { MAPS_FILES = 0 };
#else
enum { MAPS_FILES = 1 };
#endif

/* Callers rely on these properties never changing once an index has them. */
static int continues(const st_row_shape *before, const st_row_shape *after) {
    return before->metric == after->metric &&
           (before->dtype == 0 || (before->dtype == after->dtype && before->cols == after->cols && before->has_names == after->has_names));
}

/* Whether the index has added or removed rows since its last save. */
static int has_unsaved_rows(const st_index *index) {
    return index->file.dropped_count > 0 || st_index_count_unsaved(index->state, &index->file, NULL) > 0;
}

/* Checks that an index may go on with a file that was just loaded, and updates *writer for that case. */
static st_status check_history(const st_index *index, const st_source *source, const st_index_file *loaded, st_catch_up_reason reason,
                               int32_t keep, st_index_writer *writer) {
    const int has_known_saves = st_file_contains(source, loaded, st_save_point_of(&index->file));
    if (!has_known_saves || writer->is_save_missing) {
        writer->id = 0;
        writer->is_save_missing = !st_file_contains(source, loaded, writer->last_save);
    }
    if (keep != ST_INDEX_FAIL_ON_CONFLICT) return ST_OK;
    /* A refresh follows a rebuilt index, and leaves it to the next save to report a loss. */
    if (reason != ST_FOR_REFRESH && writer->is_save_missing) return st_fail_missing_saves(source->name);
    const int may_follow = reason != ST_FOR_SAVE && !has_unsaved_rows(index);
    return has_known_saves || may_follow ? ST_OK : st_fail_missing_saves(source->name);
}

static st_status reload(st_index *index, const char *name, st_catch_up_reason reason, int32_t keep) {
    const st_host *host = &index->resources->host;
    const st_row_shape *shape = &index->state->shape;
    const st_index_path path = index->file.path;
    const st_index_options options = {
        .path = reason == ST_FOR_REFRESH ? path.name : path.target, .checks = index->checks, .no_first_pass = !shape->wants_codes};
    st_index_writer writer = index->writer;
    st_index_mapping *mapping;
    st_index_state *state;
    st_index_file file;
    st_status status = st_index_load_mapping(host, &options, ST_LARGE_PART, &state, &file, &mapping);
    if (status != ST_OK) state = NULL;
    /* A file that never had a vector suits any, so a worker can go on after it was deleted and created again. */
    if (status == ST_OK && state->shape.dtype == 0 && state->shape.metric == shape->metric) state->shape = *shape;
    if (status == ST_OK && !continues(shape, &state->shape))
        status = st_fail(ST_E_STATE, "%s: now has another metric, dtype, dimension or kind of ids; load it as a new index", name);
    if (status == ST_OK) status = check_history(index, &mapping->source, &file, reason, keep, &writer);
    st_index_mapping_release(host, mapping);
    if (status == ST_OK) status = st_index_rebase(index, name, keep, &state, &file);
    if (status != ST_OK) {
        st_index_state_release(host, state);
        st_index_file_forget(host, &file);
        return status;
    }
    if (reason != ST_FOR_REFRESH) {
        index->file.path = file.path;
        file.path = path;
    }
    index->writer = writer;
    st_index_adopt(index, state, &file);
    return ST_OK;
}

/* Loading maps large parts instead of copying them, but a writer must then build its lookup table again. Windows reads the whole file. */
static int is_replay_cheaper(const st_index *index, const st_source *source, st_catch_up_reason reason) {
    const st_index_state *state = index->state;
    const int64_t unsaved = state->rows - index->file.known + index->file.dropped_count;
    const int64_t copied = source->size - index->file.end + unsaved * (int64_t)state->shape.row_bytes;
    const int is_writer = reason != ST_FOR_REFRESH || unsaved > 0 || index->writer.id != 0;
    if (!MAPS_FILES && copied < source->size / 2) return 1; /* a replay reads its bytes, and then copies them */
    return copied < ST_LARGE_PART || (is_writer && state->table != NULL && copied / REPLAYED_BYTES_PER_ROW < state->rows);
}

st_status st_index_catch_up(st_index *index, const st_source *source, st_catch_up_reason reason, int32_t keep) {
    const int is_readable = st_index_check_mapping(index->state) == ST_OK;
    const st_file_change change = is_readable ? st_index_compare_file(index, source) : ST_FILE_OTHER;
    if (change == ST_FILE_SAME || change == ST_FILE_FAILED_SAVE) return ST_OK;
    if (!is_readable && (has_unsaved_rows(index) || st_removal_log_count(&index->removals) > 0))
        return st_fail(ST_E_STATE, "%s: was overwritten in place, and the index has unsaved changes; load it again", source->name);
    /* A missing save may be among the new parts, if the file that had it was put back. Only a reload looks for it. */
    if (change == ST_FILE_EXTENDED && !index->writer.is_save_missing && is_replay_cheaper(index, source, reason)) {
        const st_status status = st_index_replay(index, source, keep);
        if (status != ST_OK || st_index_compare_file(index, source) == ST_FILE_SAME) return status;
    }
    return reload(index, source->name, reason, keep); /* which also reports damage */
}

static st_status refresh(st_index *index, int32_t keep) {
    st_source source;
    if (index->file.path.name == NULL) return st_fail(ST_E_STATE, "the index has no file to refresh from; load it from one");
    if (index->transaction != NULL) return ST_OK; /* nobody else can have saved */
    st_status status = st_source_open_file(index->file.path.name, &source);
    if (status != ST_OK) return status;
    status = st_index_catch_up(index, &source, ST_FOR_REFRESH, keep);
    st_source_close(&source);
    if (status == ST_OK && keep != ST_INDEX_FAIL_ON_CONFLICT && index->writer.is_save_missing) index->writer = (st_index_writer){0};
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
