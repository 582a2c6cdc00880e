/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * index_save.c - saves an index, by appending a part to its file or by writing a new file that replaces it. Existing mappings of the old
 * file stay valid.
 *
 * Small parts waste space and slow loading, so a save merges all parts once the small ones are 1 / MERGE_SHARE of the file. Each appended
 * byte thus causes at most MERGE_SHARE more to be written. A merge keeps the file's format, and is skipped if it fails.
 */
#define _GNU_SOURCE /* fchown, ftruncate and fsync */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#ifdef __linux__
#include <sys/xattr.h>
#endif

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "index/index_history.h"
#include "index/index_lock.h"
#include "index/index_write.h"
#include "io/sync_file.h"
#include "io/system_error.h"
#include "io/whole_file.h"

enum { MERGE_SHARE = 10, MIN_MERGED_PARTS = 8, MIN_MERGED_BYTES = 1 << 18 };

typedef enum rewrite_kind { PLAIN, MERGE, COMPACTION } rewrite_kind;

static st_status write_bytes(void *whole, int64_t at, const void *bytes, size_t count) {
    return st_whole_file_write(whole, at, bytes, count);
}

static st_status sync_file(void *user) {
    const st_whole_file *whole = user;
    return st_sync_file(whole->file) == 0 ? ST_OK : st_fail_system(errno, "%s: cannot flush it to disk", whole->name);
}

/* ---- a whole file ----------------------------------------------------------------------------------------------------------------- */

#ifdef __linux__
static int copy_acl(int from, int to) {
    static const char name[] = "system.posix_acl_access";
    char acl[4096];
    const ssize_t size = fgetxattr(from, name, acl, sizeof acl);
    if (size >= 0) return fsetxattr(to, name, acl, (size_t)size, 0) == 0;
    if (errno != ENODATA) return errno == ENOTSUP;
    return fremovexattr(to, name) == 0 || errno == ENODATA; /* one that it has inherited from its folder */
}
#endif

/*
 * Gives a new file the owner, group and access control list of the open file that it will replace, as far as that is allowed. Returns
 * whether the replacement then goes unnoticed, which it does not if the old file has other hard links.
 */
static int inherit_access(int old, int made) {
#ifdef _WIN32
    (void)old, (void)made; /* a file has its folder's permissions */
    return 1;
#else
    struct stat before, after;
    if (fstat(old, &before) != 0 || fstat(made, &after) != 0) return 0;
    int is_same = (before.st_uid == after.st_uid && before.st_gid == after.st_gid) || fchown(made, before.st_uid, before.st_gid) == 0;
    if (!is_same) (void)!fchown(made, (uid_t)-1, before.st_gid);
#ifdef __linux__
    is_same &= copy_acl(old, made);
#endif
    return is_same && before.st_nlink == 1;
#endif
}

/* Whether a state should be loaded from a new file: to release the file that this replaces or its removed rows, or to get codes. */
static int is_outdated(const st_index_state *state, st_file_format format, int is_own) {
    for (int32_t i = 0; i < state->span_count; i++) {
        const st_index_span *span = &state->spans[i];
        if (span->block->mapping != NULL && (is_own || span->gone > 0)) return 1;
        if (span->block->codes.rows == NULL && format.has_codes && state->shape.wants_codes) return 1;
    }
    return 0;
}

/* Loads an index from the file that it has just written. */
static st_status load_again(st_index *index) {
    const st_host *host = &index->resources->host;
    const st_index_options options = {.path = index->file.path.target, .no_first_pass = !index->state->shape.wants_codes};
    st_index_file file;
    st_index_state *state;
    const st_status status = st_index_load(host, &options, ST_LARGE_PART, &state, &file);
    if (status != ST_OK) return status;
    if (file.check == index->file.check) {
        const st_index_path loaded = file.path;
        file.path = index->file.path; /* it keeps its name, whose links may lead elsewhere by now */
        index->file.path = loaded;
        st_index_adopt(index, state, &file);
        return ST_OK;
    }
    /* Another process was faster to change it. The next refresh must load all of it. */
    index->file.needs_reload = 1;
    st_index_state_release(host, state);
    st_index_file_forget(host, &file);
    return ST_OK;
}

static int is_rewrite(const st_index_lock *lock) { return lock->is_own && lock->source.file >= 0; }

/* Writes a new file with this history and these stamps, and gives it its name. */
static st_status replace_file(st_index *index, st_index_lock *lock, rewrite_kind kind, st_file_history history, const st_stamp_list *list,
                              st_index_file *written) {
    const st_host *host = &index->resources->host;
    const st_index_state *state = index->state;
    st_file_format format = index->file.format;
    format.history = history;
    if (kind != MERGE) {
        format.version = ST_INDEX_VERSION;
        format.has_codes = st_index_has_codes(&state->shape);
    }
    st_whole_file whole;
    st_status status = st_whole_file_create(host, lock->path, 1, &whole);
    if (status != ST_OK) return status;
    if (is_rewrite(lock) && !inherit_access(lock->source.file, whole.file) && kind == MERGE) status = ST_E_STATE;
    const st_index_sink sink = {
        .write = write_bytes, .user = &whole, .name = whole.name, .stamps = list->stamps, .stamp_count = list->count};
    /* The copy has a new checksum, which must not cover up damage in the file that its rows come from. */
    if (status == ST_OK) status = st_index_verify_mapping(state);
    /* A center may be the mean of a single vector, which is a poor center and must not outlast a compaction. */
    if (status == ST_OK) status = st_index_write_file(host, state, format, kind != PLAIN, &sink, written);
    if (status == ST_OK) status = st_index_check_mapping(state);
    if (status != ST_OK) {
        st_whole_file_discard(host, &whole);
        return status;
    }
    /* A missing file has no lock, and another worker may create it first. */
    whole.is_exclusive = lock->is_own && lock->source.file < 0;
    return st_whole_file_commit(host, &whole, written->end);
}

/* Records that the file has all changes of the index. */
static void acknowledge(st_index *index) {
    index->writer.last_save = st_save_point_of(&index->file);
    st_removal_log_clear(&index->resources->host, &index->removals);
}

/* replace_file, after which the index refers to the new file. */
static st_status write_whole(st_index *index, st_index_lock *lock, rewrite_kind kind) {
    st_file_history history = {0};
    st_stamp_list list = {0};
    st_index_file written;
    st_status status = ST_OK;
    if (is_rewrite(lock) || index->file.stamps.count > 0)
        status = st_continue_history(index, is_rewrite(lock), &history, &list);
    else if (lock->source.file >= 0)
        history = st_history_for_replacement(&lock->source, &index->state->shape);
    if (status == ST_OK) status = replace_file(index, lock, kind, history, &list, &written);
    if (status != ST_OK) {
        st_release(&index->resources->host, list.stamps, list.bytes);
        return status;
    }
    if (index->state->shape.dtype == 0) list.count = 0; /* the file has no part to hold them */
    written.stamps = list;
    st_index_replace_file(index, &written);
    if (list.count == 0) index->writer.id = 0; /* a history starts */
    index->writer.is_save_missing = 0;
    acknowledge(index);
    if (kind == COMPACTION) return load_again(index); /* later saves would write the old centers */
    if (is_outdated(index->state, written.format, is_rewrite(lock))) (void)load_again(index);
    return ST_OK;
}

st_status st_index_create_file(const st_host *host, const char *path, int32_t metric) {
    const st_file_format format = {.version = ST_INDEX_VERSION};
    const st_index_header header = st_index_header_of(&(st_row_shape){.metric = metric}, format);
    struct stat about;
    st_whole_file whole;
    if (strcmp(path, "-") == 0) return st_fail(ST_E_ARGUMENT, "path: - is standard input, which cannot be created; name a file");
    if (stat(path, &about) == 0) return ST_OK;
    st_status status = st_whole_file_create(host, path, 1, &whole);
    if (status != ST_OK) return status;
    whole.is_exclusive = 1;
    status = st_whole_file_write(&whole, 0, &header, sizeof header);
    if (status == ST_OK)
        status = st_whole_file_commit(host, &whole, sizeof header);
    else
        st_whole_file_discard(host, &whole);
    return status == ST_E_STATE ? ST_OK : status; /* another worker was faster */
}

/* ---- another part ----------------------------------------------------------------------------------------------------------------- */

static st_status append_part(st_index *index, int opened, const char *name) {
    st_whole_file whole = {.file = opened};
    const st_save_stamp stamp = st_next_stamp(&index->writer, &index->file.format.history);
    const st_index_sink sink = {.write = write_bytes, .sync = sync_file, .user = &whole, .name = name, .stamps = &stamp, .stamp_count = 1};
    const off_t end = (off_t)index->file.end;
    const int64_t known_stamps = index->file.stamps.count;
    memcpy(whole.name, name, sizeof whole.name);
    /* An unfinished part is off the disk first: else a crash could leave its bytes in the new one, which looks like damage. */
    if (lseek(opened, 0, SEEK_END) != end && (ftruncate(opened, end) != 0 || st_sync_file(opened) != 0))
        return st_fail_system(errno, "%s: cannot be written to", name);
    st_status status = st_stamp_list_add(&index->resources->host, &index->file.stamps, stamp); /* nothing may fail after the save */
    if (status != ST_OK) return status;
    status = st_index_write_changes(&index->resources->host, index->state, &sink, &index->file);
    if (status == ST_OK) {
        acknowledge(index);
        return ST_OK;
    }
    index->file.stamps.count = known_stamps;
    index->writer.id = 0; /* others may have read this stamp, and later saves must not vouch for it */
    if (ftruncate(opened, end) == 0) index->file.failed_check = 0;
    return status;
}

static int is_merge_due(const st_index_file *file) {
    return file->small_parts >= MIN_MERGED_PARTS && file->small_bytes >= MIN_MERGED_BYTES && file->small_bytes >= file->end / MERGE_SHARE &&
           file->small_bytes >= 2 * file->unmerged_bytes;
}

/* To the index's own file, which is locked and has nothing that the index lacks. */
static st_status save_again(st_index *index, st_index_lock *lock, rewrite_kind kind) {
    st_index_file *file = &index->file;
    const char *name = lock->source.name;
    int are_storable;
    const st_file_change change = st_index_lock_compare(index, lock);
    /* That part may not be on disk, so nothing can follow it. Nor can it be cut off any more, because readers may have mapped it. */
    if (change == ST_FILE_FAILED_SAVE) return write_whole(index, lock, kind);
    if (change != ST_FILE_SAME) return st_fail(ST_E_STATE, "%s: another program has changed it during the save; try again", name);
    const int64_t added = st_index_count_unsaved(index->state, file, &are_storable);
    const int is_bare = file->end == (int64_t)sizeof(st_index_header); /* its header knows no vectors */
    if (kind == COMPACTION || (is_bare && index->state->shape.dtype != 0)) return write_whole(index, lock, kind);
    if (added + file->dropped_count == 0) {
        if (st_removal_log_count(&index->removals) > 0) acknowledge(index); /* the caller relies on the file lacking these ids */
        return ST_OK;
    }
    if (file->gone + file->dropped_count >= (file->rows + added + 3) / 4 || !are_storable) return write_whole(index, lock, PLAIN);
    if (is_merge_due(file)) {
        if (write_whole(index, lock, MERGE) == ST_OK) return ST_OK;
        file->unmerged_bytes = file->small_bytes;
    }
    return append_part(index, lock->source.file, name);
}

/* ---- saving ---- */

st_status st_index_save_locked(st_index *index, st_index_lock *lock) { return save_again(index, lock, PLAIN); }

static st_status save(st_index *index, st_index_lock *lock, rewrite_kind kind) {
    if (lock->path == NULL && kind == COMPACTION) return st_fail(ST_E_STATE, "the index has no file to compact; save it to one first");
    if (lock->path == NULL) return st_fail(ST_E_ARGUMENT, "path: the index has no file yet; name one");
    if (!lock->is_own) return write_whole(index, lock, kind);
    const st_status status = st_index_lock_catch_up(index, lock, ST_FOR_SAVE);
    if (status != ST_OK) return status;
    return lock->source.file >= 0 ? save_again(index, lock, kind) : write_whole(index, lock, kind);
}

static st_status lock_and_save(st_index *index, const char *path, rewrite_kind kind) {
    st_index_lock lock;
    st_status status = st_index_lock_take(index, path, &lock);
    if (status != ST_OK) return status;
    status = save(index, &lock, kind);
    st_index_lock_release(index, &lock, status == ST_OK);
    return status;
}

st_status st_index_save(st_index *index, const char *path) {
    ST_PLAIN_FLOATS;
    return lock_and_save(index, path, PLAIN);
}

st_status st_index_compact(st_index *index) {
    ST_PLAIN_FLOATS;
    return lock_and_save(index, NULL, COMPACTION);
}
